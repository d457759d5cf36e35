//! Injects changes into the input of a simulation: the state of nodes, quorum, tickets and results of operations.

use super::op_spec::OpSpec;
use super::output::{InjectedAttribute, Modification};
use super::status::{Membership, OperationResult, RecordedResource, StatusWriter, ensure_child};
use crate::Cluster;
use crate::observe::rc;
use rhapsody_cib::{boolean, nvpair};
use rhapsody_xml::{Document, Element};

/// The requested changes, in the order in which they are applied.
#[derive(Debug, Clone, Default)]
pub struct Injections {
    /// The value for `have-quorum`, as a boolean's text.
    pub quorum: Option<String>,
    /// The value for `have-watchdog`, as a boolean's text.
    pub watchdog: Option<String>,
    /// Nodes that come online. An unknown one is added to the configuration.
    pub nodes_up: Vec<String>,
    /// Nodes that have left cleanly.
    pub nodes_down: Vec<String>,
    /// Nodes that have dropped out of the membership unexpectedly.
    pub nodes_fail: Vec<String>,
    /// Tickets to grant.
    pub grant: Vec<String>,
    /// Tickets to revoke.
    pub revoke: Vec<String>,
    /// Tickets to put into standby.
    pub standby: Vec<String>,
    /// Tickets to take out of standby.
    pub activate: Vec<String>,
    /// Results to add to the operation histories.
    pub operations: Vec<OpSpec>,
}

impl Injections {
    pub fn is_empty(&self) -> bool {
        let lists = [
            &self.nodes_up,
            &self.nodes_down,
            &self.nodes_fail,
            &self.grant,
            &self.revoke,
            &self.standby,
            &self.activate,
        ];
        self.quorum.is_none()
            && self.watchdog.is_none()
            && self.operations.is_empty()
            && lists.iter().all(|list| list.is_empty())
    }

    /// Changes the document. An error names the unknown object, and the document must then be discarded.
    pub fn apply(
        &self,
        doc: &mut Document,
        cluster: &Cluster,
        now: i64,
    ) -> Result<Vec<Modification>, String> {
        let mut modifications = self.set_properties(doc)?;
        for name in self.nodes_up.iter().filter(|name| cluster.config.node(name).is_none()) {
            add_node(doc, name);
        }
        let mut status = StatusWriter::new(doc, now);
        modifications.extend(self.set_node_states(&mut status, cluster)?);
        modifications.extend(self.set_tickets(&mut status));
        for spec in &self.operations {
            modifications.push(Modification::Operation(spec.text.clone()));
            let counted = self
                .node_id(cluster, &spec.node)
                .and_then(|node_id| inject_operation(&mut status, cluster, spec, &node_id, now))
                .map_err(|problem| format!("cannot inject {}: {problem}", spec.text))?;
            modifications.extend(counted.into_iter().map(Modification::Attribute));
        }
        Ok(modifications)
    }

    fn set_properties(&self, doc: &mut Document) -> Result<Vec<Modification>, String> {
        let mut modifications = Vec::new();
        if let Some(value) = &self.quorum {
            let (root, has_quorum) = (doc.root(), parse_boolean("--quorum", value)?);
            doc.set_attr(root, "have-quorum", if has_quorum { "1" } else { "0" });
            modifications.push(Modification::Quorum(value.clone()));
        }
        if let Some(value) = &self.watchdog {
            let has_watchdog = parse_boolean("--watchdog", value)?;
            set_cluster_property(doc, "have-watchdog", if has_watchdog { "true" } else { "false" });
            modifications.push(Modification::Watchdog(value.clone()));
        }
        Ok(modifications)
    }

    fn set_node_states(
        &self,
        status: &mut StatusWriter,
        cluster: &Cluster,
    ) -> Result<Vec<Modification>, String> {
        let mut modifications = Vec::new();
        for name in &self.nodes_up {
            status.set_membership(name, &self.node_id(cluster, name)?, Membership::ONLINE);
            modifications.push(Modification::NodeUp(name.clone()));
        }
        for name in &self.nodes_down {
            status.node_down(name, &self.node_id(cluster, name)?);
            modifications.push(Modification::NodeDown(name.clone()));
        }
        for name in &self.nodes_fail {
            status.set_membership(name, &self.node_id(cluster, name)?, Membership::LOST);
            modifications.push(Modification::NodeFail(name.clone()));
        }
        Ok(modifications)
    }

    fn set_tickets(&self, status: &mut StatusWriter) -> Vec<Modification> {
        let mut modifications = Vec::new();
        for ticket in &self.grant {
            status.set_ticket_attribute(ticket, "granted", "true");
            modifications.push(Modification::Grant(ticket.clone()));
        }
        for ticket in &self.revoke {
            status.set_ticket_attribute(ticket, "granted", "false");
            modifications.push(Modification::Revoke(ticket.clone()));
        }
        for ticket in &self.standby {
            status.set_ticket_attribute(ticket, "standby", "true");
            modifications.push(Modification::Standby(ticket.clone()));
        }
        for ticket in &self.activate {
            status.set_ticket_attribute(ticket, "standby", "false");
            modifications.push(Modification::Activate(ticket.clone()));
        }
        modifications
    }

    /// The id of a node that is configured, or comes up for the first time.
    fn node_id(&self, cluster: &Cluster, name: &str) -> Result<String, String> {
        match cluster.config.node(name) {
            Some(node) => Ok(cluster.config[node].id.to_string()),
            None if self.nodes_up.iter().any(|up| up == name) => Ok(name.to_owned()),
            None => Err(format!("there is no node '{name}'")),
        }
    }
}

/// Records an injected result. If it is a failure, also counts it and returns the attributes that do so.
fn inject_operation(
    status: &mut StatusWriter,
    cluster: &Cluster,
    spec: &OpSpec,
    node_id: &str,
    now: i64,
) -> Result<Vec<InjectedAttribute>, String> {
    let config = &cluster.config;
    // An anonymous instance may be named with any number, and is recorded without one.
    let unnumbered = spec.resource.split_once(':').map_or(spec.resource.as_str(), |(name, _)| name);
    let rsc = config.resource(&spec.resource).or_else(|| config.resource_or_instance(unnumbered));
    let Some((primitive, agent)) = rsc.and_then(|rsc| Some((rsc, config[rsc].agent()?))) else {
        return Err(format!("there is no primitive '{}'", spec.resource));
    };
    let resource = RecordedResource {
        id: if config[primitive].unique { spec.resource.as_str() } else { unnumbered },
        class: &agent.class,
        provider: agent.provider.as_deref(),
        agent: &agent.name,
    };
    let result = OperationResult {
        task: &spec.task,
        interval_ms: spec.interval_ms,
        rc: spec.rc,
        expected_rc: rc::OK,
        action_id: None,
        entry_id: None,
        exit_reason: (spec.rc != rc::OK).then_some("Simulated action result"),
        digest: None,
        extra_attributes: Vec::new(),
    };
    status.record(&spec.node, node_id, &resource, &result);
    // "Not running" is counted only for a recurring operation.
    let found_stopped = spec.rc == rc::NOT_RUNNING && spec.interval_ms == 0;
    if !result.is_failure() || found_stopped {
        return Ok(Vec::new());
    }
    Ok(count_failure(status, &OpSpec { resource: resource.id.to_owned(), ..spec.clone() }, node_id, now))
}

/// Increments the fail count, and records the time of the failure. Returns both attributes. A count of INFINITY
/// stays, and one that is missing or not a number is taken as 0.
pub fn count_failure(
    status: &mut StatusWriter,
    spec: &OpSpec,
    node_id: &str,
    now: i64,
) -> Vec<InjectedAttribute> {
    let operation = format!("{}#{}_{}", spec.resource, spec.task, spec.interval_ms);
    let fail_count = format!("fail-count-{operation}");
    let new_count = match status.attribute(&spec.node, &fail_count).as_deref() {
        Some("INFINITY") => "INFINITY".to_owned(),
        old_text => {
            let old_count = old_text.and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
            old_count.saturating_add(1).to_string()
        }
    };
    status.set_attribute(&spec.node, node_id, &fail_count, &new_count);
    let last_failure = format!("last-failure-{operation}");
    status.set_attribute(&spec.node, node_id, &last_failure, &now.to_string());
    let attribute =
        |name: String, value: String| InjectedAttribute { name, value, node_id: node_id.to_owned() };
    // `crm_simulate` shows the increment, and not the new count.
    vec![attribute(fail_count, "value++".to_owned()), attribute(last_failure, now.to_string())]
}

fn parse_boolean(option: &str, value: &str) -> Result<bool, String> {
    boolean::parse(value)
        .ok_or_else(|| format!("'{value}' is neither true nor false ({option} takes 1 or 0)"))
}

/// Adds a node to the configuration, with its name as id.
fn add_node(doc: &mut Document, name: &str) {
    let nodes = ensure_section(doc, "nodes");
    let node = doc.append(nodes, "node");
    doc.set_attr(node, "id", name);
    doc.set_attr(node, "uname", name);
}

/// Sets a cluster property in the set that has it, or else in the first set.
fn set_cluster_property(doc: &mut Document, name: &str, value: &str) {
    let crm_config = ensure_section(doc, "crm_config");
    let sets: Vec<_> = doc.children_named(crm_config, "cluster_property_set").collect();
    let existing =
        sets.iter().copied().find(|&set| nvpair::find(doc, set, name).is_some()).or(sets.first().copied());
    let set = existing.unwrap_or_else(|| {
        let set = doc.append(crm_config, "cluster_property_set");
        doc.set_attr(set, "id", "cib-bootstrap-options");
        set
    });
    nvpair::set(doc, set, name, value);
}

/// Returns a child of `<configuration>`, and creates it if it is missing.
fn ensure_section(doc: &mut Document, name: &str) -> Element {
    let root = doc.root();
    let configuration = ensure_child(doc, root, "configuration");
    ensure_child(doc, configuration, name)
}

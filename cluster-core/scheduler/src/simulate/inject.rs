//! Injects changes into the input of a simulation: the state of nodes, quorum, tickets and results of operations.

use super::history::{Agent, History, Outcome};
use super::output::{InjectedAttribute, Modification};
use crate::Cluster;
use rhapsody_cib::nvpair;
use rhapsody_xml::Document;

/// The result of an operation, written as `RESOURCE_TASK_INTERVAL@NODE=RC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpSpec {
    /// The original text.
    pub text: String,
    pub resource: String,
    pub task: String,
    pub interval_ms: u64,
    pub node: String,
    pub rc: i32,
}

impl OpSpec {
    pub fn parse(text: &str) -> Result<OpSpec, String> {
        let invalid = |problem: &str| {
            format!(
                "'{text}' is not an operation: {problem}; it is written RESOURCE_TASK_INTERVAL@NODE=RC, \
                 for example vip_monitor_10000@n1=7"
            )
        };
        let (head, rc) = text.rsplit_once('=').ok_or_else(|| invalid("'=RC' is missing"))?;
        let rc = rc.parse().map_err(|_| invalid(&format!("'{rc}' is no exit code")))?;
        let (key, node) = head.split_once('@').ok_or_else(|| invalid("'@NODE' is missing"))?;
        let (name, interval) = key.rsplit_once('_').ok_or_else(|| invalid("the interval is missing"))?;
        let interval_ms =
            interval.parse().map_err(|_| invalid(&format!("'{interval}' is no interval in milliseconds")))?;
        let task = ["migrate_to", "migrate_from"]
            .into_iter()
            .find(|task| name.strip_suffix(task).is_some_and(|prefix| prefix.ends_with('_')))
            .or_else(|| name.rsplit_once('_').map(|(_, task)| task))
            .ok_or_else(|| invalid("the task is missing"))?;
        let resource = &name[..name.len() - task.len()];
        let resource = resource.strip_suffix('_').unwrap_or(resource);
        if resource.is_empty() || task.is_empty() || node.is_empty() {
            return Err(invalid("the resource, the task or the node is missing"));
        }
        Ok(OpSpec {
            text: text.to_owned(),
            resource: resource.to_owned(),
            task: task.to_owned(),
            interval_ms,
            node: node.to_owned(),
            rc,
        })
    }
}

/// The requested changes, in the order in which they are applied.
#[derive(Debug, Clone, Default)]
pub struct Injections {
    /// The value for `have-quorum`, as a boolean's text.
    pub quorum: Option<String>,
    /// The value for `have-watchdog`, as a boolean's text.
    pub watchdog: Option<String>,
    pub nodes_up: Vec<String>,
    /// Nodes that have left cleanly.
    pub nodes_down: Vec<String>,
    /// Nodes that have dropped out of the membership unexpectedly.
    pub nodes_fail: Vec<String>,
    /// The tickets to grant. The next three fields list tickets too.
    pub grant: Vec<String>,
    pub revoke: Vec<String>,
    pub standby: Vec<String>,
    pub activate: Vec<String>,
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
        let mut modifications = Vec::new();
        let root = doc.root();
        if let Some(value) = &self.quorum {
            let is_set = boolean("--quorum", value)?;
            doc.set_attr(root, "have-quorum", if is_set { "1" } else { "0" });
            modifications.push(Modification::Quorum(value.clone()));
        }
        if let Some(value) = &self.watchdog {
            let is_set = boolean("--watchdog", value)?;
            set_property(doc, "have-watchdog", if is_set { "true" } else { "false" });
            modifications.push(Modification::Watchdog(value.clone()));
        }
        for name in &self.nodes_up {
            add_node(doc, cluster, name);
        }
        let mut history = History::new(doc, now);
        for name in &self.nodes_up {
            let id = self.node_id(cluster, name)?;
            history.set_node(name, &id, ["true", "online", "member", "member"]);
            modifications.push(Modification::NodeUp(name.clone()));
        }
        for name in &self.nodes_down {
            history.node_down(name, &self.node_id(cluster, name)?);
            modifications.push(Modification::NodeDown(name.clone()));
        }
        for name in &self.nodes_fail {
            history.set_node(name, &self.node_id(cluster, name)?, ["false", "online", "member", "member"]);
            modifications.push(Modification::NodeFail(name.clone()));
        }
        type ToModification = fn(String) -> Modification;
        let tickets: [(&Vec<String>, &str, &str, ToModification); 4] = [
            (&self.grant, "granted", "true", Modification::Grant),
            (&self.revoke, "granted", "false", Modification::Revoke),
            (&self.standby, "standby", "true", Modification::Standby),
            (&self.activate, "standby", "false", Modification::Activate),
        ];
        for (ticket_ids, name, value, modification) in tickets {
            for ticket in ticket_ids {
                history.set_ticket(ticket, name, value);
                modifications.push(modification(ticket.clone()));
            }
        }
        for spec in &self.operations {
            modifications.push(Modification::Operation(spec.text.clone()));
            let id = self
                .node_id(cluster, &spec.node)
                .map_err(|problem| format!("cannot inject {}: {problem}", spec.text))?;
            let counted = operation(&mut history, cluster, spec, &id, now)?;
            modifications.extend(counted.into_iter().map(Modification::Attribute));
        }
        Ok(modifications)
    }

    /// The id of a node that is configured, or comes up for the first time.
    fn node_id(&self, cluster: &Cluster, name: &str) -> Result<String, String> {
        match cluster.config.node(name) {
            Some(n) => Ok(cluster.config[n].id.to_string()),
            None if self.nodes_up.iter().any(|up| up == name) => Ok(name.to_owned()),
            None => Err(format!("there is no node '{name}'")),
        }
    }
}

/// Records an injected result, and returns the attributes that count it if it is a failure.
fn operation(
    history: &mut History,
    cluster: &Cluster,
    spec: &OpSpec,
    node_id: &str,
    now: i64,
) -> Result<Vec<InjectedAttribute>, String> {
    // An anonymous instance is known by its own name or by the name it has in the history.
    let base = spec.resource.split_once(':').map_or(spec.resource.as_str(), |(base, _)| base);
    let resource =
        cluster.config.resource(&spec.resource).or_else(|| cluster.config.resource_or_instance(base));
    let Some((rsc, agent)) = resource.and_then(|rsc| Some((rsc, cluster.config[rsc].agent()?))) else {
        return Err(format!("cannot inject {}: there is no primitive '{}'", spec.text, spec.resource));
    };
    let agent = Agent {
        name: if cluster.config[rsc].unique { &spec.resource } else { base },
        class: &agent.class,
        provider: agent.provider.as_deref(),
        agent: &agent.name,
    };
    let outcome = Outcome {
        task: &spec.task,
        interval_ms: spec.interval_ms,
        rc: spec.rc,
        expected: 0,
        action: None,
        entry: None,
        exit_reason: if spec.rc == 0 { "" } else { "Simulated action result" },
        digest: None,
        extra_attributes: Vec::new(),
    };
    history.record(&spec.node, node_id, &agent, &outcome);
    // Only a recurring monitor fails by finding nothing running.
    let found_stopped = spec.rc == crate::observe::rc::NOT_RUNNING && spec.interval_ms == 0;
    if !outcome.is_failure() || found_stopped {
        return Ok(Vec::new());
    }
    Ok(count_failure(history, &OpSpec { resource: agent.name.to_owned(), ..spec.clone() }, node_id, now))
}

/// Increments the fail count, and records the time of the failure.
pub fn count_failure(
    history: &mut History,
    spec: &OpSpec,
    node_id: &str,
    now: i64,
) -> Vec<InjectedAttribute> {
    let operation = format!("{}#{}_{}", spec.resource, spec.task, spec.interval_ms);
    let count = format!("fail-count-{operation}");
    let next = match history.attribute(&spec.node, node_id, &count).as_deref() {
        Some("INFINITY") => "INFINITY".to_owned(),
        before => {
            let before = before.and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
            before.saturating_add(1).to_string()
        }
    };
    history.set_attribute(&spec.node, node_id, &count, &next);
    let last_failure = format!("last-failure-{operation}");
    history.set_attribute(&spec.node, node_id, &last_failure, &now.to_string());
    let attribute =
        |name: String, value: String| InjectedAttribute { name, value, node_id: node_id.to_owned() };
    vec![attribute(count, "value++".to_owned()), attribute(last_failure, now.to_string())]
}

fn boolean(option: &str, value: &str) -> Result<bool, String> {
    rhapsody_cib::boolean::parse(value)
        .ok_or_else(|| format!("'{value}' is neither true nor false ({option} takes 1 or 0)"))
}

/// Adds a node to the configuration if it is not there yet.
fn add_node(doc: &mut Document, cluster: &Cluster, name: &str) {
    if cluster.config.node(name).is_some() {
        return;
    }
    let root = doc.root();
    let configuration = doc.child(root, "configuration").unwrap_or_else(|| doc.append(root, "configuration"));
    let nodes = doc.child(configuration, "nodes").unwrap_or_else(|| doc.append(configuration, "nodes"));
    let node = doc.append(nodes, "node");
    doc.set_attr(node, "id", name);
    doc.set_attr(node, "uname", name);
}

/// Sets a cluster property in the set that has it, or else in the first set.
fn set_property(doc: &mut Document, name: &str, value: &str) {
    let root = doc.root();
    let configuration = doc.child(root, "configuration").unwrap_or_else(|| doc.append(root, "configuration"));
    let options =
        doc.child(configuration, "crm_config").unwrap_or_else(|| doc.append(configuration, "crm_config"));
    let sets: Vec<_> = doc.children_named(options, "cluster_property_set").collect();
    let block =
        sets.iter().copied().find(|s| nvpair::find(doc, *s, name).is_some()).or(sets.first().copied());
    let block = block.unwrap_or_else(|| {
        let block = doc.append(options, "cluster_property_set");
        doc.set_attr(block, "id", "cib-bootstrap-options");
        block
    });
    nvpair::set(doc, block, name, value);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_is_parsed() {
        let spec = OpSpec::parse("my_db:1_migrate_to_0@n1.example.com=7").unwrap();
        assert_eq!((spec.resource.as_str(), spec.task.as_str()), ("my_db:1", "migrate_to"));
        assert_eq!((spec.interval_ms, spec.node.as_str(), spec.rc), (0, "n1.example.com", 7));
        assert_eq!(OpSpec::parse("a_b_monitor_20000@n=0").unwrap().resource, "a_b");
    }

    #[test]
    fn an_invalid_operation_names_the_missing_part() {
        for (text, part) in [
            ("foo@n1=1", "interval"),
            ("vip_monitor_10@n1=x", "exit code"),
            ("vip_monitor_10=7", "@NODE"),
            ("vip_monitor_x@n1=7", "milliseconds"),
            ("monitor_10@n1=7", "task"),
            ("_monitor_10@n1=7", "missing"),
            ("", "=RC"),
        ] {
            let error = OpSpec::parse(text).unwrap_err();
            assert!(error.contains(part), "{text}: {error}");
        }
    }
}

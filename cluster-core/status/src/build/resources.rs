//! The resource tree as status shows it.

use super::activity::{allowed_on, failed_probe, is_fully_active, is_partly_active, stopped_on};
use super::clone_summary;
use crate::types::{Bundle, Clone_, Entry, Group, Instance, Place, Replica, Resource, Told};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{self, Config, Kind, NodeIdx, Origin, ResourceIdx, Role, Task};
use rhapsody_scheduler::observe::{Observed, ResourceState};
use rhapsody_xml::Document;

pub fn resources(doc: &Document, cluster: &Cluster) -> Vec<Entry> {
    let builder = Builder { doc, cluster, config: &cluster.config, observed: &cluster.observed };
    cluster.config.top.iter().map(|&rsc| builder.entry(rsc)).collect()
}

/// The id to display. All instances of an anonymous clone have the same one, without an instance number.
pub fn printed_id(rsc: &config::Resource) -> &str {
    if rsc.unique { &rsc.id } else { &rsc.name }
}

/// The word for a pending operation in the resource's line; `None` if it is not shown.
fn pending_label(state: &ResourceState) -> Option<&'static str> {
    Some(match state.pending?.task {
        Task::Start => "Starting",
        Task::Stop => "Stopping",
        Task::MigrateTo | Task::MigrateFrom => "Migrating",
        Task::Promote => "Promoting",
        Task::Demote => "Demoting",
        Task::Monitor => "Monitoring",
        Task::Reload | Task::Notify | Task::Other => return None,
    })
}

struct Builder<'a> {
    doc: &'a Document,
    cluster: &'a Cluster,
    config: &'a Config,
    observed: &'a Observed,
}

impl Builder<'_> {
    fn entry(&self, index: ResourceIdx) -> Entry {
        match self.config[index].kind {
            Kind::Primitive(_) => Entry::Resource(Box::new(self.resource(index))),
            Kind::Group(_) => Entry::Group(self.group(index)),
            Kind::Clone(_) => Entry::Clone(self.clone_set(index)),
            Kind::Bundle(_) => Entry::Bundle(self.bundle(index)),
        }
    }

    fn description(&self, rsc: &config::Resource) -> Option<String> {
        let text = self.doc.attr(rsc.element?, "description")?;
        (!text.is_empty()).then(|| text.to_owned())
    }

    fn place(&self, node: NodeIdx) -> Place {
        let (node, state) = (&self.config[node], &self.observed[node]);
        Place {
            name: node.name.to_string(),
            id: node.id.to_string(),
            online: state.online,
            unclean: state.is_unclean(),
        }
    }

    /// Whether `target-role` stops the resource or prevents its promotion.
    fn is_disabled(&self, index: ResourceIdx) -> bool {
        self.config[index].target_role.is_some()
    }

    fn resource(&self, index: ResourceIdx) -> Resource {
        let (rsc, state) = (&self.config[index], &self.observed[index]);
        let role = state.role;
        // An inactive resource is shown on the node of its pending operation or of its shutdown lock.
        let expected_node = state
            .pending
            .map(|pending| pending.node)
            .or(state.lock.map(|lock| lock.node))
            .filter(|_| state.active.is_empty());
        let only_node =
            if state.active.len() > 1 { None } else { state.active.first().copied().or(expected_node) };
        let probe = (role == Role::Stopped).then(|| failed_probe(self.cluster, index, only_node)).flatten();
        Resource {
            id: printed_id(rsc).to_owned(),
            instance: rsc.id.to_string(),
            agent: rsc.agent().map(ToString::to_string).unwrap_or_default(),
            description: self.description(rsc),
            role: role.as_str(),
            target_role: rsc.meta("target-role").map(str::to_owned),
            active: is_fully_active(self.cluster, index),
            orphaned: rsc.is_removed(),
            blocked: state.blocked,
            maintenance: state.maintenance,
            managed: state.managed,
            failed: state.failed,
            failure_ignored: state.failure_ignored,
            disabled: rsc.target_role == Some(Role::Stopped),
            capped: rsc.target_role == Some(Role::Unpromoted),
            pending: pending_label(state),
            locked_to: state.lock.map(|lock| self.config[lock.node].name.to_string()),
            unclean: state
                .active
                .iter()
                .any(|&node| !self.observed[node].online && self.observed[node].is_unclean()),
            probe_failure: probe.map(str::to_owned),
            nodes: state.active.iter().map(|&node| self.place(node)).collect(),
            expected_on: expected_node.map(|node| self.place(node)),
            implicit: rsc.origin == Origin::Implicit,
            connection: rsc.connects.is_some(),
            told: Told::InFull,
        }
    }

    fn group(&self, index: ResourceIdx) -> Group {
        let (rsc, state) = (&self.config[index], &self.observed[index]);
        let members: Vec<Resource> = rsc.children.iter().map(|&child| self.resource(child)).collect();
        Group {
            id: rsc.id.to_string(),
            description: self.description(rsc),
            managed: state.managed,
            maintenance: state.maintenance,
            disabled: self.is_disabled(index),
            inactive: members.iter().filter(|member| !member.active).count(),
            members,
            all_active: is_fully_active(self.cluster, index),
            any_active: is_partly_active(self.cluster, index),
            told: Told::InFull,
        }
    }

    fn clone_set(&self, index: ResourceIdx) -> Clone_ {
        let (rsc, state) = (&self.config[index], &self.observed[index]);
        let instance = |child: ResourceIdx| {
            let told = clone_summary::listing(self.cluster, index, child);
            match self.config[child].kind {
                Kind::Group(_) => Instance::Group(Group { told, ..self.group(child) }),
                _ => Instance::Resource(Box::new(Resource { told, ..self.resource(child) })),
            }
        };
        let child = rsc.children.first().map(|&c| self.config[c].name.to_string());
        Clone_ {
            id: rsc.id.to_string(),
            child: child.unwrap_or_default(),
            description: self.description(rsc),
            promotable: self.config.is_promotable(index),
            unique: rsc.unique,
            managed: state.managed,
            maintenance: state.maintenance,
            disabled: self.is_disabled(index),
            failed: state.failed,
            failure_ignored: state.failure_ignored,
            target_role: rsc.meta("target-role").map(str::to_owned),
            instances: rsc.children.iter().map(|&child| instance(child)).collect(),
            max: rsc.as_clone().map_or(0, |clone| clone.max as i32),
            allowed: allowed_on(self.cluster, index),
            stopped_on: stopped_on(self.cluster, index),
            all_active: is_fully_active(self.cluster, index),
            any_active: is_partly_active(self.cluster, index),
        }
    }

    fn bundle(&self, index: ResourceIdx) -> Bundle {
        let (rsc, state) = (&self.config[index], &self.observed[index]);
        let bundle = rsc.as_bundle();
        let replica = |(number, replica_config): (u32, &config::Replica)| Replica {
            number,
            address: replica_config.address.as_ref().map(|address| address.to_string()),
            ip: replica_config.ip.map(|primitive| self.resource(primitive)),
            child: replica_config.instance.map(|primitive| self.resource(primitive)),
            container: Some(self.resource(replica_config.container)),
            connection: replica_config.connection.map(|primitive| self.resource(primitive)),
        };
        let replicas: Vec<Replica> =
            (0..).zip(bundle.iter().flat_map(|bundle| &bundle.replicas)).map(replica).collect();
        Bundle {
            id: rsc.id.to_string(),
            kind: bundle.map(|bundle| bundle.runtime.to_string()).unwrap_or_default(),
            image: bundle.map(|bundle| bundle.image.clone()).unwrap_or_default(),
            description: self.description(rsc),
            unique: rsc.unique,
            managed: state.managed,
            maintenance: state.maintenance,
            failed: state.failed,
            count: replicas.len(),
            parts: replicas.iter().flat_map(Replica::parts).map(|primitive| primitive.id.clone()).collect(),
            replicas,
            is_part: false,
            all_active: is_fully_active(self.cluster, index),
            any_active: is_partly_active(self.cluster, index),
        }
    }
}

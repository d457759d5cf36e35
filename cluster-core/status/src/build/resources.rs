//! The resource tree as status shows it.

use super::activity::{allowed_on, failed_probe, is_active, stopped_on};
use super::clone_summary;
use crate::types::{Bundle, Clone_, Entry, Group, Instance, Place, Replica, Resource, Told};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{self, Config, Kind, NodeIdx, Origin, ResourceIdx, Role, Task};
use rhapsody_scheduler::observe::{Observed, ResourceState};
use rhapsody_xml::Document;

pub fn resources(doc: &Document, cluster: &Cluster) -> Vec<Entry> {
    let build = Build { doc, cluster, config: &cluster.config, observed: &cluster.observed };
    cluster.config.top.iter().map(|&rsc| build.entry(rsc)).collect()
}

/// The id to display. All instances of an anonymous clone have the same one, without an instance number.
pub fn printed_id(rsc: &config::Resource) -> &str {
    if rsc.unique { &rsc.id } else { &rsc.name }
}

fn pending(state: &ResourceState) -> Option<&'static str> {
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

struct Build<'a> {
    doc: &'a Document,
    cluster: &'a Cluster,
    config: &'a Config,
    observed: &'a Observed,
}

impl Build<'_> {
    fn entry(&self, at: ResourceIdx) -> Entry {
        match self.config[at].kind {
            Kind::Primitive(_) => Entry::Resource(Box::new(self.resource(at))),
            Kind::Group(_) => Entry::Group(self.group(at)),
            Kind::Clone(_) => Entry::Clone(self.clone(at)),
            Kind::Bundle(_) => Entry::Bundle(self.bundle(at)),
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
    fn is_disabled(&self, at: ResourceIdx) -> bool {
        self.config[at].target_role.is_some()
    }

    fn resource(&self, at: ResourceIdx) -> Resource {
        let (rsc, state) = (&self.config[at], &self.observed[at]);
        let role = state.role;
        let expected = state
            .pending
            .map(|pending| pending.node)
            .or(state.lock.map(|lock| lock.node))
            .filter(|_| state.active.is_empty());
        let only_node =
            if state.active.len() > 1 { None } else { state.active.first().copied().or(expected) };
        let probe = (role == Role::Stopped).then(|| failed_probe(self.cluster, at, only_node)).flatten();
        Resource {
            id: printed_id(rsc).to_owned(),
            instance: rsc.id.to_string(),
            agent: rsc.agent().map(ToString::to_string).unwrap_or_default(),
            description: self.description(rsc),
            role: role.as_str(),
            target_role: rsc.meta("target-role").map(str::to_owned),
            active: is_active(self.cluster, at, true),
            orphaned: rsc.is_removed(),
            blocked: state.blocked,
            maintenance: state.maintenance,
            managed: state.managed,
            failed: state.failed,
            failure_ignored: state.failure_ignored,
            disabled: rsc.target_role == Some(Role::Stopped),
            capped: rsc.target_role == Some(Role::Unpromoted),
            pending: pending(state),
            locked_to: state.lock.map(|lock| self.config[lock.node].name.to_string()),
            unclean: state
                .active
                .iter()
                .any(|&node| !self.observed[node].online && self.observed[node].is_unclean()),
            probe_failure: probe.map(str::to_owned),
            nodes: state.active.iter().map(|&node| self.place(node)).collect(),
            expected_on: expected.map(|node| self.place(node)),
            implicit: rsc.origin == Origin::Implicit,
            connection: rsc.connects.is_some(),
            told: Told::InFull,
        }
    }

    fn group(&self, at: ResourceIdx) -> Group {
        let (rsc, state) = (&self.config[at], &self.observed[at]);
        let members: Vec<Resource> = rsc.children.iter().map(|&child| self.resource(child)).collect();
        Group {
            id: rsc.id.to_string(),
            description: self.description(rsc),
            managed: state.managed,
            maintenance: state.maintenance,
            disabled: self.is_disabled(at),
            inactive: members.iter().filter(|member| !member.active).count(),
            members,
            all_active: is_active(self.cluster, at, true),
            any_active: is_active(self.cluster, at, false),
            told: Told::InFull,
        }
    }

    fn clone(&self, at: ResourceIdx) -> Clone_ {
        let (rsc, state) = (&self.config[at], &self.observed[at]);
        let instance = |child: ResourceIdx| {
            let told = clone_summary::listing(self.cluster, at, child);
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
            promotable: self.config.is_promotable(at),
            unique: rsc.unique,
            managed: state.managed,
            maintenance: state.maintenance,
            disabled: self.is_disabled(at),
            failed: state.failed,
            failure_ignored: state.failure_ignored,
            target_role: rsc.meta("target-role").map(str::to_owned),
            instances: rsc.children.iter().map(|&child| instance(child)).collect(),
            max: rsc.as_clone().map_or(0, |clone| clone.max as i32),
            allowed: allowed_on(self.cluster, at),
            stopped_on: stopped_on(self.cluster, at),
            all_active: is_active(self.cluster, at, true),
            any_active: is_active(self.cluster, at, false),
        }
    }

    fn bundle(&self, at: ResourceIdx) -> Bundle {
        let (rsc, state) = (&self.config[at], &self.observed[at]);
        let data = rsc.as_bundle();
        let replica = |(number, r): (u32, &config::Replica)| Replica {
            number,
            address: r.address.as_ref().map(|address| address.to_string()),
            ip: r.ip.map(|part| self.resource(part)),
            child: r.instance.map(|part| self.resource(part)),
            container: Some(self.resource(r.container)),
            connection: r.connection.map(|part| self.resource(part)),
        };
        let replicas: Vec<Replica> =
            (0..).zip(data.iter().flat_map(|data| &data.replicas)).map(replica).collect();
        Bundle {
            id: rsc.id.to_string(),
            kind: data.map(|d| d.runtime.to_string()).unwrap_or_default(),
            image: data.map(|d| d.image.clone()).unwrap_or_default(),
            description: self.description(rsc),
            unique: rsc.unique,
            managed: state.managed,
            maintenance: state.maintenance,
            failed: state.failed,
            count: replicas.len(),
            parts: replicas.iter().flat_map(Replica::parts).map(|part| part.id.clone()).collect(),
            replicas,
            is_part: false,
            all_active: is_active(self.cluster, at, true),
            any_active: is_active(self.cluster, at, false),
        }
    }
}

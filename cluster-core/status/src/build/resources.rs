//! The resource tree as status shows it.

use super::activity::{failed_probe, failed_probe_below, is_active, stopped_on, told};
use crate::types::{Bundle, Clone_, Entry, Group, Instance, Place, Replica, Resource, Told};
use rhapsody_scheduler::model::{self, Cluster, Flags, NodeIdx, ResourceIdx, Role, Variant};
use rhapsody_xml::Document;

pub fn resources(doc: &Document, cluster: &Cluster) -> Vec<Entry> {
    let build = Build { doc, cluster };
    cluster.top.iter().map(|&rsc| build.entry(rsc)).collect()
}

/// Instances of an anonymous clone are all called alike.
pub fn printed_id(rsc: &model::Resource) -> &str {
    if rsc.is_unique() {
        return &rsc.id;
    }
    match rsc.id.rsplit_once(':') {
        Some((base, number)) if !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit()) => base,
        _ => &rsc.id,
    }
}

fn agent(rsc: &model::Resource) -> String {
    let definition = &rsc.definition;
    match &definition.provider {
        Some(provider) => format!("{}:{provider}:{}", definition.class, definition.agent),
        None => format!("{}:{}", definition.class, definition.agent),
    }
}

fn pending(rsc: &model::Resource) -> Option<&'static str> {
    Some(match rsc.pending_task.as_deref()? {
        "start" => "Starting",
        "stop" => "Stopping",
        "migrate_to" | "migrate_from" => "Migrating",
        "promote" => "Promoting",
        "demote" => "Demoting",
        "monitor" => "Monitoring",
        _ => return None,
    })
}

struct Build<'a> {
    doc: &'a Document,
    cluster: &'a Cluster,
}

impl Build<'_> {
    fn entry(&self, at: ResourceIdx) -> Entry {
        match self.cluster[at].variant {
            Variant::Primitive => Entry::Resource(Box::new(self.resource(at))),
            Variant::Group => Entry::Group(self.group(at)),
            Variant::Clone => Entry::Clone(self.clone(at)),
            Variant::Bundle => Entry::Bundle(self.bundle(at)),
        }
    }

    fn description(&self, rsc: &model::Resource) -> Option<String> {
        let text = self.doc.attr(rsc.definition.element?, "description")?;
        (!text.is_empty()).then(|| text.to_owned())
    }

    fn place(&self, node: NodeIdx) -> Place {
        let node = &self.cluster[node];
        Place {
            name: node.name.to_string(),
            id: node.id.to_string(),
            online: node.online,
            unclean: node.unclean,
        }
    }

    /// An active instance of a promotable clone that is not promoted is unpromoted, whatever its
    /// history calls it.
    fn role(&self, at: ResourceIdx) -> Role {
        match self.cluster[at].role {
            Role::Started if self.is_promotable(at) => Role::Unpromoted,
            role => role,
        }
    }

    fn is_promotable(&self, at: ResourceIdx) -> bool {
        self.cluster[self.cluster.top_below_bundle(at)].is_promotable()
    }

    fn resource(&self, at: ResourceIdx) -> Resource {
        let rsc = &self.cluster[at];
        let role = self.role(at);
        let expected = rsc.pending_node.or(rsc.lock_node).filter(|_| rsc.active.is_empty());
        let alone = if rsc.active.len() > 1 { None } else { rsc.active.first().copied().or(expected) };
        let probe = (role == Role::Stopped).then(|| failed_probe(self.cluster, at, alone)).flatten();
        Resource {
            id: printed_id(rsc).to_owned(),
            instance: rsc.id.to_string(),
            agent: agent(rsc),
            description: self.description(rsc),
            role: role.as_str(),
            target_role: rsc.meta("target-role").map(str::to_owned),
            active: is_active(self.cluster, at, true),
            orphaned: rsc.is_removed(),
            blocked: rsc.is_blocked(),
            maintenance: rsc.is(Flags::MAINTENANCE),
            managed: rsc.is_managed(),
            failed: rsc.is_failed(),
            failure_ignored: rsc.is(Flags::FAILURE_IGNORED),
            disabled: rsc.target_role() == Some(Role::Stopped),
            capped: rsc.target_role() == Some(Role::Unpromoted) && self.is_promotable(at),
            pending: pending(rsc),
            locked_to: rsc.lock_node.map(|node| self.cluster[node].name.to_string()),
            unclean: rsc.active.iter().any(|&node| self.cluster[node].unclean && !self.cluster[node].online),
            probe_failure: probe.map(str::to_owned),
            nodes: rsc.active.iter().map(|&node| self.place(node)).collect(),
            expected_on: expected.map(|node| self.place(node)),
            implicit: rsc.is(Flags::INTERNAL),
            connection: rsc.is(Flags::REMOTE_CONNECTION),
            told: Told::InFull,
        }
    }

    fn group(&self, at: ResourceIdx) -> Group {
        let rsc = &self.cluster[at];
        let members: Vec<Resource> = rsc.children.iter().map(|&child| self.resource(child)).collect();
        Group {
            id: rsc.id.to_string(),
            description: self.description(rsc),
            managed: rsc.is_managed(),
            maintenance: rsc.is(Flags::MAINTENANCE),
            disabled: self.cluster.is_disabled(at),
            inactive: members.iter().filter(|member| !member.active).count(),
            members,
            all_active: is_active(self.cluster, at, true),
            any_active: is_active(self.cluster, at, false),
            told: Told::InFull,
        }
    }

    fn clone(&self, at: ResourceIdx) -> Clone_ {
        let rsc = &self.cluster[at];
        let instance = |child: ResourceIdx| {
            let told = told(self.cluster, at, child);
            match self.cluster[child].variant {
                Variant::Group => Instance::Group(Group { told, ..self.group(child) }),
                _ => Instance::Resource(Box::new(Resource { told, ..self.resource(child) })),
            }
        };
        let child = rsc.children.first().map(|&c| self.cluster[c].definition.id.to_string());
        let allowed = self.cluster.node_order.iter().filter(|&&node| rsc.allowed.contains(node));
        let probe = |node| failed_probe_below(self.cluster, at, node).map(str::to_owned);
        Clone_ {
            id: rsc.id.to_string(),
            child: child.unwrap_or_default(),
            description: self.description(rsc),
            promotable: rsc.is_promotable(),
            unique: rsc.is_unique(),
            managed: rsc.is_managed(),
            maintenance: rsc.is(Flags::MAINTENANCE),
            disabled: self.cluster.is_disabled(at),
            failed: rsc.is_failed(),
            failure_ignored: rsc.is(Flags::FAILURE_IGNORED),
            target_role: rsc.meta("target-role").map(str::to_owned),
            instances: rsc.children.iter().map(|&child| instance(child)).collect(),
            max: rsc.clone.as_ref().map_or(0, |data| data.max),
            allowed: allowed.map(|&node| (self.cluster[node].name.to_string(), probe(node))).collect(),
            stopped_on: stopped_on(self.cluster, at),
            all_active: is_active(self.cluster, at, true),
            any_active: is_active(self.cluster, at, false),
        }
    }

    fn bundle(&self, at: ResourceIdx) -> Bundle {
        let rsc = &self.cluster[at];
        let data = rsc.bundle.as_deref();
        let replica = |r: &model::Replica| Replica {
            number: r.offset,
            address: r.address.as_ref().map(|address| address.to_string()),
            ip: r.ip.map(|part| self.resource(part)),
            child: r.child.map(|part| self.resource(part)),
            container: Some(self.resource(r.container)),
            connection: r.connection.map(|part| self.resource(part)),
        };
        let replicas: Vec<Replica> = data.iter().flat_map(|data| &data.replicas).map(replica).collect();
        Bundle {
            id: rsc.id.to_string(),
            kind: data.map(|d| d.agent.to_string()).unwrap_or_default(),
            image: data.map(|d| d.image.clone()).unwrap_or_default(),
            description: self.description(rsc),
            unique: data.is_some_and(|d| d.unique) || rsc.is_unique(),
            managed: rsc.is_managed(),
            maintenance: rsc.is(Flags::MAINTENANCE),
            failed: rsc.is_failed(),
            count: replicas.len(),
            parts: replicas.iter().flat_map(Replica::parts).map(|part| part.id.clone()).collect(),
            replicas,
            is_part: false,
            all_active: is_active(self.cluster, at, true),
            any_active: is_active(self.cluster, at, false),
        }
    }
}

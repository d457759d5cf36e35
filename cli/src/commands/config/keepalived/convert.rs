//! Joins the nodes' configurations into the content of one cluster file.

use super::Omissions;
use super::node::{Address, Check, Group, Node};
use indexmap::IndexMap;
use rhapsody_ops::ids;
use rhapsody_ops::resource::check::{self, NODE_CHECK, PASSING_SCORE};
use serde_json::{Map, Value, json};
use std::collections::{BTreeSet, HashSet};
use std::net::IpAddr;

/// A stickiness above any sum of priorities and weights, so that only a ban moves the addresses.
const NO_PREEMPTION: i64 = 100_000;

/// The groups that have the same addresses, each with its node.
type Peers<'a> = Vec<(&'a str, &'a Group)>;

/// The sections of the cluster file while it is built.
#[derive(Default)]
struct File<'a> {
    ids: HashSet<String>,
    resources: Map<String, Value>,
    groups: Map<String, Value>,
    constraints: Vec<Value>,
    /// Each check with its resource id and the nodes that run it.
    checks: Vec<(&'a Check, String, BTreeSet<&'a str>)>,
}

/// Returns the content of the cluster file. Fails if the nodes' files contradict each other.
pub fn cluster_file(nodes: &[Node], omissions: &mut Omissions) -> Result<Value, String> {
    let mut file = File::default();
    for peers in peers(nodes)? {
        file.add_group(&peers, omissions);
    }
    let mut clones = Map::new();
    for (check, id, nodes) in std::mem::take(&mut file.checks) {
        let timeout = check::monitor_timeout(check.parameters.get("timeout").map(String::as_str));
        let operations = json!([{"name": "monitor", "interval": check.interval, "timeout": timeout}]);
        let resource = json!({"agent": NODE_CHECK, "parameters": check.parameters, "operations": operations});
        let clone = file.unique_id(&format!("{id}-clone"));
        file.confine(&clone, nodes);
        clones.insert(clone, json!({"resource": id}));
        file.resources.insert(id, resource);
    }
    Ok(
        json!({"resources": file.resources, "groups": file.groups, "clones": clones, "constraints": file.constraints}),
    )
}

/// Matches the nodes' groups by their addresses, because their names often differ between the nodes.
fn peers(nodes: &[Node]) -> Result<Vec<Peers<'_>>, String> {
    let mut by_addresses: IndexMap<BTreeSet<IpAddr>, Peers> = IndexMap::new();
    for (node, group) in
        nodes.iter().flat_map(|node| node.groups.iter().map(move |group| (&*node.name, group)))
    {
        let ips: BTreeSet<IpAddr> = group.addresses.iter().map(|address| address.ip).collect();
        for (other_ips, peers) in &by_addresses {
            let Some(ip) = other_ips.intersection(&ips).next() else { continue };
            if *other_ips != ips || peers.iter().any(|(other, _)| *other == node) {
                let (location, other) = (&group.location, &peers[0].1.location);
                return Err(format!(
                    "{location} and {other} both have {ip}, but are not the same instance on two nodes"
                ));
            }
        }
        by_addresses.entry(ips).or_default().push((node, group));
    }
    Ok(by_addresses.into_values().collect())
}

/// Returns a rule that compares `#uname` with each of `nodes`.
fn uname_rule(nodes: &BTreeSet<&str>, operator: &str, separator: &str) -> String {
    nodes.iter().map(|node| format!("#uname {operator} {node}")).collect::<Vec<_>>().join(separator)
}

impl<'a> File<'a> {
    /// Turns a name into a valid id that is not in use yet, and reserves it.
    fn unique_id(&mut self, wanted: &str) -> String {
        let wanted: String =
            wanted.chars().map(|c| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' }).collect();
        let wanted = if wanted.starts_with(char::is_alphabetic) { wanted } else { format!("vrrp-{wanted}") };
        let id = ids::free_among(&self.ids, &wanted);
        self.ids.insert(id.clone());
        id
    }

    fn add_rule(&mut self, id: &str, resource: &str, rule: String, score: Value) {
        let id = self.unique_id(id);
        self.constraints
            .push(json!({"type": "location", "id": id, "resource": resource, "rule": rule, "score": score}));
    }

    /// Bans the resource from all other nodes. The cluster may have more, such as one that only provides quorum.
    fn confine(&mut self, resource: &str, nodes: BTreeSet<&str>) {
        self.add_rule(
            &format!("{resource}-nodes"),
            resource,
            uname_rule(&nodes, "ne", " and "),
            json!("-INFINITY"),
        );
    }

    /// Adds the resource group for one set of addresses. The peer with the highest priority supplies its settings.
    fn add_group(&mut self, peers: &Peers<'a>, omissions: &mut Omissions) {
        let Some(&(_, first)) = peers.iter().rev().max_by_key(|(_, group)| group.priority) else { return };
        let id = self.unique_id(&first.name);
        let mut members: IndexMap<IpAddr, String> = IndexMap::new();
        for address in &first.addresses {
            members.entry(address.ip).or_insert_with(|| self.add_address(address, peers, omissions));
        }
        let mut members: Vec<String> = members.into_values().collect();
        for (_, other) in peers.iter().filter(|(_, other)| other.hooks != first.hooks) {
            omissions.refused.push(format!(
                "{}: the notify scripts differ from those of {}",
                other.location, first.location
            ));
        }
        for parameters in &first.hooks {
            let hook = self.unique_id(&format!("{id}-notify"));
            self.resources
                .insert(hook.clone(), json!({"agent": "ocf:rhapsody:Hook", "parameters": parameters}));
            members.push(hook);
        }
        let stickiness = if first.preempts { json!(0) } else { json!(NO_PREEMPTION) };
        self.groups
            .insert(id.clone(), json!({"members": members, "meta": {"resource-stickiness": stickiness}}));
        self.confine(&id, peers.iter().map(|(node, _)| *node).collect());
        self.add_scores(&id, peers);
    }

    fn add_address(&mut self, address: &Address, peers: &Peers, omissions: &mut Omissions) -> String {
        let Address { ip, prefix, interface, label } = address;
        let mut nic = interface.as_ref();
        for (_, group) in peers {
            let other = group.addresses.iter().find(|other| other.ip == *ip).unwrap_or(address);
            // Without a name, the agent finds the interface by the address's network.
            nic = nic.filter(|_| other.interface == *interface);
            if other.prefix != *prefix || (other.interface != *interface && matches!(prefix, 32 | 128)) {
                let problem =
                    "differs between the nodes; give it the same prefix length, that of its network";
                omissions.refused.push(format!("{}: {ip} {problem}", group.location));
            }
        }
        let id = self.unique_id(&format!("ip-{ip}"));
        let parameters = json!({"ip": ip, "cidr_netmask": prefix, "nic": nic, "iflabel": label});
        self.resources
            .insert(id.clone(), json!({"agent": "ocf:heartbeat:IPaddr2", "parameters": parameters}));
        id
    }

    /// Returns the resource id of `check`, and records that `node` runs it. Equal checks share one resource.
    fn check_id(&mut self, check: &'a Check, node: &'a str) -> String {
        if let Some((_, id, nodes)) = self.checks.iter_mut().find(|(known, ..)| *known == check) {
            nodes.insert(node);
            return id.clone();
        }
        let id = self.unique_id(&format!("{}-check", check.name));
        self.checks.push((check, id.clone(), [node].into()));
        id
    }

    /// Adds the location scores. A negative score would ban the group, so a penalty for failing a check becomes a bonus
    /// for passing it. Nodes without that check always get the bonus.
    fn add_scores(&mut self, group: &str, peers: &Peers<'a>) {
        let mut tracked: IndexMap<(String, i64), BTreeSet<&str>> = IndexMap::new();
        for &(node, peer) in peers {
            for (check, weight) in &peer.tracked {
                tracked.entry((self.check_id(check, node), *weight)).or_default().insert(node);
            }
        }
        let bonus = |weight: i64| if weight == 0 { PASSING_SCORE } else { weight.abs() };
        for (node, peer) in peers {
            let unchecked =
                tracked.iter().filter(|((_, weight), nodes)| *weight <= 0 && !nodes.contains(node));
            let score = peer.priority + unchecked.map(|((_, weight), _)| bonus(*weight)).sum::<i64>();
            self.constraints
                .push(json!({"type": "location", "resource": group, "node": node, "score": score}));
        }
        for ((check, weight), nodes) in tracked {
            let node_condition = if nodes.len() < peers.len() {
                format!(" and ({})", uname_rule(&nodes, "eq", " or "))
            } else {
                String::new()
            };
            let rule = |value: u8| format!("{} eq {value}{node_condition}", check::attribute(&check));
            if weight == 0 {
                self.add_rule(&format!("{check}-ban-{group}"), group, rule(0), json!("-INFINITY"));
            }
            self.add_rule(&format!("{check}-bonus-{group}"), group, rule(1), json!(bonus(weight)));
        }
    }
}

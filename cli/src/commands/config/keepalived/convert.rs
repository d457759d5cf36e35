//! Joins the nodes' configurations into the content of one cluster file.

use super::Omissions;
use super::model::{
    Address, BAN_WEIGHT, Check, Group, IPV4_HOST_PREFIX, IPV6_HOST_PREFIX, Node, Parameters, Tracked,
};
use indexmap::IndexMap;
use rhapsody_ops::ids;
use rhapsody_ops::resource::check::{self, NODE_CHECK, PASSING_SCORE};
use serde_json::{Map, Value, json};
use std::collections::{BTreeSet, HashSet};
use std::net::IpAddr;

const HOOK: &str = "ocf:rhapsody:Hook";
/// A stickiness above any sum of priorities and weights, so that only a ban moves the addresses.
const NO_PREEMPTION: i64 = 100_000;

/// One node's definition of a group of addresses.
struct Peer<'a> {
    node: &'a str,
    group: &'a Group,
}

/// A check that becomes one clone.
struct CheckResource<'a> {
    check: &'a Check,
    id: String,
    /// The nodes that run the check.
    nodes: BTreeSet<&'a str>,
}

/// The effect of a check on one group.
struct Tracker<'a> {
    check_id: String,
    weight: i64,
    /// The nodes on which the group tracks the check with this weight.
    nodes: BTreeSet<&'a str>,
}

impl Tracker<'_> {
    /// The score of a node that passes the check.
    fn bonus(&self) -> i64 {
        if self.weight == BAN_WEIGHT { PASSING_SCORE } else { self.weight.abs() }
    }
}

/// The sections of the cluster file while it is built.
#[derive(Default)]
struct Builder<'a> {
    used_ids: HashSet<String>,
    resources: Map<String, Value>,
    groups: Map<String, Value>,
    clones: Map<String, Value>,
    constraints: Vec<Value>,
    /// The checks are added after all groups, because only then are their nodes known.
    pending_checks: Vec<CheckResource<'a>>,
}

/// Returns the content of the cluster file. Fails if the nodes' files contradict each other.
pub fn cluster_file(nodes: &[Node], omissions: &mut Omissions) -> Result<Value, String> {
    let mut builder = Builder::default();
    for peers in match_groups(nodes)? {
        builder.add_group(&peers, omissions);
    }
    for check in std::mem::take(&mut builder.pending_checks) {
        builder.add_check(check);
    }
    Ok(json!({
        "resources": builder.resources,
        "groups": builder.groups,
        "clones": builder.clones,
        "constraints": builder.constraints,
    }))
}

/// Matches the nodes' groups by their addresses, because their names often differ between the nodes.
fn match_groups(nodes: &[Node]) -> Result<Vec<Vec<Peer<'_>>>, String> {
    let mut by_addresses: IndexMap<BTreeSet<IpAddr>, Vec<Peer<'_>>> = IndexMap::new();
    let all_peers =
        nodes.iter().flat_map(|node| node.groups.iter().map(move |group| Peer { node: &node.name, group }));
    for peer in all_peers {
        let ips: BTreeSet<IpAddr> = peer.group.addresses.iter().map(|address| address.ip).collect();
        for (other_ips, others) in &by_addresses {
            let Some(ip) = other_ips.intersection(&ips).next() else { continue };
            if *other_ips != ips || others.iter().any(|other| other.node == peer.node) {
                return Err(format!(
                    "{} and {} both have {ip}, but are not the same instance on two nodes",
                    peer.group.location, others[0].group.location
                ));
            }
        }
        by_addresses.entry(ips).or_default().push(peer);
    }
    Ok(by_addresses.into_values().collect())
}

/// Returns a rule that compares `#uname` with each of `nodes`.
fn uname_rule(nodes: &BTreeSet<&str>, operator: &str, separator: &str) -> String {
    nodes.iter().map(|node| format!("#uname {operator} {node}")).collect::<Vec<_>>().join(separator)
}

impl<'a> Builder<'a> {
    /// Adds the resource group for one set of addresses. The first peer with the highest priority supplies its settings.
    fn add_group(&mut self, peers: &[Peer<'a>], omissions: &mut Omissions) {
        // Of equal priorities `max_by_key` returns the last, so the peers are reversed to get the first.
        let Some(preferred) = peers.iter().rev().map(|peer| peer.group).max_by_key(|group| group.priority)
        else {
            return;
        };
        let id = self.reserve_id(&preferred.name);
        let mut members = Vec::new();
        let mut added_ips = HashSet::new();
        for address in &preferred.addresses {
            if added_ips.insert(address.ip) {
                members.push(self.add_address(address, peers, omissions));
            }
        }
        for other in peers.iter().filter(|other| other.group.hooks != preferred.hooks) {
            omissions.refused.push(format!(
                "{}: the notify scripts differ from those of {}",
                other.group.location, preferred.location
            ));
        }
        members.extend(preferred.hooks.iter().map(|parameters| self.add_hook(&id, parameters)));
        let stickiness = if preferred.preempts { 0 } else { NO_PREEMPTION };
        let group = json!({"members": members, "meta": {"resource-stickiness": stickiness}});
        self.groups.insert(id.clone(), group);
        let nodes = peers.iter().map(|peer| peer.node).collect();
        self.confine(&id, &nodes);
        self.add_scores(&id, peers);
        self.add_backup_hooks(&id, preferred, &nodes);
    }

    /// Adds a clone that runs the backup's scripts when the cluster starts on a node.
    fn add_backup_hooks(&mut self, group_id: &str, group: &Group, nodes: &BTreeSet<&str>) {
        let addresses: Vec<String> = group.addresses.iter().map(|address| address.ip.to_string()).collect();
        let mut members = Vec::new();
        for mut parameters in group.backup_hooks.clone() {
            parameters.insert("addresses", addresses.join(" "));
            let id = self.reserve_id(&format!("{group_id}-backup"));
            // A former master must be demoted even while it has no quorum.
            let meta = json!({"requires": "nothing"});
            self.resources.insert(id.clone(), json!({"agent": HOOK, "parameters": parameters, "meta": meta}));
            members.push(id);
        }
        let cloned = match &members[..] {
            [] => return,
            [only] => only.clone(),
            _ => {
                let id = self.reserve_id(&format!("{group_id}-backups"));
                self.groups.insert(id.clone(), json!({"members": members}));
                id
            }
        };
        let clone_id = self.reserve_id(&format!("{cloned}-clone"));
        self.clones.insert(clone_id.clone(), json!({"resource": cloned}));
        self.confine(&clone_id, nodes);
        // A node is a backup before it becomes the master. The order is optional, so that the clone restarts nothing.
        let options = json!({"kind": "Optional", "symmetrical": false});
        self.constraints
            .push(json!({"type": "order", "first": clone_id, "then": group_id, "options": options}));
    }

    /// Adds the resource for `address`, and returns its id.
    ///
    /// One resource serves all nodes, so it has one prefix length and at most one interface. If the peers use different
    /// interfaces, it names none, and the agent chooses the interface by the address's network. The address is recorded
    /// as refused if the prefix lengths differ, or if the agent would have to choose but the address has no network.
    fn add_address(&mut self, address: &Address, peers: &[Peer<'_>], omissions: &mut Omissions) -> String {
        let Address { ip, prefix, interface, label } = address;
        let mut nic = interface.as_ref();
        for Peer { group, .. } in peers {
            let other = group.addresses.iter().find(|other| other.ip == *ip).unwrap_or(address);
            let interface_differs = other.interface != *interface;
            if interface_differs {
                nic = None;
            }
            let has_no_network = matches!(*prefix, IPV4_HOST_PREFIX | IPV6_HOST_PREFIX);
            if other.prefix != *prefix || (interface_differs && has_no_network) {
                let problem =
                    "differs between the nodes; give it the same prefix length, that of its network";
                omissions.refused.push(format!("{}: {ip} {problem}", group.location));
            }
        }
        let id = self.reserve_id(&format!("ip-{ip}"));
        let parameters = json!({"ip": ip, "cidr_netmask": prefix, "nic": nic, "iflabel": label});
        let resource = json!({"agent": "ocf:heartbeat:IPaddr2", "parameters": parameters});
        self.resources.insert(id.clone(), resource);
        id
    }

    /// Adds the resource for a `notify` script, and returns its id.
    fn add_hook(&mut self, group_id: &str, parameters: &Parameters) -> String {
        let id = self.reserve_id(&format!("{group_id}-notify"));
        self.resources.insert(id.clone(), json!({"agent": HOOK, "parameters": parameters}));
        id
    }

    fn add_check(&mut self, pending: CheckResource<'_>) {
        let CheckResource { check, id, nodes } = pending;
        let timeout = check::monitor_timeout(check.parameters.get("timeout").map(String::as_str));
        let operations = json!([{"name": "monitor", "interval": check.interval, "timeout": timeout}]);
        let resource = json!({"agent": NODE_CHECK, "parameters": check.parameters, "operations": operations});
        let clone_id = self.reserve_id(&format!("{id}-clone"));
        self.confine(&clone_id, &nodes);
        self.clones.insert(clone_id, json!({"resource": id}));
        self.resources.insert(id, resource);
    }

    /// Adds the location constraints that make the group prefer the node that keepalived would elect.
    ///
    /// A node's base score is its priority. keepalived subtracts a negative weight while a check fails, but here a
    /// negative total would ban the group from the node. So the weight is added while the check passes instead, which
    /// ranks the nodes in the same order. A node that does not track the check can never fail it, so it gets that bonus
    /// permanently, as part of its base score.
    ///
    /// For example, n1 has the priority 110 and a check with the weight -20, and n2 has the priority 100 and no check.
    /// Then n2 always scores 120, while n1 scores 130 if the check passes and 110 if it fails.
    ///
    /// A check with [`BAN_WEIGHT`] gets a bonus in the same way, and also bans the group from a node on which it fails.
    fn add_scores(&mut self, group_id: &str, peers: &[Peer<'a>]) {
        let trackers = self.register_trackers(peers);
        for Peer { node, group } in peers {
            let untracked =
                trackers.iter().filter(|tracker| tracker.weight <= 0 && !tracker.nodes.contains(node));
            let score = group.priority + untracked.map(Tracker::bonus).sum::<i64>();
            let location = json!({"type": "location", "resource": group_id, "node": node, "score": score});
            self.constraints.push(location);
        }
        for tracker in &trackers {
            let node_condition = if tracker.nodes.len() < peers.len() {
                format!(" and ({})", uname_rule(&tracker.nodes, "eq", " or "))
            } else {
                String::new()
            };
            let check_id = &tracker.check_id;
            // The attribute is 1 while the check passes, and 0 while it fails.
            let attribute = check::attribute(check_id);
            if tracker.weight == BAN_WEIGHT {
                let fails = format!("{attribute} eq 0{node_condition}");
                self.add_rule(&format!("{check_id}-ban-{group_id}"), group_id, fails, json!("-INFINITY"));
            }
            let passes = format!("{attribute} eq 1{node_condition}");
            self.add_rule(&format!("{check_id}-bonus-{group_id}"), group_id, passes, json!(tracker.bonus()));
        }
    }

    /// Registers the peers' checks, and returns one tracker for each combination of a check and a weight.
    fn register_trackers(&mut self, peers: &[Peer<'a>]) -> Vec<Tracker<'a>> {
        let mut nodes_by_effect: IndexMap<(String, i64), BTreeSet<&'a str>> = IndexMap::new();
        for &Peer { node, group } in peers {
            for Tracked { check, weight } in &group.tracked {
                let check_id = self.register_check(check, node);
                nodes_by_effect.entry((check_id, *weight)).or_default().insert(node);
            }
        }
        nodes_by_effect
            .into_iter()
            .map(|((check_id, weight), nodes)| Tracker { check_id, weight, nodes })
            .collect()
    }

    /// Records that `node` runs `check`, and returns the check's resource id. Equal checks share one resource.
    fn register_check(&mut self, check: &'a Check, node: &'a str) -> String {
        if let Some(pending) = self.pending_checks.iter_mut().find(|pending| pending.check == check) {
            pending.nodes.insert(node);
            return pending.id.clone();
        }
        let id = self.reserve_id(&format!("{}-check", check.name));
        self.pending_checks.push(CheckResource { check, id: id.clone(), nodes: [node].into() });
        id
    }

    /// Bans the resource from all other nodes. The cluster may have more, such as one that only provides quorum.
    fn confine(&mut self, resource: &str, nodes: &BTreeSet<&str>) {
        let is_other_node = uname_rule(nodes, "ne", " and ");
        self.add_rule(&format!("{resource}-nodes"), resource, is_other_node, json!("-INFINITY"));
    }

    fn add_rule(&mut self, name: &str, resource: &str, rule: String, score: Value) {
        let id = self.reserve_id(name);
        let location =
            json!({"type": "location", "id": id, "resource": resource, "rule": rule, "score": score});
        self.constraints.push(location);
    }

    /// Turns a name into a valid id that is not in use yet, and reserves it.
    fn reserve_id(&mut self, name: &str) -> String {
        let base: String =
            name.chars().map(|c| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' }).collect();
        let base = if base.starts_with(char::is_alphabetic) { base } else { format!("vrrp-{base}") };
        let id = ids::free_among(&self.used_ids, &base);
        self.used_ids.insert(id.clone());
        id
    }
}

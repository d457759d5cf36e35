//! Builds the bans, node attributes and tickets of a status.

use crate::types::{Attribute, Ban, NodeAttributes, Ticket};
use rhapsody_cib::{Cib, Element, RuleContext, Score, rules};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::NodeIdx;
use rhapsody_scheduler::observe::NodeState;
use std::collections::BTreeMap;

/// Location constraints, simple and by rule, that keep a resource off a node.
pub fn bans(cib: &Cib, cluster: &Cluster) -> Vec<Ban> {
    let Some(constraints) = cib.constraints() else { return Vec::new() };
    let mut bans = Vec::new();
    for location in cib.children_named(constraints, "rsc_location") {
        let Some(resource) = cib.attr(location, "rsc") else { continue };
        // Where there is a rule, it has the score (and may have the role).
        let scored = cib.child(location, "rule").unwrap_or(location);
        let score = cib.attr(scored, "score").and_then(Score::read).map_or(0, |s| s.0);
        if score >= 0 {
            continue;
        }
        let role = cib.attr(scored, "role").or(cib.attr(location, "role")).unwrap_or_default();
        let promoted_only = role.eq_ignore_ascii_case("promoted") || role.eq_ignore_ascii_case("master");
        for node in banned_nodes(cib, cluster, location, scored) {
            bans.push(Ban {
                id: cib.attr(scored, "id").unwrap_or_default().to_owned(),
                resource: resource.to_owned(),
                node: cluster.config[node].name.to_string(),
                weight: score,
                promoted_only,
            });
        }
    }
    // Newest first, as in crm_mon.
    bans.reverse();
    bans
}

/// The nodes that a location constraint applies to. `rule` is `location` itself if the constraint has no rule.
fn banned_nodes(cib: &Cib, cluster: &Cluster, location: Element, rule: Element) -> Vec<NodeIdx> {
    if rule == location {
        let named = cib.attr(location, "node").and_then(|name| cluster.config.node(name));
        return named.into_iter().collect();
    }
    let nodes = cluster.config.node_indices();
    nodes
        .filter(|&node| {
            let context = RuleContext {
                node: Some(&cluster.observed[node].attributes),
                ..RuleContext::at(cluster.now)
            };
            rules::evaluate(cib, rule, &context)
        })
        .collect()
}

/// The attributes of online nodes, without the cluster's internal ones.
pub fn node_attributes(cib: &Cib, cluster: &Cluster) -> Vec<NodeAttributes> {
    let pings = pings(cib);
    let mut result = Vec::new();
    for index in cluster.config.node_indices() {
        let node = &cluster.observed[index];
        if !node.online {
            continue;
        }
        let sorted: BTreeMap<&str, &str> = node
            .attributes
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .filter(|(name, _)| is_shown(name))
            .collect();
        let attributes: Vec<Attribute> = sorted
            .into_iter()
            .map(|(name, value)| Attribute {
                name: name.to_owned(),
                value: value.to_owned(),
                expected: expected_ping_value(cluster, node, &pings, name),
                is_dead_link: false,
            })
            .chain(links(cluster, node))
            .collect();
        if !attributes.is_empty() {
            result.push(NodeAttributes { node: cluster.config[index].name.to_string(), attributes });
        }
    }
    result
}

/// Converts the core's `#links` entries (`n2/eth1/up`) to attributes in the style of Linux-HA's ifcheckd:
/// `n2-eth1 : up`.
fn links<'a>(cluster: &'a Cluster, node: &'a NodeState) -> impl Iterator<Item = Attribute> + 'a {
    node.attr("#links").unwrap_or_default().split_whitespace().filter_map(|entry| {
        let mut parts = entry.rsplitn(3, '/');
        let (state, interface, peer) = (parts.next()?, parts.next()?, parts.next()?);
        let is_online = cluster.config.node(peer).is_some_and(|index| cluster.observed[index].online);
        is_online.then(|| Attribute {
            name: format!("{peer}-{interface}"),
            value: state.to_owned(),
            expected: None,
            is_dead_link: state == "dead",
        })
    })
}

/// Whether a node attribute is listed. Those that the cluster maintains itself are not.
fn is_shown(name: &str) -> bool {
    const INTERNAL: &[&str] = &["shutdown", "terminate", "standby"];
    !INTERNAL.contains(&name)
        && !name.starts_with('#')
        && !name.starts_with("rhapsody-")
        && !name.starts_with("fail-count-")
        && !name.starts_with("last-failure-")
}

/// A ping resource: its id, its attribute, and the value when all of its hosts answer.
struct Ping<'a> {
    id: &'a str,
    attribute: &'a str,
    expected: i64,
}

fn pings(cib: &Cib) -> Vec<Ping<'_>> {
    let Some(resources) = cib.resources() else { return Vec::new() };
    let primitives = cib.descendants(resources).filter(|e| cib.name(*e) == "primitive");
    primitives
        .filter(|e| matches!(cib.attr(*e, "type"), Some("ping" | "pingd")))
        .map(|e| {
            let hosts = parameter(cib, e, "host_list").unwrap_or_default().split_whitespace().count();
            let multiplier: i64 =
                parameter(cib, e, "multiplier").and_then(|m| m.trim().parse().ok()).unwrap_or(1);
            Ping {
                id: cib.attr(e, "id").unwrap_or_default(),
                attribute: parameter(cib, e, "name").unwrap_or("pingd"),
                expected: multiplier.saturating_mul(hosts as i64),
            }
        })
        .collect()
}

/// The value of a ping attribute at full connectivity. It is defined only on nodes where the ping resource runs.
fn expected_ping_value(cluster: &Cluster, node: &NodeState, pings: &[Ping], attribute: &str) -> Option<i64> {
    let ping = pings.iter().find(|ping| ping.attribute == attribute)?;
    node.active.iter().any(|&rsc| cluster.config[rsc].name == ping.id).then_some(ping.expected)
}

fn parameter<'a>(cib: &'a Cib, primitive: Element, name: &str) -> Option<&'a str> {
    cib.children_named(primitive, "instance_attributes")
        .find_map(|set| rhapsody_cib::nvpair::get(cib, set, name))
}

/// The tickets that have a recorded state, and those that constraints depend on.
pub fn tickets(cib: &Cib, cluster: &Cluster) -> Vec<Ticket> {
    let mut tickets: Vec<Ticket> = cluster
        .observed
        .tickets
        .iter()
        .map(|(id, ticket)| Ticket {
            id: id.to_string(),
            granted: ticket.granted,
            standby: ticket.standby,
            last_granted: ticket.last_granted,
            attributes: ticket
                .attributes
                .iter()
                .filter(|(name, _)| !matches!(name.as_str(), "id" | "standby" | "last-granted"))
                .map(|(name, value)| (name.to_string(), value.to_string()))
                .collect(),
        })
        .collect();
    let constraints =
        cib.constraints().into_iter().flat_map(|section| cib.children_named(section, "rsc_ticket"));
    for id in constraints.filter_map(|constraint| cib.attr(constraint, "ticket")) {
        if !tickets.iter().any(|ticket| ticket.id == id) {
            tickets.push(Ticket {
                id: id.to_owned(),
                granted: false,
                standby: false,
                last_granted: None,
                attributes: BTreeMap::new(),
            });
        }
    }
    tickets.sort_by(|a, b| a.id.cmp(&b.id));
    tickets
}

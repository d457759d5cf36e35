//! Builds the list of bans: the location constraints with a negative score.

use crate::types::Ban;
use rhapsody_cib::{Cib, Element, Role, RuleContext, Score, constraints, rules};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::NodeIdx;

/// One ban for each such constraint and each node that it applies to.
///
/// Only constraints that name a single resource in `rsc` are listed, not those with `rsc-pattern` or resource sets. Of
/// several rules only the first is read, and a rule with `score-attribute` instead of `score` gives no ban.
pub fn bans(cib: &Cib, cluster: &Cluster) -> Vec<Ban> {
    let mut bans = Vec::new();
    for location in constraints::locations(cib) {
        let Some(resource) = location.resource() else { continue };
        // If there is a rule, it supplies the id and the score, and may supply the role.
        let rule = location.rules().next();
        let (id, score) = match rule {
            Some(rule) => (cib.attr(rule, "id").unwrap_or_default(), cib.attr(rule, "score")),
            None => (location.id(), location.score()),
        };
        let score = score.and_then(Score::read).map_or(0, |score| score.0);
        if score >= 0 {
            continue;
        }
        let role =
            rule.and_then(|rule| cib.attr(rule, "role")).or(location.role().text()).and_then(Role::parse);
        let nodes = match rule {
            Some(rule) => matching_nodes(cib, cluster, rule),
            None => Vec::from_iter(location.node().and_then(|name| cluster.config.node(name))),
        };
        bans.extend(nodes.into_iter().map(|node| Ban {
            id: id.to_owned(),
            resource: resource.to_owned(),
            node: cluster.config[node].name.to_string(),
            weight: score,
            promoted_only: role == Some(Role::Promoted),
        }));
    }
    // Newest first, as in crm_mon.
    bans.reverse();
    bans
}

/// The nodes for which the rule is true now.
fn matching_nodes(cib: &Cib, cluster: &Cluster, rule: Element) -> Vec<NodeIdx> {
    let matches = |&node: &NodeIdx| {
        let attributes = &cluster.observed[node].attributes;
        rules::evaluate(cib, rule, &RuleContext { node: Some(attributes), ..RuleContext::at(cluster.now) })
    };
    cluster.config.node_indices().filter(matches).collect()
}

//! The `-INFINITY` location constraints, as far as the configuration alone shows them to apply.
//!
//! A rule about an attribute that is not in the configuration bans no node.

use crate::constraints::{self, Location};
use crate::{Cib, Element, RuleContext, Score, Values, nvpair, rules};
use std::collections::BTreeMap;

/// The permanent attributes of a node, and the built-in ones that follow from the configuration.
pub fn node_attributes(cib: &Cib, node: &str, now: i64) -> Values {
    let mut nodes = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    let element = nodes.find(|e| cib.attr(*e, "uname") == Some(node));
    let configured = element.map(|e| nvpair::resolve(cib, e, "instance_attributes", &RuleContext::at(now)));
    let mut values = configured.unwrap_or_default();
    values.insert("#uname".into(), node.into());
    values.insert("#kind".into(), "cluster".into());
    if let Some(id) = element.and_then(|e| cib.attr(e, "id")) {
        values.insert("#id".into(), id.into());
    }
    let cluster_name = cib.property("cluster-name");
    if let Some(name) = cluster_name {
        values.insert("#cluster-name".into(), name.into());
    }
    if let Some(name) = values.get("site-name").cloned().or(cluster_name.map(Into::into)) {
        values.insert("#site-name".into(), name);
    }
    values
}

/// For each resource, the location constraints that ban it from some node, if their rules pass.
pub fn of_resources<'a>(cib: &'a Cib, resources: &[Element]) -> Vec<Vec<Location<'a>>> {
    // The positions in `resources` of those that have this id, or are within the group or clone that has it.
    let mut by_id: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (position, resource) in resources.iter().enumerate() {
        let with_ancestors = std::iter::successors(Some(*resource), |e| cib.parent(*e));
        for id in with_ancestors.filter_map(|e| cib.attr(e, "id")) {
            by_id.entry(id).or_default().push(position);
        }
    }
    let may_ban = |location: &Location| {
        is_ban(location.score()) || location.rules().any(|rule| is_ban(cib.attr(rule, "score")))
    };
    let mut bans = vec![Vec::new(); resources.len()];
    for location in constraints::locations(cib).filter(may_ban) {
        // An inverted pattern is meant for services, and must take no device from the fencer.
        let pattern = location.pattern().filter(|pattern| !pattern.is_inverted());
        let regex = pattern.and_then(|pattern| pattern.compile());
        let matched = regex.iter().flat_map(|regex| by_id.keys().copied().filter(|id| regex.is_match(id)));
        for id in location.resources().chain(matched) {
            by_id.get(id).into_iter().flatten().for_each(|position| bans[*position].push(location));
        }
    }
    bans
}

/// Whether one of the constraints from [`of_resources`] bans this node, which has these attributes.
pub fn applies_on(cib: &Cib, ban: Location<'_>, node: &str, attributes: &Values, now: i64) -> bool {
    match ban.node() {
        Some(name) => is_ban(ban.score()) && name.eq_ignore_ascii_case(node),
        None => ban.rules().any(|rule| rule_bans(cib, rule, attributes, now)),
    }
}

/// Whether a rule bans the node that has these attributes.
fn rule_bans(cib: &Cib, rule: Element, attributes: &Values, now: i64) -> bool {
    let mut tested = cib.descendants(rule).filter_map(|e| cib.attr(e, "attribute"));
    let context = RuleContext { node: Some(attributes), ..RuleContext::at(now) };
    is_ban(cib.attr(rule, "score"))
        && tested.all(|name| attributes.contains_key(name))
        && rules::evaluate(cib, rule, &context)
}

fn is_ban(score: Option<&str>) -> bool {
    score.and_then(Score::read) == Some(Score::MINUS_INFINITY)
}

/// Whether the ban has no end in time. One that ends by itself is part of some work.
pub fn is_lasting(cib: &Cib, ban: Location<'_>) -> bool {
    !ban.rules().flat_map(|rule| cib.descendants(rule)).any(|e| cib.name(e) == "date_expression")
}

/// For each resource, the lasting bans that keep it from running on the node in any role.
pub fn lasting_on<'a>(cib: &'a Cib, resources: &[Element], node: &str) -> Vec<Vec<Location<'a>>> {
    let attributes = node_attributes(cib, node, 0);
    let has_role = |ban: &Location| cib.descendants(ban.element()).any(|e| cib.has_attr(e, "role"));
    let mut all = of_resources(cib, resources);
    for bans in &mut all {
        bans.retain(|ban| {
            is_lasting(cib, *ban) && !has_role(ban) && applies_on(cib, *ban, node, &attributes, 0)
        });
    }
    all
}

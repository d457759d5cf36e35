//! Decides which secret parameters each remote or guest node needs. Its executor reads them from its own files.

use crate::services;
use rhapsody_cib::{Cib, Element, Role};
use rhapsody_scheduler::config::{INFINITY, NodeIdx, ResourceIdx};
use rhapsody_scheduler::lower::{self, Effect, Facts, Source};
use rhapsody_scheduler::{Cluster, Input};
use std::collections::{BTreeMap, BTreeSet};

const PLACEHOLDER: &str = "lrm://";
/// The built-in node attributes that only a change of the configuration alters.
const FIXED_ATTRIBUTES: [&str; 4] = ["#uname", "#id", "#kind", "#cluster-name"];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Needs {
    pub is_online: bool,
    /// The change only takes the node back into use. It may have missed a new value meanwhile.
    pub is_returning: bool,
    is_disabled: bool,
    is_in_standby: bool,
    /// The resource and the parameter of each secret that an operation on the node may read.
    pub secrets: BTreeSet<(String, String)>,
    /// The resources that may be active there, also deleted ones. They stop with the parameters of their start.
    pub active: BTreeSet<String>,
}

/// The needs of each remote and guest node.
pub fn needs(cib: &Cib, now: i64) -> BTreeMap<String, Needs> {
    if !super::may_have_any(cib) {
        return BTreeMap::new();
    }
    let mut cib = cib.upgraded().into_owned();
    widen_changing_rules(&mut cib);
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input);
    let (Cluster { config, observed, .. }, facts) = (&cluster, lower::placement_facts(&input, &cluster));
    let parameters_of = |primitive: ResourceIdx| {
        // The effective values have those of a template, and the written ones those behind a rule.
        let effective = config.parameters(&input, primitive, None);
        let effective =
            effective.iter().filter(|(_, value)| &value[..] == PLACEHOLDER).map(|(name, _)| name.to_string());
        let written = placeholders(&cib, config[primitive].element).map(str::to_owned);
        let names: BTreeSet<String> = effective.chain(written).collect();
        (!names.is_empty()).then_some((primitive, names))
    };
    let is_service =
        |&it: &ResourceIdx| services::name(config, it).is_some() && config.bundle_of(it).is_none();
    let with_secrets: Vec<_> = config.units().filter(is_service).filter_map(parameters_of).collect();
    let of_node = |node: NodeIdx| {
        let mut needs = Needs { is_online: super::is_connected(&cluster, node), ..Needs::default() };
        needs.is_disabled =
            config[node].connection.is_some_and(|it| config[it].target_role == Some(Role::Stopped));
        needs.is_in_standby = observed[node].standby;
        needs.active.extend(observed[node].active.iter().map(|&it| config[it].name.to_string()));
        for (primitive, names) in
            with_secrets.iter().filter(|(it, _)| may_operate(&cluster, &facts, *it, node))
        {
            needs
                .secrets
                .extend(names.iter().map(|name| (config[*primitive].name.to_string(), name.clone())));
        }
        (config[node].name.to_string(), needs)
    };
    super::indices(config).map(of_node).collect()
}

/// The secrets that nodes need only after a change, or all of them for a node that returns. Other nodes are left out.
pub fn new_needs(old: &Cib, new: &Cib, now: i64) -> BTreeMap<String, Needs> {
    if placeholders(new, new.resources()).next().is_none() {
        return BTreeMap::new();
    }
    let (before, mut after) = (needs(old, now), needs(new, now));
    after.retain(|node, needs| {
        if let Some(before) = before.get(node) {
            // The new document may have no status.
            needs.is_online = before.is_online;
            let further = &needs.secrets - &before.secrets;
            if (before.is_disabled && !needs.is_disabled) || (before.is_in_standby && !needs.is_in_standby) {
                needs.is_returning = further.is_empty();
            } else {
                needs.secrets = further;
            }
        }
        !needs.secrets.is_empty()
    });
    after
}

fn placeholders(cib: &Cib, within: Option<Element>) -> impl Iterator<Item = &str> {
    let elements = within.into_iter().flat_map(|element| cib.descendants(element));
    elements.filter(|it| cib.attr(*it, "value") == Some(PLACEHOLDER)).filter_map(|it| cib.attr(it, "name"))
}

/// Whether the primitive may be active, be probed or be started on the node.
fn may_operate(cluster: &Cluster, facts: &Facts, primitive: ResourceIdx, node: NodeIdx) -> bool {
    let Cluster { config, observed, .. } = cluster;
    let is_machine = config[primitive].contents.iter().any(|&inside| config[inside].connects.is_some());
    if is_machine && config[node].container.is_some() {
        return false;
    }
    let (mut is_admitted, mut is_banned) = (false, false);
    for preference in &facts.preferences {
        if config.outermost(preference.resource) == config.outermost(primitive)
            && preference.effect != Effect::Promote
            && let Some(&(_, score)) = preference.scores.iter().find(|(at, _)| *at == node)
        {
            is_admitted |= preference.effect == Effect::Admit;
            is_banned |= score <= -INFINITY
                && matches!(preference.source, Source::Location { .. } | Source::ExclusiveDiscovery)
                && config.lineage(primitive).any(|it| it == preference.resource);
        }
    }
    observed[primitive].active.contains(&node)
        || (observed[node].discovery && facts.may_probe(primitive, node))
        || (is_admitted && !is_banned)
}

/// A rule on the time or on a transient attribute can let a resource onto a node at any moment, with no change before
/// which a secret could be sent. So such a ban is removed, and any other such rule is made to match all nodes.
fn widen_changing_rules(cib: &mut Cib) {
    let permanent = cib
        .nodes()
        .into_iter()
        .flat_map(|nodes| cib.descendants(nodes))
        .filter_map(|it| cib.attr(it, "name"));
    let fixed: BTreeSet<&str> = permanent.chain(FIXED_ATTRIBUTES).collect();
    let may_change = |it: Element| {
        cib.name(it) == "date_expression"
            || cib.attr(it, "attribute").is_some_and(|name| !fixed.contains(name))
    };
    let locations = cib.constraints().into_iter().flat_map(|all| cib.children_named(all, "rsc_location"));
    let rules =
        locations.flat_map(|location| cib.children_named(location, "rule").map(move |rule| (location, rule)));
    let changing: Vec<_> = rules.filter(|(_, rule)| cib.descendants(*rule).any(may_change)).collect();
    for (location, rule) in changing {
        let discovery = cib.attr(location, "resource-discovery");
        let (is_exclusive, is_never) = (discovery == Some("exclusive"), discovery == Some("never"));
        let is_ban = cib.attr(rule, "score").is_some_and(|score| score.starts_with('-'));
        let id = cib.attr(rule, "id").unwrap_or_default().to_owned();
        cib.remove(rule);
        if is_ban && !is_exclusive {
            continue;
        }
        if is_never {
            cib.set_attr(location, "resource-discovery", "always");
        }
        let rule = cib.append(location, "rule");
        let expression = cib.append(rule, "expression");
        cib.set_attr(rule, "id", &id);
        cib.set_attr(rule, "score", "0");
        cib.set_attr(expression, "id", &format!("{id}-all"));
        cib.set_attr(expression, "attribute", "#uname");
        cib.set_attr(expression, "operation", "defined");
    }
}

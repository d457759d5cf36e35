//! Selects the primitives to probe on a node.

use crate::services;
use rhapsody_cib::{Cib, Role, Values};
use rhapsody_scheduler::config::{Agent, Config, INFINITY, NodeIdx, ResourceIdx};
use rhapsody_scheduler::lower::{self, Effect, Facts, Source};
use rhapsody_scheduler::{Cluster, Input};
use std::collections::BTreeSet;

/// The prefix of the ids of the constraints that `resource move` and `resource ban` create, which are temporary.
const TEMPORARY_CONSTRAINT_PREFIX: &str = "cli-";

/// A primitive to probe, with the parameters that its agent would get on one node.
pub struct Candidate {
    pub id: String,
    pub agent: Agent,
    /// The instance attributes, as names and values.
    pub parameters: Vec<(String, String)>,
    /// The meta-attributes that the agent would get, without their `CRM_meta_` prefix.
    pub meta: Vec<(String, String)>,
    /// The primitive is not cloned, so it is meant to run on one node at a time.
    pub is_single: bool,
}

/// The primitives to probe on a node: those that are enabled, and that no permanent constraint keeps away.
pub fn candidates(cib: &Cib, node: &str, now: i64) -> Vec<Candidate> {
    select(cib, node, now, true)
}

/// All services that the cluster looks for on a node, including those that must not run there.
pub fn discoverable(cib: &Cib, node: &str, now: i64) -> Vec<Candidate> {
    select(cib, node, now, false)
}

fn select(cib: &Cib, node: &str, now: i64, must_be_wanted: bool) -> Vec<Candidate> {
    let cib = cib.upgraded();
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input);
    let Some(node) = cluster.config.node(node) else { return Vec::new() };
    let config = &cluster.config;
    let facts = lower::placement_facts(&input, &cluster);
    let allowed = allowed_resources(config, &facts, node);
    let is_wanted = |primitive: ResourceIdx| {
        config[primitive].target_role != Some(Role::Stopped) && allowed.contains(&config.outermost(primitive))
    };
    let is_probed = |&primitive: &ResourceIdx| {
        is_service(config, primitive)
            && facts.may_probe(primitive, node)
            && (!must_be_wanted || is_wanted(primitive))
    };
    let primitives = config.units().filter(is_probed);
    primitives.filter_map(|primitive| candidate(&input, &cluster, primitive, node)).collect()
}

/// The ids of all primitives that no permanent constraint keeps off the node.
pub(crate) fn allowed_ids(cib: &Cib, node: &str, now: i64) -> BTreeSet<String> {
    let cib = cib.upgraded();
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input);
    let config = &cluster.config;
    let Some(node) = config.node(node) else { return BTreeSet::new() };
    let allowed = allowed_resources(config, &lower::placement_facts(&input, &cluster), node);
    let primitives = config.units().filter(|&primitive| allowed.contains(&config.outermost(primitive)));
    primitives.map(|primitive| config[primitive].name.to_string()).collect()
}

/// Whether the primitive is a service outside a bundle. Of a clone, only the first instance counts.
fn is_service(config: &Config, primitive: ResourceIdx) -> bool {
    services::name(config, primitive).is_some()
        && config.bundle_of(primitive).is_none()
        && config[primitive].instance.unwrap_or(0) == 0
}

/// The top-level resources that may run on the node, at least once their temporary bans and rules no longer apply.
fn allowed_resources(config: &Config, facts: &Facts, node: NodeIdx) -> BTreeSet<ResourceIdx> {
    let (mut admitted, mut banned) = (BTreeSet::new(), BTreeSet::new());
    for preference in facts.preferences.iter().filter(|preference| preference.effect == Effect::Admit) {
        let Some(&(_, score)) = preference.scores.iter().find(|(at, _)| *at == node) else { continue };
        let top = config.outermost(preference.resource);
        admitted.insert(top);
        if score <= -INFINITY && is_permanent_location(&preference.source) {
            banned.insert(top);
        }
    }
    &admitted - &banned
}

fn is_permanent_location(source: &Source) -> bool {
    matches!(source, Source::Location { id, rule: None } if !id.starts_with(TEMPORARY_CONSTRAINT_PREFIX))
}

fn candidate(input: &Input, cluster: &Cluster, primitive: ResourceIdx, node: NodeIdx) -> Option<Candidate> {
    let config = &cluster.config;
    let agent = config[primitive].agent()?.clone();
    let parameters = config.parameters(input, primitive, Some(&cluster.observed[node].attributes));
    let mut meta = to_pairs(&config[primitive].meta);
    meta.push(("on_node".to_owned(), config[node].name.to_string()));
    meta.extend(clone_meta(config, primitive));
    Some(Candidate {
        id: config[primitive].name.to_string(),
        agent,
        parameters: to_pairs(&parameters),
        meta,
        is_single: config.clone_of(primitive).is_none(),
    })
}

/// The meta-attributes that the cluster adds for the first instance of a clone; none for any other primitive.
fn clone_meta(config: &Config, primitive: ResourceIdx) -> Vec<(String, String)> {
    let Some((_, clone)) = config.clone_of(primitive) else { return Vec::new() };
    let mut numbers = vec![("clone", 0), ("clone-max", clone.max), ("clone-node-max", clone.node_max)];
    if clone.promotable {
        numbers.extend([
            ("promoted-max", clone.promoted_max),
            ("master-max", clone.promoted_max),
            ("promoted-node-max", clone.promoted_node_max),
            ("master-node-max", clone.promoted_node_max),
        ]);
    }
    let mut meta: Vec<_> =
        numbers.into_iter().map(|(name, number)| (name.to_owned(), number.to_string())).collect();
    meta.push(("globally-unique".to_owned(), config[primitive].unique.to_string()));
    meta
}

fn to_pairs(values: &Values) -> Vec<(String, String)> {
    values.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

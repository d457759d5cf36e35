//! The variables that describe a clone to its instances (Pacemaker Explained, "Clone Notifications" and "Promotable
//! Clone Notifications").

use crate::config::{Config, NodeIdx, ResourceIdx, Role};
use crate::graph::notified_changes;
use crate::plan::{Plan, PlanContext};
use crate::steps::Verb;

/// An instance in a list, with its node if it has one.
type Entry = (ResourceIdx, Option<NodeIdx>);

/// The `CRM_meta_notify_*` variables of a clone.
pub(super) fn environment(ctx: PlanContext, plan: &Plan, clone: ResourceIdx) -> Vec<(String, String)> {
    let config = ctx.config;
    let mut environment = Environment { config, variables: Vec::new() };

    environment.set_lists("active", &in_role(ctx, clone, |role| role > Role::Stopped));
    environment.set_resources("inactive_resource", &in_role(ctx, clone, |role| role <= Role::Stopped));
    // Older agents read the legacy names of the roles.
    for (listed_role, names) in
        [(Role::Promoted, ["promoted", "master"]), (Role::Unpromoted, ["unpromoted", "slave"])]
    {
        let entries = in_role(ctx, clone, |role| role == listed_role);
        for name in names {
            environment.set_lists(name, &entries);
        }
    }
    for verb in Verb::ALL {
        let steps =
            notified_changes(ctx, &plan.steps, &plan.resolution, clone, verb).map(|step| &plan.steps[step]);
        let entries = steps.filter_map(|step| Some((step.resource?, step.node)));
        environment.set_lists(verb.name(), &sorted(config, entries));
    }

    environment
        .set_nodes("available_uname", config.node_indices().filter(|&node| is_available(ctx, clone, node)));
    environment.set_nodes("all_uname", config.node_indices());
    if config[clone].uses_host_attributes() {
        let host = |node: NodeIdx| {
            config[node].container.and_then(|container| ctx.current(container)).unwrap_or(node)
        };
        environment.set_nodes("all_hosts", config.node_indices().map(host));
    }
    environment.variables
}

/// The clone's primitives whose current role matches.
fn in_role(ctx: PlanContext, clone: ResourceIdx, matches_role: impl Fn(Role) -> bool) -> Vec<Entry> {
    let primitives =
        ctx.config.primitives_of(clone).filter(|&primitive| matches_role(ctx.observed[primitive].role));
    sorted(ctx.config, primitives.map(|primitive| (primitive, ctx.current(primitive))))
}

/// Sorts by id, and keeps one entry for each instance.
fn sorted(config: &Config, entries: impl Iterator<Item = Entry>) -> Vec<Entry> {
    let mut entries: Vec<Entry> = entries.collect();
    entries.sort_by_key(|&(primitive, node)| (&config[primitive].id, node.map(|node| &config[node].id)));
    entries.dedup_by_key(|(primitive, _)| *primitive);
    entries
}

/// Whether the node is listed in `available_uname`.
fn is_available(ctx: PlanContext, clone: ResourceIdx, node: NodeIdx) -> bool {
    let is_in_bundle = ctx.config[clone].parent.is_some();
    if is_in_bundle {
        // All nodes are listed, except those of other bundles.
        return ctx.config[node].reserved_for.is_none() || ctx.is_candidate(clone, node);
    }
    let is_discoverable = !ctx.facts.has_exclusive_discovery(clone) || ctx.facts.may_probe(clone, node);
    ctx.is_candidate(clone, node) && is_discoverable
}

/// The variables that have been set so far.
struct Environment<'a> {
    config: &'a Config,
    variables: Vec<(String, String)>,
}

impl Environment<'_> {
    /// Sets `PREFIX_resource` to the instances, and `PREFIX_uname` to their nodes.
    fn set_lists(&mut self, prefix: &str, entries: &[Entry]) {
        self.set_resources(&format!("{prefix}_resource"), entries);
        self.set_nodes(&format!("{prefix}_uname"), entries.iter().filter_map(|&(_, node)| node));
    }

    fn set_resources(&mut self, name: &str, entries: &[Entry]) {
        let config = self.config;
        let ids: Vec<&str> = entries.iter().map(|&(primitive, _)| config[primitive].id.as_str()).collect();
        self.set(name, &ids);
    }

    fn set_nodes(&mut self, name: &str, nodes: impl Iterator<Item = NodeIdx>) {
        let config = self.config;
        let node_names: Vec<&str> = nodes.map(|node| config[node].name.as_str()).collect();
        self.set(name, &node_names);
    }

    fn set(&mut self, name: &str, words: &[&str]) {
        // Pacemaker passes an empty list as one space.
        let value = if words.is_empty() { " ".to_owned() } else { words.join(" ") };
        self.variables.push((format!("CRM_meta_notify_{name}"), value));
    }
}

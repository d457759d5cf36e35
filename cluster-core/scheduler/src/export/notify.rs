//! The variables that describe a clone to its instances (Pacemaker Explained, "Clone Notifications" and "Promotable
//! Clone Notifications").

use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::graph::changing;
use crate::plan::{Plan, PlanContext};
use crate::steps::Verb;

/// The `CRM_meta_notify_*` variables of a clone.
pub(super) fn environment(ctx: PlanContext, plan: &Plan, clone: ResourceIdx) -> Vec<(String, String)> {
    let config = ctx.config;
    let mut variables = Vec::new();
    let mut set_variable = |name: &str, words: Vec<&str>| {
        // Pacemaker passes an empty list as one space.
        let value = if words.is_empty() { " ".to_owned() } else { words.join(" ") };
        variables.push((format!("CRM_meta_notify_{name}"), value));
    };
    let name = |node: NodeIdx| config[node].name.as_str();
    let mut set_lists = |kind: &str, mut entries: Vec<(ResourceIdx, Option<NodeIdx>)>| {
        entries.sort_by_key(|&(primitive, node)| (&config[primitive].id, node.map(|node| &config[node].id)));
        entries.dedup_by_key(|(primitive, _)| *primitive);
        set_variable(
            &format!("{kind}_resource"),
            entries.iter().map(|&(primitive, _)| config[primitive].id.as_str()).collect(),
        );
        if kind != "inactive" {
            set_variable(
                &format!("{kind}_uname"),
                entries.iter().filter_map(|&(_, node)| node.map(name)).collect(),
            );
        }
    };
    let in_role = |matches_role: fn(Role) -> bool| {
        let primitives =
            config.primitives_of(clone).filter(|&primitive| matches_role(ctx.observed[primitive].role));
        primitives.map(|primitive| (primitive, ctx.current(primitive))).collect::<Vec<_>>()
    };
    set_lists("active", in_role(|role| role > Role::Stopped));
    set_lists("inactive", in_role(|role| role <= Role::Stopped));
    for kind in ["promoted", "master"] {
        set_lists(kind, in_role(|role| role == Role::Promoted));
    }
    for kind in ["unpromoted", "slave"] {
        set_lists(kind, in_role(|role| role == Role::Unpromoted));
    }
    for verb in Verb::ALL {
        let steps = changing(ctx, &plan.steps, &plan.resolution, clone, verb).map(|at| &plan.steps[at]);
        set_lists(verb.name(), steps.filter_map(|step| Some((step.resource?, step.node))).collect());
    }

    let nodes = || config.node_indices();
    let top = config.outermost(clone);
    let is_available = |&node: &NodeIdx| {
        let is_host = ctx.is_candidate(top, node);
        let is_discoverable = !ctx.facts.has_exclusive_discovery(top) || ctx.facts.may_probe(top, node);
        if top == clone {
            is_host && is_discoverable
        } else {
            config[node].reserved_for.is_none() || ctx.is_candidate(clone, node)
        }
    };
    set_variable("available_uname", nodes().filter(is_available).map(name).collect());
    set_variable("all_uname", nodes().map(name).collect());
    if config[clone].meta("container-attribute-target") == Some("host") {
        let host = |node: NodeIdx| {
            config[node].container.and_then(|container| ctx.current(container)).unwrap_or(node)
        };
        set_variable("all_hosts", nodes().map(host).map(name).collect());
    }
    variables
}

//! The attributes of an action that come from the configuration of its resource and its operation.

use super::attributes::{Params, set_meta};
use super::names;
use crate::config::{Config, ResourceIdx, Role, Values};
use crate::digest;
use crate::plan::PlanContext;
use crate::steps::{Step, Steps, Task};

/// The agent's parameters, and the meta-attributes of the operation, the clone and the primitive.
pub(super) fn params(ctx: PlanContext, steps: &Steps, step: &Step, rsc: ResourceIdx) -> Params {
    let config = ctx.config;
    let task_name = names::task_name(ctx, steps, step);
    let (name, interval_ms): (&str, u64) = match (names::recurring(ctx, step), step.task) {
        (Some(operation), _) => operation,
        (None, Task::FencingNotice(_)) => ("notify", 0),
        (None, _) => (&*task_name, 0),
    };
    let mut params = if config[rsc].is_primitive() {
        let parameters = digest::parameters(ctx, rsc, step.node, name, interval_ms);
        parameters.into_iter().map(|(key, value)| (key.into(), value.into())).collect()
    } else {
        Params::new()
    };
    let meta = operation_meta(ctx, step, rsc, name, interval_ms);
    let role = meta.get("role").and_then(|role| Role::parse(role));
    for (key, value) in &meta {
        if key != "on-fail" || is_valid_on_fail(name, role, value) {
            set_meta(&mut params, &key.replace('-', "_"), value);
        }
    }
    add_clone_meta(config, rsc, &mut params);
    if config[rsc].is_primitive() {
        add_primitive_meta(config, rsc, &mut params);
    }
    params
}

/// Whether rules or references can make the result of [`params`] differ between nodes.
pub(super) fn vary_by_node(ctx: PlanContext, rsc: ResourceIdx) -> bool {
    if ctx.config.parameters_vary(ctx.input, rsc) {
        return true;
    }
    let doc = ctx.input.doc;
    let operations = ctx.config[rsc].operations.iter().filter_map(|operation| operation.element);
    let mut owners = operations.chain(ctx.input.section("op_defaults"));
    owners.any(|owner| doc.descendants(owner).any(|e| doc.name(e) == "rule" || doc.has_attr(e, "id-ref")))
}

/// The meta-attributes of the operation. A step that cancels a disabled operation also has the attributes of its `<op>`.
fn operation_meta(ctx: PlanContext, step: &Step, rsc: ResourceIdx, name: &str, interval_ms: u64) -> Values {
    let mut meta = ctx.config.operation_meta(ctx.input, rsc, name, interval_ms, ctx.attributes(step.node));
    if matches!(step.task, Task::Cancel(_))
        && let Some(op) = ctx.config.disabled_operation(rsc, name, interval_ms).and_then(|op| op.element)
    {
        for (key, value) in ctx.input.doc.attrs(op).filter(|&(key, _)| key != "id") {
            meta.entry(key.into()).or_insert_with(|| value.into());
        }
    }
    meta
}

/// Whether this value of `on-fail` is valid for the operation.
fn is_valid_on_fail(operation: &str, role: Option<Role>, response: &str) -> bool {
    match operation {
        "stop" => {
            ["ignore", "block", "fence", "restart"].iter().any(|valid| valid.eq_ignore_ascii_case(response))
        }
        "promote" => true,
        _ => {
            !response.eq_ignore_ascii_case("demote")
                || (operation == "monitor" && role == Some(Role::Promoted))
        }
    }
}

fn add_clone_meta(config: &Config, rsc: ResourceIdx, params: &mut Params) {
    let Some((clone, limits)) = config.clone_of(rsc) else { return };
    set_meta(params, "globally_unique", config[clone].unique);
    set_meta(params, "notify", config[clone].notify);
    set_meta(params, "clone_max", limits.max);
    set_meta(params, "clone_node_max", limits.node_max);
    if limits.promotable {
        // Older agents read the legacy name of the role.
        for role in ["promoted", "master"] {
            set_meta(params, &format!("{role}_max"), limits.promoted_max);
            set_meta(params, &format!("{role}_node_max"), limits.promoted_node_max);
        }
    }
}

fn add_primitive_meta(config: &Config, primitive: ResourceIdx, params: &mut Params) {
    if let Some(number) = config[primitive].instance {
        set_meta(params, "clone", number);
    }
    if let Some(guest) = config[primitive].meta("remote-node") {
        set_meta(params, "remote_node", guest);
    }
    if let Some(container) = config.lineage(primitive).find_map(|ancestor| config[ancestor].container) {
        set_meta(params, "container", &config[container].id);
    }
}

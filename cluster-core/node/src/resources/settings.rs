//! The few settings of a resource that a node reads without the scheduler.

use super::{base, primitives};
use crate::Cib;
use crate::fencing::devices;
use rhapsody_cib::rules::RuleContext;
use rhapsody_cib::{ClusterOptions, Element, boolean, duration, nvpair};
use std::collections::BTreeSet;

/// A meta attribute of a primitive. The innermost setting wins, and the defaults come last.
pub(crate) fn meta(cib: &Cib, primitive: Element, name: &str, now: i64) -> Option<String> {
    let template = devices::kind(cib, primitive);
    let context = rule_context(cib, template, now);
    let mut owners =
        [primitive, template].into_iter().chain(parents(cib, primitive)).chain(cib.section("rsc_defaults"));
    owners.find_map(|owner| {
        Some(nvpair::resolve(cib, owner, "meta_attributes", &context).get(name)?.to_string())
    })
}

/// The context for the rules in a resource's settings. `definition` is the primitive or template that names the agent.
fn rule_context(cib: &Cib, definition: Element, now: i64) -> RuleContext<'_> {
    let attr = |name| cib.attr(definition, name).unwrap_or_default();
    RuleContext { agent: Some((attr("class"), attr("provider"), attr("type"))), ..RuleContext::at(now) }
}

/// The group, clone or bundle that contains the primitive, innermost first.
pub(crate) fn parents(cib: &Cib, primitive: Element) -> impl Iterator<Item = Element> {
    std::iter::successors(cib.parent(primitive), |e| cib.parent(*e))
        .take_while(|e| cib.name(*e) != "resources")
}

/// False if the resource may start while the node that last ran it is lost and not yet fenced.
pub(crate) fn requires_fencing(cib: &Cib, primitive: Element, now: i64) -> bool {
    let requires = meta(cib, primitive, "requires", now).unwrap_or_default();
    !["quorum", "nothing"].iter().any(|weak| requires.eq_ignore_ascii_case(weak))
}

/// The `timeout` attribute of the primitive's stop operation. Unlike [`timeout_ms`], it ignores rules and defaults.
pub(crate) fn stop_timeout_ms(cib: &Cib, primitive: Element) -> Option<u64> {
    operations(cib, primitive, "stop").find_map(|op| duration::parse_ms(cib.attr(op, "timeout")?))
}

/// The definitions of an operation: the resource's own, then those of its template.
pub(crate) fn operations<'a>(
    cib: &'a Cib,
    primitive: Element,
    name: &'a str,
) -> impl Iterator<Item = Element> + 'a {
    let elements = [primitive, devices::kind(cib, primitive)].into_iter().flat_map(|e| cib.descendants(e));
    elements.filter(move |e| cib.name(*e) == "op" && cib.attr(*e, "name") == Some(name))
}

/// The timeout of an operation without an interval: its own, or that of the defaults.
pub(crate) fn timeout_ms(cib: &Cib, primitive: Element, name: &str, now: i64) -> Option<u64> {
    let template = devices::kind(cib, primitive);
    let context = RuleContext { operation: Some((name, 0)), ..rule_context(cib, template, now) };
    let from_meta_sets =
        |owner| duration::parse_ms(nvpair::resolve(cib, owner, "meta_attributes", &context).get("timeout")?);
    let own_timeout =
        |op| cib.attr(op, "timeout").and_then(duration::parse_ms).or_else(|| from_meta_sets(op));
    operations(cib, primitive, name)
        .find_map(own_timeout)
        .or_else(|| from_meta_sets(cib.section("op_defaults")?))
}

/// Whether this `<node>` has the permanent attribute `maintenance`.
pub(crate) fn is_node_in_maintenance(cib: &Cib, node: Element) -> bool {
    nvpair::value(cib, node, "instance_attributes", "maintenance").and_then(boolean::parse) == Some(true)
}

/// The nodes and resources that are in maintenance, or have `is-managed=false`.
#[derive(Default, PartialEq)]
pub(crate) struct Unmanaged {
    /// `maintenance-mode` is set.
    everything: bool,
    nodes: BTreeSet<String>,
    primitives: BTreeSet<String>,
}

impl Unmanaged {
    /// Reads the configuration, with its rules evaluated at `now`.
    pub fn of(cib: &Cib, now: i64) -> Unmanaged {
        let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children(nodes));
        let in_maintenance = nodes.filter(|node| is_node_in_maintenance(cib, *node));
        Unmanaged {
            everything: ClusterOptions::at(cib, now).maintenance_mode(),
            nodes: in_maintenance.filter_map(|node| cib.attr(node, "uname")).map(str::to_owned).collect(),
            primitives: unmanaged_primitives(cib, now),
        }
    }

    /// Whether the resource of this history is unmanaged on the node with this name.
    pub fn has(&self, node: &str, history: &str) -> bool {
        self.everything || self.nodes.contains(node) || self.primitives.contains(base(history))
    }
}

fn unmanaged_primitives(cib: &Cib, now: i64) -> BTreeSet<String> {
    // Most configurations have neither attribute, and this runs at each change.
    let sections = [cib.resources(), cib.section("rsc_defaults")].into_iter().flatten();
    let mut elements = sections.flat_map(|section| cib.descendants(section));
    if !elements.any(|e| matches!(cib.attr(e, "name"), Some("maintenance" | "is-managed"))) {
        return BTreeSet::new();
    }
    let flag = |primitive, name| boolean::parse(&meta(cib, primitive, name, now)?);
    primitives(cib)
        .filter(|(_, e)| flag(*e, "maintenance") == Some(true) || flag(*e, "is-managed") == Some(false))
        .map(|(id, _)| id.to_owned())
        .collect()
}

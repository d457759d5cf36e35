//! Collects the attributes of a node, and interprets those with a special meaning (Pacemaker Explained, "Special node
//! attributes" and "Tracking Node Health").

use super::NodeState;
use crate::Input;
use crate::config::{
    HealthStrategy, INFINITY, NODE_NAME_ATTRIBUTE, Node, NodeKind, Settings, Values, present_values,
};
use rhapsody_cib::{RuleContext, Score, boolean, nvpair};
use rhapsody_xml::Element;

// The values of `NodeState::worst_health`.
const RED: i32 = -1;
const YELLOW: i32 = 0;
const GREEN: i32 = 1;

/// The built-in, permanent and transient attributes of a node. A later kind overrides an earlier one.
pub(super) fn read(
    input: &Input,
    settings: &Settings,
    node: &Node,
    node_state: Option<Element>,
    is_dc: bool,
) -> Values {
    let doc = input.doc;
    let kind = match node.kind {
        NodeKind::Member => "cluster",
        NodeKind::Remote => "remote",
        NodeKind::Guest => "container",
    };
    let cluster_name = settings.property("cluster-name");
    let mut attributes = present_values([
        (NODE_NAME_ATTRIBUTE, Some(node.name.as_str())),
        ("#id", Some(node.id.as_str())),
        ("#kind", Some(kind)),
        ("#is_dc", Some(if is_dc { "true" } else { "false" })),
        ("#cluster-name", cluster_name),
    ]);
    let transient =
        node_state.filter(|_| !node.is_removed).and_then(|state| doc.child(state, "transient_attributes"));
    for owner in [node.element, transient].into_iter().flatten() {
        let context = RuleContext { node: Some(&attributes), ..input.rule_context() };
        let values = nvpair::resolve(doc, owner, "instance_attributes", &context);
        attributes.extend(values);
    }
    if let Some(site) = attributes.get("site-name").cloned().or(cluster_name.map(Into::into)) {
        attributes.entry("#site-name".into()).or_insert(site);
    }
    attributes
}

/// The state of a node as far as its attributes determine it.
pub(super) fn interpret(settings: &Settings, node: &Node, attributes: Values) -> NodeState {
    let get = |name: &str| attributes.get(name).map(|value| value.as_str());
    // Probes may be skipped on a remote node only if fencing can stop resources that would go unnoticed.
    let may_skip_probes = node.kind == NodeKind::Guest || (node.is_remote() && settings.fencing);
    NodeState {
        standby: get("standby").is_some_and(boolean::is_true),
        maintenance: get("maintenance").is_some_and(boolean::is_true),
        shutdown: get("shutdown").is_some_and(|time| time != "0"),
        discovery: !may_skip_probes || get("resource-discovery-enabled").is_none_or(boolean::is_true),
        health: (settings.health != HealthStrategy::None).then(|| health_score(settings, &attributes)),
        worst_health: health_values(&attributes).map(|value| colour(settings, value)).min().unwrap_or(GREEN),
        attributes,
        ..NodeState::default()
    }
}

fn health_values(attributes: &Values) -> impl Iterator<Item = &str> {
    attributes.iter().filter(|(name, _)| name.starts_with("#health")).map(|(_, value)| value.as_str())
}

/// The sum of `node-health-base` and all health attributes.
fn health_score(settings: &Settings, attributes: &Values) -> i32 {
    let scores = health_values(attributes).map(|value| Score(settings.score(value).unwrap_or(0)));
    scores.fold(Score(settings.health_base), |sum, score| sum + score).0
}

/// The colour of a health attribute. A number has the colour whose score it does not exceed.
fn colour(settings: &Settings, value: &str) -> i32 {
    let score = settings.score(value).unwrap_or(INFINITY);
    match value.to_ascii_lowercase().as_str() {
        "red" => RED,
        "yellow" => YELLOW,
        "green" => GREEN,
        _ if score <= settings.red => RED,
        _ if score <= settings.yellow && settings.yellow != 0 => YELLOW,
        _ => GREEN,
    }
}

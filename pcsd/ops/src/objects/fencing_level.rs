//! Reads and writes the specs of fencing levels. A level that differs from its spec is replaced in place.

use super::Target;
use crate::ids;
use crate::stonith::level;
use crate::work::{Stop, Work};
use rhapsody_cib::Cib;
use rhapsody_cib::levels::Level;
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A fencing level has one target: `node`, `node_pattern`, or `attribute` with `value`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct FencingLevelSpec {
    /// From 1 to 9. The lowest level is tried first. A request may call it `level`, as a cluster file does.
    index: u8,
    /// All of these must succeed, in this order.
    devices: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<String>,
    /// A regular expression for the names of nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    node_pattern: Option<String>,
    /// The name of a node attribute. A request may have `node_attribute` with `NAME=VALUE` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    attribute: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
}

/// Reads a level. An unreadable index becomes 0, which no valid level has.
pub(super) fn read(cib: &Cib, element: Element) -> FencingLevelSpec {
    let Some(level) = Level::new(cib, element) else { return FencingLevelSpec::default() };
    let spec = FencingLevelSpec {
        index: level.index().value().and_then(|index| index.try_into().ok()).unwrap_or(0),
        devices: level.devices().map(str::to_owned).collect(),
        ..FencingLevelSpec::default()
    };
    match level::Target::of(level) {
        Some(level::Target::Node(name)) => FencingLevelSpec { node: Some(name), ..spec },
        Some(level::Target::Pattern(pattern)) => FencingLevelSpec { node_pattern: Some(pattern), ..spec },
        Some(level::Target::Attribute(name, value)) => {
            FencingLevelSpec { attribute: Some(name), value: Some(value), ..spec }
        }
        None => spec,
    }
}

pub(super) fn write(work: &mut Work<'_>, target: &Target<'_>, spec: FencingLevelSpec) -> Result<(), Stop> {
    if target.existing.is_some_and(|element| read(&work.cib, element) == spec) {
        return Ok(());
    }
    let FencingLevelSpec { index, devices, node, node_pattern, attribute, value } = spec;
    let fenced_nodes = match (node, node_pattern, attribute, value) {
        (Some(node), None, None, None) => level::Target::Node(node),
        (None, Some(pattern), None, None) => level::Target::Pattern(pattern),
        (None, None, Some(name), Some(value)) => level::Target::Attribute(name, value),
        _ => {
            let reason =
                "a fencing level needs exactly one of 'node', 'node_pattern', and 'attribute' with 'value'";
            return work.stop(messages::api_invalid_parameters(reason));
        }
    };
    if devices.is_empty() {
        return work.stop(messages::required_options_are_missing("", &["devices"]));
    }
    let position = target.existing.map(|element| work.cib.position(element));
    if let Some(element) = target.existing {
        work.cib.remove(element);
    }
    let request = level::AddRequest {
        level: index.to_string(),
        target: fenced_nodes,
        devices,
        level_id: Some(target.id.to_owned()),
        force: target.flags.force(),
    };
    level::add(work, request)?;
    // Of the patterns and attributes that match a node, the first decides.
    if let (Some(position), Some(new)) = (position, ids::find(&work.cib, target.id)) {
        let section = work.cib.parent(new).ok_or(Stop)?;
        work.cib.move_to(new, section, position);
    }
    Ok(())
}

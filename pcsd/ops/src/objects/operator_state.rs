//! The state that operators and agents keep in an object. A PUT leaves it alone unless the spec names it.

use super::{Kind, Request};
use crate::plan::operator::{META_ATTRIBUTES, NODE_ATTRIBUTES, PROPERTIES, is_agents_node_attribute};
use rhapsody_cib::Cib;
use rhapsody_reports::{Message, messages};
use serde_json::{Map, Value, json};

/// Adds that state to the request's spec. Returns a message for each setting of an operator that was added.
pub(super) fn complete(cib: &Cib, request: &mut Request) -> Vec<Message> {
    let Request { kind, id, spec, .. } = request;
    let (Some(current), Some(spec)) = (kind.get(cib, id), spec.as_object_mut()) else { return Vec::new() };
    let kept = match kind {
        Kind::Properties => copy_missing(&current, spec, |name| PROPERTIES.contains(&name)),
        Kind::Node => {
            copy_missing_in("attributes", &current, spec, is_agents_node_attribute);
            copy_missing(&current, spec, |name| NODE_ATTRIBUTES.contains(&name))
        }
        Kind::Resource | Kind::FenceDevice | Kind::Group | Kind::Clone => {
            copy_missing_in("meta", &current, spec, |name| META_ATTRIBUTES.contains(&name))
        }
        Kind::Constraint | Kind::Property | Kind::Alert | Kind::FencingLevel => Vec::new(),
    };
    let owner = if id.is_empty() { "the cluster".to_owned() } else { format!("'{id}'") };
    // A node has its flags even if they are off.
    let set = kept.into_iter().filter(|(_, value)| *value != false);
    set.map(|(name, value)| messages::operator_state_kept(&owner, &name, value.as_str().unwrap_or("on")))
        .collect()
}

/// Copies the selected fields that `wanted` lacks, and returns them.
fn copy_missing(
    current: &Value,
    wanted: &mut Map<String, Value>,
    is_selected: fn(&str) -> bool,
) -> Vec<(String, Value)> {
    let fields = current.as_object().into_iter().flatten();
    let missing = fields.filter(|(name, _)| is_selected(name) && !wanted.contains_key(*name));
    let missing: Vec<_> = missing.map(|(name, value)| (name.clone(), value.clone())).collect();
    wanted.extend(missing.clone());
    missing
}

/// As [`copy_missing`], for the map in `field`.
fn copy_missing_in(
    field: &str,
    current: &Value,
    wanted: &mut Map<String, Value>,
    is_selected: fn(&str) -> bool,
) -> Vec<(String, Value)> {
    let map = wanted.entry(field).or_insert_with(|| json!({})).as_object_mut();
    map.map(|map| copy_missing(&current[field], map, is_selected)).unwrap_or_default()
}

//! Adds and removes fencing levels with the requests of pcs's API, which are translated to those of [`level`].

use super::level::{self, AddRequest, RemoveRequest, Target};
use crate::work::{Stop, Work};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name of a node or a pattern, or the name and value of a node attribute.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum TargetValue {
    Name(String),
    Attribute(String, String),
}

/// A new fencing level.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddLevel {
    /// The index of the level, from 1 to 9.
    pub level: String,
    /// `node`, `regexp` or `attribute`.
    pub target_type: String,
    pub target_value: Option<TargetValue>,
    pub devices: Vec<String>,
    /// The id of the level. Without it, one is generated.
    pub level_id: Option<String>,
    /// Allows devices that do not exist, and a level without devices.
    #[serde(default)]
    pub force_device: bool,
    /// Allows a node that does not exist.
    #[serde(default)]
    pub force_node: bool,
}

/// Selects the fencing levels to remove. A level must match every field that is given.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveLevels {
    pub level: Option<String>,
    pub target_type: Option<String>,
    pub target_value: Option<TargetValue>,
    pub devices: Option<Vec<String>>,
    /// Succeeds even if no level matches.
    pub ignore_if_missing: bool,
}

/// Adds a fencing level, as [`level::add`] does.
pub fn add(work: &mut Work<'_>, request: AddLevel) -> Result<(), Stop> {
    let AddLevel { level, target_type, target_value, devices, level_id, force_device, force_node } = request;
    let target = parse_target(work, &target_type, target_value)?;
    let request = AddRequest { level, target, devices, level_id, force: force_device };
    level::add_with_force_node(work, &request, force_node)
}

/// Removes the matching fencing levels, as [`level::remove`] does.
pub fn remove(work: &mut Work<'_>, request: RemoveLevels) -> Result<(), Stop> {
    let RemoveLevels { level, target_type, target_value, devices, ignore_if_missing } = request;
    let target = match (target_type, target_value) {
        (None, None) => None,
        (target_type, value) => Some(parse_target(work, &target_type.unwrap_or_default(), value)?),
    };
    let devices = devices.unwrap_or_default();
    level::remove(work, RemoveRequest { level, target, devices, ignore_missing: ignore_if_missing })
}

fn parse_target(work: &mut Work<'_>, target_type: &str, value: Option<TargetValue>) -> Result<Target, Stop> {
    match (target_type, value) {
        ("node", Some(TargetValue::Name(name))) => Ok(Target::Node(name)),
        ("regexp", Some(TargetValue::Name(pattern))) => Ok(Target::Pattern(pattern)),
        ("attribute", Some(TargetValue::Attribute(name, value))) => Ok(Target::Attribute(name, value)),
        _ => work.stop(messages::api_invalid_parameters(
            "target_type must be 'node' or 'regexp' with a string as target_value, \
             or 'attribute' with [name, value]",
        )),
    }
}

//! Fencing levels with the parameters of pcs's API.

use super::level::{self, AddRequest, RemoveRequest, Target};
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name of a node or a pattern, or the name and value of a node attribute.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum TargetValue {
    Name(String),
    Attribute(String, String),
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddLevel {
    pub level: String,
    /// `node`, `regexp` or `attribute`.
    pub target_type: String,
    pub target_value: Option<TargetValue>,
    pub devices: Vec<String>,
    pub level_id: Option<String>,
    /// Allows devices that do not exist.
    #[serde(default)]
    pub force_device: bool,
    /// Allows a node that does not exist.
    #[serde(default)]
    pub force_node: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveLevels {
    pub level: Option<String>,
    pub target_type: Option<String>,
    pub target_value: Option<TargetValue>,
    pub devices: Option<Vec<String>>,
    pub ignore_if_missing: bool,
}

fn parse_target(work: &mut Work<'_>, kind: &str, value: Option<TargetValue>) -> Result<Target, Stop> {
    match (kind, value) {
        ("node", Some(TargetValue::Name(name))) => Ok(Target::Node(name)),
        ("regexp", Some(TargetValue::Name(pattern))) => Ok(Target::Pattern(pattern)),
        ("attribute", Some(TargetValue::Attribute(name, value))) => Ok(Target::Attribute(name, value)),
        _ => work.stop(messages::api_invalid_parameters(
            "target_type must be 'node' or 'regexp' with a string as target_value, or 'attribute' with [name, value]",
        )),
    }
}

pub fn add(work: &mut Work<'_>, request: AddLevel) -> Result<(), Stop> {
    let AddLevel { level, target_type, target_value, devices, level_id, force_device, force_node } = request;
    let target = parse_target(work, &target_type, target_value)?;
    level::add_forcing(work, AddRequest { level, target, devices, level_id, force: force_device }, force_node)
}

pub fn remove(work: &mut Work<'_>, request: RemoveLevels) -> Result<(), Stop> {
    let target = match (request.target_type, request.target_value) {
        (None, None) => None,
        (kind, value) => Some(parse_target(work, &kind.unwrap_or_default(), value)?),
    };
    let (devices, ignore_missing) = (request.devices.unwrap_or_default(), request.ignore_if_missing);
    level::remove(work, RemoveRequest { level: request.level, target, devices, ignore_missing })
}

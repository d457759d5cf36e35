//! Fencing levels as data.

use rhapsody_cib::levels::{self, Level, Target};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// All fencing levels, by the type of their target. A node's levels are tried in ascending order of `index`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Levels {
    pub target_node: Vec<NodeLevel>,
    pub target_regex: Vec<PatternLevel>,
    pub target_attribute: Vec<AttributeLevel>,
}

/// A fencing level of the node named `target`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NodeLevel {
    pub id: String,
    pub target: String,
    pub index: i64,
    pub devices: Vec<String>,
}

/// A fencing level of the nodes whose name matches a regular expression.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PatternLevel {
    pub id: String,
    pub target_pattern: String,
    pub index: i64,
    pub devices: Vec<String>,
}

/// A fencing level of the nodes that have a node attribute with a given value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AttributeLevel {
    pub id: String,
    pub target_attribute: String,
    pub target_value: String,
    pub index: i64,
    pub devices: Vec<String>,
}

/// Reads all fencing levels, grouped by the type of their target.
///
/// A CIB that violates the schema can still be shown: an unreadable index becomes 0, which no valid level has, and a
/// level without a target is skipped.
pub fn read(doc: &Document) -> Levels {
    let mut all = Levels::default();
    for level in levels::all(doc) {
        let (id, index) = (level.id().to_owned(), level.index().value().unwrap_or(0));
        let devices = level.devices().map(str::to_owned).collect();
        match level.target() {
            Some(Target::Node(name)) => {
                all.target_node.push(NodeLevel { id, target: name.to_owned(), index, devices });
            }
            Some(Target::Pattern(pattern)) => {
                all.target_regex.push(PatternLevel {
                    id,
                    target_pattern: pattern.text().to_owned(),
                    index,
                    devices,
                });
            }
            Some(Target::Attribute(name, value)) => {
                let (target_attribute, target_value) = (name.to_owned(), value.to_owned());
                all.target_attribute.push(AttributeLevel {
                    id,
                    target_attribute,
                    target_value,
                    index,
                    devices,
                });
            }
            _ => {}
        }
    }
    all
}

/// The ids of a level's fence devices, in the order in which they are used.
pub fn devices(doc: &Document, level: Element) -> Vec<String> {
    Level::new(doc, level).into_iter().flat_map(Level::devices).map(str::to_owned).collect()
}

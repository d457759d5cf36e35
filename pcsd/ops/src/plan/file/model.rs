//! The content of a cluster file. Comments on fields appear in its JSON Schema.

use super::value::{Flag, Setting, Settings, Text};
use crate::dto::resources::{Container, Network, Port, Storage};
use crate::objects::ConstraintType;
use crate::plan::json;
use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{DeserializeOwned, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

/// The configuration of a Rhapsody cluster, for `rhapsody plan`, `rhapsody apply` and `PUT /v1/config`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterFile {
    /// If true, the sections that the file does not have are emptied. Otherwise they stay as they are.
    pub complete: bool,
    pub properties: Option<Settings>,
    pub resource_defaults: Option<Defaults>,
    pub operation_defaults: Option<Defaults>,
    pub nodes: Option<IndexMap<String, Node>>,
    pub fence_devices: Option<IndexMap<String, Resource>>,
    pub fencing_levels: Option<Vec<Level>>,
    pub resources: Option<IndexMap<String, Resource>>,
    pub groups: Option<IndexMap<String, Group>>,
    pub clones: Option<IndexMap<String, Clone>>,
    pub bundles: Option<IndexMap<String, Bundle>>,
    /// The resources of each tag.
    pub tags: Option<IndexMap<String, Vec<String>>>,
    pub constraints: Option<Vec<Constraint>>,
    pub alerts: Option<IndexMap<String, Alert>>,
    pub acls: Option<Acls>,
}

/// Meta attributes, or several sets of them in the order of their precedence.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Defaults {
    Plain(Settings),
    Sets(Vec<DefaultSet>),
}

// A derived implementation would not name the invalid field in its errors.
impl<'de> Deserialize<'de> for Defaults {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct DefaultsVisitor;
        impl<'de> Visitor<'de> for DefaultsVisitor {
            type Value = Defaults;

            fn expecting(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                out.write_str("a table or an array of tables")
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Defaults, A::Error> {
                Deserialize::deserialize(MapAccessDeserializer::new(map)).map(Defaults::Plain)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, sets: A) -> Result<Defaults, A::Error> {
                Deserialize::deserialize(SeqAccessDeserializer::new(sets)).map(Defaults::Sets)
            }
        }
        deserializer.deserialize_any(DefaultsVisitor)
    }
}

/// One set of resource or operation defaults.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DefaultSet {
    pub id: Option<String>,
    pub score: Option<Text>,
    /// Such as `resource ocf:heartbeat:IPaddr2`.
    pub rule: Option<String>,
    pub meta: Settings,
}

/// The settings of a node that is already in the cluster.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Node {
    /// If absent, the node keeps the state that an operator has set.
    pub standby: Option<Flag>,
    /// If absent, the node keeps the state that an operator has set.
    pub maintenance: Option<Flag>,
    pub attributes: Settings,
    pub utilization: Settings,
}

/// A primitive resource or a fence device.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Resource {
    /// Such as `ocf:heartbeat:IPaddr2`, or `fence_ipmilan` for a fence device.
    pub agent: String,
    pub description: Option<String>,
    #[serde(default)]
    pub parameters: Settings,
    /// Meta attributes, such as `target-role` and `resource-stickiness`.
    #[serde(default)]
    pub meta: Settings,
    #[serde(default)]
    pub operations: Vec<Operation>,
    /// Unless this is false, actions that `operations` leaves out get the agent's defaults.
    pub default_operations: Option<Flag>,
    #[serde(default)]
    pub utilization: Settings,
}

/// An operation of a resource, such as `monitor`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Operation {
    pub name: String,
    /// The default is `60s` for `monitor`, and `0s` for other actions.
    pub interval: Option<Text>,
    pub timeout: Option<Text>,
    pub role: Option<String>,
    pub on_fail: Option<String>,
    pub start_delay: Option<Text>,
    pub interval_origin: Option<Text>,
    pub enabled: Option<Flag>,
    pub record_pending: Option<Flag>,
    #[serde(rename = "OCF_CHECK_LEVEL")]
    pub check_level: Option<Text>,
    pub description: Option<String>,
    pub id: Option<String>,
}

/// A group of resources, which run on one node.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Group {
    /// In the order in which they start.
    pub members: Vec<String>,
    pub description: Option<String>,
    #[serde(default)]
    pub meta: Settings,
}

/// A clone, which runs a resource or group on several nodes.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Clone {
    /// The id of a resource or group.
    pub resource: String,
    pub description: Option<String>,
    /// Meta attributes, such as `promotable` and `clone-max`.
    #[serde(default)]
    pub meta: Settings,
}

/// A bundle, which runs a resource in containers.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Bundle {
    /// `docker` or `podman`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The id of the resource that runs in it.
    pub resource: Option<String>,
    pub description: Option<String>,
    #[serde(deserialize_with = "strictly")]
    pub container: Container,
    #[serde(default, deserialize_with = "strictly")]
    pub network: Option<Network>,
    #[serde(default, deserialize_with = "strictly")]
    pub port_mappings: Vec<Port>,
    #[serde(default, deserialize_with = "strictly")]
    pub storage_mappings: Vec<Storage>,
    #[serde(default)]
    pub meta: Settings,
}

/// Deserializes a response type, but refuses the unknown fields that such a type would ignore.
fn strictly<'de, D: Deserializer<'de>, T: Serialize + DeserializeOwned>(
    deserializer: D,
) -> Result<T, D::Error> {
    json::deserialize_strictly(&Deserialize::deserialize(deserializer)?, "").map_err(Error::custom)
}

/// A fencing level. It has one of `node`, `node_pattern` and `node_attribute`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Level {
    /// Levels are tried in ascending order, from 1 to 9.
    pub level: i64,
    pub node: Option<Text>,
    /// A regular expression for node names.
    pub node_pattern: Option<String>,
    /// `NAME=VALUE`.
    pub node_attribute: Option<String>,
    /// All of them must succeed.
    pub devices: Vec<String>,
}

/// A constraint of any type. Its type decides which of the other fields it takes.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Constraint {
    #[serde(rename = "type")]
    pub kind: ConstraintType,
    /// Generated if absent.
    pub id: Option<String>,
    /// Location, colocation and ticket: the resource that is constrained.
    pub resource: Option<String>,
    /// Location: a regular expression, instead of `resource`.
    pub resource_pattern: Option<String>,
    /// The role of `resource` that is constrained. A location takes it with a `rule`.
    pub role: Option<String>,
    /// Location: the node that gets the score.
    pub node: Option<Text>,
    /// Location: an expression such as `pingd lt 1`, instead of `node`.
    pub rule: Option<String>,
    /// Colocation: the resource that `resource` follows.
    pub with: Option<String>,
    /// Colocation: the role of `with`.
    pub with_role: Option<String>,
    /// Order: the resource that acts first.
    pub first: Option<String>,
    /// Order: the action of `first`. The default is `start`.
    pub first_action: Option<String>,
    /// Order: the resource that waits for `first`.
    pub then: Option<String>,
    /// Order: the action of `then`. The default is `start`.
    pub then_action: Option<String>,
    /// Ticket: its name.
    pub ticket: Option<String>,
    /// Colocation, order and ticket: resource sets, instead of single resources.
    pub sets: Option<Vec<Set>>,
    /// An integer, `-INFINITY` or `INFINITY`, which is the default for location and colocation.
    pub score: Option<Text>,
    #[serde(default)]
    pub options: ConstraintOptions,
}

/// The further attributes of a constraint, under their names in the CIB.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct ConstraintOptions {
    /// Order: `Mandatory`, `Optional` or `Serialize`.
    pub kind: Option<String>,
    pub symmetrical: Option<Flag>,
    pub require_all: Option<Flag>,
    pub influence: Option<Text>,
    pub node_attribute: Option<String>,
    pub resource_discovery: Option<String>,
    pub score_attribute: Option<String>,
    pub loss_policy: Option<String>,
}

/// A resource set of a constraint.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Set {
    pub ids: Vec<String>,
    #[serde(default)]
    pub options: SetOptions,
}

/// The attributes of a resource set, under their names in the CIB.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct SetOptions {
    pub sequential: Option<Flag>,
    pub require_all: Option<Flag>,
    pub action: Option<String>,
    pub role: Option<String>,
}

/// An alert, which runs a program for events in the cluster.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Alert {
    /// The alert agent.
    pub path: String,
    pub description: Option<String>,
    #[serde(default)]
    pub parameters: Settings,
    #[serde(default)]
    pub meta: Settings,
    #[serde(default)]
    pub recipients: Vec<Recipient>,
}

/// A recipient of an alert.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Recipient {
    /// Needed to keep the cluster's `value` when its environment variable is not set.
    pub id: Option<String>,
    /// An address or a file, as the alert agent expects it.
    pub value: Setting,
    pub description: Option<String>,
    #[serde(default)]
    pub parameters: Settings,
    #[serde(default)]
    pub meta: Settings,
}

/// Access control lists. They take effect with the property `enable-acl`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Acls {
    pub roles: IndexMap<String, Role>,
    /// The roles of each user.
    pub users: IndexMap<String, Vec<String>>,
    /// The roles of each group.
    pub groups: IndexMap<String, Vec<String>>,
}

/// An ACL role.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Role {
    pub description: Option<String>,
    pub permissions: Vec<Permission>,
}

/// A permission of an ACL role. It has one of `id` and `xpath`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Permission {
    /// `read`, `write` or `deny`.
    pub kind: String,
    pub id: Option<String>,
    pub xpath: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shipped_schema_is_current() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/cluster-file.schema.json");
        // TOML has no null, so the defaults that contain it would mislead an editor.
        let without_defaults = schemars::transform::RecursiveTransform(|schema: &mut schemars::Schema| {
            schema.remove("default");
        });
        let settings = schemars::generate::SchemaSettings::draft07().with_transform(without_defaults);
        let schema = settings.into_generator().into_root_schema_for::<ClusterFile>();
        let schema = serde_json::to_string_pretty(&schema).unwrap() + "\n";
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(path, &schema).unwrap();
        }
        assert!(std::fs::read_to_string(path).unwrap() == schema, "run 'make reference'");
    }
}

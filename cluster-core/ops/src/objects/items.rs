//! Alerts and fencing levels as objects: read a spec, or make the configuration match one.
//!
//! They have their own kind, because [`Kind`](super::Kind) is released and cannot gain variants.

use super::{Written, attributes, changes, description, merge};
use crate::dto::levels;
use crate::resource::create::Attributes;
use crate::resource::tree;
use crate::stonith::level::{self, AddRequest, Target};
use crate::work::{ForceFlags, Stop, Work};
use crate::{alert, sections};
use rhapsody_api::{Message, messages};
use rhapsody_cib::Cib;
use rhapsody_xml::Element;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ItemKind {
    #[default]
    Alert,
    FencingLevel,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ItemRequest {
    pub kind: ItemKind,
    pub id: String,
    /// The body of PUT or PATCH for this kind of object.
    pub spec: Value,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ItemId {
    pub kind: ItemKind,
    pub id: String,
}

/// An alert's filter of events (`select`) is not a part of its spec, and stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AlertSpec {
    /// The program that is run for each event.
    path: String,
    description: Option<String>,
    /// Passed to the program as environment variables.
    #[serde(default)]
    parameters: Attributes,
    /// Meta attributes, such as `timeout`.
    #[serde(default)]
    meta: Attributes,
    /// The program is run once for each. Their order has no effect.
    #[serde(default)]
    recipients: Vec<RecipientSpec>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RecipientSpec {
    /// An address or a file, as the program expects it.
    value: String,
    description: Option<String>,
    #[serde(default)]
    parameters: Attributes,
    #[serde(default)]
    meta: Attributes,
}

/// A fencing level has one target: `node`, `node_pattern`, or `attribute` with `value`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FencingLevelSpec {
    /// From 1 to 9. The lowest level is tried first.
    index: u8,
    /// All of these must succeed, in this order.
    devices: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<String>,
    /// A regular expression for the names of nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    node_pattern: Option<String>,
    /// The name of a node attribute.
    #[serde(skip_serializing_if = "Option::is_none")]
    attribute: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
}

impl ItemKind {
    /// The ids and elements of all objects of this kind.
    pub fn elements(self, cib: &Cib) -> Vec<(&str, Element)> {
        let (section, name) = match self {
            ItemKind::Alert => ("alerts", "alert"),
            ItemKind::FencingLevel => ("fencing-topology", "fencing-level"),
        };
        let all =
            sections::get(cib, section).into_iter().flat_map(|section| cib.children_named(section, name));
        all.filter_map(|element| Some((cib.attr(element, "id")?, element))).collect()
    }

    pub fn find(self, cib: &Cib, id: &str) -> Option<Element> {
        self.elements(cib).into_iter().find(|(found, _)| *found == id).map(|(_, element)| element)
    }

    /// Reads the spec of the object at `element`.
    pub fn spec(self, cib: &Cib, element: Element) -> Value {
        match self {
            ItemKind::Alert => json!(read_alert(cib, element)),
            ItemKind::FencingLevel => json!(read_level(cib, element)),
        }
    }

    pub fn schema(self, generator: &mut SchemaGenerator) -> Schema {
        match self {
            ItemKind::Alert => generator.subschema_for::<AlertSpec>(),
            ItemKind::FencingLevel => generator.subschema_for::<FencingLevelSpec>(),
        }
    }

    /// The name of this kind in messages.
    pub fn noun(self) -> &'static str {
        match self {
            ItemKind::Alert => "alert",
            ItemKind::FencingLevel => "fencing level",
        }
    }

    pub fn not_found(self, id: &str) -> Message {
        messages::id_not_found_of_kind(self.noun(), id)
    }
}

/// Creates the object, or changes what differs from the spec.
pub fn put(work: &mut Work<'_>, request: ItemRequest) -> Result<Written, Stop> {
    let ItemRequest { kind, id, spec, force_flags } = request;
    let (existing, force) = (kind.find(&work.cib, &id), force_flags.force());
    let written = match kind {
        ItemKind::Alert => {
            serde_json::from_value(spec).map(|spec| write_alert(work, &id, existing, spec, force))
        }
        ItemKind::FencingLevel => {
            serde_json::from_value(spec).map(|spec| write_level(work, &id, existing, spec, force))
        }
    };
    written.unwrap_or_else(|error| work.stop(messages::api_invalid_parameters(&error.to_string())))?;
    Ok(Written { created: existing.is_none() })
}

/// Applies a JSON merge patch (RFC 7396) to the spec of an existing object.
pub fn patch(work: &mut Work<'_>, request: ItemRequest) -> Result<Written, Stop> {
    let Some(element) = request.kind.find(&work.cib, &request.id) else {
        return work.stop(request.kind.not_found(&request.id));
    };
    let current = request.kind.spec(&work.cib, element);
    put(work, ItemRequest { spec: merge(current, request.spec), ..request })
}

pub fn delete(work: &mut Work<'_>, request: ItemId) -> Result<(), Stop> {
    let Some(element) = request.kind.find(&work.cib, &request.id) else {
        return work.stop(request.kind.not_found(&request.id));
    };
    work.cib.remove(element);
    Ok(())
}

fn read_alert(cib: &Cib, alert: Element) -> AlertSpec {
    let RecipientSpec { description, parameters, meta, .. } = read_recipient(cib, alert);
    let recipients =
        cib.children_named(alert, "recipient").map(|recipient| read_recipient(cib, recipient)).collect();
    let path = cib.attr(alert, "path").unwrap_or_default().to_owned();
    AlertSpec { path, description, parameters, meta, recipients }
}

fn read_recipient(cib: &Cib, recipient: Element) -> RecipientSpec {
    RecipientSpec {
        value: cib.attr(recipient, "value").unwrap_or_default().to_owned(),
        description: description(cib, recipient),
        parameters: attributes(cib, recipient, "instance_attributes"),
        meta: attributes(cib, recipient, "meta_attributes"),
    }
}

fn write_alert(
    work: &mut Work<'_>,
    id: &str,
    existing: Option<Element>,
    spec: AlertSpec,
    force: bool,
) -> Result<(), Stop> {
    // An update would take an empty path as "unchanged".
    if spec.path.is_empty() {
        return work.stop(messages::required_options_are_missing("", &["path"]));
    }
    let current = existing.map(|alert| read_alert(&work.cib, alert)).unwrap_or_default();
    let request = alert::Request {
        alert_id: Some(id.to_owned()),
        path: Some(spec.path),
        instance_attribute_dict: changes(&current.parameters, &spec.parameters),
        meta_attribute_dict: changes(&current.meta, &spec.meta),
        description: Some(spec.description.unwrap_or_default()),
    };
    if existing.is_some() { alert::update(work, request) } else { alert::create(work, request) }?;

    // Recipients are matched by value, so that they keep their ids.
    let mut unmatched: Vec<Element> =
        existing.into_iter().flat_map(|alert| work.cib.children_named(alert, "recipient")).collect();
    for wanted in spec.recipients {
        let position =
            unmatched.iter().position(|recipient| work.cib.attr(*recipient, "value") == Some(&wanted.value));
        let found = position.map(|position| unmatched.remove(position));
        let current = found.map(|recipient| read_recipient(&work.cib, recipient)).unwrap_or_default();
        let request = alert::RecipientRequest {
            alert_id: id.to_owned(),
            recipient_id: found.map(|recipient| tree::id(&work.cib, recipient)),
            recipient_value: found.is_none().then_some(wanted.value),
            instance_attribute_dict: changes(&current.parameters, &wanted.parameters),
            meta_attribute_dict: changes(&current.meta, &wanted.meta),
            description: Some(wanted.description.unwrap_or_default()),
            allow_same_value: force,
        };
        if found.is_some() {
            alert::update_recipient(work, request)
        } else {
            alert::add_recipient(work, request)
        }?;
    }
    let recipient_id_list = unmatched.into_iter().map(|recipient| tree::id(&work.cib, recipient)).collect();
    alert::remove_recipient(work, alert::RemoveRecipientRequest { recipient_id_list })
}

fn read_level(cib: &Cib, level: Element) -> FencingLevelSpec {
    let text = |name| cib.attr(level, name).map(str::to_owned);
    FencingLevelSpec {
        index: cib.attr(level, "index").and_then(|index| index.parse().ok()).unwrap_or(0),
        devices: levels::devices(cib, level),
        node: text("target"),
        node_pattern: text("target-pattern"),
        attribute: text("target-attribute"),
        value: text("target-value"),
    }
}

fn write_level(
    work: &mut Work<'_>,
    id: &str,
    existing: Option<Element>,
    spec: FencingLevelSpec,
    force: bool,
) -> Result<(), Stop> {
    if existing.is_some_and(|level| read_level(&work.cib, level) == spec) {
        return Ok(());
    }
    let FencingLevelSpec { index, devices, node, node_pattern, attribute, value } = spec;
    let target = match (node, node_pattern, attribute, value) {
        (Some(node), None, None, None) => Target::Node(node),
        (None, Some(pattern), None, None) => Target::Pattern(pattern),
        (None, None, Some(name), Some(value)) => Target::Attribute(name, value),
        _ => {
            let reason =
                "a fencing level needs exactly one of 'node', 'node_pattern', and 'attribute' with 'value'";
            return work.stop(messages::api_invalid_parameters(reason));
        }
    };
    if devices.is_empty() {
        return work.stop(messages::required_options_are_missing("", &["devices"]));
    }
    if let Some(level) = existing {
        work.cib.remove(level);
    }
    level::add(
        work,
        AddRequest { level: index.to_string(), target, devices, level_id: Some(id.to_owned()), force },
    )
}

//! Alerts and fencing levels as objects: read a spec, or make the configuration match one.
//!
//! They have their own kind, because [`Kind`](super::Kind) is released and cannot gain variants.

use super::alert::{self, AlertSpec};
use super::fencing_level::{self, FencingLevelSpec};
use super::{Target, Written, merge, parse_and_write, sharing};
use crate::sections;
use crate::work::{ForceFlags, Stop, Work};
use rhapsody_cib::Cib;
use rhapsody_reports::{Message, messages};
use rhapsody_xml::Element;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The kind of an object that has no `ObjectKind`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ItemKind {
    #[default]
    Alert,
    FencingLevel,
}

/// Writes one alert or fencing level.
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

/// Identifies an alert or a fencing level.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ItemId {
    pub kind: ItemKind,
    pub id: String,
}

impl ItemKind {
    /// The ids and elements of all objects of this kind.
    pub fn elements(self, cib: &Cib) -> Vec<(&str, Element)> {
        let (section, name) = match self {
            ItemKind::Alert => ("alerts", "alert"),
            ItemKind::FencingLevel => ("fencing-topology", "fencing-level"),
        };
        let elements =
            sections::get(cib, section).into_iter().flat_map(|section| cib.children_named(section, name));
        elements.filter_map(|element| Some((cib.attr(element, "id")?, element))).collect()
    }

    /// The element of the object with this id.
    pub fn find(self, cib: &Cib, id: &str) -> Option<Element> {
        self.elements(cib).into_iter().find(|(candidate, _)| *candidate == id).map(|(_, element)| element)
    }

    /// Reads the spec of the object at `element`.
    pub fn spec(self, cib: &Cib, element: Element) -> Value {
        match self {
            ItemKind::Alert => json!(alert::read(cib, element)),
            ItemKind::FencingLevel => json!(fencing_level::read(cib, element)),
        }
    }

    /// The JSON Schema of this kind's spec.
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

    /// The error for an id that no object of this kind has.
    pub fn not_found(self, id: &str) -> Message {
        messages::id_not_found_of_kind(self.noun(), id)
    }
}

/// Creates the object, or changes what differs from the spec.
pub fn put(work: &mut Work<'_>, request: ItemRequest) -> Result<Written, Stop> {
    let ItemRequest { kind, id, spec, force_flags } = request;
    let target = &Target { id: &id, existing: kind.find(&work.cib, &id), flags: &force_flags };
    let shared = sharing::Shared::of(&work.cib);
    match kind {
        ItemKind::Alert => parse_and_write(work, target, spec, alert::write),
        ItemKind::FencingLevel => parse_and_write(work, target, spec, fencing_level::write),
    }?;
    shared.check(work, target);
    Ok(Written { created: target.existing.is_none() })
}

/// Applies a JSON merge patch (RFC 7396) to the spec of an existing object.
pub fn patch(work: &mut Work<'_>, request: ItemRequest) -> Result<Written, Stop> {
    let Some(element) = request.kind.find(&work.cib, &request.id) else {
        return work.stop(request.kind.not_found(&request.id));
    };
    let current = request.kind.spec(&work.cib, element);
    put(work, ItemRequest { spec: merge(current, request.spec), ..request })
}

/// Removes an existing object.
pub fn delete(work: &mut Work<'_>, request: ItemId) -> Result<(), Stop> {
    let Some(element) = request.kind.find(&work.cib, &request.id) else {
        return work.stop(request.kind.not_found(&request.id));
    };
    work.cib.remove(element);
    Ok(())
}

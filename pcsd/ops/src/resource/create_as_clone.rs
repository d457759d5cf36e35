//! `resource create ... clone|promotable`: a primitive in a clone of its own.

use super::clone::{self, CloneOptions, PrimitiveAgent};
use super::create::{self, Attributes, Kind};
use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A new primitive, and the settings of its clone.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    #[serde(flatten)]
    pub primitive: create::Request,
    pub clone_meta_options: Attributes,
    /// The id of the clone. The default is `RESOURCE-clone`.
    pub clone_id: Option<String>,
    /// Allows `promotable` for an OCF agent that lacks the action `promote` or `demote`.
    pub allow_incompatible_clone_meta_attributes: bool,
}

/// Creates a primitive, and wraps it in a new clone.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let mut primitive = request.primitive;
    // Disable the clone instead of the primitive.
    let disabled = std::mem::take(&mut primitive.ensure_disabled);
    if !request.clone_meta_options.is_empty() {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["clone"]));
    }
    let prepared = create::prepare(work, &primitive, Kind::Resource)?;
    if let Some(id) = &request.clone_id {
        work.check_new_id(id, "clone name");
        if *id == primitive.resource_id {
            work.error(messages::id_already_exists(id));
        }
    }
    let metadata = prepared.metadata.as_deref();
    let agent: PrimitiveAgent = (primitive.resource_id.clone(), prepared.name.to_string(), metadata.cloned());
    let force = request.allow_incompatible_clone_meta_attributes;
    clone::check_options(work, &request.clone_meta_options, &[agent], force);
    work.check()?;
    let section = sections::make(&mut work.cib, "resources");
    let element = create::append(work, section, None, &primitive, &prepared);
    let options = CloneOptions { id: request.clone_id, meta: request.clone_meta_options, disabled };
    let id = clone::wrap(work, element, &options);
    clone::warn_notify(work, metadata, &id, &options.meta);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn the_fields_of_the_primitive_are_flattened() {
        let request: Request = from_value(json!({"resource_id": "r", "clone_id": "c"})).unwrap();
        assert_eq!(request.primitive.resource_id, "r");
        assert_eq!(request.clone_id.as_deref(), Some("c"));
    }

    #[test]
    fn an_unknown_field_is_refused() {
        assert!(from_value::<Request>(json!({"resource_id": "r", "cloen_id": "c"})).is_err());
    }
}

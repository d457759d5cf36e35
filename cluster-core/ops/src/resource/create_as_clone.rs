//! `resource create ... clone|promotable`: a primitive in a clone of its own.

use super::clone::{self, CloneOptions};
use super::create::{self, Attributes, Kind};
use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    #[serde(flatten)]
    pub primitive: create::Request,
    pub clone_meta_options: Attributes,
    pub clone_id: Option<String>,
    pub allow_incompatible_clone_meta_attributes: bool,
}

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
    clone::check_options(
        work,
        &request.clone_meta_options,
        &[(primitive.resource_id.clone(), prepared.name.to_string(), metadata.cloned())],
        request.allow_incompatible_clone_meta_attributes,
    );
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
    use crate::resource::group;
    use serde_json::{from_value, json};

    #[test]
    fn primitive_fields_are_flattened_and_unknown_fields_are_refused() {
        let request: Request = from_value(json!({"resource_id": "r", "clone_id": "c"})).unwrap();
        assert_eq!((request.primitive.resource_id.as_str(), request.clone_id.as_deref()), ("r", Some("c")));
        let request: group::CreateRequest = from_value(json!({"resource_id": "r", "group_id": "g"})).unwrap();
        assert_eq!((request.primitive.resource_id.as_str(), request.group_id.as_str()), ("r", "g"));
        let misspelt = json!({"resource_id": "r", "gruop_id": "g"});
        assert!(from_value::<Request>(misspelt.clone()).is_err());
        assert!(from_value::<group::CreateRequest>(misspelt).is_err());
    }
}

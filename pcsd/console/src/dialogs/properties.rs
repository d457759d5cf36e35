//! The form of the cluster properties.

use super::field::{BOOLEAN, Control, Field};
use super::form::{Form, force_flags};
use crate::{Context, Error, Input};
use rhapsody_cib::secrets;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::property::{config::READONLY, set};
use rhapsody_ops::table;
use rhapsody_options::{PROPERTIES, Support};
use serde_json::Value;

/// The properties that are shown unfolded even if they are not set.
const COMMON_PROPERTIES: &[&str] = &["stonith-enabled", "stonith-action", "no-quorum-policy"];

/// Builds the form. Its request has only the properties that were edited.
pub fn form(context: &Context, input: &Input) -> Result<Form, Error> {
    // The properties are a single object, whose id is empty.
    let current = Kind::Properties.get(context.cluster()?.cib, "").unwrap_or_default();
    let fields: Vec<Field> = editable_names(&current)
        .into_iter()
        .map(|name| property_field(name, current[name].as_str().unwrap_or_default()))
        .collect();
    let cluster_properties = fields
        .iter()
        .filter(|field| field.is_edited(input))
        .map(|field| (field.key().to_owned(), field.value(input).to_owned()))
        .collect();
    let request = set::Request { cluster_properties, force_flags: force_flags(input) };
    let form =
        Form::new("Edit properties".to_owned(), "Save", table::CLUSTER_PROPERTY_SET_PROPERTIES, &request);
    Ok(form.forceable().editing(fields, input))
}

/// The names of the properties that are set or supported, sorted and without the read-only ones.
fn editable_names(current: &Value) -> Vec<&str> {
    let mut names: Vec<&str> =
        current.as_object().into_iter().flat_map(|set| set.keys()).map(String::as_str).collect();
    let supported =
        PROPERTIES.iter().filter(|setting| setting.support == Support::Honoured && !setting.kind.is_empty());
    let unset = supported.filter(|setting| setting.names().all(|name| current.get(name).is_none()));
    // Offer a renamed property under its former name, which every version of Pacemaker knows.
    names.extend(unset.map(|setting| setting.former_name.unwrap_or(setting.name)));
    names.retain(|name| !READONLY.contains(name));
    names.sort_unstable();
    names
}

/// Builds the field of a property. `value` is empty if the property is not set.
fn property_field(name: &str, value: &str) -> Field {
    let setting = rhapsody_options::property(name);
    let help = setting.map_or_else(String::new, |setting| format!("{}.", setting.meaning));
    let field = Field::new(&format!("properties.{name}"), name, &help).initially(value);
    let kind = setting.map_or("", |setting| setting.kind);
    let field = match kind.strip_prefix("select:") {
        Some(values) => field.select(&values.split(',').collect::<Vec<_>>()),
        None if kind == "boolean" => field.select(BOOLEAN),
        None if secrets::is_secret(name) => Field { control: Control::Password, ..field },
        None => field,
    };
    Field {
        default: setting.and_then(|setting| setting.default).map(str::to_owned),
        section: (value.is_empty() && !COMMON_PROPERTIES.contains(&name)).then_some("Other properties"),
        ..field
    }
}

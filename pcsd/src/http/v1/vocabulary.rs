//! Translates the words and values of a cluster file into those of the API's specs, so that a request may use either.

use super::problem::{FieldError, Problem};
use super::route::Body;
use rhapsody_ops::objects::Kind;
use serde_json::{Map, Value};

/// The fields of a spec whose values the CIB stores as text.
const TEXT_FIELDS: &[&str] = &[
    "meta",
    "parameters",
    "attributes",
    "utilization",
    "operations",
    "options",
    "score",
    "node",
    "sets",
    "recipients",
    "value",
];
/// The booleans of a spec, which also have the spellings of the CIB.
const FLAGS: &[&str] = &["standby", "maintenance", "default_operations"];

/// Translates a body before its validation, which reports whatever is left wrong. `id` is that of the path.
pub fn translate(format: Body, id: &str, body: &mut Value) -> Result<(), Problem> {
    let Some(fields) = body.as_object_mut() else { return Ok(()) };
    match format {
        Body::Spec(Kind::Properties | Kind::Property) => fields.values_mut().for_each(convert_to_text),
        Body::Spec(_) => convert_values(fields),
        Body::Fields => fields.get_mut("options").into_iter().for_each(convert_to_text),
        Body::None | Body::Configuration => {}
    }
    match format {
        Body::Spec(Kind::Constraint) => match fields.shift_remove("id") {
            Some(given) if given != id => Err(invalid("id", "must be the id in the path")),
            _ => Ok(()),
        },
        Body::Spec(Kind::FencingLevel) => translate_level(fields),
        _ => Ok(()),
    }
}

fn convert_values(fields: &mut Map<String, Value>) {
    for (name, value) in fields {
        if TEXT_FIELDS.contains(&name.as_str()) {
            convert_to_text(value);
        } else if FLAGS.contains(&name.as_str()) {
            convert_to_text(value);
            if let Some(flag) = value.as_str().and_then(rhapsody_cib::boolean::parse) {
                *value = flag.into();
            }
        }
    }
}

/// Converts booleans and integers at any depth. A fraction stays an error, because JSON does not distinguish `1.10`
/// from `1.1`.
fn convert_to_text(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(convert_to_text),
        Value::Object(fields) => fields.values_mut().for_each(convert_to_text),
        _ if value.is_boolean() || value.is_i64() => *value = value.to_string().into(),
        _ => {}
    }
}

/// The error for the first fraction in an invalid body, which says more than the schema does.
pub fn fraction(format: Body, body: &Value) -> Option<Problem> {
    let pointer = find_fraction(body).filter(|_| !matches!(format, Body::Fields | Body::None))?;
    let detail = "must be in quotes, because JSON does not tell 1.10 from 1.1".to_owned();
    Some(Problem::from_field_errors(vec![FieldError { pointer, detail }]))
}

fn find_fraction(value: &Value) -> Option<String> {
    let below = |name: &str, inner: &Value| {
        Some(format!("/{}{}", name.replace('~', "~0").replace('/', "~1"), find_fraction(inner)?))
    };
    match value {
        Value::Array(items) => items.iter().enumerate().find_map(|(n, item)| below(&n.to_string(), item)),
        Value::Object(fields) => fields.iter().find_map(|(name, field)| below(name, field)),
        _ => value.is_f64().then(String::new),
    }
}

fn translate_level(fields: &mut Map<String, Value>) -> Result<(), Problem> {
    if let Some(level) = fields.shift_remove("level") {
        set_once(fields, "level", "index", level)?;
    }
    let Some(target) = fields.shift_remove("node_attribute") else { return Ok(()) };
    let (name, value) = match target.as_str().and_then(|text| text.split_once('=')) {
        Some((name, value)) => (name.into(), value.into()),
        None if target.is_null() => (Value::Null, Value::Null),
        None => return Err(invalid("node_attribute", "must be NAME=VALUE")),
    };
    set_once(fields, "node_attribute", "attribute", name)?;
    set_once(fields, "node_attribute", "value", value)
}

/// Sets the field `name`, for which the client has sent `alias`. Fails if it has sent both with different values.
fn set_once(fields: &mut Map<String, Value>, alias: &str, name: &str, value: Value) -> Result<(), Problem> {
    match fields.insert(name.to_owned(), value.clone()) {
        Some(other) if other != value => Err(invalid(alias, &format!("contradicts '{name}'"))),
        _ => Ok(()),
    }
}

fn invalid(field: &str, detail: &str) -> Problem {
    Problem::from_field_errors(vec![FieldError { pointer: format!("/{field}"), detail: detail.to_owned() }])
}

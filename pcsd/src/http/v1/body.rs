//! The body of a request that runs a command: JSON, or for `PUT /v1/config` also a cluster file in TOML.

use super::problem::Problem;
use super::route::{Body, Route, Run};
use super::{schema, validation};
use crate::admission::header_text;
use crate::http::JSON;
use axum::body::Bytes;
use axum::http::{HeaderMap, Method, header};
use rhapsody_ops::objects::Kind;
use rhapsody_text::input;
use serde_json::{Value, json};

const MERGE_PATCH: &str = "application/merge-patch+json";
const TOML: &str = "application/toml";
/// The fields of a spec whose values the CIB stores as text.
const TEXT_FIELDS: [&str; 5] = ["meta", "parameters", "attributes", "utilization", "operations"];

/// Parses and validates a body. Also returns the command to run, which differs from `run` for a cluster file.
pub fn parse(route: &Route, run: Run, headers: &HeaderMap, bytes: Bytes) -> Result<(Run, Value), Problem> {
    let media_type = media_type(headers);
    if media_type == TOML && matches!(run.body, Body::Configuration) {
        return cluster_file(run, &bytes);
    }
    // An empty PUT must not count as `{}`, which removes everything.
    let mut body = if bytes.is_empty() && matches!(route.method, Method::POST | Method::DELETE) {
        json!({})
    } else {
        parse_json(&media_type, &bytes)?
    };
    convert_text_fields(run.body, &mut body);
    validate(route, &body)?;
    Ok((run, body))
}

/// The `Content-Type` in lower case, without its parameters.
fn media_type(headers: &HeaderMap) -> String {
    let content_type = header_text(headers, header::CONTENT_TYPE).unwrap_or_default();
    content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// Returns the command that takes a cluster file as text, so that errors can name lines, and that command's fields.
fn cluster_file(run: Run, bytes: &[u8]) -> Result<(Run, Value), Problem> {
    let text = input::stream(bytes, input::Kind::Commands)
        .map_err(|error| Problem::refused(400, &format!("the body is not text: {error}")))?;
    let run = Run { command: rhapsody_rest::CONFIG_PUT_FILE.name, body: Body::Fields, ..run };
    Ok((run, json!({"text": text})))
}

fn parse_json(media_type: &str, bytes: &[u8]) -> Result<Value, Problem> {
    if !matches!(media_type, JSON | MERGE_PATCH) {
        return Err(Problem::refused(415, "send a body with 'Content-Type: application/json'"));
    }
    serde_json::from_slice(bytes)
        .map_err(|error| Problem::refused(400, &format!("the body is not JSON: {error}")))
}

/// Lets a client write `true` or `5` where the CIB stores text.
fn convert_text_fields(format: Body, body: &mut Value) {
    match format {
        Body::Spec(Kind::Properties | Kind::Property) => convert_to_text(body),
        Body::Spec(_) | Body::ItemSpec(_) => {
            for name in TEXT_FIELDS {
                if let Some(field) = body.get_mut(name) {
                    convert_to_text(field);
                }
            }
        }
        Body::None | Body::Fields | Body::Configuration => {}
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

fn validate(route: &Route, body: &Value) -> Result<(), Problem> {
    let mut generator = schema::generator();
    let schema = route.request_schema(&mut generator).unwrap_or_else(|| json!({"type": "object"}));
    let errors = validation::check(body, &schema, generator.definitions());
    if errors.is_empty() { Ok(()) } else { Err(Problem::from_field_errors(errors)) }
}

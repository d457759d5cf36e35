//! The body of a request that runs a command: JSON, or for `PUT /v1/config` also a cluster file in TOML.

use super::dispatch::Call;
use super::problem::Problem;
use super::route::{Body, Route, Run};
use super::{cluster_file, schema, validation, vocabulary};
use crate::http::JSON;
use crate::http::admission::header_text;
use axum::body::Bytes;
use axum::http::{HeaderMap, Method, header};
use rhapsody_ops::plan::Wanted;
use rhapsody_reports::messages;
use rhapsody_text::input;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

const MERGE_PATCH: &str = "application/merge-patch+json";

/// Parses and validates a body. Also returns the command to run, which differs from `run` for a cluster file, and may
/// for a body without fields.
pub fn parse(call: &Call, route: &Route, run: Run, bytes: Bytes) -> Result<(Run, Value), Problem> {
    let media_type = media_type(&call.headers);
    let is_configuration = matches!(run.body, Body::Configuration);
    if media_type == cluster_file::CONTENT_TYPE && is_configuration {
        let text = input::stream(&bytes[..], input::Kind::Commands)
            .map_err(|error| Problem::refused(400, &format!("the body is not text: {error}")))?;
        return Ok(put_file(run, &text));
    }
    // An empty PUT must not count as `{}`, which removes everything.
    let mut body = if bytes.is_empty() && matches!(route.method, Method::POST | Method::DELETE) {
        json!({})
    } else {
        parse_json(&media_type, &bytes)?
    };
    vocabulary::translate(run.body, &call.id, &mut body)?;
    if let Err(problem) = validate(route, &body) {
        let problem = vocabulary::fraction(run.body, &body).unwrap_or(problem);
        return if is_configuration { put_json_file(run, &body, problem) } else { Err(problem) };
    }
    match route.without_fields {
        Some(plain) if schema::fields(&body).all(|(_, value)| value.is_null()) => Ok((plain, json!({}))),
        _ => Ok((run, body)),
    }
}

/// Parses and validates the body of a route that runs no command.
pub fn parse_as<T: DeserializeOwned>(route: &Route, headers: &HeaderMap, bytes: &[u8]) -> Result<T, Problem> {
    let body = parse_json(&media_type(headers), bytes)?;
    validate(route, &body)?;
    serde_json::from_value(body).map_err(|_| messages::internal_error().into())
}

/// The `Content-Type` in lower case, without its parameters.
fn media_type(headers: &HeaderMap) -> String {
    let content_type = header_text(headers, header::CONTENT_TYPE).unwrap_or_default();
    content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// Returns the command that takes a cluster file as text, so that errors can name lines, and that command's fields.
fn put_file(run: Run, text: &str) -> (Run, Value) {
    (
        Run { command: rhapsody_requests::CONFIG_PUT_FILE.name, body: Body::Fields, ..run },
        json!({"text": text}),
    )
}

/// Takes JSON that is no snapshot of the configuration for a cluster file. `problem` says why it is no snapshot.
fn put_json_file(run: Run, body: &Value, problem: Problem) -> Result<(Run, Value), Problem> {
    let Some(text) = cluster_file::from_json(body) else { return Err(problem) };
    match Wanted::parse(&text) {
        Ok(_) => Ok(put_file(run, &text)),
        Err(error) => {
            Err(Problem { detail: format!("{}; as a cluster file: {error}", problem.detail), ..problem })
        }
    }
}

fn parse_json(media_type: &str, bytes: &[u8]) -> Result<Value, Problem> {
    if !matches!(media_type, JSON | MERGE_PATCH) {
        return Err(Problem::refused(415, "send a body with 'Content-Type: application/json'"));
    }
    serde_json::from_slice(bytes)
        .map_err(|error| Problem::refused(400, &format!("the body is not JSON: {error}")))
}

fn validate(route: &Route, body: &Value) -> Result<(), Problem> {
    let mut generator = schema::generator();
    let schema = route.request_schema(&mut generator).unwrap_or_else(|| json!({"type": "object"}));
    let errors = validation::check(body, &schema, generator.definitions());
    if errors.is_empty() { Ok(()) } else { Err(Problem::from_field_errors(errors)) }
}

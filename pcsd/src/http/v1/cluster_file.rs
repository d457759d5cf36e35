//! The TOML body of `PUT /v1/config`.

use super::problem::Problem;
use super::route::{Body, Run};
use crate::admission::header_text;
use axum::http::{HeaderMap, header};
use rhapsody_text::input::{self, Kind};
use serde_json::{Value, json};

/// If the body is a cluster file, returns the command that takes it as text, and that command's fields. As text, its
/// errors can name lines.
pub fn read(run: Run, headers: &HeaderMap, body: &[u8]) -> Result<Option<(Run, Value)>, Problem> {
    let media_type = header_text(headers, header::CONTENT_TYPE).and_then(|value| value.split(';').next());
    let is_toml = media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case("application/toml"));
    if !is_toml || !matches!(run.body, Body::Configuration) {
        return Ok(None);
    }
    let text = input::stream(body, Kind::Commands)
        .map_err(|error| Problem::refused(400, &format!("the body is not text: {error}")))?;
    let run = Run { command: rhapsody_rest::CONFIG_PUT_FILE.name, body: Body::Fields, ..run };
    Ok(Some((run, json!({"text": text}))))
}

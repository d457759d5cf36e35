//! The cluster file at `/v1/config`: as the response to a GET, and written as JSON in a PUT.

use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::{conditions, view};
use crate::http::admission::header_text;
use axum::body::Bytes;
use axum::http::{HeaderMap, header};
use rhapsody_agents_run::installed::Installed;
use rhapsody_ops::{Env, plan};
use rhapsody_reports::messages;
use serde_json::{Value, json};

pub const CONTENT_TYPE: &str = "application/toml";

/// Whether `Accept` names TOML, and gives JSON no higher weight.
pub fn is_preferred(headers: &HeaderMap) -> bool {
    let accepted = header_text(headers, header::ACCEPT).unwrap_or_default();
    let weight = |media_type: &str| {
        accepted.split(',').find_map(|item| {
            let mut parts = item.split(';').map(str::trim);
            parts.next().filter(|name| name.eq_ignore_ascii_case(media_type))?;
            Some(parts.find_map(|part| part.strip_prefix("q=")?.parse::<f32>().ok()).unwrap_or(1.0))
        })
    };
    weight(CONTENT_TYPE).is_some_and(|toml| toml > 0.0 && toml >= weight(crate::http::JSON).unwrap_or(0.0))
}

/// Responds with what `rhapsody config export` prints.
pub async fn get(call: Call) -> HandlerResult {
    let view = view::get(&call.app, &call.user).await?;
    // The file says that it is complete, so applying it would delete what this user cannot see.
    if view.is_partial {
        return Err(Problem::refused(403, "ACLs hide a part of the configuration, so it cannot be exported"));
    }
    let (agents, exported) = (call.app.agents.clone(), view.clone());
    let exporting = tokio::task::spawn_blocking(move || {
        let agents: &Installed = &agents;
        let env = Env { agents, now: exported.status.summary.last_update, live: true, nodes: Vec::new() };
        let with_secrets = false;
        plan::export(&exported.cib, &env, with_secrets)
    });
    let export = exporting.await.map_err(|_| messages::internal_error())?.map_err(|parts| {
        Problem::refused(
            409,
            &format!("a cluster file cannot express this configuration: {}", parts.join("; ")),
        )
    })?;
    let body = Bytes::from(export.text);
    let etag = conditions::etag(&view.version, Some(&body));
    Ok(view.mark_if_stale(conditions::with_etag(call.reply(200, CONTENT_TYPE, body), etag)))
}

/// Translates a cluster file from JSON, with one line for each section. Returns `None` if it has a fraction, which
/// JSON does not keep as it was written, or a null in a list.
pub fn from_json(file: &Value) -> Option<String> {
    Some(toml_fields(file)?.join("\n"))
}

/// A null field counts as absent. JSON's strings are valid TOML, except that DEL needs an escape.
fn toml_fields(object: &Value) -> Option<Vec<String>> {
    let fields = object.as_object()?.iter().filter(|(_, value)| !value.is_null());
    fields
        .map(|(name, value)| Some(format!("{} = {}", toml_value(&json!(name))?, toml_value(value)?)))
        .collect()
}

fn toml_value(value: &Value) -> Option<String> {
    match value {
        Value::Object(_) => Some(format!("{{{}}}", toml_fields(value)?.join(", "))),
        Value::Array(items) => {
            Some(format!("[{}]", items.iter().map(toml_value).collect::<Option<Vec<_>>>()?.join(", ")))
        }
        Value::String(_) => Some(value.to_string().replace('\x7f', "\\u007f")),
        _ => (value.is_boolean() || value.is_i64()).then(|| value.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn toml_is_sent_only_to_a_client_that_prefers_it() {
        for (accept, expected) in [
            ("application/toml", true),
            ("application/json;q=0.5, Application/TOML", true),
            ("application/json, application/toml; q=0.9", false),
            ("application/toml;q=0", false),
            ("*/*", false),
        ] {
            let headers = HeaderMap::from_iter([(header::ACCEPT, accept.parse().unwrap())]);
            assert_eq!(is_preferred(&headers), expected, "{accept}");
        }
    }

    #[test]
    fn any_text_survives_the_translation() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut text = || (0..6).map(|_| random.char('\0'..'\u{a0}')).collect::<String>();
        for _ in 0..500 {
            let file = json!({text(): {text(): [text(), -5, true, {}], "list": []}, "next": text()});
            assert_eq!(toml::from_str::<Value>(&from_json(&file).unwrap()).unwrap(), file);
        }
        assert_eq!(from_json(&json!({"a": 1.10})), None);
    }
}

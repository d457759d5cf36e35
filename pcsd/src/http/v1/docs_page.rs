//! `/docs`: the OpenAPI document as one page, without scripts or requests to other hosts.

use super::dispatch::{Call, HandlerResult};
use super::openapi;
use super::schema::{alternatives, fields, items, referenced};
use axum::http::header;
use axum::response::IntoResponse;
use indexmap::IndexMap;
use maud::{DOCTYPE, Html, html};
use serde_json::Value;
use std::sync::LazyLock;

const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";
const STYLE: &str = "
:root { color-scheme: light dark }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 64rem; margin: auto; padding: 1rem; overflow-wrap: anywhere }
nav { display: flex; flex-wrap: wrap; gap: .25rem 1rem }
details { border-top: 1px solid #8886; padding: .4rem 0 }
details > :not(summary) { margin-left: 1.2rem }
summary { cursor: pointer }
summary b { display: inline-block; width: 4.5rem }
summary code { margin-right: 1rem }
h3 { font-size: 1rem; margin-bottom: .2rem }
ul { margin: .2rem 0 }
";

pub async fn serve(call: Call) -> HandlerResult {
    static PAGE: LazyLock<String> = LazyLock::new(|| render_page(&openapi::document()).into_string());
    let response = call.reply(200, crate::http::HTML, PAGE.as_str().into());
    Ok(([(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY)], response).into_response())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Renders a description, in which backquotes mark code.
fn prose(value: &Value) -> Html {
    html! {
        @for (index, span) in text(value).split('`').enumerate() {
            @if index % 2 == 1 { code { (span) } } @else { (span) }
        }
    }
}

/// The rendered operations by their first tag, in the order of the document.
fn operations_by_tag(document: &Value) -> IndexMap<&str, Vec<Html>> {
    let mut by_tag: IndexMap<&str, Vec<Html>> = IndexMap::new();
    for (path, methods) in fields(&document["paths"]) {
        for (method, operation) in fields(methods) {
            let rendered = render_operation(method, path, operation);
            by_tag.entry(text(&operation["tags"][0])).or_default().push(rendered);
        }
    }
    by_tag
}

fn render_page(document: &Value) -> Html {
    let by_tag = operations_by_tag(document);
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                title { "Rhapsody API" }
                meta name="viewport" content="width=device-width, initial-scale=1";
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                h1 { "Rhapsody API" }
                p { (prose(&document["info"]["description"])) }
                nav {
                    @for tag in by_tag.keys() { a href={ "#" (tag) } { (tag) } }
                    a href="#schemas" { "schemas" }
                    a href="/v1/openapi.json" { "openapi.json" }
                }
                @for (tag, operations) in &by_tag {
                    h2 id=(tag) { (tag) }
                    @for operation in operations { (operation) }
                }
                h2 id="schemas" { "schemas" }
                @for (name, schema) in fields(&document["components"]["schemas"]) {
                    h3 id=(name) { (name) }
                    div { (prose(&schema["description"])) }
                    (render_schema(schema))
                }
            }
        }
    }
}

fn render_operation(method: &str, path: &str, operation: &Value) -> Html {
    html! {
        details {
            summary { b { (method.to_uppercase()) } code { (path) } (prose(&operation["summary"])) }
            p { "Permission: " (operation["x-permission"].as_str().unwrap_or("none, not even a token")) }
            @if operation["x-idempotent"] == false { p { "Repeat it only with an Idempotency-Key." } }
            ul {
                @for parameter in items(&operation["parameters"]) {
                    li {
                        code { (text(&parameter["name"])) } " (" (text(&parameter["in"])) "): "
                        (render_schema(&parameter["schema"])) " " (prose(&parameter["description"]))
                    }
                }
            }
            (render_content("Body", &operation["requestBody"]))
            (render_content("Response", &operation["responses"]["200"]))
        }
    }
}

/// Renders each media type of a request body or a response. For an event stream, it shows the schema of the events.
fn render_content(title: &str, message: &Value) -> Html {
    html! {
        @for (media_type, content) in fields(&message["content"]) {
            h3 { (title) " (" (media_type) ")" }
            @for (_, example) in fields(&content["examples"]) {
                p { (text(&example["summary"])) ": " code { (example["value"].to_string()) } }
            }
            div { (render_schema(content.get("x-data-schema").unwrap_or(&content["schema"]))) }
        }
    }
}

/// Renders a schema: its type, alternatives and fields.
fn render_schema(schema: &Value) -> Html {
    let values_or_types = ["const", "enum", "type"]
        .iter()
        .find_map(|keyword| schema.get(keyword))
        .map(items)
        .unwrap_or_default();
    // The schema of an array's items, or of a map's values.
    let element = ["items", "additionalProperties"]
        .iter()
        .map(|keyword| &schema[keyword])
        .find(|element| element.is_object());
    let required = items(&schema["required"]);
    html! {
        @if let Some(name) = referenced(schema) { a href={ "#" (name) } { (name) } " " }
        @for (index, alternative) in alternatives(schema).iter().enumerate() {
            @if index > 0 { " or " }
            (render_schema(alternative))
        }
        i { (values_or_types.iter().map(text).collect::<Vec<_>>().join(" | ")) }
        @if let Some(element) = element { " of " (render_schema(element)) }
        @if schema["properties"].is_object() {
            ul {
                @for (name, field) in fields(&schema["properties"]) {
                    li {
                        code { (name) }
                        @if required.iter().any(|required| required == name) { " (required)" }
                        ": " (render_schema(field)) " " (prose(&field["description"]))
                    }
                }
            }
        }
    }
}

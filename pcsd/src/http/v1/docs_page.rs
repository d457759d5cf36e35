//! `/docs`: the OpenAPI document as one page, without scripts or requests to other hosts.

use super::dispatch::{Call, HandlerResult};
use super::openapi;
use super::schema::{alternatives, fields, items, referenced};
use axum::http::header;
use axum::response::IntoResponse;
use indexmap::IndexMap;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use serde_json::Value;
use std::sync::LazyLock;

const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";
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
    static PAGE: LazyLock<String> = LazyLock::new(|| page(&openapi::document()).into_string());
    let response = call.reply(200, crate::http::HTML, PAGE.as_str().into());
    Ok(([(header::CONTENT_SECURITY_POLICY, POLICY)], response).into_response())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Text in which backquotes mark code.
fn prose(value: &Value) -> Markup {
    html! { @for (index, part) in text(value).split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}

fn page(document: &Value) -> Markup {
    let mut by_tag: IndexMap<&str, Vec<Markup>> = IndexMap::new();
    for (path, methods) in fields(&document["paths"]) {
        for (method, details) in fields(methods) {
            by_tag.entry(text(&details["tags"][0])).or_default().push(operation(method, path, details));
        }
    }
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                title { "Rhapsody API" }
                meta name="viewport" content="width=device-width, initial-scale=1";
                style { (PreEscaped(STYLE)) }
            }
            body {
                h1 { "Rhapsody API" }
                p { (prose(&document["info"]["description"])) }
                nav {
                    @for tag in by_tag.keys() { a href={ "#" (tag) } { (tag) } }
                    a href="#schemas" { "schemas" }
                    a href="/openapi.json" { "openapi.json" }
                }
                @for (tag, operations) in &by_tag {
                    h2 id=(tag) { (tag) }
                    @for operation in operations { (operation) }
                }
                h2 id="schemas" { "schemas" }
                @for (name, schema) in fields(&document["components"]["schemas"]) {
                    h3 id=(name) { (name) }
                    div { (prose(&schema["description"])) }
                    (shape(schema))
                }
            }
        }
    }
}

fn operation(method: &str, path: &str, operation: &Value) -> Markup {
    html! {
        details {
            summary { b { (method.to_uppercase()) } code { (path) } (prose(&operation["summary"])) }
            p { "Permission: " (operation["x-permission"].as_str().unwrap_or("none, not even a token")) }
            ul {
                @for parameter in items(&operation["parameters"]) {
                    li {
                        code { (text(&parameter["name"])) } " (" (text(&parameter["in"])) "): "
                        (shape(&parameter["schema"])) " " (prose(&parameter["description"]))
                    }
                }
            }
            @for (title, message) in [("Body", &operation["requestBody"]), ("Response", &operation["responses"]["200"])] {
                @for (media_type, content) in fields(&message["content"]) {
                    h3 { (title) " (" (media_type) ")" }
                    div { (shape(content.get("x-data-schema").unwrap_or(&content["schema"]))) }
                }
            }
        }
    }
}

/// Renders a schema: its type, alternatives and fields.
fn shape(schema: &Value) -> Markup {
    let words = ["const", "enum", "type"]
        .iter()
        .find_map(|keyword| schema.get(keyword))
        .map(items)
        .unwrap_or_default();
    let inner = ["items", "additionalProperties"]
        .iter()
        .map(|keyword| &schema[keyword])
        .find(|inner| inner.is_object());
    html! {
        @if let Some(name) = referenced(schema) { a href={ "#" (name) } { (name) } " " }
        @for (index, alternative) in alternatives(schema).iter().enumerate() { @if index > 0 { " or " } (shape(alternative)) }
        i { (words.iter().map(text).collect::<Vec<_>>().join(" | ")) }
        @if let Some(inner) = inner { " of " (shape(inner)) }
        @if schema["properties"].is_object() {
            ul {
                @for (name, field) in fields(&schema["properties"]) {
                    li {
                        code { (name) }
                        @if items(&schema["required"]).iter().any(|required| required == name) { " (required)" }
                        ": " (shape(field)) " " (prose(&field["description"]))
                    }
                }
            }
        }
    }
}

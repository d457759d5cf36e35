//! Lays out a cluster file: a header for each object, and a line for each of its fields.

use super::model::ClusterFile;
use serde_json::{Map, Value, json};
use toml_writer::{ToTomlKey, ToTomlValue, TomlStringBuilder};

/// A longer field is written with one line for each of its parts.
const WIDTH: usize = 110;

/// Tables whose entries get headers of their own.
const OF_OBJECTS: &[&str] = &[
    "",
    "nodes",
    "fence_devices",
    "resources",
    "groups",
    "clones",
    "bundles",
    "alerts",
    "acls",
    "acls.roles",
];

/// Tables whose empty entries are meaningful and must be written.
const KEEP_EMPTY: &[&str] = &["acls.roles", "acls.users", "acls.groups"];

pub fn toml(file: &ClusterFile) -> String {
    to_toml(json!(file))
}

/// Lays out the content of a cluster file, without its empty fields.
pub fn to_toml(mut root: Value) -> String {
    prune("", &mut root);
    let mut out = String::new();
    section(&mut out, "", &root);
    out
}

fn below(path: &str, key: &str) -> String {
    if path.is_empty() { key.to_toml_key() } else { format!("{path}.{}", key.to_toml_key()) }
}

fn prune(path: &str, value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| prune(path, item)),
        Value::Object(fields) => fields.retain(|key, field| {
            prune(&below(path, key), field);
            let is_empty = match field {
                Value::Array(items) => items.is_empty(),
                Value::Object(fields) => fields.is_empty(),
                _ => {
                    field.is_null()
                        || (key == "id" && path.starts_with("bundles.") && path.ends_with("_mappings"))
                }
            };
            !is_empty || KEEP_EMPTY.contains(&path)
        }),
        _ => {}
    }
}

fn section(out: &mut String, path: &str, value: &Value) {
    match value {
        Value::Object(entries) if OF_OBJECTS.contains(&path) => {
            entries.iter().for_each(|(key, entry)| section(out, &below(path, key), entry));
        }
        Value::Object(fields) => object(out, &format!("[{path}]"), fields),
        Value::Array(items) => {
            items
                .iter()
                .filter_map(Value::as_object)
                .for_each(|fields| object(out, &format!("[[{path}]]"), fields));
        }
        _ => *out += &format!("{path} = {}\n", inline(value)),
    }
}

fn object(out: &mut String, header: &str, fields: &Map<String, Value>) {
    *out += &format!("\n{header}\n");
    for (key, value) in fields {
        let line = format!("{} = {}\n", key.to_toml_key(), inline(value));
        match value {
            Value::Object(parts) if line.len() > WIDTH => {
                let key = key.to_toml_key();
                out.extend(
                    parts.iter().map(|(name, part)| format!("{} = {}\n", below(&key, name), inline(part))),
                );
            }
            Value::Array(items) if line.len() > WIDTH => {
                *out += &format!("{} = [\n", key.to_toml_key());
                out.extend(items.iter().map(|item| format!("    {},\n", inline(item))));
                *out += "]\n";
            }
            _ => *out += &line,
        }
    }
}

fn inline(value: &Value) -> String {
    match value {
        Value::String(text) => TomlStringBuilder::new(text).as_basic().to_toml_value(),
        Value::Array(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        Value::Object(fields) => {
            let field =
                |(key, value): (&String, &Value)| format!("{} = {}", key.to_toml_key(), inline(value));
            format!("{{ {} }}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        _ => value.to_string(),
    }
}

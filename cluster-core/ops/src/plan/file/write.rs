//! Lays out a cluster file: a header for each object, and a line for each of its fields.

use super::model::ClusterFile;
use serde_json::{Map, Value, json};
use toml_writer::{ToTomlKey, ToTomlValue, TomlStringBuilder};

/// A longer field is written with one line for each of its parts.
const WIDTH: usize = 110;

/// Tables whose entries get headers of their own.
const TABLES_OF_OBJECTS: &[&str] = &[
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
    remove_empty_fields("", &mut root);
    let mut out = String::new();
    write_section(&mut out, "", &root);
    out
}

fn child_path(path: &str, key: &str) -> String {
    if path.is_empty() { key.to_toml_key() } else { format!("{path}.{}", key.to_toml_key()) }
}

fn remove_empty_fields(path: &str, value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| remove_empty_fields(path, item)),
        Value::Object(fields) => fields.retain(|key, field| {
            remove_empty_fields(&child_path(path, key), field);
            let is_empty = match field {
                Value::Array(items) => items.is_empty(),
                Value::Object(fields) => fields.is_empty(),
                _ => {
                    // The ids of a bundle's mappings are generated, so they are left out too.
                    field.is_null()
                        || (key == "id" && path.starts_with("bundles.") && path.ends_with("_mappings"))
                }
            };
            !is_empty || KEEP_EMPTY.contains(&path)
        }),
        _ => {}
    }
}

fn write_section(out: &mut String, path: &str, value: &Value) {
    match value {
        Value::Object(entries) if TABLES_OF_OBJECTS.contains(&path) => {
            entries.iter().for_each(|(key, entry)| write_section(out, &child_path(path, key), entry));
        }
        Value::Object(fields) => write_object(out, &format!("[{path}]"), fields),
        Value::Array(items) => {
            items
                .iter()
                .filter_map(Value::as_object)
                .for_each(|fields| write_object(out, &format!("[[{path}]]"), fields));
        }
        _ => *out += &format!("{path} = {}\n", inline(value)),
    }
}

fn write_object(out: &mut String, header: &str, fields: &Map<String, Value>) {
    *out += &format!("\n{header}\n");
    for (key, value) in fields {
        let line = format!("{} = {}\n", key.to_toml_key(), inline(value));
        match value {
            Value::Object(parts) if line.len() > WIDTH => {
                let key = key.to_toml_key();
                out.extend(
                    parts
                        .iter()
                        .map(|(name, part)| format!("{} = {}\n", child_path(&key, name), inline(part))),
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

/// Formats a value on one line.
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

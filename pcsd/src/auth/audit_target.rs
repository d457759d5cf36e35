//! Names what a command acts on, for its audit record.
//!
//! Requests call their targets by a small set of field names, so a new command needs no entry here. No other field is
//! recorded: any of them may hold a secret.

use serde_json::Value;

/// The fields of a request that name a target.
const FIELDS: &[&str] = &[
    "action",
    "all",
    "allow",
    "cluster_properties",
    "engine",
    "host",
    "hosts",
    "hosts_to_add",
    "hosts_to_remove",
    "id",
    "ids",
    "kind",
    "level",
    "name",
    "node",
    "nodes",
    "node_identifier",
    "node_list",
    "parameter",
    "resource",
    "resources",
    "scope",
    "target",
    "targets",
    "target_value",
    "type",
];
/// A field with one of these suffixes names a target too.
const SUFFIXES: &[&str] = &["_id", "_ids", "_id_list", "_name", "_names"];
// These limits bound the size of a record.
const FIELDS_MAX: usize = 10;
const NAMES_MAX: usize = 10;
const NAME_CHARS_MAX: usize = 100;

/// Formats a command with its targets, such as `rhapsody.cluster.stop (nodes: n2 n3)`.
pub fn describe(command: &str, request: &Value) -> String {
    let fields = request.as_object().into_iter().flatten().filter(|(field, _)| is_target(field));
    let targets: Vec<String> =
        fields.filter_map(|(field, value)| describe_field(field, value)).take(FIELDS_MAX).collect();
    if targets.is_empty() { command.to_owned() } else { format!("{command} ({})", targets.join(", ")) }
}

fn is_target(field: &str) -> bool {
    FIELDS.contains(&field) || SUFFIXES.iter().any(|suffix| field.ends_with(suffix))
}

/// Formats one field, such as `nodes: n2 n3`. Returns `None` if it names nothing.
fn describe_field(field: &str, value: &Value) -> Option<String> {
    let names = names(value);
    let mut shown: Vec<String> = names.iter().take(NAMES_MAX).map(|name| printable(name)).collect();
    if names.len() > NAMES_MAX {
        shown.push(format!("and {} more", names.len() - NAMES_MAX));
    }
    (!shown.is_empty()).then(|| format!("{}: {}", printable(field), shown.join(" ")))
}

/// The names in a field's value. A map is named by its keys, and an object in a list by its `name`.
fn names(value: &Value) -> Vec<&str> {
    match value {
        Value::String(name) if !name.is_empty() => vec![name],
        // A flag such as `all` selects targets without naming them.
        Value::Bool(true) => vec!["true"],
        Value::Array(list) => {
            list.iter().filter_map(|item| item.as_str().or(item["name"].as_str())).collect()
        }
        Value::Object(map) => map.keys().map(String::as_str).collect(),
        _ => Vec::new(),
    }
}

fn printable(name: &str) -> String {
    rhapsody_text::printable::line(&name.chars().take(NAME_CHARS_MAX).collect::<String>()).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn targets_are_named_and_values_are_not() {
        for (request, expected) in [
            (json!({"nodes": ["n2", {"name": "n3"}], "all": false}), "c (nodes: n2 n3)"),
            (json!({"hosts": {"n1": {"password": "p"}}, "token": "t"}), "c (hosts: n1)"),
            (json!({"resource_id": "db", "value": "v", "node": null}), "c (resource_id: db)"),
            (json!({"ids": vec!["x"; 12]}), "c (ids: x x x x x x x x x x and 2 more)"),
            (json!({"tokens": ["t"]}), "c"),
        ] {
            assert_eq!(describe("c", &request), expected);
        }
    }

    #[test]
    fn a_name_cannot_forge_another_line() {
        assert!(!describe("c", &json!({"name": "a\nroot: b"})).contains('\n'));
    }
}

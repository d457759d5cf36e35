//! Compares the JSON of a configuration with the JSON of its copy that commands have rebuilt.
//!
//! The comparison ignores what commands cannot express: the ids of sets and pairs, the order of named objects, and the
//! properties that the cluster sets itself.

use rhapsody_ops::property::config::READONLY;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

type Object = Map<String, Value>;

/// Describes each difference between two values, with its path below `path`.
pub fn differences(expected: &Value, actual: &Value, path: &str) -> Vec<String> {
    match (expected, actual) {
        (Value::Object(expected), Value::Object(actual)) => object_differences(expected, actual, path),
        (Value::Array(expected), Value::Array(actual)) => list_differences(expected, actual, path),
        _ if expected == actual => Vec::new(),
        _ => vec![format!("{path}: {expected} became {actual}")],
    }
}

fn object_differences(expected: &Object, actual: &Object, path: &str) -> Vec<String> {
    let keys: BTreeSet<&String> = expected.keys().chain(actual.keys()).collect();
    let mut problems = Vec::new();
    for key in keys {
        let expected_value = expected.get(key).unwrap_or(&Value::Null);
        let actual_value = actual.get(key).unwrap_or(&Value::Null);
        let is_ignored = match key.as_str() {
            "id" => has_generated_id(expected),
            "set_id" => true,
            // A command that sets one role of a colocation also sets the other.
            "resource_role" => expected_value.is_null() && actual_value == "Started",
            _ => false,
        };
        if !is_ignored {
            problems.extend(differences(expected_value, actual_value, &format!("{path}.{key}")));
        }
    }
    problems
}

/// Returns whether the object is one whose id no command sets.
fn has_generated_id(object: &Object) -> bool {
    let is_acl_permission = object.contains_key("scope");
    let is_nvset = object.contains_key("nvpairs");
    let is_nvpair = object.contains_key("name") && object.contains_key("value");
    is_acl_permission || is_nvset || is_nvpair
}

fn list_differences(expected: &[Value], actual: &[Value], path: &str) -> Vec<String> {
    let is_monitor = |op: &Value| op["name"] == "monitor";
    // A new resource always gets a monitor operation.
    let is_monitor_added = path.ends_with(".operations") && !expected.iter().any(is_monitor);
    let actual = normalized(actual.iter().filter(|value| !(is_monitor_added && is_monitor(value))));
    let expected = normalized(expected.iter());
    if expected.len() != actual.len() {
        return vec![format!("{path}: {expected:?} became {actual:?}")];
    }
    let mut problems = Vec::new();
    for (index, (expected, actual)) in expected.into_iter().zip(actual).enumerate() {
        problems.extend(differences(expected, actual, &format!("{path}[{index}]")));
    }
    problems
}

/// Drops read-only properties and empty sets of attributes, and sorts a list of named objects. A list of members
/// consists of strings, and keeps its order.
fn normalized<'a>(values: impl Iterator<Item = &'a Value>) -> Vec<&'a Value> {
    let is_read_only = |value: &Value| value["name"].as_str().is_some_and(|name| READONLY.contains(&name));
    let is_empty_set = |value: &Value| value["nvpairs"].as_array().is_some_and(Vec::is_empty);
    let mut values: Vec<&Value> =
        values.filter(|value| !is_read_only(value) && !is_empty_set(value)).collect();
    if values.iter().all(|value| sort_key(value).is_some()) {
        values.sort_by_key(|value| sort_key(value));
    }
    values
}

/// Returns an object's name or id. The interval distinguishes operations that have the same name.
fn sort_key(value: &Value) -> Option<String> {
    let name = value.get("name").or_else(|| value.get("id"))?.as_str()?;
    Some(format!("{name} {}", value["interval"]))
}

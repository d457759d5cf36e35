//! Compares parts of configurations by their meaning: nested ids, explicit defaults and the order of attributes
//! do not count.

use crate::dto::nvset::{self, Nvset};
use crate::reports::Reports;
use crate::resource::create::Attributes;
use crate::{dto, rule_text};
use rhapsody_xml::Document;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::HashMap;

/// Whether two objects have the same meaning.
pub fn same<T: Serialize>(left: &T, right: &T) -> bool {
    canonical(left) == canonical(right)
}

/// A form that is equal for objects with the same meaning.
pub fn canonical<T: Serialize>(object: &T) -> Value {
    normalize(json!(object), 0)
}

/// The objects to remove and those to create. One that differs is in both lists.
pub fn exchange<'a, T: Serialize + PartialEq>(
    current: &'a [T],
    wanted: &'a [T],
    id: impl Fn(&T) -> &str,
) -> (Vec<&'a T>, Vec<&'a T>) {
    let mut unmatched: HashMap<&str, &T> = current.iter().map(|old| (id(old), old)).collect();
    let mut created = Vec::new();
    for new in wanted {
        match unmatched.get(id(new)) {
            Some(old) if *old == new || same(*old, new) => drop(unmatched.remove(id(new))),
            _ => created.push(new),
        }
    }
    (current.iter().filter(|old| unmatched.contains_key(id(old))).collect(), created)
}

/// The attributes of the first set, which is the one that commands write.
pub fn attributes(sets: &[Nvset]) -> Attributes {
    let pairs = sets.first().into_iter().flat_map(|set| &set.nvpairs);
    pairs.map(|pair| (pair.name.clone(), pair.value.clone())).collect()
}

/// The update from `current` to `wanted`, in which an empty value removes. `None` if they differ and one
/// has rules or several sets.
pub fn changes(current: &[Nvset], wanted: &[Nvset]) -> Option<Attributes> {
    let is_plain = |sets: &[Nvset]| {
        sets.iter().enumerate().all(|(at, set)| set.rule.is_none() && (at == 0 || set.nvpairs.is_empty()))
    };
    if !is_plain(current) || !is_plain(wanted) {
        return same(&current, &wanted).then(Attributes::new);
    }
    let (current, mut changes) = (attributes(current), attributes(wanted));
    let removed: Vec<&String> = current.keys().filter(|name| !changes.contains_key(*name)).collect();
    changes.retain(|name, value| current.get(name) != Some(value));
    changes.extend(removed.into_iter().map(|name| (name.clone(), String::new())));
    Some(changes)
}

/// A rule as it reads after a command has written it.
fn canonical_rule(text: &str) -> Option<String> {
    let rule = rule_text::read(text, rule_text::Takes::default(), &mut Reports::default())?;
    let mut scratch = Document::new("rsc_location");
    let root = scratch.root();
    let written = rule.write(&mut scratch, root, 0, None, "x");
    Some(dto::rule::read(&scratch, written, &nvset::unknown).as_string)
}

/// Removes the ids, defaults and empty fields that have no meaning. The `id` at `depth` 0 identifies the object, and
/// stays.
fn normalize(value: Value, depth: usize) -> Value {
    match value {
        Value::Object(mut fields) => {
            // A rule is compared by its text.
            if fields.contains_key("as_string") && fields.contains_key("expressions") {
                fields.shift_remove("expressions");
                fields.shift_remove("type");
                if let Some(text) = fields["as_string"].as_str().and_then(canonical_rule) {
                    fields.insert("as_string".to_owned(), text.into());
                }
                // Drop the default score.
                if let Some(Value::Object(options)) = fields.get_mut("options")
                    && options.get("score").is_some_and(|score| score == "INFINITY")
                {
                    options.shift_remove("score");
                }
                // The text of the rule has its operator; only some tools also write the default one.
                if let Some(Value::Object(options)) = fields.get_mut("options") {
                    options.shift_remove("boolean-op");
                }
            }
            if fields.contains_key("first_resource_id") {
                // `first_action` defaults to `start`, and `then_action` to `first_action`.
                let given = |name: &str| fields.get(name).filter(|action| !action.is_null()).cloned();
                let first = given("first_action").unwrap_or_else(|| "start".into());
                let then = given("then_action").unwrap_or_else(|| first.clone());
                fields.extend([("first_action".to_owned(), first), ("then_action".to_owned(), then)]);
            }
            // Commands spell a role as the CIB's schema requires, so normalize it.
            for (_, role) in fields.iter_mut().filter(|(name, _)| name.ends_with("role")) {
                if let Some(current) = role.as_str().and_then(crate::values::role) {
                    *role = current.into();
                }
            }
            // Drop the default role.
            fields.retain(|name, value| !(name.ends_with("role") && value == "Started"));
            for name in ["in_effect", "set_id"] {
                fields.shift_remove(name);
            }
            if depth > 0 {
                fields.shift_remove("id");
            }
            let fields = fields.into_iter().map(|(name, value)| (name, normalize(value, depth + 1)));
            Value::Object(fields.filter(|(_, value)| !is_empty(value)).collect())
        }
        Value::Array(values) => {
            let mut values: Vec<Value> = values
                .into_iter()
                .map(|value| normalize(value, depth + 1))
                .filter(|v| !is_empty(v))
                .collect();
            // The order of pairs and operations, which have names, is irrelevant. That of group and set members
            // counts.
            if values.iter().all(|value| value.get("name").is_some()) {
                values.sort_by_key(|value| value.to_string());
            }
            Value::Array(values)
        }
        value => value,
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(values) => values.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_the_same_with_and_without_its_default_operator() {
        let rule = |text: &str, options| json!({"as_string": text, "expressions": [], "options": options});
        let plain = rule("a eq 1 and b eq 2", json!({"score": "5"}));
        assert!(same(&plain, &rule("a eq 1 and b eq 2", json!({"score": "5", "boolean-op": "and"}))));
        assert!(!same(&plain, &rule("a eq 1 or b eq 2", json!({"score": "5", "boolean-op": "or"}))));
    }

    #[test]
    fn ids_inside_and_the_order_of_pairs_do_not_count() {
        let left = json!({"id": "a", "pairs": [{"id": "1", "name": "x", "value": "1"}, {"id": "2", "name": "y", "value": "2"}]});
        let right = json!({"id": "a", "pairs": [{"name": "y", "value": "2"}, {"id": "9", "name": "x", "value": "1"}], "none": null});
        assert!(same(&left, &right));
        assert!(!same(&json!({"id": "a"}), &json!({"id": "b"})));
        assert!(!same(&json!({"members": ["a", "b"]}), &json!({"members": ["b", "a"]})));
    }
}

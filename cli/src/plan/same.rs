//! When two parts of a configuration are the same: ids that nobody chose do not count, nor does
//! what only describes the moment.

use serde::Serialize;
use serde_json::Value;

/// Do two things differ in nothing that a command could change?
pub fn same<T: Serialize>(left: &T, right: &T) -> bool {
    let value = |thing: &T| serde_json::to_value(thing).map(|value| essence(value, 0));
    match (value(left), value(right)) {
        (Ok(left), Ok(right)) => left == right,
        _ => false,
    }
}

fn essence(value: Value, depth: usize) -> Value {
    match value {
        Value::Object(mut fields) => {
            // A rule is what it says.
            if fields.contains_key("as_string") && fields.contains_key("expressions") {
                fields.shift_remove("expressions");
                // What holds where none is given.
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
                // An order starts by default, and `then` does what `first` does.
                let given = |name: &str| fields.get(name).filter(|action| !action.is_null()).cloned();
                let first = given("first_action").unwrap_or_else(|| "start".into());
                let then = given("then_action").unwrap_or_else(|| first.clone());
                fields.extend([("first_action".to_owned(), first), ("then_action".to_owned(), then)]);
            }
            // Commands write a role in the words of the CIB's schema.
            for (_, role) in fields.iter_mut().filter(|(name, _)| name.ends_with("role")) {
                if let Some(current) = role.as_str().and_then(rhapsody_ops::values::role) {
                    *role = current.into();
                }
            }
            // The role that is meant where none is given.
            fields.retain(|name, value| !(name.ends_with("role") && value == "Started"));
            for name in ["in_effect", "set_id"] {
                fields.shift_remove(name);
            }
            if depth > 0 {
                fields.shift_remove("id");
            }
            let fields = fields.into_iter().map(|(name, value)| (name, essence(value, depth + 1)));
            Value::Object(fields.filter(|(_, value)| !is_empty(value)).collect())
        }
        Value::Array(values) => {
            let mut values: Vec<Value> =
                values.into_iter().map(|value| essence(value, depth + 1)).filter(|v| !is_empty(v)).collect();
            // Pairs and operations have names; members of groups and sets have an order.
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
    use serde_json::json;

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

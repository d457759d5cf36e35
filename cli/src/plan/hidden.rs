//! Secrets that were hidden from whoever exported the file: those that are there are meant.

use rhapsody_cib::secrets;
use rhapsody_ops::configuration::Configuration;
use serde_json::Value;

/// `wanted` with what `there` knows; what nobody knows is refused by the command that would set it.
pub fn put_back(there: &Configuration, wanted: &Configuration) -> Result<Configuration, serde_json::Error> {
    if !serde_json::to_string(wanted)?.contains(secrets::HIDDEN) {
        return Ok(wanted.clone());
    }
    let there = serde_json::to_value(there)?;
    let mut wanted = serde_json::to_value(wanted)?;
    walk(&there, &mut wanted);
    serde_json::from_value(wanted)
}

fn walk(there: &Value, wanted: &mut Value) {
    match (there, wanted) {
        (Value::Object(there), Value::Object(wanted)) => {
            let name = wanted.get("name").and_then(Value::as_str).unwrap_or_default();
            let values =
                (wanted.get("value").and_then(Value::as_str), there.get("value").and_then(Value::as_str));
            if let (Some(shown), Some(value)) = values
                && secrets::is_shown_as(name, value, shown)
            {
                wanted.insert("value".to_owned(), value.into());
            }
            for (name, wanted) in wanted.iter_mut() {
                if let Some(there) = there.get(name) {
                    walk(there, wanted);
                }
            }
        }
        (Value::Array(there), Value::Array(wanted)) => {
            let hides = |wanted: &Value| wanted.to_string().contains(secrets::HIDDEN);
            for (at, wanted) in wanted.iter_mut().enumerate().filter(|(_, wanted)| hides(wanted)) {
                if let Some(there) = counterpart(there, at, wanted) {
                    walk(there, wanted);
                }
            }
        }
        _ => {}
    }
}

/// Things have ids, pairs have names; blocks of pairs may have neither.
fn counterpart<'a>(there: &'a [Value], at: usize, wanted: &Value) -> Option<&'a Value> {
    for key in ["id", "name"] {
        if let Some(called) = wanted.get(key).and_then(Value::as_str).filter(|called| !called.is_empty()) {
            let found = there.iter().find(|there| there.get(key).and_then(Value::as_str) == Some(called));
            if found.is_some() {
                return found;
            }
        }
    }
    there.get(at)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn what_was_hidden_is_what_is_there() {
        let there = json!({"a": [
            {"id": "f", "sets": [{"id": "s", "pairs": [
                {"id": "1", "name": "ip", "value": "x"}, {"id": "2", "name": "passwd", "value": "s1"}]}]},
            {"id": "g", "recipients": [{"id": "r", "value": "https://u:pw@hook/"}]},
        ]});
        let mut wanted = json!({"a": [
            {"id": "g", "recipients": [{"id": "r", "value": "https://u:****@hook/"}]},
            {"id": "f", "sets": [{"pairs": [
                {"name": "passwd", "value": "****"}, {"name": "ip", "value": "****"}, {"name": "token", "value": "****"}]}]},
        ]});
        walk(&there, &mut wanted);
        assert_eq!(
            wanted,
            json!({"a": [
                {"id": "g", "recipients": [{"id": "r", "value": "https://u:pw@hook/"}]},
                {"id": "f", "sets": [{"pairs": [
                    {"name": "passwd", "value": "s1"}, {"name": "ip", "value": "****"}, {"name": "token", "value": "****"}]}]},
            ]})
        );
    }
}

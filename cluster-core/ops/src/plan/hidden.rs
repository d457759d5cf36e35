//! Secrets in plans: placeholders in a file stand for the cluster's values, and steps show none.

use super::Step;
use crate::configuration::Configuration;
use rhapsody_api::Report;
use rhapsody_cib::secrets::{self, HIDDEN};
use serde_json::Value;
use std::collections::BTreeSet;

/// The value as read-only users see it, if it holds a secret or the placeholder of one.
pub fn shown(name: &str, value: &str) -> Option<String> {
    // If the name does not mark a secret, one can only occur in a URL or in a list of options.
    if !value.contains(['@', '=']) && !secrets::is_secret(name) {
        return None;
    }
    let shown = crate::cib_diff::masked(name, value);
    (shown != value || secrets::is_shown_as(name, &value.replace(HIDDEN, "x"), value)).then_some(shown)
}

/// Hides the secrets in a step's request and in its reports. `unmarked` has further values to hide, whose option names
/// do not mark them as secrets.
pub fn in_step(step: Step, unmarked: &BTreeSet<String>, reports: &mut [Report]) -> Step {
    let (mut params, mut hidden_values) = (step.request.params(), BTreeSet::new());
    visit_strings("", &mut params, &mut |name, value| {
        if let Some(shown) = shown(name, value).or_else(|| unmarked.contains(value).then(|| HIDDEN.into())) {
            hidden_values.insert(std::mem::replace(value, shown));
        }
    });
    if hidden_values.is_empty() {
        return step;
    }
    let mut scrub = |_: &str, text: &mut String| *text = secrets::scrub(std::mem::take(text), &hidden_values);
    for report in reports {
        scrub("", &mut report.message.message);
        report.message.payload.values_mut().for_each(|value| visit_strings("", value, &mut scrub));
    }
    Step { request: step.request.with_params(params), ..step }
}

/// Visits each string with the name of its field.
fn visit_strings(name: &str, value: &mut Value, visit: &mut dyn FnMut(&str, &mut String)) {
    match value {
        Value::String(text) => visit(name, text),
        Value::Array(items) => items.iter_mut().for_each(|item| visit_strings("", item, visit)),
        Value::Object(fields) => {
            fields.iter_mut().for_each(|(name, field)| visit_strings(name, field, visit))
        }
        _ => {}
    }
}

/// Replaces the placeholders in `wanted` with the current values. A placeholder without a current value stays, and
/// the step that would write it fails.
pub fn put_back(current: &Configuration, wanted: &mut Configuration) -> Result<(), serde_json::Error> {
    if serde_json::to_string(wanted)?.contains(HIDDEN) {
        let mut value = serde_json::to_value(&*wanted)?;
        restore_placeholders(&serde_json::to_value(current)?, &mut value);
        *wanted = serde_json::from_value(value)?;
    }
    Ok(())
}

fn restore_placeholders(existing: &Value, wanted: &mut Value) {
    match (existing, wanted) {
        (Value::Object(existing), Value::Object(wanted)) => {
            let name = wanted.get("name").and_then(Value::as_str).unwrap_or_default();
            let values =
                (wanted.get("value").and_then(Value::as_str), existing.get("value").and_then(Value::as_str));
            if let (Some(shown), Some(value)) = values
                && secrets::is_shown_as(name, value, shown)
            {
                wanted.insert("value".to_owned(), value.into());
            }
            for (name, wanted) in wanted.iter_mut() {
                if let Some(existing) = existing.get(name) {
                    restore_placeholders(existing, wanted);
                }
            }
        }
        (Value::Array(existing), Value::Array(wanted)) => {
            let has_placeholder = |wanted: &Value| wanted.to_string().contains(HIDDEN);
            for (index, wanted) in wanted.iter_mut().enumerate().filter(|(_, wanted)| has_placeholder(wanted))
            {
                if let Some(existing) = counterpart(existing, index, wanted) {
                    restore_placeholders(existing, wanted);
                }
            }
        }
        _ => {}
    }
}

/// Finds the current item for `wanted` by its id or name, or else by position, because attribute sets may have
/// neither.
fn counterpart<'a>(existing: &'a [Value], index: usize, wanted: &Value) -> Option<&'a Value> {
    for key in ["id", "name"] {
        if let Some(label) = wanted.get(key).and_then(Value::as_str).filter(|label| !label.is_empty()) {
            let found =
                existing.iter().find(|existing| existing.get(key).and_then(Value::as_str) == Some(label));
            if found.is_some() {
                return found;
            }
        }
    }
    existing.get(index)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn placeholders_become_the_current_values() {
        let existing = json!({"a": [
            {"id": "f", "sets": [{"id": "s", "pairs": [
                {"id": "1", "name": "ip", "value": "x"}, {"id": "2", "name": "passwd", "value": "s1"}]}]},
            {"id": "g", "recipients": [{"id": "r", "value": "https://u:pw@hook/"}]},
        ]});
        let mut wanted = json!({"a": [
            {"id": "g", "recipients": [{"id": "r", "value": "https://u:****@hook/"}]},
            {"id": "f", "sets": [{"pairs": [
                {"name": "passwd", "value": "****"}, {"name": "ip", "value": "****"}, {"name": "token", "value": "****"}]}]},
        ]});
        restore_placeholders(&existing, &mut wanted);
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

//! Reads and sets transient node attributes through the engine of a running cluster.

use super::exit::Problem;
use super::store::{Store, unexpected};
use rhapsody_cib::Score;
use rhapsody_reports::core::{AttributeValue, Request, Response};

/// Returns the attribute's value on one node, or on all nodes.
pub fn read(store: &mut Store, name: &str, node: Option<&str>) -> Result<Vec<AttributeValue>, Problem> {
    let request = Request::GetAttribute { name: name.to_owned(), node: node.map(str::to_owned) };
    match store.request(request)? {
        Response::Attributes { mut values } => {
            values.retain(|attribute| node.is_none_or(|node| node.eq_ignore_ascii_case(&attribute.node)));
            Ok(values)
        }
        other => Err(unexpected(&other)),
    }
}

pub fn current_value(store: &mut Store, name: &str, node: &str) -> Result<Option<String>, Problem> {
    Ok(read(store, name, Some(node))?.into_iter().next().and_then(|attribute| attribute.value))
}

/// Sets the attribute, or deletes it if `value` is `None`. [`Request::SetAttribute`] explains `dampen_ms`.
pub fn write(
    store: &mut Store,
    name: &str,
    node: &str,
    value: Option<String>,
    dampen_ms: Option<u64>,
) -> Result<(), Problem> {
    let request =
        Request::SetAttribute { node: Some(node.to_owned()), name: name.to_owned(), value, dampen_ms };
    store.request(request).map(drop)
}

/// Returns the value to set: `text`, or the sum with the current value if `text` is an increment.
pub fn resolve_value(store: &mut Store, name: &str, node: &str, text: &str) -> Result<String, Problem> {
    Ok(match parse_increment(text) {
        Some(amount) => incremented(current_value(store, name, node)?.as_deref(), amount),
        None => text.to_owned(),
    })
}

/// Parses the increments `value++` and `value+=5`.
fn parse_increment(text: &str) -> Option<Score> {
    match text.strip_prefix("value")? {
        "++" => Some(Score(1)),
        amount => amount.strip_prefix("+=").and_then(Score::parse),
    }
}

/// Adds `amount` to the old value. A missing or non-numeric value counts as 0.
fn incremented(old: Option<&str>, amount: Score) -> String {
    (old.and_then(Score::parse).unwrap_or_default() + amount).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn increments_are_added_to_the_old_value() {
        let apply = |text, old| parse_increment(text).map(|amount| incremented(old, amount));
        assert_eq!(apply("value++", Some("5")).as_deref(), Some("6"));
        assert_eq!(apply("value+=10", None).as_deref(), Some("10"));
        assert_eq!(apply("value++", Some("INFINITY")).as_deref(), Some("INFINITY"));
    }

    #[test]
    fn other_values_are_not_increments() {
        for text in ["value", "value+x", "7"] {
            assert!(parse_increment(text).is_none(), "{text}");
        }
    }
}

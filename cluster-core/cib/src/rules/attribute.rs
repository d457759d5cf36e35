//! Conditions on node attributes.

use super::RuleContext;
use crate::number::{decimal, integer};
use rhapsody_xml::{Document, Element};
use std::borrow::Cow;
use std::cmp::Ordering;

/// Evaluates an `expression`. Returns `None` if it is malformed or the context has no node.
pub(super) fn evaluate(doc: &Document, e: Element, ctx: &RuleContext) -> Option<bool> {
    let name = expand_submatches(doc.attr(e, "attribute")?, ctx.matched);
    let actual = ctx.node?.get(name.as_ref()).map(|value| value.as_str());
    let operation = doc.attr(e, "operation")?.to_ascii_lowercase();
    let accepts: fn(Ordering) -> bool = match operation.as_str() {
        "defined" => return Some(actual.is_some()),
        "not_defined" => return Some(actual.is_none()),
        "eq" => Ordering::is_eq,
        "ne" => Ordering::is_ne,
        "lt" => Ordering::is_lt,
        "lte" => Ordering::is_le,
        "gt" => Ordering::is_gt,
        "gte" => Ordering::is_ge,
        _ => return None,
    };
    let is_equality = matches!(operation.as_str(), "eq" | "ne");
    let tolerate = || (!ctx.reading_of(doc).is_strict).then_some(());
    let expected = match (doc.attr(e, "value"), doc.attr(e, "value-source")) {
        (None, _) => tolerate().map(|()| None)?,
        (value, None | Some("literal")) => value,
        (Some(name), Some("param")) => ctx.params.and_then(|params| params.get(name)).map(|it| it.as_str()),
        (Some(name), Some("meta")) => ctx.meta.and_then(|meta| meta.get(name)).map(|it| it.as_str()),
        (value, Some(_)) => tolerate().map(|()| value)?,
    };
    let (Some(actual), Some(expected)) = (actual, expected) else {
        // A missing value is unequal to a present one, but neither less nor greater.
        return Some(is_equality && accepts(actual.cmp(&expected)));
    };
    let value_type = match doc.attr(e, "type") {
        Some(type_name) => ValueType::parse(type_name)?,
        None if is_equality => ValueType::String,
        None if actual.contains('.') || expected.contains('.') => ValueType::Number,
        None => ValueType::Integer,
    };
    Some(accepts(value_type.compare(actual, expected)))
}

/// The `type` of an expression, which decides how its values are compared.
#[derive(Clone, Copy)]
enum ValueType {
    String,
    Integer,
    Number,
    Version,
}

impl ValueType {
    fn parse(name: &str) -> Option<ValueType> {
        match name.to_ascii_lowercase().as_str() {
            "string" => Some(ValueType::String),
            "integer" => Some(ValueType::Integer),
            "number" => Some(ValueType::Number),
            "version" => Some(ValueType::Version),
            _ => None,
        }
    }

    /// A numeric type falls back to comparing strings if a value is not a number.
    fn compare(self, a: &str, b: &str) -> Ordering {
        match self {
            ValueType::String => compare_strings(a, b),
            ValueType::Integer => compare_integers(a, b).unwrap_or_else(|| compare_strings(a, b)),
            ValueType::Number => compare_numbers(a, b).unwrap_or_else(|| compare_strings(a, b)),
            ValueType::Version => compare_versions(a, b),
        }
    }
}

fn compare_strings(a: &str, b: &str) -> Ordering {
    a.to_ascii_lowercase().cmp(&b.to_ascii_lowercase())
}

fn compare_integers(a: &str, b: &str) -> Option<Ordering> {
    Some(integer(a)?.cmp(&integer(b)?))
}

fn compare_numbers(a: &str, b: &str) -> Option<Ordering> {
    decimal(a)?.partial_cmp(&decimal(b)?)
}

/// Compares versions part by part as numbers. Missing parts count as 0, and text after a part's digits is ignored.
fn compare_versions(a: &str, b: &str) -> Ordering {
    let number = |part: Option<&str>| part.and_then(integer).unwrap_or(0);
    let (mut a_parts, mut b_parts) = (a.split('.'), b.split('.'));
    loop {
        let (a_part, b_part) = (a_parts.next(), b_parts.next());
        if a_part.is_none() && b_part.is_none() {
            return Ordering::Equal;
        }
        match number(a_part).cmp(&number(b_part)) {
            Ordering::Equal => {}
            unequal => return unequal,
        }
    }
}

/// Replaces `%0` to `%9` with the submatches of the resource pattern.
fn expand_submatches<'a>(name: &'a str, matched: &[String]) -> Cow<'a, str> {
    if matched.is_empty() || !name.contains('%') {
        return Cow::Borrowed(name);
    }
    let mut out = String::new();
    let mut chars = name.chars().peekable();
    while let Some(c) = chars.next() {
        match chars.peek().and_then(|next| next.to_digit(10)).filter(|_| c == '%') {
            Some(digit) => {
                chars.next();
                out.push_str(matched.get(digit as usize).map_or("", String::as_str));
            }
            None => out.push(c),
        }
    }
    Cow::Owned(out)
}

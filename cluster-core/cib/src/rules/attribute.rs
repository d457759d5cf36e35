//! Conditions on node attributes.

use super::RuleContext;
use crate::number::{decimal, integer};
use rhapsody_xml::{Document, Element};
use std::borrow::Cow;
use std::cmp::Ordering;

/// Evaluates an `expression`. Returns `None` if it is malformed or the context has no node.
pub(super) fn evaluate(doc: &Document, e: Element, ctx: &RuleContext) -> Option<bool> {
    let name = expand(doc.attr(e, "attribute")?, ctx.matched);
    let actual = ctx.node?.get(name.as_ref()).map(|value| value.as_str());
    let test: fn(Ordering) -> bool = match doc.attr(e, "operation")?.to_ascii_lowercase().as_str() {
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
    // True for `lt`, `lte`, `gt` and `gte`, and false for `eq` and `ne`.
    let is_ordering = test(Ordering::Less) != test(Ordering::Greater);
    let value = doc.attr(e, "value")?;
    let expected = match doc.attr(e, "value-source") {
        None | Some("literal") => Some(value),
        Some("param") => ctx.params.and_then(|params| params.get(value)).map(|value| value.as_str()),
        Some("meta") => ctx.meta.and_then(|meta| meta.get(value)).map(|value| value.as_str()),
        Some(_) => return None,
    };
    let (Some(actual), Some(expected)) = (actual, expected) else {
        // A missing value is unequal to a present one, but neither less nor greater.
        return Some(!is_ordering && test(actual.cmp(&expected)));
    };
    let order = match doc.attr(e, "type").map(str::to_ascii_lowercase).as_deref() {
        None if !is_ordering => None,
        None if actual.contains('.') || expected.contains('.') => compare_numbers(actual, expected),
        None | Some("integer") => compare_integers(actual, expected),
        Some("number") => compare_numbers(actual, expected),
        Some("version") => Some(compare_versions(actual, expected)),
        Some("string") => None,
        Some(_) => return None,
    };
    // Values that are not numbers are compared as text, ignoring case.
    Some(test(order.unwrap_or_else(|| actual.to_ascii_lowercase().cmp(&expected.to_ascii_lowercase()))))
}

fn compare_integers(a: &str, b: &str) -> Option<Ordering> {
    Some(integer(a)?.cmp(&integer(b)?))
}

fn compare_numbers(a: &str, b: &str) -> Option<Ordering> {
    decimal(a)?.partial_cmp(&decimal(b)?)
}

/// Compares versions part by part as numbers. Missing parts count as 0, and text after a part's digits is ignored.
fn compare_versions(a: &str, b: &str) -> Ordering {
    let part = |part: Option<&str>| part.and_then(integer).unwrap_or(0);
    let (mut left, mut right) = (a.split('.'), b.split('.'));
    loop {
        let (x, y) = (left.next(), right.next());
        if x.is_none() && y.is_none() {
            return Ordering::Equal;
        }
        match part(x).cmp(&part(y)) {
            Ordering::Equal => {}
            unequal => return unequal,
        }
    }
}

/// Replaces `%0` to `%9` with the submatches of the resource pattern.
fn expand<'a>(name: &'a str, matched: &[String]) -> Cow<'a, str> {
    if matched.is_empty() || !name.contains('%') {
        return Cow::Borrowed(name);
    }
    let mut out = String::new();
    let mut chars = name.chars().peekable();
    while let Some(c) = chars.next() {
        match chars.peek().and_then(|d| d.to_digit(10)).filter(|_| c == '%') {
            Some(digit) => {
                chars.next();
                out.push_str(matched.get(digit as usize).map_or("", String::as_str));
            }
            None => out.push(c),
        }
    }
    Cow::Owned(out)
}

//! Conditions on node attributes.

use super::RuleContext;
use crate::number::{decimal, integer};
use rhapsody_xml::{Document, Element};
use std::borrow::Cow;
use std::cmp::Ordering;

/// Evaluates an `expression`. Returns `None` if it is malformed or the context has no node.
pub(super) fn evaluate(doc: &Document, e: Element, ctx: &RuleContext) -> Option<bool> {
    let name = expand(doc.attr(e, "attribute")?, ctx.matched);
    let have = ctx.node?.get(name.as_ref()).map(|value| value.as_str());
    let test: fn(Ordering) -> bool = match doc.attr(e, "operation")?.to_ascii_lowercase().as_str() {
        "defined" => return Some(have.is_some()),
        "not_defined" => return Some(have.is_none()),
        "eq" => Ordering::is_eq,
        "ne" => Ordering::is_ne,
        "lt" => Ordering::is_lt,
        "lte" => Ordering::is_le,
        "gt" => Ordering::is_gt,
        "gte" => Ordering::is_ge,
        _ => return None,
    };
    let asks_for_order = test(Ordering::Less) != test(Ordering::Greater);
    let value = doc.attr(e, "value")?;
    let want = match doc.attr(e, "value-source") {
        None | Some("literal") => Some(value),
        Some("param") => ctx.params.and_then(|params| params.get(value)).map(|value| value.as_str()),
        Some("meta") => ctx.meta.and_then(|meta| meta.get(value)).map(|value| value.as_str()),
        Some(_) => return None,
    };
    let (Some(have), Some(want)) = (have, want) else {
        // A missing value is unequal to a present one, but neither less nor greater.
        return Some(!asks_for_order && test(have.cmp(&want)));
    };
    let order = match doc.attr(e, "type").map(str::to_ascii_lowercase).as_deref() {
        None if !asks_for_order => None,
        None if have.contains('.') || want.contains('.') => numbers(have, want),
        None | Some("integer") => integers(have, want),
        Some("number") => numbers(have, want),
        Some("version") => Some(versions(have, want)),
        Some("string") => None,
        Some(_) => return None,
    };
    // Values that are not numbers are compared as text, ignoring case.
    Some(test(order.unwrap_or_else(|| have.to_ascii_lowercase().cmp(&want.to_ascii_lowercase()))))
}

fn integers(a: &str, b: &str) -> Option<Ordering> {
    Some(integer(a)?.cmp(&integer(b)?))
}

fn numbers(a: &str, b: &str) -> Option<Ordering> {
    decimal(a)?.partial_cmp(&decimal(b)?)
}

/// Compares versions part by part as numbers. Missing parts count as 0, and text after a part's digits is ignored.
fn versions(a: &str, b: &str) -> Ordering {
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

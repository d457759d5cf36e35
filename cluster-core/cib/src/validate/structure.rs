//! Checks an element's attributes, children and text against its rule in the vocabulary.

use super::vocabulary::{self, ElementRule, Kind};
use super::{Checker, truncated};
use crate::Score;
use crate::score::HEALTH_COLOURS;
use rhapsody_xml::Element;
use rustc_hash::FxHashMap;

impl Checker<'_> {
    pub(super) fn check_attributes(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        for rule in &definition.attrs {
            if rule.required && !cib.has_attr(e, rule.name) {
                self.missing_attribute(e, rule.name);
            }
        }
        for (name, value) in cib.attrs(e) {
            match definition.attr(name) {
                Some(rule) if is_valid(rule.kind, value) => {}
                Some(rule) => {
                    let expected = describe_kind(rule.kind);
                    self.error(e, format!("`{name}` is `{}`, it must be {expected}", truncated(value)));
                }
                // Declarations of namespaces and their attributes are ignored.
                None if name.starts_with("xmlns") || name.contains(':') => {}
                None => {
                    let (name, allowed) = (truncated(name), list_attributes(definition));
                    self.error(e, format!("the attribute `{name}` is not known here; known: {allowed}"));
                }
            }
        }
    }

    pub(super) fn check_children(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        let mut counts: FxHashMap<&str, usize> = FxHashMap::default();
        for child in cib.children(e) {
            let name = cib.name(child);
            let count = counts.entry(name).or_default();
            *count += 1;
            match definition.child(name) {
                // Elements of other namespaces are ignored.
                None if name.contains(':') || cib.has_attr(child, "xmlns") => {}
                // Each unexpected name is reported once.
                None if *count > 1 => {}
                None if vocabulary::find(name).is_some() => {
                    self.error(child, format!("it is not allowed in {}", cib.name(e)));
                }
                None => self.error(child, "the element is not known"),
                // Only the first surplus child is reported. The vocabulary has no finite maximum other than 1.
                Some(rule) if *count == rule.max.saturating_add(1) => {
                    self.error(child, format!("there may be only one in {}", cib.name(e)));
                }
                Some(_) => {}
            }
        }
        for rule in &definition.children {
            if counts.get(rule.name).copied().unwrap_or(0) < rule.min {
                self.error(e, format!("there is no `{}` in it", rule.name));
            }
        }
    }

    pub(super) fn check_no_text(&mut self, e: Element) {
        if !self.cib.has_text(e) {
            return;
        }
        // White space beyond XML's own is accepted too.
        let text = self.cib.text(e);
        if !text.trim().is_empty() {
            self.error(e, format!("the text `{}` is not allowed here", truncated(text.trim())));
        }
    }
}

fn list_attributes(definition: &ElementRule) -> String {
    let names: Vec<&str> = definition.attrs.iter().map(|rule| rule.name).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}

fn is_valid(kind: Kind, value: &str) -> bool {
    match kind {
        Kind::Text => true,
        Kind::Id | Kind::Ref => is_xml_id(value),
        Kind::Bool => matches!(value.trim(), "true" | "false" | "1" | "0"),
        Kind::Int => is_integer(value),
        Kind::Score => Score::parse(value).is_some() || HEALTH_COLOURS.contains(&value),
        Kind::OneOf(words) => words.split('|').any(|word| word == value),
    }
}

/// Describes the valid values, to complete "it must be ...".
fn describe_kind(kind: Kind) -> String {
    match kind {
        Kind::Text => "a text".to_owned(),
        Kind::Id | Kind::Ref => "an id (letters, digits, `.`, `-`, `_`; no digit first)".to_owned(),
        Kind::Bool => "`true` or `false`".to_owned(),
        Kind::Int => "a whole number".to_owned(),
        Kind::Score => "a score (a whole number, INFINITY or -INFINITY)".to_owned(),
        Kind::OneOf(words) => format!("one of {}", words.replace('|', ", ")),
    }
}

/// Whether the text is an integer of any size.
fn is_integer(text: &str) -> bool {
    let text = text.trim();
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit())
}

/// Whether the text is a valid XML id: a letter or `_`, followed by letters, digits, `.`, `-` and `_`.
fn is_xml_id(text: &str) -> bool {
    let mut chars = text.trim().chars();
    chars.next().is_some_and(|c| c.is_alphabetic() || c == '_')
        // XML also allows combining and extender characters, the first of which is U+00B7.
        && chars.all(|c| c.is_alphanumeric() || matches!(c, '.' | '-' | '_') || c >= '\u{b7}')
}

//! Edits the source text of start tags. An attribute is changed in place, so the others keep their quotes, references
//! and line breaks.

use super::{Document, Element, Span};
use crate::chars::is_space;
use crate::escape::push_attr_value;
use std::ops::Range;

impl Document {
    /// Sets an attribute in the source of the start tag, or removes it if `value` is `None`. Increases the revision,
    /// also for a tag that has no source.
    pub(super) fn update_tag_source(&mut self, e: Element, name: &str, value: Option<&str>) {
        self.revision += 1;
        let tag = self.node(e).tag;
        if tag == Span::EMPTY {
            return;
        }
        let edited = edit_tag(self.span(tag), name, value);
        self.garbage += tag.len as usize;
        self.node_mut(e).tag = match edited {
            Some(edited) => self.push_text(&edited),
            None => Span::EMPTY,
        };
    }
}

/// Returns the edited tag, or `None` if the attribute to remove is not in it.
fn edit_tag(tag: &str, name: &str, value: Option<&str>) -> Option<String> {
    let attribute = attributes(tag).find(|attribute| &tag[attribute.name.clone()] == name);
    match (attribute, value) {
        (Some(attribute), Some(value)) => Some(replace_value(tag, &attribute, value)),
        (Some(attribute), None) => Some(remove_attribute(tag, &attribute)),
        (None, Some(value)) => Some(append_attribute(tag, name, value)),
        (None, None) => None,
    }
}

/// Replaces a value, and keeps its kind of quotes.
fn replace_value(tag: &str, attribute: &AttributeRanges, value: &str) -> String {
    let (before, after) = (&tag[..attribute.value.start], &tag[attribute.value.end..]);
    let mut escaped = String::new();
    push_attr_value(&mut escaped, value);
    if before.ends_with('\'') {
        escaped = escaped.replace('\'', "&apos;");
    }
    [before, escaped.as_str(), after.trim_end()].concat()
}

/// Removes an attribute and the white space before it.
fn remove_attribute(tag: &str, attribute: &AttributeRanges) -> String {
    let after_closing_quote = attribute.value.end + 1;
    [tag[..attribute.name.start].trim_end(), tag[after_closing_quote..].trim_end()].concat()
}

fn append_attribute(tag: &str, name: &str, value: &str) -> String {
    let mut attribute = format!(" {name}=\"");
    push_attr_value(&mut attribute, value);
    attribute.push('"');
    [tag.trim_end(), attribute.as_str()].concat()
}

/// The position of an attribute in the source of its tag.
struct AttributeRanges {
    name: Range<usize>,
    /// The range of the value, without the quotes.
    value: Range<usize>,
}

/// The attributes in the source of a start tag. The tag has been parsed, so it is known to be well formed.
fn attributes(tag: &str) -> impl Iterator<Item = AttributeRanges> {
    let bytes = tag.as_bytes();
    // Start after the element's name.
    let mut at = skip_while(bytes, 0, |b| !is_space(b));
    std::iter::from_fn(move || {
        let name_start = skip_while(bytes, at, is_space);
        let name_end = skip_while(bytes, name_start, |b| !is_space(b) && b != b'=');
        let opening_quote = skip_while(bytes, name_end, |b| is_space(b) || b == b'=');
        let quote = *bytes.get(opening_quote)?;
        let value_start = opening_quote + 1;
        let value_end = value_start + bytes.get(value_start..)?.iter().position(|b| *b == quote)?;
        at = value_end + 1;
        Some(AttributeRanges { name: name_start..name_end, value: value_start..value_end })
    })
}

/// The offset of the first byte at or after `from` that `is_skipped` rejects, or the end of `bytes`.
fn skip_while(bytes: &[u8], from: usize, is_skipped: impl Fn(u8) -> bool) -> usize {
    bytes[from..].iter().position(|b| !is_skipped(*b)).map_or(bytes.len(), |count| from + count)
}

#[cfg(test)]
mod tests {
    use super::edit_tag;

    /// Has irregular white space, both kinds of quotes, a reference, and markup characters in a value.
    const TAG: &str = "<cib  a='1'\n  b = \"&#65;'\" ab='x>=y'";

    #[track_caller]
    fn check(tag: &str, name: &str, value: Option<&str>, expected: &str) {
        assert_eq!(edit_tag(tag, name, value).as_deref(), Some(expected));
    }

    #[test]
    fn only_the_edited_attribute_changes() {
        check(TAG, "a", Some("2"), "<cib  a='2'\n  b = \"&#65;'\" ab='x>=y'");
        check("<é è='1'", "è", Some("ü"), "<é è='ü'");
    }

    #[test]
    fn a_value_is_escaped_for_its_quotes() {
        check(TAG, "b", Some("\"&"), "<cib  a='1'\n  b = \"&quot;&amp;\" ab='x>=y'");
        check(TAG, "ab", Some("it's\n"), "<cib  a='1'\n  b = \"&#65;'\" ab='it&apos;s&#10;'");
    }

    #[test]
    fn an_attribute_is_removed_with_the_space_before_it() {
        check(TAG, "b", None, "<cib  a='1' ab='x>=y'");
        check(TAG, "a", None, "<cib\n  b = \"&#65;'\" ab='x>=y'");
    }

    #[test]
    fn a_new_attribute_is_appended() {
        check(TAG, "c", Some("<"), "<cib  a='1'\n  b = \"&#65;'\" ab='x>=y' c=\"&lt;\"");
        check("<a ", "b", Some(""), "<a b=\"\"");
    }

    #[test]
    fn a_missing_attribute_cannot_be_removed() {
        assert_eq!(edit_tag("<a", "b", None), None);
    }
}

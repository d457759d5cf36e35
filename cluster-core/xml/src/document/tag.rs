//! Edits the source text of start tags. An attribute is changed in place, so the others keep their quotes, references
//! and line breaks.

use super::{Document, Element, Span};
use crate::escape::{is_space, push_attr_value};
use std::ops::Range;

impl Document {
    /// Updates an attribute in the source of the start tag. `None` removes it.
    pub(super) fn update_tag_source(&mut self, e: Element, name: &str, value: Option<&str>) {
        self.revision += 1;
        let tag = self.node(e).tag;
        if tag == Span::EMPTY {
            return;
        }
        let new = edit_tag(self.span(tag), name, value);
        self.garbage += tag.len as usize;
        self.node_mut(e).tag = match new {
            Some(new) => self.push_text(&new),
            None => Span::EMPTY,
        };
    }
}

/// Returns the edited tag, or `None` if the attribute to remove is not in it.
fn edit_tag(tag: &str, name: &str, value: Option<&str>) -> Option<String> {
    let attribute = attributes(tag).find(|attribute| &tag[attribute.name.clone()] == name);
    let (before, written, after) = match (attribute, value) {
        (Some(attribute), Some(value)) => {
            let quote = tag[..attribute.value.start].chars().next_back()?;
            let mut written = String::new();
            push_attr_value(&mut written, value);
            if quote == '\'' {
                written = written.replace('\'', "&apos;");
            }
            (&tag[..attribute.value.start], written, &tag[attribute.value.end..])
        }
        (Some(attribute), None) => {
            let before = tag[..attribute.name.start].trim_end();
            (before, String::new(), &tag[attribute.value.end + 1..])
        }
        (None, Some(value)) => {
            let mut written = format!(" {name}=\"");
            push_attr_value(&mut written, value);
            written.push('"');
            (tag.trim_end(), written, "")
        }
        (None, None) => return None,
    };
    Some([before, &written, after.trim_end()].concat())
}

struct AttributeRanges {
    name: Range<usize>,
    /// The range of the value, without the quotes.
    value: Range<usize>,
}

/// The attributes in the source of a start tag. The tag has been parsed, so it is known to be well formed.
fn attributes(tag: &str) -> impl Iterator<Item = AttributeRanges> {
    let bytes = tag.as_bytes();
    let skip_while = |from: usize, predicate: fn(u8) -> bool| {
        bytes[from..].iter().position(|b| !predicate(*b)).map_or(bytes.len(), |n| from + n)
    };
    let is_part_of_name = |b: u8| !is_space(b) && b != b'=';
    let mut at = skip_while(0, |b| !is_space(b));
    std::iter::from_fn(move || {
        let name = skip_while(at, is_space);
        let name = name..skip_while(name, is_part_of_name);
        let quote = skip_while(name.end, |b| is_space(b) || b == b'=');
        let close = *bytes.get(quote)?;
        let value = quote + 1;
        let len = bytes.get(value..)?.iter().position(|b| *b == close)?;
        at = value + len + 1;
        Some(AttributeRanges { name, value: value..value + len })
    })
}

#[cfg(test)]
mod tests {
    use super::edit_tag;

    fn check(tag: &str, name: &str, value: Option<&str>, expected: &str) {
        assert_eq!(edit_tag(tag, name, value).as_deref(), Some(expected), "{tag}");
    }

    #[test]
    fn only_the_edited_attribute_changes() {
        let tag = "<cib  a='1'\n  b = \"&#65;'\" ab='x>=y'";
        check(tag, "a", Some("2"), "<cib  a='2'\n  b = \"&#65;'\" ab='x>=y'");
        check(tag, "b", Some("\"&"), "<cib  a='1'\n  b = \"&quot;&amp;\" ab='x>=y'");
        check(tag, "ab", Some("it's\n"), "<cib  a='1'\n  b = \"&#65;'\" ab='it&apos;s&#10;'");
        check(tag, "b", None, "<cib  a='1' ab='x>=y'");
        check(tag, "a", None, "<cib\n  b = \"&#65;'\" ab='x>=y'");
        check(tag, "c", Some("<"), "<cib  a='1'\n  b = \"&#65;'\" ab='x>=y' c=\"&lt;\"");
        check("<a ", "b", Some(""), "<a b=\"\"");
        check("<é è='1'", "è", Some("ü"), "<é è='ü'");
        assert_eq!(edit_tag("<a", "b", None), None);
    }
}

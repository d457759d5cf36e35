//! An attribute of an element, with the type that the schema gives it.

use rhapsody_xml::{Document, Element};

/// An attribute that is absent, valid or invalid. It keeps its text, because a stored CIB may violate the schema and
/// must still be shown as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Field<'a, T> {
    text: Option<&'a str>,
    value: Option<T>,
}

impl<'a, T> Field<'a, T> {
    pub(crate) fn read(doc: &'a Document, e: Element, name: &str, parse: fn(&str) -> Option<T>) -> Self {
        let text = doc.attr(e, name);
        Field { text, value: text.and_then(parse) }
    }

    pub(crate) fn absent() -> Self {
        Field { text: None, value: None }
    }

    /// The attribute as it is written.
    pub fn text(self) -> Option<&'a str> {
        self.text
    }

    /// The value, unless the attribute is absent or invalid.
    pub fn value(self) -> Option<T> {
        self.value
    }

    /// The value, or `None` if the attribute is absent. The error is the invalid text.
    pub fn checked(self) -> Result<Option<T>, &'a str> {
        match (self.text, self.value) {
            (Some(text), None) => Err(text),
            (_, value) => Ok(value),
        }
    }
}

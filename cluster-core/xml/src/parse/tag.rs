//! Parses start tags and their attributes.

use super::decode::TextKind;
use super::{Failure, MAX_ATTRIBUTES, Parser, span};
use crate::document::{Attr, Kind, NONE, Node, Span};

pub(super) struct StartTag {
    /// The element with its attributes. It is not linked into the tree yet.
    pub node: Node,
    /// The tag ends with `/>`, so no content and no end tag follow.
    pub is_self_closing: bool,
}

impl Parser<'_> {
    pub(super) fn start_tag(&mut self) -> Result<StartTag, Failure> {
        let from = self.pos;
        self.pos += "<".len();
        let name = self.name()?;
        let name_id = self.names.intern(name);
        let mut node = Node::new(Kind::Element, name_id);
        node.attrs = self.attributes(name_id)?;
        node.tag = self.source_since(from);
        self.remember_attributes(name_id, node.attrs);
        let is_self_closing = self.eat(b'/');
        self.expect(b'>', "`>` is expected here")?;
        Ok(StartTag { node, is_self_closing })
    }

    /// Parses the attributes up to `>` or `/`, and appends them to `attrs` as a linked list. Returns the index of the
    /// first, or `NONE`.
    fn attributes(&mut self, element_name: u32) -> Result<u32, Failure> {
        let first = self.attrs.len();
        let mut predicted = self.last_attrs_by_name.get(element_name as usize).copied().unwrap_or(NONE);
        while self.skip_to_attribute()? {
            // While the predictions hold, the names are those of an earlier element, so they need no check for
            // duplicates.
            let name = match self.eat_predicted_name(predicted) {
                Some(attr) => {
                    predicted = attr.next;
                    attr.name
                }
                None => {
                    predicted = NONE;
                    self.unique_attr_name(first)?
                }
            };
            let index = self.attrs.len();
            if index - first == MAX_ATTRIBUTES {
                return self.fail(format!("more than {MAX_ATTRIBUTES} attributes"));
            }
            self.skip_space();
            self.expect(b'=', "`=` is expected here")?;
            self.skip_space();
            let value = self.attr_value()?;
            if index > first {
                self.attrs[index - 1].next = index as u32;
            }
            self.attrs.push(Attr { name, next: NONE, value });
        }
        Ok(if self.attrs.len() > first { first as u32 } else { NONE })
    }

    /// Skips white space in a tag. Returns `true` if an attribute follows, and `false` at the end of the tag.
    #[inline]
    fn skip_to_attribute(&mut self) -> Result<bool, Failure> {
        let has_space = self.skip_space();
        match self.peek() {
            Some(b'>' | b'/') => Ok(false),
            Some(_) if has_space => Ok(true),
            Some(_) => self.fail("white space, `>` or `/>` is expected here"),
            None => self.fail("the document ends inside of a tag"),
        }
    }

    /// Consumes the name of the attribute with the index `predicted` if it is next, and returns that attribute.
    fn eat_predicted_name(&mut self, predicted: u32) -> Option<Attr> {
        let attr = *self.attrs.get(predicted as usize)?;
        let name = self.names.get(attr.name).as_bytes();
        let rest = self.src.as_bytes().get(self.pos..)?;
        if rest.get(name.len()) != Some(&b'=') || !rest.starts_with(name) {
            return None;
        }
        self.pos += name.len();
        Some(attr)
    }

    /// Parses and interns an attribute's name. It must differ from those in the tag so far, which begin at the index
    /// `first`.
    fn unique_attr_name(&mut self, first: usize) -> Result<u32, Failure> {
        let offset = self.pos;
        let name = self.name()?;
        let name_id = self.names.intern(name);
        if self.attrs[first..].iter().any(|attr| attr.name == name_id) {
            return Err(Failure { offset, message: format!("the attribute `{name}` is there twice") });
        }
        Ok(name_id)
    }

    /// Stores an element's first attribute as the prediction for the next element of this name.
    fn remember_attributes(&mut self, element_name: u32, first_attr: u32) {
        let at = element_name as usize;
        if at >= self.last_attrs_by_name.len() {
            self.last_attrs_by_name.resize(at + 1, NONE);
        }
        self.last_attrs_by_name[at] = first_attr;
    }

    /// Parses a value with its quotes. Its span points into the source, unless it needs decoding.
    fn attr_value(&mut self) -> Result<Span, Failure> {
        let Some(quote @ (b'"' | b'\'')) = self.peek() else {
            return self.fail("a quoted value is expected here");
        };
        self.pos += 1;
        let from = self.pos;
        let bytes = self.rest().as_bytes();
        let mut needs_decoding = false;
        let mut len = 0;
        loop {
            len += plain_prefix(&bytes[len..]);
            match bytes.get(len) {
                None => return self.fail("the value does not end"),
                Some(&b) if b == quote => break,
                Some(b'<') => {
                    self.pos += len;
                    return self.fail("`<` in a value must be written as `&lt;`");
                }
                Some(b'&' | b'\t' | b'\n' | b'\r') => needs_decoding = true,
                // The other kind of quote, a space and a few more are ordinary characters here.
                Some(_) => {}
            }
            len += 1;
        }
        self.pos = from + len + 1;
        if !needs_decoding {
            return Ok(if len == 0 { Span::EMPTY } else { span(from, len) });
        }
        let decoded_from = self.decoded.len();
        self.decode(from, len, TextKind::AttributeValue)?;
        Ok(self.decoded_since(decoded_from))
    }
}

/// The lowest byte above the quotes, `&` and white space.
const FIRST_PLAIN: u8 = b'(';

/// The number of leading bytes that surely have no special meaning in an attribute value. Values are most of a CIB, so
/// it tests eight bytes at once.
#[inline]
fn plain_prefix(bytes: &[u8]) -> usize {
    let each = |byte: u8| u64::from_le_bytes([byte; 8]);
    // A borrow can mark further bytes, but only behind the first one that is below the limit.
    let below = |word: u64, limit: u8| word.wrapping_sub(each(limit)) & !word & each(0x80);
    let (words, rest) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        let marks = below(word, FIRST_PLAIN) | below(word ^ each(b'<'), 1);
        if marks != 0 {
            return index * 8 + marks.trailing_zeros() as usize / 8;
        }
    }
    words.len() * 8 + rest.iter().take_while(|byte| is_plain(**byte)).count()
}

fn is_plain(byte: u8) -> bool {
    byte >= FIRST_PLAIN && byte != b'<'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_plain_prefix_ends_at_the_first_special_byte_in_any_position() {
        for (filler, byte) in
            [b'(', b'=', 0xff].into_iter().flat_map(|it| (0..=255).map(move |byte| (it, byte)))
        {
            for position in 0..19 {
                let mut bytes = [filler; 19];
                bytes[position] = byte;
                assert_eq!(plain_prefix(&bytes), if is_plain(byte) { 19 } else { position }, "{bytes:?}");
            }
        }
    }
}

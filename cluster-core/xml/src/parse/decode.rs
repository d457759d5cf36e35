//! Decodes source text: resolves references and normalizes line endings.

use super::{Failure, Parser};
use crate::chars::is_xml_char;

/// The context of a text, which determines how it is decoded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TextKind {
    CharacterData,
    /// References are not resolved.
    Cdata,
    /// Tabs and line ends become spaces.
    AttributeValue,
}

/// The limit of characters that an error message quotes from an unknown reference.
const QUOTED_CHARS_MAX: usize = 20;

impl Parser<'_> {
    /// Decodes `len` bytes of the source from the offset `from`, and appends the result to `decoded`.
    pub(super) fn decode(&mut self, from: usize, len: usize, kind: TextKind) -> Result<(), Failure> {
        let is_attribute = kind == TextKind::AttributeValue;
        let line_end = if is_attribute { ' ' } else { '\n' };
        let source = &self.src[from..from + len];
        let bytes = source.as_bytes();
        let mut copied = 0;
        let mut at = 0;
        while at < bytes.len() {
            let (replacement, width) = match bytes[at] {
                b'&' if kind != TextKind::Cdata => leading_reference(&source[at..])
                    .map_err(|message| Failure { offset: from + at, message })?,
                b'\r' if bytes.get(at + 1) == Some(&b'\n') => (line_end, "\r\n".len()),
                b'\r' => (line_end, 1),
                b'\n' | b'\t' if is_attribute => (' ', 1),
                _ => {
                    at += 1;
                    continue;
                }
            };
            self.decoded.push_str(&source[copied..at]);
            self.decoded.push(replacement);
            at += width;
            copied = at;
        }
        self.decoded.push_str(&source[copied..]);
        Ok(())
    }
}

/// Resolves the reference at the start of `text`. Returns its character, and its length in the source.
fn leading_reference(text: &str) -> Result<(char, usize), String> {
    let Some(semicolon) = text.find(';') else {
        return Err("`&` must be written as `&amp;`".to_owned());
    };
    let body = &text["&".len()..semicolon];
    let Some(c) = predefined_entity(body).or_else(|| numbered_character(body)) else {
        let shown: String = body.chars().take(QUOTED_CHARS_MAX).collect();
        return Err(format!("`&{shown};` is not known"));
    };
    Ok((c, semicolon + 1))
}

fn predefined_entity(name: &str) -> Option<char> {
    match name {
        "amp" => Some('&'),
        "lt" => Some('<'),
        "gt" => Some('>'),
        "quot" => Some('"'),
        "apos" => Some('\''),
        _ => None,
    }
}

/// Resolves `#65` or `#x41`, if XML allows that character.
fn numbered_character(body: &str) -> Option<char> {
    let number = body.strip_prefix('#')?;
    let (digits, radix) = match number.strip_prefix('x') {
        Some(hex) => (hex, 16),
        None => (number, 10),
    };
    // `from_str_radix` would also accept a sign.
    if !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
        return None;
    }
    let code_point = u32::from_str_radix(digits, radix).ok()?;
    char::from_u32(code_point).filter(|c| is_xml_char(*c))
}

//! Decodes source text: resolves references and normalizes line endings.

use super::{Fail, Parser};
use crate::escape::is_xml_char;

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
    /// Decodes a range of the source, and appends it to `extra`.
    pub(super) fn decode(&mut self, from: usize, len: usize, kind: TextKind) -> Result<(), Fail> {
        let is_attribute = kind == TextKind::AttributeValue;
        let raw = &self.src[from..from + len];
        let mut copied = 0;
        let bytes = raw.as_bytes();
        let mut i = 0;
        while i < bytes.len() {
            match bytes[i] {
                b'&' if kind != TextKind::Cdata => {
                    self.extra.push_str(&raw[copied..i]);
                    let Some(end) = raw[i..].find(';') else {
                        return Err((from + i, "`&` must be written as `&amp;`".into()));
                    };
                    let body = &raw[i + 1..i + end];
                    let Some(c) = reference(body) else {
                        let shown: String = body.chars().take(QUOTED_CHARS_MAX).collect();
                        return Err((from + i, format!("`&{shown};` is not known")));
                    };
                    self.extra.push(c);
                    i += end + 1;
                    copied = i;
                }
                b'\r' => {
                    self.extra.push_str(&raw[copied..i]);
                    i += if bytes.get(i + 1) == Some(&b'\n') { 2 } else { 1 };
                    self.extra.push(if is_attribute { ' ' } else { '\n' });
                    copied = i;
                }
                b'\n' | b'\t' if is_attribute => {
                    self.extra.push_str(&raw[copied..i]);
                    self.extra.push(' ');
                    i += 1;
                    copied = i;
                }
                _ => i += 1,
            }
        }
        self.extra.push_str(&raw[copied..]);
        Ok(())
    }
}

/// Resolves the text between `&` and `;`: a predefined entity, or a character number.
fn reference(body: &str) -> Option<char> {
    Some(match body {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        _ => {
            let digits = body.strip_prefix('#')?;
            let (digits, radix) = match digits.strip_prefix('x') {
                Some(hex) => (hex, 16),
                None => (digits, 10),
            };
            if digits.is_empty() || !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
                return None;
            }
            let c = char::from_u32(u32::from_str_radix(digits, radix).ok()?)?;
            return is_xml_char(c).then_some(c);
        }
    })
}

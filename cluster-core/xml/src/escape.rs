//! Escapes attribute values and character data for output.

use crate::chars::{NONCHARACTER_LEAD, NONCHARACTERS, is_forbidden_control};

/// Written in place of a character that XML forbids.
const REPLACEMENT_CHARACTER: &str = "\u{fffd}";

/// Appends an attribute value, escaped for use between double quotes.
pub(crate) fn push_attr_value(out: &mut String, value: &str) {
    push_escaped(out, value, attr_escape);
}

/// Appends escaped character data.
pub(crate) fn push_text(out: &mut String, text: &str) {
    push_escaped(out, text, text_escape);
}

/// Tabs and line ends are escaped because a parser would turn them into spaces.
fn attr_escape(b: u8) -> Option<&'static str> {
    Some(match b {
        b'&' => "&amp;",
        b'<' => "&lt;",
        b'>' => "&gt;",
        b'"' => "&quot;",
        b'\n' => "&#10;",
        b'\t' => "&#9;",
        b'\r' => "&#13;",
        _ => return None,
    })
}

/// A carriage return is escaped because a parser would turn it into a line feed.
fn text_escape(b: u8) -> Option<&'static str> {
    Some(match b {
        b'&' => "&amp;",
        b'<' => "&lt;",
        b'>' => "&gt;",
        b'\r' => "&#13;",
        _ => return None,
    })
}

/// Bytes that may need escaping or replacement. All are ASCII, except the first byte of U+FFFE and U+FFFF.
static SPECIAL: [bool; 256] = {
    let mut special = [false; 256];
    // The control characters.
    let mut i = 0;
    while i < b' ' as usize {
        special[i] = true;
        i += 1;
    }
    special[b'&' as usize] = true;
    special[b'<' as usize] = true;
    special[b'>' as usize] = true;
    special[b'"' as usize] = true;
    special[NONCHARACTER_LEAD as usize] = true;
    special
};

/// Appends `text` with `escape` applied. Characters that XML cannot carry become U+FFFD.
fn push_escaped(out: &mut String, text: &str, escape: fn(u8) -> Option<&'static str>) {
    let bytes = text.as_bytes();
    let mut copied = 0;
    let mut at = 0;
    while at < bytes.len() {
        let b = bytes[at];
        if !SPECIAL[b as usize] {
            at += 1;
            continue;
        }
        let (replacement, width) = match escape(b) {
            Some(reference) => (reference, 1),
            None if is_forbidden_control(b) => (REPLACEMENT_CHARACTER, 1),
            None if b == NONCHARACTER_LEAD && text[at..].starts_with(NONCHARACTERS) => {
                (REPLACEMENT_CHARACTER, '\u{ffff}'.len_utf8())
            }
            None => {
                at += 1;
                continue;
            }
        };
        out.push_str(&text[copied..at]);
        out.push_str(replacement);
        at += width;
        copied = at;
    }
    out.push_str(&text[copied..]);
}

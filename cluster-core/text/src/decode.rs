//! Decodes the bytes of an input file to UTF-8.
//!
//! The encoding comes from a byte order mark, the zero bytes of UTF-16 or an XML declaration, in that
//! order; the default is UTF-8. An undeclared legacy encoding is ambiguous, so it is accepted only in
//! `#` comments, where a wrong guess changes no value.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use memchr::{memchr, memchr_iter};
use std::ops::Range;

/// The error message for binary input.
pub const NO_TEXT: &str = "it is no text";

/// The byte order mark, as a character and in UTF-8.
pub(crate) const BOM: char = '\u{feff}';
const UTF_8_BOM: &[u8] = b"\xef\xbb\xbf";
/// UTF-16 and UTF-32 are recognized from this many bytes.
const DETECTION_BYTES: usize = 4;
/// An XML declaration ends within this many bytes.
const DECLARATION_BYTES_MAX: usize = 256;

/// Decodes a whole input. The error is a message for the user.
///
/// The text is also normalized: a bare CR becomes LF, byte order marks are removed (except UTF-8's before XML), and
/// an XML declaration is moved to the very start and made to declare UTF-8.
pub fn text(mut bytes: Vec<u8>) -> Result<String, String> {
    if is_utf_32(&bytes) {
        return Err("it is UTF-32; save it as UTF-8".to_owned());
    }
    let has_bom = bytes.starts_with(UTF_8_BOM);
    let mut text = if let Some(encoding) = detect_utf_16(&bytes) {
        convert(encoding, &bytes)?
    } else if !has_bom && let Some(encoding) = declared_encoding(&bytes)? {
        convert(encoding, &bytes)?
    } else {
        if has_bom {
            bytes.drain(..UTF_8_BOM.len());
        }
        String::from_utf8(bytes).or_else(|error| decode_with_legacy_comments(error.as_bytes()))?
    };
    if memchr(0, text.as_bytes()).is_some() {
        return Err(NO_TEXT.to_owned());
    }
    // A file that was converted more than once has several marks.
    text.drain(..text.len() - text.trim_start_matches(BOM).len());
    let mut text = without_bare_cr(text);
    fix_declaration(&mut text);
    if has_bom && text.starts_with('<') {
        // The XML parser keeps the mark, so that a file that is written back still has it.
        text.insert(0, BOM);
    }
    Ok(text)
}

/// Whether an input in which the caller has found a zero byte is binary. `start` is what has been read so far.
///
/// Zero bytes are normal only in UTF-16 and UTF-32, so any other input is binary. The result is false while `start` is
/// too short to recognize these encodings.
pub fn is_binary(start: &[u8]) -> bool {
    start.len() >= DETECTION_BYTES && detect_utf_16(start).is_none() && !is_utf_32(start)
}

fn is_utf_32(bytes: &[u8]) -> bool {
    bytes.starts_with(b"\xff\xfe\0\0") || bytes.starts_with(b"\0\0\xfe\xff")
}

/// Without a byte order mark, UTF-16 is recognized by the zero bytes of the first two characters, which are ASCII.
fn detect_utf_16(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, 1..=0x7f, 0, ..] => Some(UTF_16LE),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, 0, 1..=0x7f, ..] => Some(UTF_16BE),
        _ => None,
    }
}

/// The encoding that the XML declaration names, or `None` if the bytes are to be read as UTF-8.
fn declared_encoding(bytes: &[u8]) -> Result<Option<&'static Encoding>, String> {
    let start = bytes.trim_ascii_start();
    let head = String::from_utf8_lossy(&start[..start.len().min(DECLARATION_BYTES_MAX)]);
    let Some(range) = declaration(&head).and_then(encoding_label) else { return Ok(None) };
    let label = &head[range];
    if is_utf_8_label(label) {
        return Ok(None);
    }
    match Encoding::for_label_no_replacement(label.as_bytes()) {
        // encoding_rs also gives UTF-8 as the output encoding of UTF-16. A declaration of UTF-16 must be wrong here,
        // because it was just read as ASCII: the file was converted, and its declaration was not updated.
        Some(encoding) if encoding.output_encoding() == UTF_8 => Ok(None),
        Some(encoding) => Ok(Some(encoding)),
        None => Err(format!("its encoding '{label}' is not known; save it as UTF-8")),
    }
}

fn is_utf_8_label(label: &str) -> bool {
    ["utf-8", "utf8", "us-ascii", "ascii"].iter().any(|known| label.eq_ignore_ascii_case(known))
}

/// The XML declaration that `text` begins with.
fn declaration(text: &str) -> Option<&str> {
    text.strip_prefix("<?xml").filter(|rest| rest.starts_with(char::is_whitespace))?;
    Some(&text[..text.find("?>")? + "?>".len()])
}

/// The range of the `encoding` value in an XML declaration, without its quotes.
fn encoding_label(declaration: &str) -> Option<Range<usize>> {
    let value = declaration.split_once("encoding")?.1.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    let start = declaration.len() - value.len() + 1;
    Some(start..start + value[1..].find(quote)?)
}

/// Moves the XML declaration to the start of the text and sets its encoding to UTF-8. Leading blank lines move behind
/// it, so that errors keep their line numbers.
fn fix_declaration(text: &mut String) {
    let blank = text.len() - text.trim_start().len();
    let Some(original) = declaration(&text[blank..]) else { return };
    let (end, mut fixed) = (blank + original.len(), original.to_owned());
    if let Some(label) = encoding_label(original).filter(|label| !is_utf_8_label(&original[label.clone()])) {
        fixed.replace_range(label, "UTF-8");
    }
    fixed.extend(text[..blank].chars().filter(|c| matches!(c, '\r' | '\n')));
    if fixed != text[..end] {
        text.replace_range(..end, &fixed);
    }
}

fn convert(encoding: &'static Encoding, bytes: &[u8]) -> Result<String, String> {
    let (text, malformed) = encoding.decode_with_bom_removal(bytes);
    if malformed {
        let (line, column) = crate::position(&text[..text.find(char::REPLACEMENT_CHARACTER).unwrap_or(0)]);
        return Err(format!("it is not valid {} at line {line}, column {column}", encoding.name()));
    }
    Ok(text.into_owned())
}

/// Decodes bytes that are not valid UTF-8. Invalid bytes are read as Windows-1252 in a `#` comment, and refused
/// elsewhere.
fn decode_with_legacy_comments(bytes: &[u8]) -> Result<String, String> {
    let is_xml = bytes.trim_ascii_start().starts_with(b"<");
    let mut text = String::with_capacity(bytes.len());
    for line in bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')) {
        let Some(first) = line.utf8_chunks().next() else { continue };
        text.push_str(first.valid());
        let Some(byte) = first.invalid().first() else { continue };
        if is_xml || !ends_in_comment(first.valid()) {
            let (line, column) = crate::position(&without_bare_cr(text));
            let declare = if is_xml { " or declare its encoding" } else { "" };
            return Err(format!(
                "it is not UTF-8: byte 0x{byte:02X} at line {line}, column {column}; \
                 save it as UTF-8{declare}"
            ));
        }
        text.push_str(&WINDOWS_1252.decode_without_bom_handling(&line[first.valid().len()..]).0);
    }
    Ok(text)
}

/// Whether the end of `line` is within a comment. A comment starts at an unquoted `#` that begins a word.
fn ends_in_comment(line: &str) -> bool {
    let mut open_quote = None;
    let mut begins_word = true;
    for c in line.chars() {
        match (open_quote, c) {
            (None, '#') if begins_word => return true,
            (None, '"' | '\'') => open_quote = Some(c),
            (Some(quote), _) if quote == c => open_quote = None,
            _ => {}
        }
        begins_word = c.is_whitespace();
    }
    false
}

/// Replaces each bare CR with LF. CR CR LF, which a repeated conversion leaves, counts as one line end.
fn without_bare_cr(text: String) -> String {
    if memchr_iter(b'\r', text.as_bytes()).all(|at| text[at + 1..].starts_with('\n')) {
        return text;
    }
    let text = text.replace("\r\r\n", "\r\n");
    text.split("\r\n").map(|part| part.replace('\r', "\n")).collect::<Vec<_>>().join("\r\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// The decoded text, or the error message.
    fn read(bytes: &[u8]) -> String {
        text(bytes.to_vec()).unwrap_or_else(|problem| problem)
    }

    #[test]
    fn xml_declarations_are_followed_and_then_say_utf_8() {
        let expected = "<?xml version='1.0' encoding='UTF-8'?><a b='€'/>";
        assert_eq!(read(b"<?xml version='1.0' encoding='ISO-8859-15'?><a b='\xa4'/>"), expected);
        assert_eq!(read(b"<?xml version='1.0' encoding='windows-1252'?><a b='\x80'/>"), expected);
        assert_eq!(read(expected.replace("UTF-8", "utf-16").as_bytes()), expected);
        assert_eq!(read(b"\n \n<?xml version='1.0'?>\n<a/>"), "<?xml version='1.0'?>\n\n\n<a/>");
        assert!(read(b"<?xml version='1.0' encoding='mine'?><a/>").contains("'mine' is not known"));
    }

    #[test]
    fn undeclared_legacy_bytes_are_accepted_only_in_comments() {
        assert_eq!(read(b"# Z\xfcrich\na: 'b' # K\xf6ln\n"), "# Zürich\na: 'b' # Köln\n");
        assert_eq!(
            read(b"a\rb 'c #\xfc'"),
            "it is not UTF-8: byte 0xFC at line 2, column 7; save it as UTF-8"
        );
        assert!(read(b"<a> #\xfc</a>").ends_with("or declare its encoding"));
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn every_way_to_save_a_text_reads_the_same(
            lines in prop::collection::vec("[a-z]{2}[ -~äß€😀]{0,20}", 1..5),
            end in prop::sample::select(vec!["\n", "\r\n", "\r", "\r\r\n"]),
            mark in prop::sample::select(vec!["", "\u{feff}"]),
        ) {
            let saved = format!("{mark}{}", lines.join(end));
            for bytes in [
                saved.clone().into_bytes(),
                saved.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                saved.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            ] {
                prop_assert_eq!(read(&bytes).lines().map(str::to_owned).collect::<Vec<_>>(), lines.clone());
            }
        }

        #[test]
        fn accepted_bytes_decode_to_a_text_that_decodes_to_itself(
            start in prop::sample::select(vec![&b""[..], b"#", b"\xff\xfe", b"\n<?xml encoding='latin1'?>"]),
            rest in prop::collection::vec(any::<u8>(), 0..12),
        ) {
            if let Ok(once) = text([start, &rest].concat()) {
                prop_assert_eq!(read(once.as_bytes()), once);
            }
        }
    }
}

//! Decodes the bytes of an input file to UTF-8.
//!
//! The encoding comes from a byte order mark or else an XML declaration; the default is UTF-8. An undeclared legacy
//! encoding is ambiguous, so it is accepted only in comments, where a wrong guess changes no value.

use crate::input::Kind;
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use memchr::{memchr, memchr_iter};
use std::ops::Range;

const NO_TEXT: &str = "it is no text";

/// The byte order mark.
pub(crate) const BOM: char = '\u{feff}';
/// An XML declaration ends within this many bytes.
const DECLARATION_BYTES_MAX: usize = 256;

/// Decodes a whole input, whose zero bytes [`check_zero_bytes`] has accepted. The error is a message for the user.
///
/// Byte order marks are removed, except UTF-8's before XML. An XML declaration is moved to the very start and made to
/// declare UTF-8.
pub(crate) fn text(mut bytes: Vec<u8>, kind: Kind) -> Result<String, String> {
    let mark = Encoding::for_bom(&bytes);
    let (encoding, mark_length) = match mark {
        Some(mark) => mark,
        None => (declared_encoding(&bytes)?.unwrap_or(UTF_8), 0),
    };
    bytes.drain(..mark_length);
    let mut text = if encoding == UTF_8 {
        String::from_utf8(bytes).or_else(|error| decode_with_legacy_comments(error.as_bytes(), kind))?
    } else {
        convert(encoding, &bytes)?
    };
    if memchr(0, text.as_bytes()).is_some() {
        return Err(NO_TEXT.to_owned());
    }
    // A file that was converted more than once has several marks.
    text.drain(..text.len() - text.trim_start_matches(BOM).len());
    // XML defines a bare CR as a line end, so its parser reads that.
    if !is_xml(text.as_bytes()) {
        refuse_bare_cr(&text)?;
    }
    fix_declaration(&mut text);
    if mark.is_some() && encoding == UTF_8 && text.starts_with('<') {
        // The XML parser keeps the mark, so that a file that is written back still has it.
        text.insert(0, BOM);
    }
    Ok(text)
}

/// Refuses an input in which the caller has found a zero byte, unless it has the mark of UTF-16. `start` is what has
/// been read so far.
pub(crate) fn check_zero_bytes(start: &[u8]) -> Result<(), &'static str> {
    match start {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err("it is UTF-32; save it as UTF-8"),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Ok(()),
        [1..=0x7f, 0, 1..=0x7f, 0, ..] | [0, 1..=0x7f, 0, 1..=0x7f, ..] => {
            Err("it looks like UTF-16 without a byte order mark; save it as UTF-8")
        }
        _ => Err(NO_TEXT),
    }
}

fn is_xml(bytes: &[u8]) -> bool {
    bytes.trim_ascii_start().starts_with(b"<")
}

/// A parser would take the lines around a bare CR for one, so that a comment would hide all that follows.
fn refuse_bare_cr(text: &str) -> Result<(), String> {
    let bare = memchr_iter(b'\r', text.as_bytes()).find(|at| !text[at + 1..].starts_with('\n'));
    let Some((line, column)) = bare.map(|at| crate::position(&text[..at])) else { return Ok(()) };
    Err(format!(
        "it has a carriage return (CR) without a line feed at line {line}, column {column}; \
         save it with LF or CRLF line ends"
    ))
}

/// The encoding that the XML declaration names, or `None` if the bytes are to be read as UTF-8.
fn declared_encoding(bytes: &[u8]) -> Result<Option<&'static Encoding>, String> {
    let start = bytes.trim_ascii_start();
    let head = String::from_utf8_lossy(&start[..start.len().min(DECLARATION_BYTES_MAX)]);
    let Some(range) = declaration(&head).and_then(encoding_label) else { return Ok(None) };
    let label = &head[range];
    // ASCII is a part of UTF-8.
    if ["us-ascii", "ascii"].iter().any(|ascii| label.eq_ignore_ascii_case(ascii)) {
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
    ["utf-8", "utf8"].iter().any(|known| label.eq_ignore_ascii_case(known))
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
    let (text, malformed) = encoding.decode_without_bom_handling(bytes);
    if malformed {
        let (line, column) = crate::position(&text[..text.find(char::REPLACEMENT_CHARACTER).unwrap_or(0)]);
        return Err(format!("it is not valid {} at line {line}, column {column}", encoding.name()));
    }
    Ok(text.into_owned())
}

/// Decodes bytes that are not valid UTF-8. Invalid bytes are read as Windows-1252 in a comment, and refused
/// elsewhere.
fn decode_with_legacy_comments(bytes: &[u8], kind: Kind) -> Result<String, String> {
    let is_xml = is_xml(bytes);
    let mut text = String::with_capacity(bytes.len());
    let mut open_quote = None;
    for line in bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')) {
        let Some(first) = line.utf8_chunks().next() else { continue };
        // In a settings file, a single quotation mark is an ordinary character of its line.
        open_quote = open_quote.filter(|_| matches!(kind, Kind::Commands));
        let is_comment = ends_in_comment(first.valid(), kind, &mut open_quote);
        text.push_str(first.valid());
        let Some(byte) = first.invalid().first() else { continue };
        if is_xml || !is_comment {
            let (line, column) = crate::position(&text);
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

/// Whether the end of `line` is within a comment. A comment usually starts at an unquoted `#` that begins a word.
fn ends_in_comment(line: &str, kind: Kind, open_quote: &mut Option<char>) -> bool {
    let mut begins_word = true;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (*open_quote, c) {
            (None, '#') if begins_word => return true,
            (None, '#' | '!') if kind == Kind::Keepalived => return true,
            (None | Some('"'), '\\') => _ = chars.next(),
            (None, '"' | '\'') => *open_quote = Some(c),
            (Some(quote), _) if quote == c => *open_quote = None,
            _ => {}
        }
        begins_word = c.is_whitespace();
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input;
    use proptest::prelude::*;

    /// The decoded text, or the error message.
    fn read(bytes: &[u8]) -> String {
        input::stream(bytes, Kind::Settings).unwrap_or_else(|problem| problem.to_string())
    }

    #[test]
    fn xml_declarations_are_followed_and_then_say_utf_8() {
        let expected = "<?xml version='1.0' encoding='UTF-8'?><a b='€'/>";
        assert_eq!(read(b"<?xml version='1.0' encoding='ISO-8859-15'?><a b='\xa4'/>"), expected);
        assert_eq!(read(b"<?xml version='1.0' encoding='windows-1252'?><a b='\x80'/>"), expected);
        assert_eq!(read(expected.replace("UTF-8", "utf-16").as_bytes()), expected);
        assert_eq!(read(expected.replace("UTF-8", "US-ASCII").as_bytes()), expected);
        assert_eq!(read(b"\n \n<?xml version='1.0'?>\n<a/>"), "<?xml version='1.0'?>\n\n\n<a/>");
        assert!(read(b"<?xml version='1.0' encoding='mine'?><a/>").contains("'mine' is not known"));
    }

    #[test]
    fn undeclared_legacy_bytes_are_accepted_only_in_comments() {
        assert_eq!(read(b"# Z\xfcrich\na: 'b' # K\xf6ln\n"), "# Zürich\na: 'b' # Köln\n");
        assert_eq!(
            read(b"a\nb 'c #\xfc'"),
            "it is not UTF-8: byte 0xFC at line 2, column 7; save it as UTF-8"
        );
        assert!(read(b"<a> #\xfc</a>").ends_with("or declare its encoding"));
    }

    #[test]
    fn keepalived_has_two_signs_for_a_comment() {
        assert_eq!(text(b"! \xfc\na#\xfc".to_vec(), Kind::Keepalived).unwrap(), "! ü\na#ü");
        assert!(text(b"a '!\xfc'".to_vec(), Kind::Keepalived).is_err());
        assert!(text(b"! \xfc".to_vec(), Kind::Settings).is_err());
    }

    #[test]
    fn a_line_within_a_quoted_value_is_no_comment() {
        for value in [&b"a='b\n#\xfc'"[..], b"a = \"\"\"\n#\xfc\"\"\""] {
            assert!(text(value.to_vec(), Kind::Commands).unwrap_err().contains("0xFC at line 2, column 2"));
        }
        assert!(text(b"# it's\na=\"b\\\"\"\n#\xfc".to_vec(), Kind::Commands).is_ok());
        assert_eq!(read(b"a: it's\n#\xfc"), "a: it's\n#ü");
    }

    #[test]
    fn wide_text_is_read_only_as_utf_16_with_a_mark() {
        assert_eq!(read(b"\xff\xfea\0b\0"), "ab");
        for unmarked in [b"a\0b\0", b"\0a\0b"] {
            assert_eq!(read(unmarked), "it looks like UTF-16 without a byte order mark; save it as UTF-8");
        }
        assert_eq!(read(b"\xff\xfe\0\0a\0\0\0"), "it is UTF-32; save it as UTF-8");
        assert_eq!(read(b"\xff\xfea\0\0\0"), NO_TEXT);
        assert_eq!(read(b"\xff\xfea\0\0\xd8b\0"), "it is not valid UTF-16LE at line 1, column 2");
    }

    #[test]
    fn a_bare_cr_is_refused_except_in_xml() {
        for bytes in [&b"a\r\n# b\rc\n"[..], b"a\n# b\r\r\n", b"a\n# \xfc\r"] {
            assert!(read(bytes).contains("(CR) without a line feed at line 2, column 4"), "{}", read(bytes));
        }
        assert_eq!(read(b"<a>\r</a>\r"), "<a>\r</a>\r");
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
            end in prop::sample::select(vec!["\n", "\r\n"]),
            mark in prop::sample::select(vec!["", "\u{feff}"]),
        ) {
            let saved = format!("{mark}{}", lines.join(end));
            let marked = format!("{BOM}{saved}");
            for bytes in [
                saved.into_bytes(),
                marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            ] {
                prop_assert_eq!(read(&bytes).lines().map(str::to_owned).collect::<Vec<_>>(), lines.clone());
            }
        }

        #[test]
        fn accepted_bytes_decode_to_a_text_that_decodes_to_itself(
            start in prop::sample::select(vec![&b""[..], b"#", b"\xff\xfe", b"\n<?xml encoding='latin1'?>"]),
            rest in prop::collection::vec(any::<u8>(), 0..12),
        ) {
            if let Ok(once) = text([start, &rest].concat(), Kind::Settings) {
                prop_assert_eq!(read(once.as_bytes()), once);
            }
        }
    }
}

//! Parses text into a [`Document`], in one pass and without recursion.
//!
//! A method of [`Parser`] that is named after a construct expects the position at its start, and consumes it.

mod decode;
mod misc;
mod prescan;
mod tag;
mod text;
mod tree;

use crate::chars::{is_name_char, is_name_start, is_space};
use crate::document::{Attr, Document, Index, NONE, Names, Node, Span, Spellings};
use crate::error::ParseError;
use smol_str::SmolStr;

/// Elements nested deeper than this are refused.
pub const MAX_DEPTH: usize = 256;
/// Longer texts are refused.
pub const MAX_BYTES: usize = 512 << 20;
/// An element with more attributes is refused, because the check for duplicates is quadratic.
pub const MAX_ATTRIBUTES: usize = 1024;

impl Document {
    /// Parses a well-formed document, and keeps a copy of `source` to preserve its formatting.
    pub fn parse(source: &str) -> Result<Document, ParseError> {
        Document::from_string(source.to_owned())
    }

    /// As [`Document::parse`], but the text becomes part of the document instead of being copied.
    pub fn from_string(source: String) -> Result<Document, ParseError> {
        if source.len() > MAX_BYTES {
            let message = format!("{} bytes are more than the {MAX_BYTES} that are accepted", source.len());
            return Err(ParseError { line: 1, column: 1, message });
        }
        let mut parser = Parser::new(&source);
        let OutsideRoot { prolog, epilog } =
            parser.document().map_err(|failure| ParseError::at(&source, failure.offset, failure.message))?;
        let Parser { decoded, mut nodes, mut attrs, names, spellings, .. } = parser;
        nodes.shrink_to_fit();
        attrs.shrink_to_fit();
        let line_end = first_line_end(&source);
        let mut text = source;
        text.push_str(&decoded);
        Ok(Document {
            text,
            nodes,
            attrs,
            names,
            prolog,
            epilog,
            line_end,
            spellings,
            free_nodes: NONE,
            free_attrs: NONE,
            garbage: 0,
            index: Index::default(),
            revision: 0,
        })
    }
}

fn first_line_end(source: &str) -> &'static str {
    match source.find('\n') {
        Some(at) if source[..at].ends_with('\r') => "\r\n",
        _ => "\n",
    }
}

/// A syntax error at a byte offset. Its line and column are computed only when it is reported.
struct Failure {
    offset: usize,
    message: String,
}

/// The source text before and after the root element.
struct OutsideRoot {
    prolog: SmolStr,
    epilog: SmolStr,
}

struct Parser<'a> {
    src: &'a str,
    /// The offset of the next byte to read.
    pos: usize,
    /// Decoded texts that differ from their source. The document appends them to `src`, so their spans have offsets
    /// from `src.len()` on.
    decoded: String,
    nodes: Vec<Node>,
    attrs: Vec<Attr>,
    names: Names,
    spellings: Spellings,
    /// For each element name, the first attribute of its most recent element. Elements of one name mostly have the
    /// same attributes in the same order, so this predicts the attribute names.
    last_attrs_by_name: Vec<u32>,
}

impl<'a> Parser<'a> {
    fn new(src: &'a str) -> Self {
        Parser {
            src,
            pos: 0,
            decoded: String::new(),
            nodes: Vec::new(),
            attrs: Vec::new(),
            names: Names::default(),
            spellings: Spellings::default(),
            last_attrs_by_name: Vec::new(),
        }
    }

    fn document(&mut self) -> Result<OutsideRoot, Failure> {
        self.prescan()?;
        self.prolog()?;
        let prolog = SmolStr::new(&self.src[..self.pos]);
        match self.peek() {
            Some(b'<') => {}
            Some(_) => return self.fail("text before the first element"),
            None => return self.fail("no element at all"),
        }
        self.root_element()?;
        let root_end = self.pos;
        self.skip_misc()?;
        if self.pos < self.src.len() {
            return self.fail("something follows the end of the root element");
        }
        Ok(OutsideRoot { prolog, epilog: SmolStr::new(&self.src[root_end..]) })
    }

    fn name(&mut self) -> Result<&'a str, Failure> {
        let rest = self.rest();
        let bytes = rest.as_bytes();
        // Nearly all names are ASCII, so characters are decoded only when another byte turns up.
        let mut end = 0;
        while end < bytes.len()
            && matches!(bytes[end], b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b':')
        {
            end += 1;
        }
        if bytes.get(end).is_some_and(|b| !b.is_ascii()) {
            end = rest.find(|c| !is_name_char(c)).unwrap_or(rest.len());
        }
        if !rest.starts_with(is_name_start) {
            return self.fail("a name is expected here");
        }
        self.pos += end;
        Ok(&rest[..end])
    }

    /// Returns an error at the current position.
    fn fail<T>(&self, message: impl Into<String>) -> Result<T, Failure> {
        Err(Failure { offset: self.pos, message: message.into() })
    }

    fn rest(&self) -> &'a str {
        self.src.get(self.pos..).unwrap_or("")
    }

    fn peek(&self) -> Option<u8> {
        self.src.as_bytes().get(self.pos).copied()
    }

    /// Consumes `byte` if it is next, and returns whether it was.
    #[inline]
    fn eat(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        if is_next {
            self.pos += 1;
        }
        is_next
    }

    /// Consumes `byte`, or fails with `message`.
    #[inline]
    fn expect(&mut self, byte: u8, message: &'static str) -> Result<(), Failure> {
        if self.eat(byte) { Ok(()) } else { self.fail(message) }
    }

    /// Skips white space, and returns whether there was any.
    fn skip_space(&mut self) -> bool {
        let from = self.pos;
        while self.peek().is_some_and(is_space) {
            self.pos += 1;
        }
        self.pos > from
    }

    /// The span of the source from `from` to the current position.
    #[inline]
    fn source_since(&self, from: usize) -> Span {
        span(from, self.pos - from)
    }

    /// The span of the text that was appended to `decoded` since its length was `from`.
    fn decoded_since(&self, from: usize) -> Span {
        span(self.src.len() + from, self.decoded.len() - from)
    }
}

fn span(off: usize, len: usize) -> Span {
    // Source and decoded text together stay below twice MAX_BYTES, far from 4 GiB.
    Span { off: off as u32, len: len as u32 }
}

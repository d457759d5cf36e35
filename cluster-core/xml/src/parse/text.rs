//! Parses the text between nodes, and records its source where the writer would spell it differently.

use super::decode::TextKind;
use super::{Failure, Parser, span};
use crate::chars::is_blank;
use crate::document::Span;

const CDATA_START: &str = "<![CDATA[";
const CDATA_END: &str = "]]>";

impl Parser<'_> {
    /// Parses all character data and CDATA sections up to the next other markup, and returns them as one decoded text.
    pub(super) fn text(&mut self) -> Result<Span, Failure> {
        let from = self.pos;
        let mut text = Span::EMPTY;
        loop {
            text = self.character_data(text)?;
            if !self.rest().starts_with(CDATA_START) {
                break;
            }
            text = self.cdata_section(text)?;
        }
        let source = self.source_since(from);
        // Even a text that needed no decoding may have a literal `>`, which the writer would escape.
        if text.len > 0 && (text != source || self.src[from..self.pos].contains('>')) {
            self.spellings.texts.insert(text.off, source);
        }
        Ok(text)
    }

    /// Parses the text up to the next `<`, and returns it joined to `preceding`.
    fn character_data(&mut self, preceding: Span) -> Result<Span, Failure> {
        let from = self.pos;
        // The text is mostly empty or an indentation, for which a loop is faster than `find`.
        let Some(len) = self.rest().bytes().position(|byte| byte == b'<') else {
            self.pos = self.src.len();
            return self.fail("the document ends inside of an element");
        };
        self.pos = from + len;
        if len == 0 {
            return Ok(preceding);
        }
        let source = &self.src[from..from + len];
        if let Some(at) = source.find(CDATA_END) {
            return Err(Failure { offset: from + at, message: "`]]>` in character data".to_owned() });
        }
        // A text without references and carriage returns needs no decoding, so its span can point into the source.
        if preceding.len == 0 && (is_blank(source) || !source.contains('&')) && !source.contains('\r') {
            return Ok(span(from, len));
        }
        self.join_decoded(preceding, from, len, TextKind::CharacterData)
    }

    /// Parses `<![CDATA[ ... ]]>`, and returns its content joined to `preceding`.
    fn cdata_section(&mut self, preceding: Span) -> Result<Span, Failure> {
        let from = self.pos + CDATA_START.len();
        let Some(len) = self.src[from..].find(CDATA_END) else {
            return self.fail("the CDATA section does not end");
        };
        self.pos = from + len + CDATA_END.len();
        if len == 0 {
            return Ok(preceding);
        }
        self.join_decoded(preceding, from, len, TextKind::Cdata)
    }

    /// Decodes a range of the source, and returns a span in `decoded` that has `preceding` followed by the result.
    fn join_decoded(
        &mut self,
        preceding: Span,
        from: usize,
        len: usize,
        kind: TextKind,
    ) -> Result<Span, Failure> {
        let preceding_from = preceding.off as usize;
        let joined_from = if preceding_from >= self.src.len() {
            // `preceding` was the last text to be decoded, so it can grow in place.
            preceding_from - self.src.len()
        } else {
            let copy_from = self.decoded.len();
            self.decoded.push_str(&self.src[preceding_from..preceding_from + preceding.len as usize]);
            copy_from
        };
        self.decode(from, len, kind)?;
        Ok(self.decoded_since(joined_from))
    }

    /// Normalizes the line endings in the content of a comment or processing instruction.
    pub(super) fn normalize_line_ends(&mut self, content: Span) -> Span {
        let from = content.off as usize;
        let source = &self.src[from..from + content.len as usize];
        if !source.contains('\r') {
            return content;
        }
        let decoded_from = self.decoded.len();
        self.decoded.push_str(&source.replace("\r\n", "\n").replace('\r', "\n"));
        let normalized = self.decoded_since(decoded_from);
        self.spellings.texts.insert(normalized.off, content);
        normalized
    }
}

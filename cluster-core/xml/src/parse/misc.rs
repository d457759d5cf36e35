//! Parses the markup that is not part of any element: the XML declaration, comments and processing instructions.

use super::{Failure, Parser, span};
use crate::chars::{is_name_char, is_name_start};
use crate::document::Span;

const BYTE_ORDER_MARK: char = '\u{feff}';
/// The names of UTF-8 and of its subset ASCII.
const SUPPORTED_ENCODINGS: [&str; 4] = ["utf-8", "utf8", "us-ascii", "ascii"];

impl Parser<'_> {
    /// Consumes all markup before the root element.
    pub(super) fn prolog(&mut self) -> Result<(), Failure> {
        if self.rest().starts_with(BYTE_ORDER_MARK) {
            self.pos += BYTE_ORDER_MARK.len_utf8();
        }
        if self.rest().strip_prefix("<?xml").is_some_and(|rest| rest.starts_with([' ', '\t', '\n', '\r'])) {
            self.xml_declaration()?;
        }
        self.skip_misc()
    }

    /// Refuses a document that declares an encoding other than UTF-8. We write UTF-8 and keep the declaration, so other
    /// programs would misread the result.
    fn xml_declaration(&mut self) -> Result<(), Failure> {
        let Some((declaration, _)) = self.rest().split_once("?>") else {
            return self.fail("the XML declaration does not end");
        };
        if let Some(encoding) = declared_encoding(declaration)
            && !SUPPORTED_ENCODINGS.iter().any(|supported| encoding.eq_ignore_ascii_case(supported))
        {
            return self.fail(format!("the encoding `{encoding}` is not supported, only UTF-8"));
        }
        self.pos += declaration.len() + "?>".len();
        Ok(())
    }

    /// Skips white space, comments and processing instructions outside the root element. XML's grammar calls these
    /// `Misc`.
    pub(super) fn skip_misc(&mut self) -> Result<(), Failure> {
        loop {
            self.skip_space();
            if self.rest().starts_with("<!--") {
                self.comment()?;
            } else if self.rest().starts_with("<!") {
                return self.fail("document type declarations are not accepted");
            } else if self.rest().starts_with("<?") {
                self.instruction()?;
            } else {
                return Ok(());
            }
        }
    }

    /// Consumes `<!-- ... -->`, and returns the content.
    pub(super) fn comment(&mut self) -> Result<Span, Failure> {
        let from = self.pos + "<!--".len();
        let Some(len) = self.src.get(from..).and_then(|rest| rest.find("--")) else {
            return self.fail("the comment does not end");
        };
        self.pos = from + len;
        if !self.rest().starts_with("-->") {
            return self.fail("`--` inside of a comment");
        }
        self.pos += "-->".len();
        Ok(span(from, len))
    }

    /// Consumes `<? ... ?>`, and returns the content.
    pub(super) fn instruction(&mut self) -> Result<Span, Failure> {
        let from = self.pos + "<?".len();
        let rest = self.src.get(from..).unwrap_or("");
        if !rest.starts_with(is_name_start) {
            return self.fail("a processing instruction without a name");
        }
        if starts_with_reserved_name(rest) {
            return self.fail("an XML declaration that is not at the very beginning");
        }
        let Some(len) = rest.find("?>") else {
            return self.fail("the processing instruction does not end");
        };
        self.pos = from + len + "?>".len();
        Ok(span(from, len))
    }
}

/// Whether a processing instruction is named `xml`, in any case. That name is reserved for the declaration.
fn starts_with_reserved_name(instruction: &str) -> bool {
    instruction
        .split_at_checked("xml".len())
        .is_some_and(|(name, rest)| name.eq_ignore_ascii_case("xml") && !rest.starts_with(is_name_char))
}

/// The value of `encoding` in an XML declaration.
fn declared_encoding(declaration: &str) -> Option<&str> {
    let (_, after_name) = declaration.split_once("encoding")?;
    let quoted = after_name.trim_start().strip_prefix('=')?.trim_start();
    let quote = quoted.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    quoted[1..].split(quote).next()
}

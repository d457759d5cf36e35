//! The error type of the parser.

use rhapsody_text::typography;
use thiserror::Error;

/// The position and reason of a parse failure.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("line {line}, column {column}: {message}")]
pub struct ParseError {
    /// Counted from 1.
    pub line: usize,
    /// Counted in characters from 1.
    pub column: usize,
    pub message: String,
}

impl ParseError {
    /// An error at a byte offset of `source`. If the line has typographic characters, such as curly quotes, the
    /// message gets a hint about them.
    pub(crate) fn at(source: &str, offset: usize, message: impl Into<String>) -> Self {
        let end = source.floor_char_boundary(offset);
        let (line, column) = rhapsody_text::position(&source[..end]);
        let hint = typography::hint(source.lines().nth(line - 1).unwrap_or_default());
        ParseError { line, column, message: message.into() + &hint }
    }
}

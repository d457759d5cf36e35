//! Reads and decodes users' input files, and escapes their text for output. Start reading at [`input`].
//! Hidden items are for our other crates, and can change.
//!
//! - [`input`]: the reader for every input file and standard input, with size limits
//! - [`typography`]: names the dashes, quotes and spaces that web pages and word processors substitute
//! - [`printable`]: escapes control characters, so that a value cannot forge output
//!
//! This crate knows no file format beyond the XML declaration and `#` comments.

mod decode;
pub mod input;
#[cfg(test)]
mod limits_page;
pub mod printable;
pub mod typography;

/// The line and column, both counted from 1, of the character that follows `before`.
pub fn position(before: &str) -> (usize, usize) {
    let line_start = before.rfind('\n').map_or(0, |at| at + 1);
    (before.matches('\n').count() + 1, before[line_start..].chars().count() + 1)
}

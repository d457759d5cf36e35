//! Output. Results go to stdout and everything else to stderr, as scripts expect.
//!
//! Write errors, such as a closed pipe, are ignored.

use rhapsody_text::printable;
use std::fmt::Display;
use std::io::Write;

/// Prints a result to stdout.
pub fn line(text: impl Display) {
    let _ = writeln!(std::io::stdout(), "{}", printable::for_stdout(&text.to_string()));
}

/// Prints to stderr without a severity prefix, for example the stderr of another program.
pub fn aside(text: impl Display) {
    let _ = writeln!(std::io::stderr(), "{}", printable::lines(&text.to_string()));
}

pub fn error(text: impl Display) {
    aside(format_args!("ERROR: {text}"));
}

pub fn warning(text: impl Display) {
    aside(format_args!("WARNING: {text}"));
}

pub fn info(text: impl Display) {
    aside(format_args!("INFO: {text}"));
}

//! What crm says. Answers go to stdout, everything else to stderr, as scripts expect it.
//!
//! A reader that has gone away is nobody's error.

use rhapsody_text::printable;
use std::fmt::Display;
use std::io::Write;

pub fn line(text: impl Display) {
    let _ = writeln!(std::io::stdout(), "{}", printable::for_stdout(&text.to_string()));
}

/// What others have said of what they do.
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

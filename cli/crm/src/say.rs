//! Output. Results go to stdout and everything else to stderr, as scripts expect.
//!
//! A closed pipe is no error. Any other failure to write a result is kept for the exit code.

use rhapsody_text::printable;
use std::fmt::Display;
use std::io::{self, Write};
use std::sync::OnceLock;

static OUTPUT_ERROR: OnceLock<String> = OnceLock::new();

/// Takes the result of a write to stdout.
pub fn note_output(written: io::Result<()>) {
    if let Err(error) = written
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        OUTPUT_ERROR.get_or_init(|| error.to_string());
    }
}

/// Flushes stdout. Returns the reason if some of this process's output is lost.
pub fn lost_output() -> Option<&'static str> {
    note_output(io::stdout().flush());
    OUTPUT_ERROR.get().map(String::as_str)
}

/// Prints a result to stdout.
pub fn line(text: impl Display) {
    note_output(writeln!(std::io::stdout(), "{}", printable::for_stdout(&text.to_string())));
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

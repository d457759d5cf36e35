//! `--output-to` and `--output-as=none`, which both redirect stdout.

use super::exit::{Exit, Problem};
use std::fs::File;

/// Returns the last value of a long option, even if the rest of the command line cannot be parsed.
pub fn last_value<'a>(words: &'a [String], option: &str) -> Option<&'a str> {
    words.iter().enumerate().rev().find_map(|(index, word)| match word.strip_prefix(option)? {
        "" => words.get(index + 1).map(String::as_str),
        rest => rest.strip_prefix('='),
    })
}

/// Redirects stdout to the file of `--output-to`. Does nothing without that option, or if its value is `-`.
pub fn redirect(words: &[String]) -> Result<(), Problem> {
    last_value(words, "--output-to").filter(|path| *path != "-").map_or(Ok(()), redirect_to)
}

/// Discards stdout for `--output-as=none`.
pub fn discard_if_unwanted(words: &[String]) -> Result<(), Problem> {
    if last_value(words, "--output-as") == Some("none") { redirect_to("/dev/null") } else { Ok(()) }
}

fn redirect_to(path: &str) -> Result<(), Problem> {
    File::create(path)
        .and_then(|file| Ok(rustix::stdio::dup2_stdout(file)?))
        .map_err(|error| Problem::new(Exit::Error, format!("cannot write {path}: {error}")))
}

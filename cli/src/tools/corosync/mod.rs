//! Replacements for Corosync's tools, with the options that administrators and scripts use.

pub mod cfgtool;
pub mod cmapctl;
pub mod daemon;
pub mod keygen;
mod links;
pub mod qdevice;
pub mod quorumtool;

use super::args::{Args, Opt};
use super::exit::{Exit, Problem};

/// Returns an error with the one exit code that Corosync's tools have for errors.
fn tool_error(text: impl Into<String>) -> Problem {
    Problem::new(Exit::Error, text)
}

/// Like [`Args::parse`], but a usage error is a [`tool_error`].
fn parse_args(table: &[Opt], words: &[String]) -> Result<Args, Problem> {
    Args::parse(table, words).map_err(|problem| tool_error(problem.text))
}

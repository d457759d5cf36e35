//! `--output-to`, for the tools that print their output once.

use super::exit::{Exit, Problem};
use std::fs::File;

/// Redirects stdout to the file of `--output-to`. Does nothing without that option, or if its value is `-`.
pub fn redirect(words: &[String]) -> Result<(), Problem> {
    let separate = words.windows(2).find(|pair| pair[0] == "--output-to").map(|pair| pair[1].as_str());
    let path = separate.or_else(|| words.iter().find_map(|word| word.strip_prefix("--output-to=")));
    let Some(path) = path.filter(|path| *path != "-") else { return Ok(()) };
    File::create(path)
        .and_then(|file| Ok(rustix::stdio::dup2_stdout(file)?))
        .map_err(|error| Problem::new(Exit::Error, format!("cannot write {path}: {error}")))
}

//! Reads a keepalived.conf from disk, with the files that it includes.

use super::syntax::{self, Item, Source};
use rhapsody_text::input::{self, Kind};
use rhapsody_text::printable;
use std::path::{Path, PathBuf};

/// Reads and parses the main file of one node.
pub fn read(main: &Path) -> Result<Vec<Item>, String> {
    let source = read_source(main.to_owned())?;
    syntax::parse(&source, &|including: &Path, pattern: &str| read_included(main, including, pattern))
}

fn read_source(path: PathBuf) -> Result<Source, String> {
    match input::file(&path, Kind::Settings) {
        Ok(text) => Ok(Source { path, text }),
        Err(error) => Err(format!("cannot read {}: {error}", path.display())),
    }
}

/// Reads the files that an `include` in the file `including` names. A relative pattern starts at that file's directory.
fn read_included(main: &Path, including: &Path, pattern: &str) -> Result<Vec<Source>, String> {
    // The files of other nodes are copies, so the directory of the main file stands for /etc/keepalived.
    let (sibling, pattern) = match pattern.strip_prefix("/etc/keepalived/") {
        Some(relative) => (main, relative),
        None => (including, pattern),
    };
    if !pattern.contains(['*', '?', '[']) {
        return Ok(vec![read_source(sibling.with_file_name(pattern))?]);
    }
    let paths = expand(sibling.parent().unwrap_or(sibling), pattern)?;
    paths.into_iter().filter(|path| !path.is_dir()).map(read_source).collect()
}

/// Returns the paths that match `pattern` in `directory`, and warns if there are none.
fn expand(directory: &Path, pattern: &str) -> Result<Vec<PathBuf>, String> {
    let directory = glob::Pattern::escape(&directory.to_string_lossy());
    let pattern = Path::new(&directory).join(pattern).to_string_lossy().into_owned();
    let options = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
    let matches = glob::glob_with(&pattern, options).map_err(|error| error.to_string())?;
    let paths: Vec<PathBuf> = matches.collect::<Result<_, _>>().map_err(|error| error.to_string())?;
    if paths.is_empty() {
        eprintln!("Warning: no file matches the include {}", printable::line(&pattern));
    }
    Ok(paths)
}

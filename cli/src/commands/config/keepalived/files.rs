//! Reads a keepalived.conf from disk, with the files that it includes.

use super::syntax::{self, Item, Source};
use rhapsody_text::input::{self, Kind};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The limit for the included files of one node together. Parsed, they take many times as much memory.
const INCLUDED_MIB_MAX: usize = 4;
/// The files of other nodes are copies, so the directory of a main file stands for this one.
const CONFIG_DIRECTORY: &str = "/etc/keepalived";

/// Reads the files of all nodes.
#[derive(Default)]
pub struct Files {
    /// The main file that has first included each file.
    includers: RefCell<BTreeMap<PathBuf, PathBuf>>,
    /// For the current node.
    included_bytes: Cell<usize>,
    warnings: RefCell<BTreeSet<String>>,
}

impl Files {
    /// Reads and parses the main file of one node.
    pub fn read(&self, main: &Path) -> Result<Vec<Item>, String> {
        self.included_bytes.set(0);
        let source = read_source(main.to_owned())?;
        syntax::parse(&source, &|including: &Path, pattern: &str| {
            self.read_included(main, including, pattern)
        })
    }

    pub fn into_warnings(self) -> BTreeSet<String> {
        self.warnings.into_inner()
    }

    /// Reads the files that an `include` in the file `including` names. A relative pattern starts at that file's directory.
    fn read_included(&self, main: &Path, including: &Path, pattern: &str) -> Result<Vec<Source>, String> {
        let (sibling, relative) = match Path::new(pattern).strip_prefix(CONFIG_DIRECTORY) {
            Ok(relative) => (main, relative),
            Err(_) => (including, Path::new(pattern)),
        };
        let paths = if pattern.contains(['*', '?', '[']) {
            self.expand(sibling.parent().unwrap_or(sibling), relative)?
        } else {
            vec![sibling.with_file_name(relative)]
        };
        let mut sources = Vec::new();
        for path in paths {
            let source = read_source(path)?;
            self.included_bytes.set(self.included_bytes.get() + source.text.len());
            if self.included_bytes.get() > INCLUDED_MIB_MAX << 20 {
                return Err(format!(
                    "the included files are larger than the limit of {INCLUDED_MIB_MAX} MiB"
                ));
            }
            if self.is_shared(&source.path, main) || relative.is_absolute() {
                self.warnings.borrow_mut().insert(format!(
                    "The include {pattern} is read from this machine for all nodes. \
                     If their files differ, give each node a directory with its own copy."
                ));
            }
            sources.push(source);
        }
        Ok(sources)
    }

    /// Whether another node has included the same file.
    fn is_shared(&self, path: &Path, main: &Path) -> bool {
        let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        self.includers.borrow_mut().entry(path).or_insert_with(|| main.to_owned()) != main
    }

    /// Returns the files that match `pattern` in `directory`, and warns if nothing does.
    fn expand(&self, directory: &Path, pattern: &Path) -> Result<Vec<PathBuf>, String> {
        let directory = glob::Pattern::escape(&directory.to_string_lossy());
        let pattern = Path::new(&directory).join(pattern).to_string_lossy().into_owned();
        let options = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
        let matches = glob::glob_with(&pattern, options).map_err(|error| error.to_string())?;
        let paths: Vec<PathBuf> = matches.collect::<Result<_, _>>().map_err(|error| error.to_string())?;
        if paths.is_empty() {
            self.warnings.borrow_mut().insert(format!("no file matches the include {pattern}"));
        }
        Ok(paths.into_iter().filter(|path| !path.is_dir()).collect())
    }
}

fn read_source(path: PathBuf) -> Result<Source, String> {
    match input::file(&path, Kind::Keepalived) {
        Ok(text) => Ok(Source { path, text }),
        Err(error) => Err(format!("cannot read {}: {error}", path.display())),
    }
}

/// Finds a file of the node with this main file: in the copy of its configuration, or else on this machine.
pub fn locate(main: &Path, path: &Path) -> Option<PathBuf> {
    let copy = path.strip_prefix(CONFIG_DIRECTORY).ok().map(|relative| main.with_file_name(relative));
    copy.into_iter().chain([path.to_owned()]).find(|path| path.is_file())
}

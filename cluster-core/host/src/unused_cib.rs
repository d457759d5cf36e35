//! Keeps each [`cib.xml`](crate::cib_copy) that was not used, as `cib.xml.ignored`, `cib.xml.ignored.2` and so on.
//!
//! An empty, hidden mark beside such a file asks for a warning. So the warning outlasts a restart, and can end without
//! the file being deleted.

use crate::{Paths, cib_copy, files};
use std::fs;
use std::io::{ErrorKind, Result};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const NAME: &str = "cib.xml.ignored";

/// Keeps the present `cib.xml`, and returns where. A link needs no space, and preserves the file's age.
pub fn keep(paths: &Paths) -> Result<PathBuf> {
    let file = cib_copy::path(paths).canonicalize()?;
    let (bytes, written) = (fs::read(&file)?, file.metadata()?.modified()?);
    keep_with(paths, &bytes, |kept| fs::hard_link(&file, kept).or_else(|_| write(kept, &bytes, written)))
}

/// Keeps the text of a `cib.xml` that has already been replaced.
pub fn keep_text(paths: &Paths, text: &str, written: SystemTime) -> Result<PathBuf> {
    keep_with(paths, text.as_bytes(), |kept| write(kept, text.as_bytes(), written))
}

fn keep_with(paths: &Paths, bytes: &[u8], create: impl Fn(&Path) -> Result<()>) -> Result<PathBuf> {
    let names =
        std::iter::once(NAME.to_owned()).chain((2..u16::MAX).map(|number| format!("{NAME}.{number}")));
    let kept = names
        .map(|name| paths.pacemaker_cib().join(name))
        .find(|path| !path.exists() || fs::read(path).is_ok_and(|earlier| earlier == bytes))
        .ok_or(ErrorKind::AlreadyExists)?;
    if !kept.exists() {
        create(&kept)?;
    }
    files::write_whole(&mark(&kept), b"", 0o600)?;
    Ok(kept)
}

fn write(path: &Path, bytes: &[u8], written: SystemTime) -> Result<()> {
    files::write_whole(path, bytes, 0o600)?;
    fs::File::open(path)?.set_modified(written)
}

fn mark(kept: &Path) -> PathBuf {
    kept.with_file_name(format!(".{}.warn", kept.file_name().unwrap_or_default().to_string_lossy()))
}

/// The kept files that ask for a warning.
pub fn reported(paths: &Paths) -> Vec<PathBuf> {
    let entries = fs::read_dir(paths.pacemaker_cib()).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| mark(path).exists()).collect()
}

pub fn stop_reporting(kept: &Path) -> Result<()> {
    files::remove(&mark(kept)).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_kept_file_replaces_another_and_the_next_cluster_is_not_warned() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        let [first, second, again] = ["first", "second", "first"].map(|text| {
            cib_copy::write(&paths, text).unwrap();
            keep(&paths).unwrap()
        });
        assert_eq!((first, reported(&paths).len()), (again, 2));
        cib_copy::remove(&paths).unwrap();
        assert!(reported(&paths).is_empty() && fs::read_to_string(second).unwrap().starts_with("second"));
    }
}

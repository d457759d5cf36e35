//! Versions of the stored formats. `docs/reference/release-notes.md` lists them.
//!
//! A document carries its version in a `format_version` field. Files with no room for one (the journal, the
//! incarnation, the executor's state) are covered by a file named `format` in their directory. Older releases
//! ignore both markers. Data of a newer format is refused and left untouched, never treated as damaged.

use crate::{Paths, files};
use serde::Deserialize;
use std::io::{Error, ErrorKind, Result};
use std::path::{Path, PathBuf};

/// The format that this program writes, and the newest that it reads.
pub const CURRENT: u32 = 1;
/// The format of data that has no marker.
const UNMARKED: u32 = 0;
/// The name of the file that holds the format of its directory.
const MARKER_FILE: &str = "format";

/// Fails with [`ErrorKind::Unsupported`] if `found` is newer than `supported`.
pub fn check(found: u32, supported: u32) -> Result<()> {
    if found <= supported {
        return Ok(());
    }
    let text = format!(
        "it has format {found}, and this program reads formats up to {supported}; install the newer version of \
         Rhapsody again"
    );
    Err(Error::new(ErrorKind::Unsupported, text))
}

/// Checks the marker of a JSON document before the rest is parsed, because a newer format may have another shape.
/// Returns the marker; `None` if there is none or the document is damaged.
pub fn check_json(document: &[u8], supported: u32) -> Result<Option<u32>> {
    #[derive(Deserialize)]
    struct Marker {
        format_version: u32,
    }
    let version = serde_json::from_slice::<Marker>(document).ok().map(|marker| marker.format_version);
    check(version.unwrap_or(UNMARKED), supported)?;
    Ok(version)
}

fn marked_directories(paths: &Paths) -> [PathBuf; 3] {
    [paths.state(), paths.log(), paths.run()]
}

/// The format of a directory. `None` if its marker is missing, unreadable or damaged, which callers treat as unmarked.
fn read_marker(directory: &Path) -> Option<u32> {
    std::fs::read_to_string(directory.join(MARKER_FILE)).ok()?.trim().parse().ok()
}

/// Fails if a newer version has written the state, log or runtime directory.
pub fn check_directories(paths: &Paths) -> Result<()> {
    for directory in marked_directories(paths) {
        check(read_marker(&directory).unwrap_or(UNMARKED), CURRENT).map_err(|error| {
            Error::new(error.kind(), format!("cannot use {}: {error}", directory.display()))
        })?;
    }
    Ok(())
}

/// Writes the `format` file into each of the state, log and runtime directories that exists. Errors are ignored: a full
/// disk must not keep a node from starting.
pub fn mark_directories(paths: &Paths) {
    for directory in marked_directories(paths) {
        if directory.is_dir() && read_marker(&directory).unwrap_or(UNMARKED) < CURRENT {
            let _ =
                files::write_volatile(&directory.join(MARKER_FILE), format!("{CURRENT}\n").as_bytes(), 0o644);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_document_is_refused_whatever_its_shape() {
        assert_eq!(check_json(br#"{"format_version":1,"a":[]}"#, 1).unwrap(), Some(1));
        assert_eq!(check_json(br#"{"a":[]}"#, 1).unwrap(), None);
        assert_eq!(check_json(b"damaged", 1).unwrap(), None);
        let error = check_json(br#"{"a":{},"format_version":2}"#, 1).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unsupported);
        assert!(error.to_string().contains("format 2"), "{error}");
    }

    #[test]
    fn directory_marker_is_written_and_never_lowered() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        files::private_folder(&paths.log()).unwrap();
        check_directories(&paths).unwrap();
        mark_directories(&paths);
        assert_eq!((read_marker(&paths.log()), paths.state().exists()), (Some(CURRENT), false));
        std::fs::write(paths.log().join("format"), "7\n").unwrap();
        mark_directories(&paths);
        let error = check_directories(&paths).unwrap_err().to_string();
        assert!(error.contains("var/log/rhapsody: it has format 7"), "{error}");
    }
}

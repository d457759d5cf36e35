//! Reads a state file with three results, so that no caller takes a file that it cannot use for one that does not exist.

use crate::{files, format};
use serde::de::DeserializeOwned;
use std::fmt::{self, Display};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// What reading a state file has found. There is no default: each caller decides what the three results mean.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub enum StateFile<T> {
    Absent,
    Intact(T),
    Damaged(Damage),
}

/// Why a file that exists cannot be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    path: PathBuf,
    reason: String,
    is_replaceable: bool,
}

impl Damage {
    /// The content was read, and is invalid. Readers of the status see `reason`, so it must quote no secret.
    pub fn invalid(path: &Path, reason: impl Display) -> Damage {
        Damage { path: path.to_owned(), reason: reason.to_string(), is_replaceable: true }
    }

    /// The file cannot be read, or has a newer format. Its content may be intact.
    pub fn unreadable(path: &Path, reason: impl Display) -> Damage {
        Damage { is_replaceable: false, ..Damage::invalid(path, reason) }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// Whether a repair may replace the file. That is so only if its content is known to be invalid.
    pub fn is_replaceable(&self) -> bool {
        self.is_replaceable
    }
}

impl Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (path, reason) = (self.path.display(), &self.reason);
        if self.is_replaceable {
            write!(f, "{path} is damaged: {reason}")
        } else {
            write!(f, "cannot use {path}: {reason}")
        }
    }
}

impl std::error::Error for Damage {}

impl<T> StateFile<T> {
    /// Reads a file. The error of `parse` is the reason why its content is invalid.
    pub fn read(path: &Path, parse: impl FnOnce(&[u8]) -> Result<T, String>) -> StateFile<T> {
        read_bytes(path).and_then(|bytes| parse(&bytes).map_err(|reason| Damage::invalid(path, reason)))
    }

    /// Reads a JSON document, whose `format_version` may be at most `format_max`.
    pub fn read_json(path: &Path, format_max: u32) -> StateFile<T>
    where
        T: DeserializeOwned,
    {
        read_bytes(path).and_then(|bytes| {
            format::check_json(&bytes, format_max).map_err(|error| Damage::unreadable(path, error))?;
            serde_json::from_slice(&bytes).map_err(|error| Damage::invalid(path, json_reason(&bytes, &error)))
        })
    }

    /// Checks or converts the content of an intact file.
    pub fn and_then<U>(self, check: impl FnOnce(T) -> Result<U, Damage>) -> StateFile<U> {
        match self {
            StateFile::Absent => StateFile::Absent,
            StateFile::Intact(content) => check(content).map_or_else(StateFile::Damaged, StateFile::Intact),
            StateFile::Damaged(damage) => StateFile::Damaged(damage),
        }
    }

    /// The content, or `None` if the file is absent.
    pub fn into_result(self) -> Result<Option<T>, Damage> {
        match self {
            StateFile::Absent => Ok(None),
            StateFile::Intact(content) => Ok(Some(content)),
            StateFile::Damaged(damage) => Err(damage),
        }
    }

    pub fn damage(self) -> Option<Damage> {
        self.into_result().err()
    }
}

fn read_bytes(path: &Path) -> StateFile<Vec<u8>> {
    match files::read_optional(path) {
        Ok(None) => StateFile::Absent,
        Ok(Some(bytes)) => StateFile::Intact(bytes),
        Err(error) => StateFile::Damaged(Damage::unreadable(path, error)),
    }
}

/// serde's own message may quote a value, which may be a token.
fn json_reason(bytes: &[u8], error: &serde_json::Error) -> String {
    if bytes.is_empty() {
        "it is empty".to_owned()
    } else if error.is_eof() {
        "it is cut short".to_owned()
    } else {
        format!("line {} is not valid", error.line())
    }
}

/// Replaces a file that is damaged or was edited, and keeps the old one as `NAME.replaced-TIME`. After a failure, the old
/// file is still in its place, so that it does not pass for absent.
pub fn replace_keeping_old(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let kept = keep_copy(path, path)?;
    files::write_whole(path, bytes, mode).inspect_err(|_| {
        // If only the final sync has failed, the copy is all that is left of the old file.
        if let Some(kept) = kept.filter(|kept| fs::read(kept).ok() == fs::read(path).ok()) {
            let _ = fs::remove_file(kept);
        }
    })
}

/// Keeps a file that is about to be replaced as `STEM.replaced-TIME`. Returns that path, or `None` if there is no file.
pub fn keep_copy(path: &Path, stem: &Path) -> io::Result<Option<PathBuf>> {
    if !path.exists() {
        return Ok(None);
    }
    let with_time = |time: u64| {
        let mut name = stem.as_os_str().to_owned();
        name.push(format!(".replaced-{time}"));
        PathBuf::from(name)
    };
    let now = crate::unix_seconds();
    let kept = (now..now + 1000).map(with_time).find(|kept| !kept.exists()).unwrap_or_else(|| with_time(now));
    // A link needs no space, and keeps the mode.
    fs::hard_link(path, &kept).or_else(|_| fs::copy(path, &kept).map(drop))?;
    Ok(Some(kept))
}

/// An earlier version of the file that was [set aside](files::set_aside), and whose content is therefore lost.
pub fn lost_version(path: &Path) -> Option<PathBuf> {
    let prefix = format!("{}.bad-", path.file_name()?.to_string_lossy());
    let mut entries = files::containing_directory(path).read_dir().ok()?.flatten();
    entries.find(|entry| entry.file_name().to_string_lossy().starts_with(&prefix)).map(|entry| entry.path())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn read(path: &Path) -> StateFile<BTreeMap<String, u32>> {
        StateFile::read_json(path, 1)
    }

    #[test]
    fn no_part_of_a_file_passes_for_absent_or_intact() {
        let temp = tempfile::tempdir().unwrap();
        let (path, text) = (temp.path().join("file"), r#"{"format_version": 1}"#);
        assert_eq!(read(&path), StateFile::Absent);
        for length in 0..text.len() {
            fs::write(&path, &text[..length]).unwrap();
            assert!(read(&path).damage().unwrap().is_replaceable(), "{length}");
        }
        fs::write(&path, text).unwrap();
        assert!(matches!(read(&path), StateFile::Intact(_)));
    }

    #[test]
    fn a_newer_or_unreadable_file_is_not_replaceable_and_no_value_is_quoted() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("file");
        assert!(!read(temp.path()).damage().unwrap().is_replaceable());
        fs::write(&path, r#"{"format_version": 2}"#).unwrap();
        assert!(!read(&path).damage().unwrap().is_replaceable());
        fs::write(&path, r#"{"token": "tiger"}"#).unwrap();
        assert_eq!(read(&path).damage().unwrap().reason(), "line 1 is not valid");
    }

    #[test]
    fn each_replaced_version_is_kept() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("file");
        for text in ["one", "two", "three"] {
            replace_keeping_old(&path, text.as_bytes(), 0o600).unwrap();
        }
        let content = |entry: fs::DirEntry| fs::read_to_string(entry.path()).unwrap();
        let mut kept: Vec<String> = temp.path().read_dir().unwrap().flatten().map(content).collect();
        kept.sort();
        assert_eq!(kept, ["one", "three", "two"]);
        assert_eq!(lost_version(&path), None);
        let aside = files::set_aside(&path);
        assert_eq!(lost_version(&path), Some(aside));
    }
}

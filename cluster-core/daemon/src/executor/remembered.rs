//! Stores values for later node processes: in memory, and in /run for the next executor.

use crate::log;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use rhapsody_host::files;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// A file name is limited to 255 bytes, and the temporary name during a write is longer. Keys can exceed this,
/// because they contain the names of resources.
const NAME_MAX: usize = 220;
/// The suffix of a file whose key is too long for its name, and is in its first line instead.
const LONG_KEY_SUFFIX: &str = ".long";

/// A key-value store with one file for each key.
pub struct Remembered {
    directory: PathBuf,
    pub values: BTreeMap<String, String>,
    /// The keys whose files could not be written.
    unwritten: BTreeSet<String>,
}

/// Where the value of a key is stored.
struct Location {
    path: PathBuf,
    /// The text that precedes the value in the file. It is empty if the file's name has the key.
    key_line: String,
}

impl Remembered {
    /// Loads the values that an earlier executor of this boot has stored.
    pub fn load(directory: PathBuf) -> Remembered {
        let entries = fs::read_dir(&directory).into_iter().flatten().flatten();
        Remembered {
            values: entries.filter_map(|entry| read_entry(&entry.path())).collect(),
            directory,
            unwritten: BTreeSet::new(),
        }
    }

    /// Sets or deletes a value. If /run is full, the value is still kept in memory.
    pub fn set(&mut self, key: String, value: Option<String>) {
        let Location { path, key_line } = self.location(&key);
        let Some(value) = value else {
            let _ = fs::remove_file(&path);
            self.values.remove(&key);
            self.unwritten.remove(&key);
            return;
        };
        // Each operation sets several values, so the usual case makes no needless system calls.
        let created = if self.directory.is_dir() { Ok(()) } else { files::private_folder(&self.directory) };
        let written =
            created.and_then(|()| files::write_volatile(&path, (key_line + &value).as_bytes(), 0o600));
        match written {
            Ok(()) => _ = self.unwritten.remove(&key),
            Err(error) => {
                // Only the first failure of a series is logged, because each operation sets several values.
                if self.unwritten.is_empty() {
                    log::warning(format!("cannot write {}: {error}", path.display()));
                }
                self.unwritten.insert(key.clone());
            }
        }
        self.values.insert(key, value);
    }

    /// Retries the writes that have failed.
    pub fn retry_failed_writes(&mut self) {
        for key in self.unwritten.clone() {
            self.set(key.clone(), self.values.get(&key).cloned());
        }
    }

    /// Deletes the files of all keys without this prefix, so that the next executor does not find them.
    pub fn retain_files(&self, prefix: &str) {
        for key in self.values.keys().filter(|key| !key.starts_with(prefix)) {
            let _ = fs::remove_file(self.location(key).path);
        }
    }

    fn location(&self, key: &str) -> Location {
        // URL-safe Base64 makes any key a valid file name.
        let encoded_key = BASE64_URL_SAFE_NO_PAD.encode(key);
        if encoded_key.len() <= NAME_MAX {
            return Location { path: self.directory.join(encoded_key), key_line: String::new() };
        }
        let name = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(key)) + LONG_KEY_SUFFIX;
        Location { path: self.directory.join(name), key_line: encoded_key + "\n" }
    }
}

/// Reads the key and the value from a file.
fn read_entry(path: &Path) -> Option<(String, String)> {
    let (name, text) = (path.file_name()?.to_str()?, fs::read_to_string(path).ok()?);
    let (encoded_key, value) =
        if name.ends_with(LONG_KEY_SUFFIX) { text.split_once('\n')? } else { (name, text.as_str()) };
    let key = String::from_utf8(BASE64_URL_SAFE_NO_PAD.decode(encoded_key).ok()?).ok()?;
    Some((key, value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_executor_finds_keys_of_any_length() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("remember");
        let mut first = Remembered::load(directory.clone());
        // 165 bytes are the longest key that fits into a file name.
        for length in [1, 165, 166, 1000] {
            first.set("k".repeat(length), Some(format!("two\nlines of {length}")));
        }
        first.set("k".repeat(166), None);
        assert_eq!(first.values.len(), 3);
        assert_eq!(Remembered::load(directory.clone()).values, first.values);
        first.retain_files("kk");
        assert_eq!(Remembered::load(directory.clone()).values.len(), 2);
    }

    #[test]
    fn failed_writes_are_retried() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("remember");
        fs::write(&directory, "in the way").unwrap();
        let mut first = Remembered::load(directory.clone());
        first.set("key".to_owned(), Some("value".to_owned()));
        fs::remove_file(&directory).unwrap();
        first.retry_failed_writes();
        assert_eq!(Remembered::load(directory.clone()).values, first.values);
    }
}

//! What node processes want to find again: in memory, and in /run for the next executor.

use crate::log;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use rhapsody_host::files;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The name of a file has 255 bytes, and a longer one while it is written. Keys hold the names of resources.
const NAME_MAX: usize = 220;
/// Ends the name of a file that has its key as its first line.
const LONG: &str = ".long";

pub struct Remembered {
    folder: PathBuf,
    pub values: BTreeMap<String, String>,
    unwritten: BTreeSet<String>,
}

impl Remembered {
    /// With what an earlier executor of this boot left.
    pub fn load(folder: PathBuf) -> Remembered {
        let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
        Remembered {
            values: entries.filter_map(|entry| read(&entry.path())).collect(),
            folder,
            unwritten: BTreeSet::new(),
        }
    }

    /// A full /run costs the file only.
    pub fn set(&mut self, key: String, value: Option<String>) {
        let (path, head) = self.place(&key);
        let Some(value) = value else {
            let _ = fs::remove_file(&path);
            self.values.remove(&key);
            return;
        };
        // Each operation sets several values, so the usual case makes no needless system calls.
        let folder = if self.folder.is_dir() { Ok(()) } else { files::private_folder(&self.folder) };
        let kept = folder.and_then(|()| files::write_volatile(&path, (head + &value).as_bytes(), 0o600));
        if let Err(error) = kept {
            log::warning(format!("cannot write {}: {error}", path.display()));
            self.unwritten.insert(key.clone());
        }
        self.values.insert(key, value);
    }

    /// There may be room again.
    pub fn write_missing(&mut self) {
        for key in std::mem::take(&mut self.unwritten) {
            self.set(key.clone(), self.values.get(&key).cloned());
        }
    }

    /// The next executor finds only the keys that begin so.
    pub fn leave_only(&self, prefix: &str) {
        for key in self.values.keys().filter(|key| !key.starts_with(prefix)) {
            let _ = fs::remove_file(self.place(key).0);
        }
    }

    /// The file of a key, and what stands in it before the value.
    fn place(&self, key: &str) -> (PathBuf, String) {
        // Any key is a file name in this alphabet.
        let name = BASE64_URL_SAFE_NO_PAD.encode(key);
        if name.len() <= NAME_MAX {
            return (self.folder.join(name), String::new());
        }
        (self.folder.join(BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(key)) + LONG), name + "\n")
    }
}

fn read(path: &Path) -> Option<(String, String)> {
    let (name, text) = (path.file_name()?.to_str()?, fs::read_to_string(path).ok()?);
    let (key, value) = if name.ends_with(LONG) { text.split_once('\n')? } else { (name, text.as_str()) };
    Some((String::from_utf8(BASE64_URL_SAFE_NO_PAD.decode(key).ok()?).ok()?, value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_executor_finds_keys_of_any_length() {
        let folder = std::env::temp_dir().join(format!("rhapsody-remembered-{}", std::process::id()));
        let mut first = Remembered::load(folder.clone());
        for length in [1, 165, 166, 1000] {
            first.set("k".repeat(length), Some(format!("two\nlines of {length}")));
        }
        first.set("k".repeat(166), None);
        assert_eq!(first.values.len(), 3);
        assert_eq!(Remembered::load(folder.clone()).values, first.values);
        first.leave_only("kk");
        assert_eq!(Remembered::load(folder.clone()).values.len(), 2);
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn what_could_not_be_written_is_written_before_the_end() {
        let folder = std::env::temp_dir().join(format!("rhapsody-unwritten-{}", std::process::id()));
        fs::write(&folder, "in the way").unwrap();
        let mut first = Remembered::load(folder.clone());
        first.set("key".to_owned(), Some("value".to_owned()));
        fs::remove_file(&folder).unwrap();
        first.write_missing();
        assert_eq!(Remembered::load(folder.clone()).values, first.values);
        fs::remove_dir_all(folder).unwrap();
    }
}

//! A record of `cluster check` in a file of this node. A node attribute would change the epoch, or cause a transition.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

pub trait Stored: Clone + Default + PartialEq + Serialize + DeserializeOwned {
    const PATH: fn(&Paths) -> PathBuf;
}

/// The record in memory. It is read at its first use, so use it on a blocking thread.
#[derive(Default)]
pub struct Store<T> {
    record: Mutex<Option<Arc<T>>>,
    /// Why the record is not on the disk.
    error: Mutex<Option<String>>,
}

impl<T: Stored> Store<T> {
    pub fn get(&self, paths: &Paths) -> Arc<T> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_with(|| load(paths)).clone()
    }

    pub fn erase(&self, paths: &Paths) -> std::io::Result<()> {
        let mut guard = self.record.lock().unwrap_or_else(PoisonError::into_inner);
        *guard = None;
        *self.error() = None;
        files::remove(&T::PATH(paths)).map(drop)
    }

    fn error(&self) -> MutexGuard<'_, Option<String>> {
        self.error.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Repeats a write that has failed, and returns the error if it fails again.
    pub fn retry(&self, paths: &Paths) -> Option<String> {
        self.error().as_ref()?;
        self.update(paths, |_| {});
        self.error().clone()
    }

    /// Edits the record, and stores it if it differs from the file.
    pub fn update(&self, paths: &Paths, edit: impl FnOnce(&mut T)) -> Arc<T> {
        let mut guard = self.record.lock().unwrap_or_else(PoisonError::into_inner);
        let record = guard.get_or_insert_with(|| load(paths));
        let (before, path) = (record.clone(), T::PATH(paths));
        edit(Arc::make_mut(record));
        if *record != before || self.error().is_some() {
            let written =
                files::write_whole(&path, &serde_json::to_vec(&**record).unwrap_or_default(), 0o600);
            *self.error() = written.err().map(|error| {
                // The earlier file may have a success that has just been refuted.
                let _ = files::remove(&path);
                format!("cannot write {}, so it lasts only until pcsd restarts: {error}", path.display())
            });
        }
        record.clone()
    }
}

fn load<T: Stored>(paths: &Paths) -> Arc<T> {
    let loaded = StateFile::read_json(&T::PATH(paths), u32::MAX).into_result();
    Arc::new(loaded.map(Option::unwrap_or_default).unwrap_or_else(|damage| {
        tracing::warn!("{damage}; what it recorded counts as not tested");
        T::default()
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_readiness::tested::FencingRecord;

    #[test]
    fn a_failed_write_is_an_error_until_a_retry_succeeds() {
        let root = tempfile::tempdir().unwrap();
        let (paths, store) = (Paths::below(root.path()), Store::<FencingRecord>::default());
        std::fs::create_dir_all(paths.takeovers()).unwrap();
        store.update(&paths, |record| _ = record.failures.insert("n2".to_owned(), 1));
        assert!(store.retry(&paths).is_some_and(|error| error.contains("takeovers.json")));
        std::fs::remove_dir(paths.takeovers()).unwrap();
        assert_eq!(store.retry(&paths), None);
        assert_eq!(load::<FencingRecord>(&paths).failures["n2"], 1);
    }
}

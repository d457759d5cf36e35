//! A record of `cluster check` in a file of this node. A node attribute would change the epoch, or cause a transition.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

pub trait Stored: Clone + Default + PartialEq + Serialize + DeserializeOwned {
    const PATH: fn(&Paths) -> PathBuf;
}

/// The record in memory. It is read at its first use, so use it on a blocking thread.
#[derive(Default)]
pub struct Store<T>(Mutex<Option<Arc<T>>>);

impl<T: Stored> Store<T> {
    pub fn get(&self, paths: &Paths) -> Arc<T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_with(|| load(paths)).clone()
    }

    pub fn erase(&self, paths: &Paths) -> std::io::Result<()> {
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *guard = None;
        files::remove(&T::PATH(paths)).map(drop)
    }

    /// Edits the record, and stores it if that has changed it.
    pub(super) fn update(&self, paths: &Paths, edit: impl FnOnce(&mut T)) -> Arc<T> {
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let record = guard.get_or_insert_with(|| load(paths));
        let (before, path) = (record.clone(), T::PATH(paths));
        edit(Arc::make_mut(record));
        if *record != before
            && let Err(error) =
                files::write_whole(&path, &serde_json::to_vec(&**record).unwrap_or_default(), 0o600)
        {
            // The earlier file may have a success that has just been refuted.
            let _ = files::remove(&path);
            tracing::warn!("cannot write {}, so it lasts only until pcsd restarts: {error}", path.display());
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

//! What this node keeps of copies: the notes, and the previous versions with their index.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use rhapsody_procedures::copy::{Index, Notes, digest};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeSet;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

const STATE_FILE: &str = "index.json";

/// Only root may enter it, whoever could read the files that it keeps.
pub fn directory(paths: &Paths) -> PathBuf {
    paths.copies()
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), String> {
    files::write_whole(path, bytes, 0o600)
        .map_err(|error| format!("cannot write {}: {error}", path.display()))
}

pub fn load_notes(paths: &Paths) -> Notes {
    StateFile::read_json(&paths.copy_notes(), u32::MAX).into_result().ok().flatten().unwrap_or_default()
}

/// Stores the newer notes. Returns all that this node has then, and whether they have changed.
pub fn offer_notes(paths: &Paths, offered: &Notes) -> Result<(Notes, bool), String> {
    static STORING: Mutex<()> = Mutex::new(());
    let _storing = STORING.lock().unwrap_or_else(PoisonError::into_inner);
    let mut notes = load_notes(paths);
    let has_changed = notes.merge(offered);
    if has_changed {
        write(&paths.copy_notes(), json!(notes).to_string().as_bytes())?;
    }
    Ok((notes, has_changed))
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    pub index: Index,
    /// The run whose files are staged.
    pub staged_run: Option<u64>,
    /// The staging directories outside the store, so that the next copy finds those of an interrupted one.
    pub staged_in: BTreeSet<String>,
    /// The directories outside the store that keep files with several names.
    pub kept_in: BTreeSet<String>,
}

/// One request at a time has it.
pub struct Store {
    pub directory: PathBuf,
    pub state: State,
    _lock: MutexGuard<'static, ()>,
}

impl Store {
    pub fn open(paths: &Paths) -> Result<Store, String> {
        static OPEN: Mutex<()> = Mutex::new(());
        let (_lock, directory) = (OPEN.lock().unwrap_or_else(PoisonError::into_inner), directory(paths));
        let state = StateFile::read_json(&directory.join(STATE_FILE), u32::MAX).into_result();
        let state =
            state.map_err(|damage| format!("{damage}; remove it to give up the previous versions"))?;
        Ok(Store { directory, state: state.unwrap_or_default(), _lock })
    }

    pub fn save(&self) -> Result<(), String> {
        if !self.directory.exists() {
            let created = DirBuilder::new().recursive(true).mode(0o700).create(&self.directory);
            let synced = created.and_then(|()| files::sync_parent(&self.directory));
            synced.map_err(|error| format!("cannot create {}: {error}", self.directory.display()))?;
        }
        write(&self.directory.join(STATE_FILE), json!(self.state).to_string().as_bytes())
    }

    /// The contents with this digest, if they are kept and intact.
    pub fn contents(&self, wanted: &str) -> Option<Vec<u8>> {
        let name = Some(wanted).filter(|name| name.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
        files::read_optional(&self.directory.join(name)).ok()?.filter(|bytes| digest(bytes) == wanted)
    }

    /// It needs an earlier [`Store::save`].
    pub fn keep(&self, bytes: &[u8]) -> Result<(), String> {
        let name = digest(bytes);
        if self.contents(&name).is_some() { Ok(()) } else { write(&self.directory.join(name), bytes) }
    }

    /// Removes the contents that the index does not name. What stays is removed the next time.
    pub fn sweep(&self) {
        let needed = self.state.index.digests();
        for entry in self.directory.read_dir().into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name != STATE_FILE && !needed.contains(&name) {
                let _ = std::fs::remove_file(entry.path());
            }
        }
    }
}

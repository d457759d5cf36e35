//! `~/.rhapsody/contexts`. It is apart from the logins, so that a command which only reads never rewrites a token.

use super::Memory;
use crate::client::{LiveError, known_hosts};
use rhapsody_host::state::StateFile;
use rhapsody_host::{files, home};
use rustix::fs::{FlockOperation, flock};
use serde_json::{Value, json};
use std::fs::File;
use std::io::ErrorKind::{NotADirectory, NotFound, PermissionDenied};
use std::path::{Path, PathBuf};
use std::time::Duration;

const FORMAT_VERSION: u32 = 1;
const LOCK_TRIES: u32 = 250;
const LOCK_PAUSE: Duration = Duration::from_millis(20);

fn path() -> Option<PathBuf> {
    Some(known_hosts::own_path()?.with_file_name("contexts"))
}

impl Memory {
    /// False also if the home directory is that of another user, whose choice does not count. True if it hangs
    /// or fails, because a choice may be stored there.
    pub fn exists() -> bool {
        let is_absent =
            |error: std::io::Error| matches!(error.kind(), NotFound | NotADirectory | PermissionDenied);
        known_hosts::check_home().is_err()
            || path().is_some_and(|path| !path.symlink_metadata().is_err_and(is_absent))
    }

    pub fn load() -> Result<Memory, LiveError> {
        let logins = known_hosts::load()?;
        let stored = path()
            .map_or(Ok(None), |path| StateFile::<Memory>::read_json(&path, FORMAT_VERSION).into_result());
        let stored = stored.map_err(|damage| {
            LiveError::Unusable(format!(
                "{damage}; move it away and run 'rhapsody context list', or give one --host"
            ))
        })?;
        let mut memory = Memory { logins, ..stored.unwrap_or_default() };
        memory.adopt_older_file();
        Ok(memory)
    }

    /// Returns the changed memory, and whether it could be stored. An unchanged one is not written.
    pub fn update(change: impl FnOnce(&mut Memory)) -> Result<(Memory, Result<(), LiveError>), LiveError> {
        known_hosts::check_home()?;
        let path = path();
        let lock = path.as_deref().and_then(Path::parent).map(lock).transpose();
        let mut memory = Memory::load()?;
        let before = memory.document();
        change(&mut memory);
        let after = memory.document();
        let Some(path) = path.filter(|_| after != before) else { return Ok((memory, Ok(()))) };
        let write = || files::write_whole(&path, format!("{after:#}\n").as_bytes(), 0o600);
        let written = lock.and_then(|_held| home::write_as_owner(&path, write));
        Ok((
            memory,
            written.map_err(|error| LiveError::Unusable(format!("cannot write {}: {error}", path.display()))),
        ))
    }

    fn document(&self) -> Value {
        let mut document = json!(self);
        document["format_version"] = FORMAT_VERSION.into();
        document
    }
}

/// Keeps a command in another shell from bringing back the former choice.
fn lock(directory: &Path) -> std::io::Result<File> {
    let file = File::open(directory)?;
    for _ in 0..LOCK_TRIES {
        // Any other error is that of a file system without locks.
        if flock(&file, FlockOperation::NonBlockingLockExclusive) != Err(rustix::io::Errno::WOULDBLOCK) {
            return Ok(file);
        }
        std::thread::sleep(LOCK_PAUSE);
    }
    Err(std::io::Error::other("another command holds its lock"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_contexts_of_each_release_are_read_whole() {
        ["0.7.0", "0.8.0", "0.9.0"].into_iter().for_each(check_contexts);
    }

    fn check_contexts(release: &str) {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../tests/fixtures/{release}/contexts"));
        let mut memory: Memory = StateFile::read_json(&path, FORMAT_VERSION).into_result().unwrap().unwrap();
        assert_eq!((memory.chosen.as_ref().map(|it| &*it.name), memory.hosts.len()), (Some("kept"), 3));
        let stored: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
        assert_eq!(memory.document(), stored);

        let logins = r#"{"format_version": 1, "known_hosts": {"n1": {}, "n2": {}, "n3": {}}}"#;
        memory.logins = known_hosts::HostsFile::parse(logins).unwrap();
        memory.adopt_older_file();
        memory.learn(&mut Default::default());
        let context = memory.context_named("kept").unwrap();
        assert!(memory.is_chosen(&context) && context.hosts == ["n1", "n2", "n3"]);
    }
}

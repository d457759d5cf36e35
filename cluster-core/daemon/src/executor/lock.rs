//! The lock that allows only one core on a machine, and the file that names its owner by pid and start time.

use anyhow::{Context, bail};
use rhapsody_host::Process;
use rustix::fs::FlockOperation;
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const RETRY_INTERVAL: Duration = Duration::from_millis(2);

/// A held lock. Dropping it unlocks too, but leaves the pid file as a crash would.
pub struct Lock {
    pid_file: PathBuf,
    /// Holds the flock.
    _file: File,
}

impl Lock {
    /// Takes the lock that belongs to the pid file at `path`. Waits at most `timeout` for an owner that is exiting.
    pub fn take(path: &Path, timeout: Duration) -> anyhow::Result<Lock> {
        // The lock is a separate, private file: any user who can read a file can lock it, and the pid file is
        // world-readable.
        let lock = open(&path.with_extension("lock"), 0o600)?;
        let deadline = Instant::now() + timeout;
        // The owner is checked too, because earlier versions use another lock.
        while rustix::fs::flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err()
            || owner(path).is_some()
        {
            if Instant::now() >= deadline {
                let owner = owner(path)
                    .map_or("another process".to_owned(), |process| format!("process {}", process.pid));
                bail!(
                    "the cluster core is already running on this node ({owner} holds {}); \
                     to end it: rhapsody-core stop",
                    path.display()
                );
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
        write_owner(path)?;
        Ok(Lock { pid_file: path.to_owned(), _file: lock })
    }

    /// Empties the pid file, which marks a clean shutdown.
    pub fn release(self) {
        let _ = fs::write(&self.pid_file, "");
    }
}

/// Names this process in the pid file. The file is never empty in between, because that would mean that the last owner
/// has shut down cleanly.
fn write_owner(path: &Path) -> anyhow::Result<()> {
    let mut file = open(path, 0o644)?;
    let identity = format!("{}\n", Process::current());
    file.write_all(identity.as_bytes())
        .and_then(|()| file.set_len(identity.len() as u64))
        .with_context(|| format!("cannot write {}", path.display()))
}

fn open(path: &Path, mode: u32) -> anyhow::Result<File> {
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(mode).open(path);
    file.with_context(|| format!("cannot open {}", path.display()))
}

/// The process that took the lock last, if it is still alive.
pub fn owner(path: &Path) -> Option<Process> {
    fs::read_to_string(path).ok()?.parse().ok().filter(|process: &Process| process.is_alive())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_held_lock_is_refused_with_the_owners_pid() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("core.pid");
        let lock = Lock::take(&path, Duration::ZERO).unwrap();
        assert_eq!(owner(&path), Some(Process::current()));
        let refused = Lock::take(&path, Duration::from_millis(5)).err().unwrap().to_string();
        assert!(refused.contains(&std::process::id().to_string()), "{refused}");
        lock.release();
        let reader = File::open(&path).unwrap();
        rustix::fs::flock(&reader, FlockOperation::LockShared).unwrap();
        assert!(
            Lock::take(&path, Duration::from_secs(5)).is_ok(),
            "a reader of the pid file must not lock the core out"
        );
    }

    #[test]
    fn a_successor_never_looks_like_an_orderly_end() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("core.pid");
        // Overwrites the owner, as if that process had crashed.
        let die = || open(&path, 0o644).unwrap().write_all(b"dead").unwrap();
        die();
        std::thread::scope(|scope| {
            let successors = scope.spawn(|| {
                for _ in 0..2000 {
                    Lock::take(&path, Duration::from_secs(5)).unwrap();
                    die();
                }
            });
            while !successors.is_finished() {
                assert_ne!(fs::read(&path).unwrap(), b"");
            }
        });
    }
}

//! One core on a machine: the lock file, its owner's pid and start time for those who look for it.

use anyhow::{Context, bail};
use rhapsody_host::Process;
use rustix::fs::FlockOperation;
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

pub struct Lock {
    path: PathBuf,
    _file: File,
}

impl Lock {
    /// Takes the lock, waiting at most `patience` for an owner that is just dying.
    pub fn take(path: &Path, patience: Duration) -> anyhow::Result<Lock> {
        // Whoever may read a file may lock it, and everybody may read who runs.
        let lock = open(&path.with_extension("lock"), 0o600)?;
        let give_up = Instant::now() + patience;
        // Earlier versions have another lock.
        while rustix::fs::flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err()
            || owner(path).is_some()
        {
            if Instant::now() >= give_up {
                let owner =
                    owner(path).map_or("another process".to_owned(), |p| format!("process {}", p.pid));
                bail!(
                    "the cluster core is already running on this node ({owner} holds {}); \
                     to end it: rhapsody-core stop",
                    path.display()
                );
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        // It is empty at no moment: that would say that the last owner has left in order.
        let (mut file, me) = (open(path, 0o644)?, format!("{}\n", Process::current()));
        file.write_all(me.as_bytes())
            .and_then(|()| file.set_len(me.len() as u64))
            .with_context(|| format!("cannot write {}", path.display()))?;
        Ok(Lock { path: path.to_owned(), _file: lock })
    }

    /// Empties the file: nobody runs any more.
    pub fn release(self) {
        let _ = fs::write(&self.path, "");
    }
}

fn open(path: &Path, mode: u32) -> anyhow::Result<File> {
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(mode).open(path);
    file.with_context(|| format!("cannot open {}", path.display()))
}

/// Who wrote the lock last, if it lives.
pub fn owner(path: &Path) -> Option<Process> {
    fs::read_to_string(path).ok()?.parse().ok().filter(|process: &Process| process.is_alive())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_owner_is_told_who_is_first() {
        let path = std::env::temp_dir().join(format!("rhapsody-lock-{}", std::process::id()));
        let lock = Lock::take(&path, Duration::ZERO).unwrap();
        assert_eq!(owner(&path), Some(Process::current()));
        let refused = Lock::take(&path, Duration::from_millis(5)).err().unwrap().to_string();
        assert!(refused.contains(&std::process::id().to_string()), "{refused}");
        lock.release();
        let anybody = File::open(&path).unwrap();
        rustix::fs::flock(&anybody, FlockOperation::LockShared).unwrap();
        assert!(Lock::take(&path, Duration::from_secs(5)).is_ok(), "who may only read keeps the core out");
        fs::remove_file(path.with_extension("lock")).unwrap();
        fs::remove_file(path).unwrap();
    }

    #[test]
    fn a_successor_never_looks_like_an_orderly_end() {
        let path = std::env::temp_dir().join(format!("rhapsody-successor-{}", std::process::id()));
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
        fs::remove_file(path.with_extension("lock")).unwrap();
        fs::remove_file(path).unwrap();
    }
}

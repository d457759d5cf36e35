//! The files in /run/rhapsody/executor through which an operation outlives the executor.
//!
//! | file | written by | content |
//! |---|---|---|
//! | `ID.run` | executor, before the start | id, tag, label; locked (flock) until the supervisor has finished |
//! | `ID.pid` | supervisor | the pid and start time of the supervisor, then of the agent |
//! | `ID.done` | supervisor, at the end | the result |
//!
//! The files hold no parameters, because the command is not written. They are written in place, which is cheaper than
//! a rename. A reader treats an incomplete file or line as missing.
//!
//! An operation also runs without these files, as on a full /run. Only a successor of the executor does not find it.

use super::protocol::OperationResult;
use crate::log;
use anyhow::Context;
use rhapsody_host::Process;
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The content of `ID.run`.
#[derive(Serialize, Deserialize)]
pub struct Description {
    pub id: u64,
    pub tag: String,
    pub label: String,
}

/// The files of one operation.
pub struct OperationFiles {
    directory: PathBuf,
    id: u64,
}

/// Describes all operations that have files in this directory.
pub fn list(directory: &Path) -> Vec<Description> {
    let paths = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut descriptions = Vec::new();
    for path in paths.filter(|path| path.extension().is_some_and(|suffix| suffix == "run")) {
        match fs::read(&path).map(|bytes| serde_json::from_slice(&bytes)) {
            Ok(Ok(description)) => descriptions.push(description),
            _ => log::error(format!("{}: not readable, ignored", path.display())),
        }
    }
    descriptions
}

impl OperationFiles {
    pub fn new(directory: &Path, id: u64) -> OperationFiles {
        OperationFiles { directory: directory.to_owned(), id }
    }

    fn path(&self, suffix: &str) -> PathBuf {
        self.directory.join(format!("{}.{suffix}", self.id))
    }

    fn create(&self, suffix: &str) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(0o600);
        options.open(self.path(suffix)).or_else(|_| {
            // An administrator or a cleanup job may have removed the directory.
            fs::create_dir_all(&self.directory)?;
            options.open(self.path(suffix))
        })
    }

    /// Writes and locks the `run` file. The lock lasts until all copies of the returned descriptor are closed.
    pub fn create_locked(&self, description: &Description) -> anyhow::Result<File> {
        let create = || -> anyhow::Result<File> {
            let mut file = self.create("run")?;
            flock(&file, FlockOperation::NonBlockingLockExclusive)?;
            file.write_all(&serde_json::to_vec(description)?)?;
            Ok(file)
        };
        create()
            .inspect_err(|_| self.remove())
            .with_context(|| format!("cannot write {}", self.path("run").display()))
    }

    /// Whether a supervisor holds the lock.
    pub fn is_locked(&self) -> bool {
        File::open(self.path("run"))
            .is_ok_and(|file| flock(&file, FlockOperation::NonBlockingLockExclusive).is_err())
    }

    /// Begins the `pid` file. Returns a function that adds the agent to it.
    pub fn write_supervisor(&self, supervisor: Process) -> io::Result<impl FnOnce(Process) + use<>> {
        let mut file = self.create("pid")?;
        file.write_all(format!("{supervisor}\n").as_bytes())?;
        Ok(move |agent: Process| drop(file.write_all(format!("{agent}\n").as_bytes())))
    }

    pub fn supervisor(&self) -> Option<Process> {
        self.process_in_line(0)
    }

    pub fn agent(&self) -> Option<Process> {
        self.process_in_line(1)
    }

    fn process_in_line(&self, number: usize) -> Option<Process> {
        let text = fs::read_to_string(self.path("pid")).ok()?;
        text.split_inclusive('\n').nth(number)?.strip_suffix('\n')?.parse().ok()
    }

    /// `result` is an [`OperationResult`] as JSON.
    pub fn write_result(&self, result: &[u8]) -> io::Result<()> {
        self.create("done")?.write_all(result)
    }

    pub fn result(&self) -> Option<OperationResult> {
        serde_json::from_slice(&fs::read(self.path("done")).ok()?).ok()
    }

    pub fn remove(&self) {
        for suffix in ["done", "pid", "run"] {
            let _ = fs::remove_file(self.path(suffix));
        }
    }
}

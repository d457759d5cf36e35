//! Runs one program to its end, with limits on its time, its output, and what it inherits.
//!
//! The program gets exactly the given environment, its own process group, and a default process state (see `child`).
//! Its output is read continuously, so that it never blocks on a full pipe. Only the beginning of stdout is kept, and
//! the end of stderr, which has the reason of a failure. At a timeout the process group gets SIGTERM, and SIGKILL
//! after a grace period. Processes that outlive a normal exit, such as a daemon that the program has started, are
//! neither killed nor awaited.
//!
//! The only convention of agents that this module knows is the line `ocf-exit-reason:...` on stderr.

use crate::capture::Capture;
use crate::child;
use crate::running::Running;
use crate::surroundings::STANDARD_PATH;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Instant;

/// A program with its input and its limits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    pub program: PathBuf,
    pub args: Vec<String>,
    /// The whole environment.
    pub env: BTreeMap<String, String>,
    /// Written to stdin, which is empty otherwise.
    pub stdin: Option<String>,
    pub timeout_ms: u64,
    /// The time from SIGTERM until the process group is killed.
    pub grace_ms: u64,
    /// The number of bytes that are kept from the beginning of stdout.
    pub stdout_bytes_max: usize,
    /// The number of bytes that are kept from the end of stderr.
    pub stderr_bytes_max: usize,
}

impl Command {
    /// A command with a minimal environment and the default limits: a timeout of 20 s, 5 s of grace, and 64 KiB of
    /// each stream.
    pub fn new(program: impl Into<PathBuf>) -> Command {
        let env = [("PATH", STANDARD_PATH), ("LANG", "C")];
        Command {
            program: program.into(),
            args: Vec::new(),
            env: env.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            stdin: None,
            timeout_ms: 20_000,
            grace_ms: 5_000,
            stdout_bytes_max: 64 << 10,
            stderr_bytes_max: 64 << 10,
        }
    }

    pub fn arg(mut self, arg: impl Into<String>) -> Command {
        self.args.push(arg.into());
        self
    }

    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Command {
        self.env.insert(name.into(), value.into());
        self
    }

    pub fn timeout_ms(mut self, timeout_ms: u64) -> Command {
        self.timeout_ms = timeout_ms;
        self
    }
}

/// How a program has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    Exited(i32),
    /// It was killed by a signal that this module did not send.
    Signaled(i32),
    /// It exceeded its timeout.
    TimedOut,
    /// There is no such program.
    Missing(String),
    /// It exists, but this process cannot execute it.
    Denied(String),
    /// The system could not start it, for example for lack of memory or descriptors.
    NotStarted(String),
}

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finished {
    pub end: End,
    /// The beginning of stdout. Invalid UTF-8 is replaced.
    pub stdout: String,
    /// The end of stderr.
    pub stderr: String,
    /// Some output was not kept.
    pub cut: bool,
    pub elapsed_ms: u64,
}

impl Finished {
    /// The last `ocf-exit-reason:` line on stderr, without that prefix.
    pub fn exit_reason(&self) -> Option<&str> {
        let reason = self.stderr.lines().rev().find_map(|line| line.strip_prefix("ocf-exit-reason:"))?;
        Some(reason.trim()).filter(|reason| !reason.is_empty())
    }
}

/// Runs a command and waits for its end.
pub fn run(command: &Command) -> Finished {
    run_announced(command, |_| ())
}

/// Like [`run`]. Once the program runs, `started` is called with its process id, which is also that of its process
/// group.
pub fn run_announced(command: &Command, started: impl FnOnce(u32)) -> Finished {
    let started_at = Instant::now();
    let mut stdout = Capture::beginning(command.stdout_bytes_max);
    let mut stderr = Capture::end(command.stderr_bytes_max);
    let end = match child::spawn(command) {
        Ok(child) => {
            started(child.pid.as_raw_nonzero().get().unsigned_abs());
            Running::new(child, command, &mut stdout, &mut stderr).wait(started_at)
        }
        Err(error) => not_started(command, &error),
    };
    let ((stdout, is_stdout_cut), (stderr, is_stderr_cut)) = (stdout.finish(), stderr.finish());
    let elapsed_ms = started_at.elapsed().as_millis() as u64;
    Finished { end, stdout, stderr, cut: is_stdout_cut || is_stderr_cut, elapsed_ms }
}

fn not_started(command: &Command, error: &io::Error) -> End {
    let text = format!("{}: {error}", command.program.display());
    match error.kind() {
        // A missing interpreter causes the same error as a missing program.
        io::ErrorKind::NotFound if command.program.exists() => {
            End::Missing(format!("{}: its interpreter is not installed", command.program.display()))
        }
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
            End::Missing(format!("{} is not installed", command.program.display()))
        }
        io::ErrorKind::PermissionDenied => End::Denied(text),
        _ if error.raw_os_error() == Some(libc::ENOEXEC) => {
            End::Denied(format!("{}: not a program", command.program.display()))
        }
        _ => End::NotStarted(text),
    }
}

#[cfg(test)]
#[path = "exec_tests.rs"]
mod tests;

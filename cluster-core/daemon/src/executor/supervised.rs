//! One operation, and its files in /run, through which it outlives the executor.
//!
//! Each operation has a small supervisor process, forked from the executor without exec. It runs the agent with
//! [`exec::run_announced`] and records the result. If the executor dies, the supervisors continue: they enforce
//! timeouts, read output and store results. The next executor finds these files:
//!
//! | file in /run/rhapsody/executor | written by | content |
//! |---|---|---|
//! | `ID.run` | executor, before the fork | id, tag, label; locked (flock) for the supervisor's lifetime |
//! | `ID.pid` | supervisor | the pid and start time of the supervisor, then of the agent |
//! | `ID.done` | supervisor, at the end | the result |
//!
//! An unlocked `run` file without a `done` file means that the supervisor was killed. The agent's process group is
//! then killed too, and the result is marked as lost. The files hold no parameters, because the command is not
//! written.

use super::protocol::{OperationResult, Run};
use crate::{clock, log, sys};
use anyhow::Context;
use rhapsody_agents_run::exec;
use rhapsody_host::{Process, files};
use rustix::fs::{FlockOperation, MemfdFlags, memfd_create};
use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io::{Read, Seek, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The time that a supervisor may take from the fork until it has written its pid.
const PID_FILE_TIMEOUT: Duration = Duration::from_secs(2);
const PID_FILE_POLL: Duration = Duration::from_millis(1);
/// How often a cancelled operation is checked for the process of its agent.
const START_POLL: Duration = Duration::from_millis(5);

/// The content of `ID.run`.
#[derive(Serialize, Deserialize)]
struct RunFile {
    id: u64,
    tag: String,
    label: String,
}

/// An operation, running or finished and not yet acknowledged.
pub struct Supervised {
    pub id: u64,
    pub tag: String,
    pub label: String,
    /// Becomes readable when the supervisor exits. `None` once the result is known.
    pub watch: Option<OwnedFd>,
    pub result: Option<OperationResult>,
    /// The time at which the process group of a cancelled operation is killed.
    pub kill_at: Option<Instant>,
    directory: PathBuf,
    /// An in-memory copy of the result, so that a full /run does not lose it.
    result_memfd: Option<File>,
}

fn file_path(directory: &Path, id: u64, suffix: &str) -> PathBuf {
    directory.join(format!("{id}.{suffix}"))
}

impl Supervised {
    fn new(directory: &Path, id: u64, tag: String, label: String) -> Supervised {
        Supervised {
            id,
            tag,
            label,
            watch: None,
            result: None,
            kill_at: None,
            directory: directory.to_owned(),
            result_memfd: None,
        }
    }

    /// An operation that is never started, and has its result at once.
    pub fn refused(directory: &Path, run: Run, reason: &str) -> Supervised {
        let operation = Supervised::new(directory, run.id, run.tag, run.label);
        Supervised { result: Some(OperationResult::refused(reason)), ..operation }
    }

    /// Starts the operation. If that is not possible, the result is set at once.
    pub fn start(directory: &Path, run: Run) -> Supervised {
        if run.start_before_mono_ms.is_some_and(|limit| clock::mono_ms() > limit) {
            return Supervised::refused(directory, run, "came too late: this node had stalled");
        }
        let Run { id, tag, label, command, .. } = run;
        let mut operation = Supervised::new(directory, id, tag, label);
        match operation.fork(&command) {
            Ok(watch) => operation.watch = Some(watch),
            Err(error) => operation.result = Some(OperationResult::not_started(&format!("{error:#}"))),
        }
        operation
    }

    /// Writes and locks the `run` file, and forks the supervisor. Returns its pidfd.
    fn fork(&mut self, command: &exec::Command) -> anyhow::Result<OwnedFd> {
        let path = file_path(&self.directory, self.id, "run");
        let run_file = RunFile { id: self.id, tag: self.tag.clone(), label: self.label.clone() };
        if let Err(error) = files::write_volatile(&path, &serde_json::to_vec(&run_file)?, 0o600) {
            // The operation still runs, but a successor of this executor would not find it.
            log::warning(format!("cannot write {}: {error}", path.display()));
            File::create(&path).with_context(|| format!("cannot make {}", path.display()))?;
        }
        let lock = File::open(&path)?;
        rustix::fs::flock(&lock, FlockOperation::NonBlockingLockExclusive)?;
        let result_memfd = File::from(memfd_create("result", MemfdFlags::CLOEXEC).context("no memory")?);
        let inherited_fds = [lock.as_raw_fd(), result_memfd.as_raw_fd()];
        let child = match sys::fork_single_threaded(inherited_fds).context("cannot fork")? {
            sys::Forked::Child => {
                supervise(&self.directory, self.id, command, &result_memfd);
                sys::exit_now(0)
            }
            sys::Forked::Parent { child } => child,
        };
        self.result_memfd = Some(result_memfd);
        let pid = rustix::process::Pid::from_raw(child as i32).context("no pid")?;
        // This frees a descriptor, so that a shortage cannot leave the child without a watch.
        drop(lock);
        // The child has not been reaped, so its pid cannot have been reused.
        Ok(rustix::process::pidfd_open(pid, rustix::process::PidfdFlags::empty())?)
    }

    /// Finds the operations of an earlier executor.
    pub fn adopt_all(directory: &Path) -> Vec<Supervised> {
        let mut operations = Vec::new();
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let path = entry.path();
            if path.extension().is_none_or(|suffix| suffix != "run") {
                continue;
            }
            match fs::read(&path).map(|bytes| serde_json::from_slice::<RunFile>(&bytes)) {
                Ok(Ok(run_file)) => operations.push(Supervised::adopt(directory, run_file)),
                _ => log::error(format!("{}: not readable, ignored", path.display())),
            }
        }
        operations.sort_by_key(|operation| operation.id);
        operations
    }

    /// Watches the supervisor of an operation, or collects the result if it has exited.
    fn adopt(directory: &Path, run_file: RunFile) -> Supervised {
        let RunFile { id, tag, label } = run_file;
        let mut operation = Supervised::new(directory, id, tag, label);
        let deadline = Instant::now() + PID_FILE_TIMEOUT;
        while operation.is_supervised() {
            operation.watch = operation.supervisor().and_then(Process::watch);
            if operation.watch.is_some() {
                return operation;
            }
            if Instant::now() > deadline {
                break;
            }
            // The supervisor was just forked, and has not written its pid yet.
            std::thread::sleep(PID_FILE_POLL);
        }
        operation.collect();
        operation
    }

    /// Whether a supervisor holds the lock.
    fn is_supervised(&self) -> bool {
        let Ok(file) = File::open(file_path(&self.directory, self.id, "run")) else { return false };
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive).is_err()
    }

    fn supervisor(&self) -> Option<Process> {
        self.process_in_pid_file(0)
    }

    fn agent(&self) -> Option<Process> {
        self.process_in_pid_file(1)
    }

    /// The process in this line of the `pid` file. `None` until the supervisor has written that line.
    fn process_in_pid_file(&self, line: usize) -> Option<Process> {
        let text = fs::read_to_string(file_path(&self.directory, self.id, "pid")).ok()?;
        text.lines().nth(line)?.parse().ok()
    }

    /// Sends SIGTERM to the agent's process group, or SIGKILL on the second call.
    pub fn cancel(&mut self, grace: Duration) {
        let Some(agent) = self.agent() else {
            // The agent has not started yet, so it needs no grace period. Check again soon.
            self.kill_at = self.result.is_none().then(|| Instant::now() + START_POLL);
            return;
        };
        if !agent.is_alive() {
            self.kill_at = None;
            return;
        }
        if self.kill_at.is_none() {
            agent.signal_group(Signal::TERM);
            self.kill_at = Some(Instant::now() + grace);
        } else {
            agent.signal_group(Signal::KILL);
            self.kill_at = None;
        }
    }

    /// Reads the result after the supervisor has exited. Without one, the operation counts as lost.
    pub fn collect(&mut self) {
        self.watch = None;
        self.kill_at = None;
        let result = self.take_recorded_result().unwrap_or_else(|| {
            self.kill_orphaned_agent();
            let reason = "its supervisor was killed, so it was killed as well";
            OperationResult { lost: true, ..OperationResult::not_started(reason) }
        });
        self.result = Some(result);
    }

    /// The result from the `done` file, or else from the copy in memory.
    fn take_recorded_result(&mut self) -> Option<OperationResult> {
        let parse = |bytes: Vec<u8>| serde_json::from_slice::<OperationResult>(&bytes).ok();
        let done_file = fs::read(file_path(&self.directory, self.id, "done"));
        let result_memfd = self.result_memfd.take();
        done_file.ok().and_then(parse).or_else(|| parse(read_from_start(result_memfd?).ok()?))
    }

    fn kill_orphaned_agent(&self) {
        let Some(agent) = self.agent() else { return };
        // The group may outlive its leader. The leader's pid is not reused while the group exists.
        if agent.is_alive() || Process::of(agent.pid).is_none() {
            agent.signal_group(Signal::KILL);
        }
    }

    /// Removes the files of an operation whose result was delivered.
    pub fn remove_files(&self) {
        for suffix in ["done", "pid", "run"] {
            let _ = fs::remove_file(file_path(&self.directory, self.id, suffix));
        }
    }
}

fn read_from_start(mut file: File) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// The body of a supervisor process.
fn supervise(directory: &Path, id: u64, command: &exec::Command, mut result_memfd: &File) {
    let supervisor = Process::current();
    let pid_file = file_path(directory, id, "pid");
    let _ = files::write_volatile(&pid_file, format!("{supervisor}\n").as_bytes(), 0o600);
    let started_mono_ms = clock::mono_ms();
    let started_wall_ms = clock::wall_ms();
    let finished = exec::run_announced(command, |pid| {
        if let Some(agent) = Process::of(pid) {
            let _ = files::write_volatile(&pid_file, format!("{supervisor}\n{agent}\n").as_bytes(), 0o600);
        }
    });
    let result = OperationResult { finished, started_mono_ms, started_wall_ms, lost: false, refused: false };
    if let Ok(bytes) = serde_json::to_vec(&result) {
        let _ = result_memfd.write_all(&bytes);
        let _ = files::write_volatile(&file_path(directory, id, "done"), &bytes, 0o600);
    }
}

//! Runs one program to its end, with limits on its time, its output, and what it inherits.
//!
//! The program gets exactly the given environment, its own process group, and a default process state (see `child`).
//! Its output is read continuously, so that it never blocks on a full pipe. Only the beginning of stdout is kept, and
//! the end of stderr, which has the reason of a failure. At a timeout the process group gets SIGTERM, and SIGKILL
//! after a grace period. Processes that outlive a normal exit, such as a daemon that the program has started, are
//! neither killed nor awaited.
//!
//! The only convention of agents that this module knows is the line `ocf-exit-reason:...` on stderr.

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, PidfdFlags, Signal, kill_process_group, pidfd_open};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::process::{self, Stdio};
use std::time::{Duration, Instant};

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
        let env = [("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"), ("LANG", "C")];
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
    let end = match spawn(command) {
        Ok(child) => {
            started(child.id());
            let group = Pid::from_child(&child);
            supervise(child, command, started_at, &mut stdout, &mut stderr).unwrap_or_else(|error| {
                // The caller may retry, and two calls must not overlap.
                let _ = kill_process_group(group, Signal::KILL);
                End::NotStarted(format!("lost sight of it: {error}"))
            })
        }
        Err(error) => not_started(command, &error),
    };
    Finished {
        end,
        cut: stdout.cut || stderr.cut,
        stdout: stdout.text(),
        stderr: stderr.text(),
        elapsed_ms: started_at.elapsed().as_millis() as u64,
    }
}

fn spawn(command: &Command) -> io::Result<process::Child> {
    let mut prepared = process::Command::new(&command.program);
    prepared.args(&command.args).env_clear().envs(&command.env).current_dir("/");
    prepared.stdin(if command.stdin.is_some() { Stdio::piped() } else { Stdio::null() });
    prepared.stdout(Stdio::piped()).stderr(Stdio::piped());
    crate::child::reset_state(&mut prepared);
    prepared.spawn()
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

/// The last signal that was sent to the process group after the timeout.
#[derive(Clone, Copy, PartialEq)]
enum Sent {
    Nothing,
    Terminate,
    Kill,
}

/// Feeds stdin, collects the output and enforces the timeout, until the child has exited.
fn supervise(
    mut child: process::Child,
    command: &Command,
    started_at: Instant,
    stdout: &mut Capture,
    stderr: &mut Capture,
) -> io::Result<End> {
    let group = Pid::from_child(&child);
    let pidfd = pidfd_open(group, PidfdFlags::empty())?;
    let mut input = child.stdin.take();
    let mut unwritten = command.stdin.as_deref().unwrap_or("").as_bytes();
    let mut out = child.stdout.take();
    let mut err = child.stderr.take();
    if let Some(pipe) = &input {
        rustix::io::ioctl_fionbio(pipe, true)?;
    }
    for pipe in [out.as_ref().map(|p| p.as_fd()), err.as_ref().map(|p| p.as_fd())].into_iter().flatten() {
        rustix::io::ioctl_fionbio(pipe, true)?;
    }
    let mut sent = Sent::Nothing;
    let mut deadline = started_at.checked_add(Duration::from_millis(command.timeout_ms));
    loop {
        let mut poll_fds = vec![PollFd::new(&pidfd, PollFlags::IN)];
        // The position of stdin, stdout and stderr in `poll_fds`, or `usize::MAX` for a closed stream.
        let mut poll_index = [usize::MAX; 3];
        let streams: [(Option<rustix::fd::BorrowedFd<'_>>, PollFlags); 3] = [
            (input.as_ref().map(|p| p.as_fd()), PollFlags::OUT),
            (out.as_ref().map(|p| p.as_fd()), PollFlags::IN),
            (err.as_ref().map(|p| p.as_fd()), PollFlags::IN),
        ];
        for (slot, (stream, flags)) in streams.into_iter().enumerate() {
            if let Some(fd) = stream {
                poll_index[slot] = poll_fds.len();
                poll_fds.push(PollFd::from_borrowed_fd(fd, flags));
            }
        }
        let remaining = deadline.map(|at| at.saturating_duration_since(Instant::now()).min(WAIT_MAX));
        let timespec = remaining.map(|remaining| Timespec {
            tv_sec: remaining.as_secs() as i64,
            tv_nsec: i64::from(remaining.subsec_nanos()),
        });
        match poll(&mut poll_fds, timespec.as_ref()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        let ready: Vec<bool> = poll_fds.iter().map(|wait| !wait.revents().is_empty()).collect();
        let is_ready = |slot: usize| ready.get(poll_index[slot]).copied().unwrap_or(false);
        let (can_write, read_out, read_err) = (is_ready(0), is_ready(1), is_ready(2));
        if can_write && !write_stdin(&mut input, &mut unwritten) {
            input = None;
        }
        if read_out && !stdout.fill(&mut out, READ_BYTES_MAX) {
            out = None;
        }
        if read_err && !stderr.fill(&mut err, READ_BYTES_MAX) {
            err = None;
        }
        if ready[0] {
            // Reads what the program wrote before its exit, without waiting for output from its daemons.
            stdout.fill(&mut out, LAST_READ_BYTES_MAX);
            stderr.fill(&mut err, LAST_READ_BYTES_MAX);
            if sent != Sent::Nothing {
                // The child is not reaped yet, so the id of its group cannot have been reused.
                let _ = kill_process_group(group, Signal::KILL);
            }
            let status = child.wait()?;
            return Ok(match (sent, status.code()) {
                (Sent::Nothing, Some(code)) => End::Exited(code),
                (Sent::Nothing, None) => {
                    End::Signaled(std::os::unix::process::ExitStatusExt::signal(&status).unwrap_or(0))
                }
                _ => End::TimedOut,
            });
        }
        if deadline.is_some_and(|at| Instant::now() >= at) {
            let (signal, next) = match sent {
                Sent::Nothing => (Signal::TERM, Sent::Terminate),
                Sent::Terminate => (Signal::KILL, Sent::Kill),
                // It is stuck in the kernel, as on a hung mount. It will die when the call returns, and is not
                // awaited.
                Sent::Kill => {
                    return Ok(End::TimedOut);
                }
            };
            let _ = kill_process_group(group, signal);
            // A stopped process would not handle SIGTERM.
            let _ = kill_process_group(group, Signal::CONT);
            sent = next;
            deadline = Some(Instant::now() + Duration::from_millis(command.grace_ms));
        }
    }
}

/// The longest single `poll`. Its timeout does not count the time for which this process is stopped, but the agent's
/// must.
const WAIT_MAX: Duration = Duration::from_millis(500);
/// The limit for one read from a stream, before the other streams and the deadline are checked.
const READ_BYTES_MAX: usize = 256 << 10;
/// The limit for the last read after the exit. A pipe holds 64 KiB by default, and can be raised to 1 MiB.
const LAST_READ_BYTES_MAX: usize = 1 << 20;

/// Writes as much as the pipe accepts. Returns false if all is written, or the reader has closed it.
fn write_stdin(input: &mut Option<process::ChildStdin>, unwritten: &mut &[u8]) -> bool {
    let Some(pipe) = input else { return false };
    while !unwritten.is_empty() {
        match pipe.write(unwritten) {
            Ok(0) => return false,
            Ok(n) => *unwritten = &unwritten[n..],
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return true,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return false,
        }
    }
    false
}

/// The kept part of one stream.
struct Capture {
    bytes: Vec<u8>,
    bytes_max: usize,
    from_end: bool,
    cut: bool,
}

impl Capture {
    fn beginning(bytes_max: usize) -> Capture {
        Capture { bytes: Vec::new(), bytes_max, from_end: false, cut: false }
    }

    fn end(bytes_max: usize) -> Capture {
        Capture { bytes: Vec::new(), bytes_max, from_end: true, cut: false }
    }

    fn append(&mut self, chunk: &[u8]) {
        if self.from_end {
            self.bytes.extend_from_slice(chunk);
            // The excess is dropped in large pieces, so that a flood does not move the buffer at each read.
            if self.bytes.len() > self.bytes_max.saturating_mul(2).max(8192) {
                self.drop_excess();
            }
        } else {
            let room = self.bytes_max - self.bytes.len().min(self.bytes_max);
            self.cut |= room < chunk.len();
            self.bytes.extend_from_slice(&chunk[..room.min(chunk.len())]);
        }
    }

    fn drop_excess(&mut self) {
        let excess = self.bytes.len().saturating_sub(self.bytes_max);
        self.cut |= excess > 0;
        self.bytes.drain(..excess);
    }

    /// Reads at most `bytes_max` of the available data. Returns false at the end of the stream.
    fn fill(&mut self, pipe: &mut Option<impl Read>, bytes_max: usize) -> bool {
        let Some(pipe) = pipe else { return false };
        let mut chunk = [0; 16 << 10];
        let mut seen = 0;
        while seen < bytes_max {
            match pipe.read(&mut chunk) {
                Ok(0) => return false,
                Ok(n) => {
                    seen += n;
                    self.append(&chunk[..n]);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return error.kind() == io::ErrorKind::WouldBlock,
            }
        }
        true
    }

    fn text(mut self) -> String {
        if self.from_end {
            self.drop_excess();
        }
        String::from_utf8(self.bytes)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
    }
}

#[cfg(test)]
#[path = "exec_tests.rs"]
mod tests;

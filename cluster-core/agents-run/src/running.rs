//! Supervises a running program until it exits: feeds its input, collects its output and enforces its timeout.

use crate::capture::Capture;
use crate::child::{self, Child};
use crate::exec::{Command, End};
use rhapsody_host::ExitWatch;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio};
use rustix::process::{Pid, Signal, kill_process_group};
use std::io::{self, PipeReader, PipeWriter, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, Instant};

/// The longest single `poll`. The timeout of `poll` pauses while this process is stopped, as by SIGSTOP. With short
/// polls, a deadline that has passed in the meantime is noticed soon after the process continues.
const WAIT_MAX: Duration = Duration::from_millis(500);
/// The limit for one read from a stream, before the other streams and the deadline are checked.
const READ_BYTES_MAX: usize = 256 << 10;
/// The limit for the last read after the exit. A pipe holds 64 KiB by default, and can be raised to 1 MiB.
const LAST_READ_BYTES_MAX: usize = 1 << 20;

/// A started program, with our ends of its pipes.
pub(crate) struct Running<'a> {
    /// The program's pid, which is also the id of its process group.
    pid: Pid,
    command: &'a Command,
    /// `None` once all input is written, or the program has closed its end.
    stdin: Option<PipeWriter>,
    /// The part of the input that is still to be written.
    unwritten: &'a [u8],
    /// Stdout and stderr, in that order.
    outputs: [Output<'a>; 2],
}

/// Either stdout or stderr.
struct Output<'a> {
    /// `None` at the end of the stream.
    pipe: Option<PipeReader>,
    capture: &'a mut Capture,
}

/// The descriptors that one `poll` has found ready.
struct Ready {
    stdin: bool,
    outputs: [bool; 2],
}

impl<'a> Running<'a> {
    pub fn new(child: Child, command: &'a Command, stdout: &'a mut Capture, stderr: &'a mut Capture) -> Self {
        Running {
            pid: child.pid,
            command,
            stdin: child.stdin,
            unwritten: command.stdin.as_deref().unwrap_or_default().as_bytes(),
            outputs: [
                Output { pipe: Some(child.stdout), capture: stdout },
                Output { pipe: Some(child.stderr), capture: stderr },
            ],
        }
    }

    /// Waits for the end of the program. Its timeout counts from `started_at`.
    ///
    /// If a system call that watches the program fails, the program is killed and reported as [`End::NotStarted`],
    /// although it may have done part of its work.
    pub fn wait(mut self, started_at: Instant) -> End {
        self.try_wait(started_at).unwrap_or_else(|error| {
            // The caller may retry, and two calls must not overlap.
            self.signal_group(Signal::KILL);
            End::NotStarted(format!("it could not be supervised: {error}"))
        })
    }

    fn try_wait(&mut self, started_at: Instant) -> io::Result<End> {
        let watch = ExitWatch::of_child(self.pid.as_raw_nonzero().get().unsigned_abs())?;
        for (pipe, _) in self.open_pipes().into_iter().flatten() {
            ioctl_fionbio(pipe, true)?;
        }
        let timeout_at = started_at.checked_add(Duration::from_millis(self.command.timeout_ms));
        if self.transfer_until_exit(&watch, timeout_at)? {
            let status = child::reap(self.pid)?;
            let signal = status.terminating_signal().unwrap_or(0);
            return Ok(status.exit_status().map_or(End::Signaled(signal), End::Exited));
        }
        self.terminate(&watch)?;
        Ok(End::TimedOut)
    }

    /// Ends the process group with SIGTERM, or else with SIGKILL, and waits for the grace period after each. A program
    /// that survives both is stuck in the kernel, as on a hung mount, and is left behind.
    fn terminate(&mut self, watch: &ExitWatch) -> io::Result<()> {
        for signal in [Signal::TERM, Signal::KILL] {
            self.signal_group(signal);
            // A stopped process would not handle SIGTERM.
            self.signal_group(Signal::CONT);
            let grace_ends_at = Instant::now().checked_add(Duration::from_millis(self.command.grace_ms));
            if self.transfer_until_exit(watch, grace_ends_at)? {
                // Kill the rest of the group. The child is not reaped yet, so the group's id cannot have been reused.
                self.signal_group(Signal::KILL);
                child::reap(self.pid)?;
                break;
            }
        }
        Ok(())
    }

    /// Writes input and reads output. Returns true when the program has exited, and false at the deadline.
    fn transfer_until_exit(&mut self, watch: &ExitWatch, deadline: Option<Instant>) -> io::Result<bool> {
        loop {
            let remaining = deadline.map_or(WAIT_MAX, |at| at.saturating_duration_since(Instant::now()));
            let ready = self.poll(watch, remaining.min(WAIT_MAX))?;
            if watch.has_exited() {
                // This does not wait for the end of the streams, because a daemon may have inherited them.
                self.outputs.iter_mut().for_each(|output| output.read(LAST_READ_BYTES_MAX));
                return Ok(true);
            }
            if ready.stdin {
                self.write_stdin();
            }
            for (output, _) in self.outputs.iter_mut().zip(ready.outputs).filter(|(_, is_ready)| *is_ready) {
                output.read(READ_BYTES_MAX);
            }
            if deadline.is_some_and(|at| Instant::now() >= at) {
                return Ok(false);
            }
        }
    }

    /// Stdin, stdout and stderr as far as they are open, each with the event to wait for.
    fn open_pipes(&self) -> [Option<(BorrowedFd<'_>, PollFlags)>; 3] {
        let [stdout, stderr] =
            self.outputs.each_ref().map(|output| Some((output.pipe.as_ref()?.as_fd(), PollFlags::IN)));
        [self.stdin.as_ref().map(|pipe| (pipe.as_fd(), PollFlags::OUT)), stdout, stderr]
    }

    fn poll(&self, watch: &ExitWatch, timeout: Duration) -> io::Result<Ready> {
        let pipes = self.open_pipes();
        let watched = [(watch.as_fd(), PollFlags::IN)].into_iter().chain(pipes.into_iter().flatten());
        let mut poll_fds: Vec<_> = watched.map(|(fd, event)| PollFd::from_borrowed_fd(fd, event)).collect();
        match poll(&mut poll_fds, Some(&Timespec::try_from(timeout).map_err(io::Error::other)?)) {
            Ok(_) | Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        // The results are in the order of `watched`: the watch, and then only those pipes that are open.
        let mut is_ready = poll_fds.iter().skip(1).map(|poll_fd| !poll_fd.revents().is_empty());
        let [stdin, stdout, stderr] = pipes.map(|pipe| pipe.is_some() && is_ready.next() == Some(true));
        Ok(Ready { stdin, outputs: [stdout, stderr] })
    }

    /// Writes as much as the pipe accepts, and closes it if all is written or the program does not read.
    fn write_stdin(&mut self) {
        let Some(pipe) = &mut self.stdin else { return };
        while !self.unwritten.is_empty() {
            match pipe.write(self.unwritten) {
                Ok(written) if written > 0 => self.unwritten = &self.unwritten[written..],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                _ => break,
            }
        }
        self.stdin = None;
    }

    fn signal_group(&self, signal: Signal) {
        let _ = kill_process_group(self.pid, signal);
    }
}

impl Output<'_> {
    /// Captures the available data, and closes the pipe at the end of the stream.
    fn read(&mut self, bytes_max: usize) {
        if self.pipe.as_ref().is_some_and(|pipe| !self.capture.fill(pipe, bytes_max)) {
            self.pipe = None;
        }
    }
}

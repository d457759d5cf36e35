//! Waits for a process and signals it: by a pidfd, or by /proc on a kernel without `pidfd_open`, such as RHEL 8's.
//!
//! The second way polls with a timer. It cannot use a thread, because the executor forks.

use super::Process;
use procfs_core::process::Stat;
use procfs_core::{FromRead, ProcError};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, kill_process, pidfd_open, pidfd_send_signal};
use rustix::time::{
    ClockId, Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, clock_gettime, timerfd_create,
    timerfd_settime,
};
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::{Duration, Instant};

/// The pause between two looks at /proc is about this fraction of the watch's age, so short agents stay quick.
const AGE_PER_PAUSE: u128 = 32;
const PAUSE_MS_MAX: u128 = 64;

/// Watches for the exit of a process. Its descriptor gets readable when it is time to call [`ExitWatch::has_exited`].
pub struct ExitWatch {
    /// A pidfd, or the timer.
    fd: OwnedFd,
    /// Without a pidfd, the process and the beginning of the watch.
    polled: Option<(Process, Instant)>,
}

/// A container's filter refuses an unknown system call with EPERM.
fn is_missing(error: Errno) -> bool {
    matches!(error, Errno::NOSYS | Errno::PERM)
}

pub(super) fn open_pidfd(pid: u32) -> Result<OwnedFd, Errno> {
    pidfd_open(i32::try_from(pid).ok().and_then(Pid::from_raw).ok_or(Errno::SRCH)?, PidfdFlags::empty())
}

impl ExitWatch {
    /// `None` if the process has exited already.
    pub fn of(process: Process) -> Option<ExitWatch> {
        // The check follows the open, because the pid could be reused between an earlier check and the open.
        ExitWatch::of_child(process.pid).ok().filter(|_| process.is_alive())
    }

    /// Watches a child that has not been reaped, so that its pid cannot have been reused. It may have exited already.
    pub fn of_child(pid: u32) -> io::Result<ExitWatch> {
        match open_pidfd(pid) {
            Err(error) if is_missing(error) => {
                let process = Process::unreaped(pid).ok_or(Errno::SRCH)?;
                let fd = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC)?;
                set_timer(&fd, Duration::ZERO)?;
                Ok(ExitWatch { fd, polled: Some((process, Instant::now())) })
            }
            opened => Ok(ExitWatch { fd: opened?, polled: None }),
        }
    }

    /// Whether all threads of the process have ended. It need not have been reaped.
    pub fn has_exited(&self) -> bool {
        let Some((process, since)) = self.polled else { return self.is_readable(Some(Duration::ZERO)) };
        let _ = set_timer(&self.fd, since.elapsed());
        match Stat::from_file(format!("/proc/{}/stat", process.pid)) {
            // The first thread shows as a zombie while the others still hold the process's sockets and locks.
            Ok(stat) => {
                stat.starttime != process.started
                    || (matches!(stat.state, 'Z' | 'X') && stat.num_threads <= 1)
            }
            // A lack of descriptors or memory must not pass for the end of an agent.
            Err(error) => matches!(error, ProcError::NotFound(_)),
        }
    }

    /// Waits for the exit. Returns false after the timeout.
    pub fn wait(&self, timeout: Option<Duration>) -> bool {
        let begun = Instant::now();
        while !self.has_exited() {
            let remaining = timeout.map(|timeout| timeout.saturating_sub(begun.elapsed()));
            if remaining == Some(Duration::ZERO) {
                return false;
            }
            self.is_readable(remaining);
        }
        true
    }

    fn is_readable(&self, timeout: Option<Duration>) -> bool {
        let timeout = timeout.and_then(|timeout| Timespec::try_from(timeout).ok());
        poll(&mut [PollFd::new(&self.fd, PollFlags::IN)], timeout.as_ref()).is_ok_and(|ready| ready > 0)
    }
}

impl AsFd for ExitWatch {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.fd.as_fd()
    }
}

/// The timer ends at a multiple of the pause, so that many watches share one wake-up.
fn set_timer(timer: &OwnedFd, age: Duration) -> Result<(), Errno> {
    let pause_ms = (age.as_millis() / AGE_PER_PAUSE).clamp(1, PAUSE_MS_MAX).next_power_of_two();
    let now = Duration::try_from(clock_gettime(ClockId::Monotonic)).map_err(|_| Errno::RANGE)?;
    let at = Duration::from_millis((now.as_millis() + 1).next_multiple_of(pause_ms) as u64);
    let once =
        Itimerspec { it_interval: Timespec::default(), it_value: at.try_into().map_err(|_| Errno::RANGE)? };
    timerfd_settime(timer, TimerfdTimerFlags::ABSTIME, &once).map(drop)
}

pub(super) fn signal(process: Process, signal: Signal) {
    let handle = match open_pidfd(process.pid) {
        // Like a pidfd, an open directory in /proc stays with its process when the pid is reused.
        Err(error) if is_missing(error) => {
            std::fs::File::open(format!("/proc/{}", process.pid)).ok().map(OwnedFd::from)
        }
        opened => opened.ok(),
    };
    let Some(handle) = handle.filter(|_| process.is_alive()) else { return };
    // Without that call too, only the start time that was just read protects another process.
    if pidfd_send_signal(&handle, signal).is_err_and(is_missing)
        && let Some(pid) = process.raw_pid().filter(|_| process.is_alive())
    {
        let _ = kill_process(pid, signal);
    }
}

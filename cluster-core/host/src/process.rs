//! Identifies a process by its pid and its start time, in clock ticks since boot. A pid alone may have been reused.

mod handle;

pub use handle::ExitWatch;

use procfs_core::process::Stat;
use procfs_core::{FromRead, Uptime};
use rustix::process::{Pid, Signal, kill_process_group};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::os::fd::OwnedFd;
use std::str::FromStr;
use std::time::{Duration, Instant};

/// The unit of the times in /proc, which does not depend on the kernel's own tick rate.
const TICKS_PER_SECOND: f64 = 100.0;
/// The pause between two checks in [`Process::wait_dead`].
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A process that can be told apart from a later one with the same pid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    pub pid: u32,
    /// The start time in clock ticks since boot.
    pub started: u64,
}

fn stat(pid: u32) -> Option<Stat> {
    Stat::from_file(format!("/proc/{pid}/stat")).ok()
}

impl Process {
    /// The calling process. Its start time is 0 if /proc cannot be read.
    pub fn current() -> Process {
        Process::of(std::process::id()).unwrap_or(Process { pid: std::process::id(), started: 0 })
    }

    /// The process that has this pid; `None` if there is none or it is a zombie. A zombie counts as dead even if it is
    /// the init of a PID namespace, because all other processes of that namespace have then exited.
    pub fn of(pid: u32) -> Option<Process> {
        let stat = stat(pid).filter(|stat| !matches!(stat.state, 'Z' | 'X'))?;
        Some(Process { pid, started: stat.starttime })
    }

    /// A child that has not been reaped, with a descriptor that becomes readable when it exits. It may have exited
    /// already, because its pid is not reused until it is reaped.
    ///
    /// It needs `pidfd_open`.
    pub fn child(pid: u32) -> Option<(Process, OwnedFd)> {
        Process::unreaped(pid).zip(handle::open_pidfd(pid).ok())
    }

    /// The process that has this pid, even if it is a zombie.
    pub fn unreaped(pid: u32) -> Option<Process> {
        Some(Process { pid, started: stat(pid)?.starttime })
    }

    fn raw_pid(self) -> Option<Pid> {
        Pid::from_raw(i32::try_from(self.pid).ok()?)
    }

    /// Whether this process still runs. A zombie does not, and a later process with the same pid does not count.
    pub fn is_alive(self) -> bool {
        Process::of(self.pid) == Some(self)
    }

    /// The time since the process started.
    pub fn age(self) -> Option<Duration> {
        let uptime = Uptime::from_file("/proc/uptime").ok()?.uptime;
        let started = self.started as f64 / TICKS_PER_SECOND;
        Duration::try_from_secs_f64((uptime - started).max(0.0)).ok()
    }

    /// A descriptor that becomes readable when the process exits. `None` if it has exited already, or if the kernel
    /// lacks `pidfd_open`.
    pub fn watch(self) -> Option<OwnedFd> {
        let fd = handle::open_pidfd(self.pid).ok()?;
        // The check follows the open, because the pid could be reused between an earlier check and the open.
        self.is_alive().then_some(fd)
    }

    /// Signals this process, and never another one that has reused its pid.
    pub fn signal(self, signal: Signal) {
        handle::signal(self, signal);
    }

    /// Signals the process group that this process leads or has led. Unlike [`Process::signal`], it does not check the
    /// start time.
    pub fn signal_group(self, signal: Signal) {
        if let Some(group) = self.raw_pid() {
            let _ = kill_process_group(group, signal);
        }
    }

    /// Waits for the process to exit. Returns false after the timeout.
    pub fn wait_dead(self, timeout: Duration) -> bool {
        let deadline = Instant::now() + timeout;
        while self.is_alive() {
            if Instant::now() >= deadline {
                return false;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        true
    }
}

/// `PID START_TIME`, as lock files have it.
impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.pid, self.started)
    }
}

impl FromStr for Process {
    type Err = ();

    fn from_str(text: &str) -> Result<Process, ()> {
        let (pid, started) = text.trim().split_once(' ').ok_or(())?;
        Ok(Process { pid: pid.parse().map_err(|_| ())?, started: started.parse().map_err(|_| ())? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn a_process_is_identified_by_pid_and_start_time() {
        let current = Process::current();
        assert!(current.is_alive() && ExitWatch::of(current).is_some());
        let same_pid = Process { started: current.started + 1, ..current };
        assert!(!same_pid.is_alive() && ExitWatch::of(same_pid).is_none());
    }

    #[test]
    fn the_text_form_has_both_pid_and_start_time() {
        let current = Process::current();
        assert_eq!(current.to_string().parse(), Ok(current));
        assert!("12".parse::<Process>().is_err());
    }

    #[test]
    fn the_test_process_is_recent_and_no_older_than_init() {
        let age = Process::current().age().unwrap();
        assert!(age < Duration::from_secs(3600));
        assert!(Process::of(1).unwrap().age().unwrap() >= age);
    }

    #[test]
    fn another_process_with_the_same_pid_is_not_killed() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let process = Process::of(child.id()).unwrap();
        Process { started: process.started + 1, ..process }.signal(Signal::KILL);
        assert!(process.is_alive());
        process.signal(Signal::KILL);
        assert!(process.wait_dead(Duration::from_secs(5)));
        child.wait().unwrap();
    }
}

//! The file by which `stop` finds the background sender of an address.
//!
//! It holds the sender's pid and start time, which together identify a process even if pids are reused. The sender
//! keeps it locked, so that a repeated `start` leaves only one sender running.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

// Fields of /proc/PID/stat, as proc(5) numbers them.
const FIELD_AFTER_NAME: usize = 3;
const FIELD_START_TIME: usize = 22;

pub fn path(tmp_dir: &Path, ip: IpAddr, nic: &str) -> PathBuf {
    tmp_dir.join(format!("rhapsody-announce-{ip}-{nic}"))
}

/// Locks the file and writes this process into it. Returns `None` if another sender holds the lock.
pub fn claim(path: &Path) -> io::Result<Option<File>> {
    // Mode 0600, because any user who can read the file could lock it.
    let mut file = OpenOptions::new().create(true).truncate(false).write(true).mode(0o600).open(path)?;
    if flock(&file, FlockOperation::NonBlockingLockExclusive).is_err() {
        return Ok(None);
    }
    let pid = rustix::process::getpid();
    let started = start_time(pid).ok_or_else(|| io::Error::other("no start time in /proc"))?;
    file.set_len(0)?;
    writeln!(file, "{} {started}", pid.as_raw_nonzero())?;
    Ok(Some(file))
}

/// Kills the sender that the file names, and removes the file. The sender sends nothing once the signal is pending. Its
/// exit is not awaited, because that includes the slow close of a packet socket.
pub fn kill_sender(path: &Path) {
    let Ok(text) = fs::read_to_string(path) else {
        return;
    };
    let mut words = text.split_ascii_whitespace();
    let (Some(pid), Some(started)) = (words.next(), words.next()) else {
        return;
    };
    if let Some(pid) = pid.parse().ok().and_then(Pid::from_raw)
        && let Ok(process) = pidfd_open(pid, PidfdFlags::empty())
        // Checked after opening the pidfd, so that the signal cannot reach a process that has reused the pid.
        && start_time(pid).as_deref() == Some(started)
    {
        let _ = pidfd_send_signal(&process, Signal::KILL);
    }
    let _ = fs::remove_file(path);
}

fn start_time(pid: Pid) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero())).ok()?;
    // The process's name is in parentheses, and may itself contain spaces and parentheses.
    let (_, after_name) = stat.rsplit_once(')')?;
    after_name.split_ascii_whitespace().nth(FIELD_START_TIME - FIELD_AFTER_NAME).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stale_pid_file_kills_no_process() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("x");
        // Our own pid with a wrong start time: if the start time were not checked, this test would be killed.
        fs::write(&path, format!("{} 1", std::process::id())).unwrap();
        kill_sender(&path);
        assert!(!path.exists());
        // A missing file is ignored.
        kill_sender(&path);
    }
}

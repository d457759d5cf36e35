//! The file by which `stop` finds the background sender of an address.
//!
//! It holds the sender's pid and start time, which together identify a process even if pids are reused. The sender
//! keeps it locked, so that a repeated `start` leaves only one sender running.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use rhapsody_host::Process;
use rustix::fs::{FlockOperation, flock};
use rustix::process::Signal;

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
    let process =
        Process::of(std::process::id()).ok_or_else(|| io::Error::other("no start time in /proc"))?;
    file.set_len(0)?;
    writeln!(file, "{process}")?;
    Ok(Some(file))
}

/// Kills the sender that the file names, and removes the file. The sender sends nothing once the signal is pending. Its
/// exit is not awaited, because that includes the slow close of a packet socket.
///
/// Does nothing if the file is missing or names no process, as when the sender has not written it yet.
pub fn kill_sender(path: &Path) {
    let Ok(text) = fs::read_to_string(path) else {
        return;
    };
    let Ok(sender) = text.parse::<Process>() else {
        return;
    };
    sender.signal(Signal::KILL);
    // A file that stays behind is harmless, because the next sender overwrites it.
    let _ = fs::remove_file(path);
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

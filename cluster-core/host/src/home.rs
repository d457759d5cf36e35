//! The files in a user's home directory, which may be on a server that hangs, and may belong to the caller of sudo.

use crate::ExitWatch;
use rustix::fs::{CWD, FileType, Mode, OFlags, ResolveFlags, fstat, openat2};
use rustix::io::Errno;
use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{set_thread_res_gid, set_thread_res_uid};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The header in which the CLI tells the local pcsd the [`sudo_user`].
pub const SUDO_HEADER: &str = "rhapsody-sudo-user";
/// It leaves an automounter time for its mount.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Fails if reading these files would hang. A missing file is no error.
///
/// A child tries them, because a process cannot exit while one of its threads hangs in the kernel.
pub fn check_answers(files: &[&Path]) -> io::Result<()> {
    if files.iter().all(|file| is_local_or_absent(file)) { Ok(()) } else { check_within(files, TIMEOUT) }
}

/// Whether the kernel knows, without asking a disk or a server, that the root file system has a regular file or nothing
/// there. That saves most commands the time for the child. It is false before Linux 5.12.
fn is_local_or_absent(file: &Path) -> bool {
    let resolve = ResolveFlags::NO_XDEV | ResolveFlags::CACHED;
    file.is_absolute()
        && match openat2(CWD, file, OFlags::PATH | OFlags::CLOEXEC, Mode::empty(), resolve) {
            Ok(opened) => fstat(opened).is_ok_and(|it| FileType::from_raw_mode(it.st_mode).is_file()),
            Err(error) => error == Errno::NOENT,
        }
}

fn check_within(files: &[&Path], timeout: Duration) -> io::Result<()> {
    // No search of PATH, which may have a directory in that home.
    let mut cat = Command::new("/bin/cat");
    cat.arg("--").args(files).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // Without the child, the caller simply reads.
    let Ok(mut child) = cat.spawn() else { return Ok(()) };
    if ExitWatch::of_child(child.id()).is_ok_and(|watch| !watch.wait(Some(timeout))) {
        let _ = child.kill();
        let text = format!("its directory has not answered within {} s", timeout.as_secs());
        return Err(io::Error::new(io::ErrorKind::TimedOut, text));
    }
    let _ = child.wait();
    Ok(())
}

/// The name of the user who has run this program through sudo.
pub fn sudo_user() -> Option<String> {
    std::env::var("SUDO_USER").ok().filter(|name| geteuid().is_root() && is_sudo_user(name))
}

/// Whether this could be the name of an account other than root.
pub fn is_sudo_user(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-@\\$ ".contains(c);
    (1..=64).contains(&name.len()) && name != "root" && name.chars().all(is_plain)
}

/// Runs `write`, which creates `file` and its directories. `sudo -E` leaves root in its caller's home, and files of root
/// there would make that user's own commands fail. So below a directory of that user, it runs with that user's ids.
pub fn write_as_owner(file: &Path, write: impl FnOnce() -> io::Result<()> + Send) -> io::Result<()> {
    let caller = std::env::var("SUDO_UID").ok().and_then(|uid| uid.parse::<u32>().ok());
    let directory = file.ancestors().skip(1).find_map(|directory| directory.metadata().ok());
    let Some(owner) = directory.filter(|it| geteuid().is_root() && it.uid() != 0 && Some(it.uid()) == caller)
    else {
        return write();
    };
    // Linux keeps the ids for each thread.
    std::thread::scope(|scope| {
        let as_owner = || {
            set_thread_res_gid(None, Gid::from_raw(owner.gid()), None)?;
            set_thread_res_uid(None, Uid::from_raw(owner.uid()), None)?;
            write()
        };
        let thread = std::thread::Builder::new().spawn_scoped(scope, as_owner)?;
        thread.join().unwrap_or_else(|_| Err(io::Error::other("its thread has failed")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_hangs_is_an_error() {
        let home = tempfile::tempdir().unwrap();
        let [absent, fifo] = ["absent", "fifo"].map(|name| home.path().join(name));
        rustix::fs::mkfifoat(rustix::fs::CWD, &fifo, rustix::fs::Mode::RWXU).unwrap();
        assert!(check_within(&[&absent], Duration::from_secs(600)).is_ok());
        let error = check_within(&[&absent, &fifo], Duration::from_millis(50)).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        // Only the child can tell for such a file, and for one on another file system.
        assert!(!is_local_or_absent(&fifo) && !is_local_or_absent(Path::new("/proc/self/status")));
    }

    #[test]
    fn only_a_plain_name_counts_as_the_caller_of_sudo() {
        let names = ["ann", "CORP\\ann", "root", "", "ann, which failed", "a\nb"];
        assert_eq!(names.map(is_sudo_user), [true, true, false, false, false, false]);
    }
}

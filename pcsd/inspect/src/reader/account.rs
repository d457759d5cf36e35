//! Reads the end of a file with the rights of another account, because a service may have put anything in a log's place.

use crate::files;
use rustix::fs::{Mode, OFlags, open, openat};
use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path};

/// The group of an account whose own is not known.
const NO_GROUP: u32 = 65534;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct Account {
    pub uid: u32,
    pub gid: u32,
    pub groups: Vec<u32>,
}

pub struct Tail {
    /// It begins with a whole line.
    pub bytes: Vec<u8>,
    pub modified_s: i64,
}

impl Account {
    pub fn without_groups(uid: u32) -> Account {
        Account { uid, gid: if uid == 0 { 0 } else { NO_GROUP }, groups: Vec::new() }
    }

    /// The ids with which the process opens files.
    pub fn of_process(pid: u32) -> Option<Account> {
        let status = files::text(format!("/proc/{pid}/status"));
        let ids = |key: &str| -> Option<Vec<u32>> {
            let line = status.lines().find_map(|line| line.strip_prefix(key))?;
            line.split_whitespace().map(|id| id.parse().ok()).collect()
        };
        Some(Account { uid: *ids("Uid:")?.last()?, gid: *ids("Gid:")?.last()?, groups: ids("Groups:")? })
    }

    /// Reads on a thread of its own, because Linux keeps the ids for each thread.
    pub fn tail(&self, path: &Path, bytes_max: u64) -> io::Result<Tail> {
        std::thread::scope(|scope| {
            let read = || self.assume().and_then(|()| tail(path, bytes_max));
            let thread = std::thread::Builder::new().spawn_scoped(scope, read)?;
            thread.join().unwrap_or_else(|_| Err(io::Error::other("its thread has failed")))
        })
    }

    /// Only the effective ids change. With the real one, that account could send signals to this process.
    fn assume(&self) -> io::Result<()> {
        // The highest number means "leave unchanged" to the kernel.
        if [self.uid, self.gid].iter().chain(&self.groups).any(|id| *id == u32::MAX) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        if geteuid().as_raw() == self.uid {
            return Ok(());
        }
        set_thread_groups(&Vec::from_iter(self.groups.iter().copied().map(Gid::from_raw)))?;
        set_thread_res_gid(None, Gid::from_raw(self.gid), None)?;
        Ok(set_thread_res_uid(None, Uid::from_raw(self.uid), None)?)
    }
}

fn tail(path: &Path, bytes_max: u64) -> io::Result<Tail> {
    let mut file = open_regular(path)?;
    let metadata = file.metadata()?;
    let start = metadata.len().saturating_sub(bytes_max);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(bytes_max).read_to_end(&mut bytes)?;
    if start > 0 {
        // A part of a line may have the end of a secret, without the name by which it is masked.
        bytes.drain(..bytes.iter().position(|byte| *byte == b'\n').map_or(bytes.len(), |end| end + 1));
    }
    Ok(Tail { bytes, modified_s: metadata.mtime() })
}

/// Follows no link. `O_PATH` opens nothing, so a FIFO or a device is refused before it can notice.
fn open_regular(path: &Path) -> io::Result<File> {
    let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let mut place = File::from(open("/", flags, Mode::empty())?);
    for component in path.components().filter(|component| *component != Component::RootDir) {
        let Component::Normal(name) = component else {
            return Err(io::Error::other("its path is not plain"));
        };
        place = openat(&place, name, flags, Mode::empty())?.into();
        if place.metadata()?.is_symlink() {
            return Err(io::Error::other("its path has a symbolic link"));
        }
    }
    if !place.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    // Without NONBLOCK, the holder of a lease could delay this.
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    Ok(open(format!("/proc/self/fd/{}", place.as_raw_fd()), flags, Mode::empty())?.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::{PermissionsExt, symlink};

    #[test]
    fn only_a_regular_file_without_a_link_on_its_way_is_read() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        std::fs::write(root.join("log"), "first line\nlast\n").unwrap();
        symlink("log", root.join("link")).unwrap();
        symlink(".", root.join("here")).unwrap();
        rustix::fs::mkfifoat(rustix::fs::CWD, root.join("fifo"), Mode::RWXU).unwrap();
        let own = Account::of_process(std::process::id()).unwrap();
        assert_eq!(own.tail(&root.join("log"), 8).unwrap().bytes, b"last\n");
        for name in ["link", "here/log", "fifo", "here/../log", "absent"] {
            assert!(own.tail(&root.join(name), 99).is_err(), "{name}");
        }
    }

    #[test]
    fn a_file_is_read_only_if_the_account_may_read_it() {
        let directory = tempfile::tempdir_in("/tmp").unwrap();
        let path = directory.path().canonicalize().unwrap().join("log");
        std::fs::write(&path, "text\n").unwrap();
        let allow =
            |path: &Path, mode| std::fs::set_permissions(path, PermissionsExt::from_mode(mode)).unwrap();
        allow(directory.path(), 0o755);
        let (stranger, before) = (Account::without_groups(54321), geteuid());
        allow(&path, 0o640);
        assert_eq!(stranger.tail(&path, 99).err().unwrap().kind(), io::ErrorKind::PermissionDenied);
        allow(&path, 0o644);
        // Only root can act as another account.
        assert_eq!((stranger.tail(&path, 99).is_ok(), geteuid()), (before.is_root(), before));
    }
}

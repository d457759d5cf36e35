//! Finds out whether files have changed, without opening them.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Files count as changed after this time anyway, because a failing disk changes none of their times.
const AGE_MAX: Duration = Duration::from_secs(300);

/// The device, inode, length and change time. Unlike the modification time, no program can set that back.
type Stamp = (u64, u64, u64, i64, i64);

pub fn stamp(path: &Path) -> Option<Stamp> {
    path.metadata().ok().map(|file| (file.dev(), file.ino(), file.len(), file.ctime(), file.ctime_nsec()))
}

#[derive(Default)]
pub struct Stamps {
    files: Vec<(PathBuf, Option<Stamp>)>,
    /// When two looks in a row last found the same stamps. One is not enough, because file times are coarse.
    confirmed_at: Option<Instant>,
}

impl Stamps {
    /// Whether the caller must read the files again. `list` names them, with the directories in which more may appear.
    pub fn have_changed(&mut self, list: impl FnOnce() -> Vec<PathBuf>) -> bool {
        let is_confirmed = self.confirmed_at.is_some_and(|at| at.elapsed() < AGE_MAX);
        if is_confirmed && self.files.iter().all(|(path, old)| stamp(path) == *old) {
            return false;
        }
        let files: Vec<_> = list().into_iter().map(|path| (path.clone(), stamp(&path))).collect();
        self.confirmed_at = (files == self.files).then(Instant::now);
        self.files = files;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_is_followed_by_two_readings() {
        let directory = tempfile::tempdir().unwrap();
        let (path, mut stamps) = (directory.path().join("file"), Stamps::default());
        let mut readings = || (0..5).filter(|_| stamps.have_changed(|| vec![path.clone()])).count();
        assert_eq!([readings(), readings()], [2, 0]);
        std::fs::write(&path, "old").unwrap();
        assert_eq!(readings(), 2);

        let modified = path.metadata().unwrap().modified().unwrap();
        std::thread::sleep(Duration::from_millis(30));
        std::fs::write(&path, "new").unwrap();
        std::fs::File::open(&path).unwrap().set_modified(modified).unwrap();
        assert_eq!(readings(), 2, "the length and the modification time are the same");
        std::fs::remove_file(&path).unwrap();
        assert_eq!(readings(), 2);
    }
}

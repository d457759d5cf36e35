//! Copies a program for tests that run it as another user, who may not be able to enter the checkout's directory.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// A copy of a program that every user can run. It is removed on drop.
pub struct PublicCopy {
    path: PathBuf,
    _directory: TempDir,
}

impl PublicCopy {
    /// Copies `program`, under the same file name, into a new directory below /tmp.
    pub fn of(program: &Path) -> PublicCopy {
        // Not TMPDIR, which may be private too.
        let directory = TempDir::new_in("/tmp").expect("/tmp is writable");
        fs::set_permissions(directory.path(), fs::Permissions::from_mode(0o755))
            .expect("the directory is ours");
        let copy = directory.path().join(program.file_name().expect("a program has a name"));
        // Copy in another process: a write descriptor of ours could leak into another test's fork, and exec would then
        // fail with ETXTBSY.
        let copied = Command::new("install").args(["-m", "755"]).args([program, &copy]).status();
        assert!(copied.is_ok_and(|status| status.success()), "cannot copy {}", program.display());
        PublicCopy { path: copy, _directory: directory }
    }

    /// The path of the copy.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

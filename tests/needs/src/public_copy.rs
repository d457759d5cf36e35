//! Copies a program for tests that run it as another user, who may not be able to enter the checkout's directory.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

/// A copy of a program that every user can run. It is removed on drop.
pub struct PublicCopy(PathBuf);

impl PublicCopy {
    pub fn of(program: &Path) -> PublicCopy {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let name =
            format!("rhapsody-public-{}-{}", std::process::id(), NUMBER.fetch_add(1, Ordering::Relaxed));
        // Not TMPDIR, which may be private too.
        let directory = Path::new("/tmp").join(name);
        fs::create_dir_all(&directory).expect("/tmp is writable");
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o755)).expect("the directory is ours");
        let copy = directory.join(program.file_name().expect("a program has a name"));
        // Copy in another process: a write descriptor of ours could leak into another test's fork, and exec would then
        // fail with ETXTBSY.
        let copied = Command::new("install").args(["-m", "755"]).args([program, &copy]).status();
        assert!(copied.is_ok_and(|status| status.success()), "cannot copy {}", program.display());
        PublicCopy(copy)
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for PublicCopy {
    fn drop(&mut self) {
        let _ = self.0.parent().map(fs::remove_dir_all);
    }
}

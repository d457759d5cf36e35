//! The name and the administrator of a host. A tree below `RHAPSODY_ROOT` can have its own, so that one user can run
//! several hosts on a machine.

use crate::Paths;
use std::os::unix::fs::MetadataExt;

impl Paths {
    /// The host's name: that in the tree's /etc/hostname below another root, and otherwise the kernel's.
    pub fn host_name(&self) -> String {
        let text = self.root().and_then(|_| std::fs::read_to_string(self.at("/etc/hostname")).ok());
        match text.as_deref().map(str::trim) {
            Some(name) if !name.is_empty() => name.to_owned(),
            _ => rustix::system::uname().nodename().to_string_lossy().into_owned(),
        }
    }

    /// Whether `uid` has the rights of root on this host. Below another root, so has the user who both owns that tree
    /// and runs this process, and who can therefore already read and replace every key and password in it.
    pub fn is_administrator(&self, uid: u32) -> bool {
        let owns_tree =
            || self.root().and_then(|root| root.metadata().ok()).is_some_and(|root| root.uid() == uid);
        uid == 0 || (uid == rustix::process::geteuid().as_raw() && owns_tree())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tree_has_the_kernels_name_unless_it_has_its_own() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        assert_eq!(paths.host_name(), Paths::default().host_name());
        crate::files::write_volatile(&paths.at("/etc/hostname"), b"n7\n", 0o644).unwrap();
        assert_eq!(paths.host_name(), "n7");
    }

    #[test]
    fn only_root_administers_a_real_host() {
        let own_uid = rustix::process::geteuid().as_raw();
        assert!(Paths::default().is_administrator(0));
        assert_eq!(Paths::default().is_administrator(own_uid), own_uid == 0);
        assert!(!Paths::default().is_administrator(own_uid + 1));
    }

    #[test]
    fn the_owner_of_a_tree_administers_only_the_programs_that_it_runs() {
        let root = tempfile::tempdir().unwrap();
        let (paths, own_uid) = (Paths::below(root.path()), rustix::process::geteuid().as_raw());
        assert!(paths.is_administrator(own_uid));
        // Only root can give the tree away. The other user is refused either way.
        let _ = std::os::unix::fs::chown(root.path(), Some(own_uid + 1), None);
        assert!(!paths.is_administrator(own_uid + 1));
    }
}

//! Our Debian packages, made of the programs that are built, for machines with a systemd.

use crate::{Cluster, bin_dir};
use std::path::Path;
use std::process::Command;

/// Where such a machine sees the folder of the programs that its lab was started from.
pub const LENT_PROGRAMS: &str = "/run/host/rhapsody";

/// The top of the source.
pub fn tree() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are in the tree")
}

impl Cluster {
    /// Builds the packages and gives them to all nodes, in /root/REVISION.
    pub fn give_packages(&self, revision: usize) {
        let folder = self.temp(&format!("deb-{revision}"));
        let built = Command::new(tree().join("packaging/deb"))
            .args([&bin_dir(), &folder])
            .env("DEB_REVISION", revision.to_string())
            .env("DEB_COMPRESSION", "none")
            .output()
            .expect("packaging/deb starts");
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        self.on_each(|node| {
            // A power cut of the lab loses nothing that was written, and nobody looks for a manual there.
            let quick = "echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/test; rm -f /var/lib/man-db/auto-update";
            self.ok(node, &format!("{quick}; mkdir -p /root/{revision}"));
            for package in std::fs::read_dir(&folder).expect("the folder of packages") {
                let package = package.expect("a package");
                let bytes = std::fs::read(package.path()).expect("a package is read");
                self.write(
                    node,
                    &format!("/root/{revision}/{}", package.file_name().to_string_lossy()),
                    bytes,
                );
            }
        });
        std::fs::remove_dir_all(folder).expect("the packages go");
    }

    /// Installs packages that were given, in place of the real stack where that is there.
    pub fn install(&self, node: &str, revision: usize) {
        // What they recommend would have to be fetched, and a lab reaches no mirror.
        let apt = "DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends";
        self.ok(node, &format!("{apt} /root/{revision}/*.deb"));
    }

    /// From one revision to another, up or down; the core of the node is a new process then.
    pub fn upgrade(&self, node: &str, revision: usize) {
        let core = || self.ok(node, "systemctl show -P MainPID rhapsody-core");
        let old = core();
        // What apt would call, without the seconds in which it reads its lists.
        let told = self.ok(node, &format!("dpkg --install /root/{revision}/*.deb 2>&1"));
        assert_ne!(core(), old, "the old program goes on:\n{told}");
    }

    /// Does the same for all nodes at once.
    pub fn on_each(&self, work: impl Fn(&str) + Sync) {
        std::thread::scope(|scope| {
            for node in self.nodes() {
                scope.spawn(|| work(node));
            }
        });
    }
}

//! Builds Debian packages from the programs under test, and installs them on systemd nodes.

use crate::{Cluster, bin_dir};
use std::path::Path;
use std::process::Command;

/// The path at which a systemd node sees the directory of the programs under test.
pub const LENT_PROGRAMS: &str = "/run/host/rhapsody";

/// A power cut in the lab loses no writes, and the tests need no index of manual pages.
const SPEED_UP_DPKG: &str =
    "echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/test; rm -f /var/lib/man-db/auto-update";

/// The root of the source tree.
pub fn tree() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are in the tree")
}

impl Cluster {
    /// Builds the packages with this Debian revision, and copies them to /root/REVISION on all nodes.
    pub fn give_packages(&self, revision: usize) {
        let directory = self.temp(&format!("deb-{revision}"));
        build_packages(&directory, revision);
        self.on_each(|node| self.copy_packages(node, &directory, revision));
        std::fs::remove_dir_all(directory).expect("the packages can be removed");
    }

    fn copy_packages(&self, node: &str, directory: &Path, revision: usize) {
        self.ok(node, &format!("{SPEED_UP_DPKG}; mkdir -p /root/{revision}"));
        for package in std::fs::read_dir(directory).expect("the directory of packages") {
            let package = package.expect("a package");
            let bytes = std::fs::read(package.path()).expect("a package is read");
            let path = format!("/root/{revision}/{}", package.file_name().to_string_lossy());
            self.write(node, &path, bytes);
        }
    }

    /// Installs the packages from `give_packages`. They replace Corosync and Pacemaker if those are installed.
    pub fn install(&self, node: &str, revision: usize) {
        // Recommended packages would have to be downloaded, and a lab reaches no mirror.
        let apt = "DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends";
        self.ok(node, &format!("{apt} /root/{revision}/*.deb"));
    }

    /// Upgrades or downgrades a node to `revision`, and asserts that its core was restarted.
    pub fn upgrade(&self, node: &str, revision: usize) {
        let core_pid = || self.ok(node, "systemctl show -P MainPID rhapsody-core");
        let old_pid = core_pid();
        // Call dpkg directly, because apt takes seconds to read its lists.
        let output = self.ok(node, &format!("dpkg --install /root/{revision}/*.deb 2>&1"));
        assert_ne!(core_pid(), old_pid, "the core was not restarted:\n{output}");
    }
}

fn build_packages(directory: &Path, revision: usize) {
    let output = Command::new(tree().join("packaging/deb"))
        .arg(bin_dir())
        .arg(directory)
        .env("DEB_REVISION", revision.to_string())
        .env("DEB_COMPRESSION", "none")
        .output()
        .expect("packaging/deb starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

//! The paths that a copy never touches, and the files that belong to one node.

use crate::app::App;
use crate::local::cluster_files;
use crate::replication::node_files::Target;
use rhapsody_inspect::files::{automounts, is_shared_file_system, mounts};
use rhapsody_inspect::masks::Masks;
use rhapsody_procedures::copy::{Content, Found, digest};
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

const OWN_STATE: &str = "the cluster's own state";
const OWN_DIRECTORIES: [&str; 10] = [
    "/etc/booth",
    "/etc/corosync",
    "/etc/pacemaker",
    "/etc/rhapsody",
    "/var/lib/corosync",
    "/var/lib/pacemaker",
    "/var/lib/pcsd",
    "/var/lib/rhapsody",
    "/var/lib/rhapsody-witness",
    "/var/log/rhapsody",
];
const RUNNING_SYSTEM: [&str; 4] = ["/dev", "/proc", "/run", "/sys"];
/// The beginnings of the paths that describe one machine. No letter may follow one that ends with a letter.
const OF_ONE_MACHINE: [&str; 18] = [
    "/etc/NetworkManager/system-connections/",
    "/etc/crypttab",
    "/etc/fstab",
    "/etc/group",
    "/etc/gshadow",
    "/etc/hostid",
    "/etc/hostname",
    "/etc/iscsi/initiatorname.iscsi",
    "/etc/lvm/lvmlocal.conf",
    "/etc/machine-id",
    "/etc/netplan/",
    "/etc/network/interfaces",
    "/etc/nvme/hostid",
    "/etc/nvme/hostnqn",
    "/etc/passwd",
    "/etc/shadow",
    "/etc/ssh/ssh_host_",
    "/etc/sysconfig/network-scripts/",
];

#[derive(Default)]
pub struct Forbidden {
    /// Each with what it is.
    paths: Vec<(PathBuf, &'static str)>,
    /// The device and inode of each of the cluster's directories, which a bind mount may show at another path.
    inodes: Vec<(u64, u64)>,
    mount_points: Vec<PathBuf>,
}

impl Forbidden {
    /// `managed` are the mount points and links of resources.
    pub fn of_node(app: &App, managed: &[String]) -> Forbidden {
        let (paths, mounts) = (&app.paths, mounts());
        let mut forbidden =
            Forbidden { mount_points: mounts.keys().map(PathBuf::from).collect(), ..Self::default() };
        let directories = OWN_DIRECTORIES.map(|directory| paths.at(directory));
        forbidden
            .inodes
            .extend(directories.iter().flat_map(|path| path.metadata()).map(|it| (it.dev(), it.ino())));
        for path in directories.into_iter().chain(paths.sbd()).chain([Target::CorosyncAuthkey.path(app)]) {
            forbidden.paths.extend(path.canonicalize().map(|real| (real, OWN_STATE)));
            forbidden.add(path, OWN_STATE);
        }
        for path in managed.iter().filter(|path| path.starts_with('/')).map(|path| paths.at(path)) {
            const MANAGED: &str = "storage that the cluster manages";
            // A mount may be named by a link. The link of a resource may lead to an ordinary file.
            let mounted = path.canonicalize().ok().filter(|real| forbidden.mount_points.contains(real));
            forbidden.paths.extend(mounted.map(|real| (real, MANAGED)));
            forbidden.add(path, MANAGED);
        }
        let shared =
            mounts.into_iter().filter(|(_, kind)| is_shared_file_system(kind)).map(|(point, _)| point);
        let others =
            shared.chain(automounts()).map(|point| (point.into(), "a shared file system or an automount"));
        forbidden.paths.extend(others);
        forbidden.paths.extend(RUNNING_SYSTEM.map(|path| (paths.at(path), "a part of the running system")));
        forbidden
    }

    /// Adds the path as it is written, and with the links of its directory resolved.
    fn add(&mut self, path: PathBuf, what: &'static str) {
        let resolved =
            path.parent().and_then(|parent| Some(parent.canonicalize().ok()?.join(path.file_name()?)));
        self.paths.extend(resolved.into_iter().chain([path]).map(|path| (path, what)));
    }

    /// What a path belongs to, if it is forbidden or inside such a path.
    pub fn covering(&self, path: &Path) -> Option<&'static str> {
        self.paths.iter().find(|(forbidden, _)| path.starts_with(forbidden)).map(|(_, what)| *what)
    }

    /// The end of a sentence about a path that is forbidden, is inside such a path, or holds one.
    pub fn objection(&self, path: &Path) -> Option<String> {
        if let Some(what) = self.covering(path) {
            return Some(format!("belongs to {what}, and is never copied"));
        }
        let (inner, what) = self.paths.iter().find(|(forbidden, _)| forbidden.starts_with(path))?;
        Some(format!("holds {}, which belongs to {what}, and is never copied", inner.display()))
    }

    pub fn is_own_directory(&self, metadata: &Metadata) -> bool {
        self.inodes.contains(&(metadata.dev(), metadata.ino()))
    }

    pub fn is_mount_point(&self, path: &Path) -> bool {
        self.mount_points.iter().any(|point| point == path)
    }
}

/// What sets this node apart in its files.
#[derive(Default)]
pub struct Identity {
    name: String,
    masks: Masks,
}

impl Identity {
    pub fn of_node(app: &App, moving_addresses: &[String]) -> Identity {
        let masks = Masks::new(cluster_files::node_names(app), moving_addresses);
        Identity { name: cluster_files::own_name(app), masks }
    }

    /// Adds what shows whether the file must differ between nodes.
    pub fn describe(&self, path: &str, bytes: &[u8], found: &mut Found) {
        let begins_with = |beginning: &str| {
            let rest = path.strip_prefix(beginning);
            rest.is_some_and(|rest| {
                !(beginning.ends_with(char::is_alphabetic) && rest.starts_with(char::is_alphabetic))
            })
        };
        if OF_ONE_MACHINE.into_iter().any(begins_with) {
            found.caveat = Some("describes one machine, and must differ between nodes".to_owned());
        }
        let is_text = matches!(found.version.content, Content::File(_)) && !bytes.contains(&0);
        if !is_text {
            return;
        }
        for (line, is_own) in self.masks.classify_lines(&String::from_utf8_lossy(bytes), &self.name) {
            let hash = u64::from_str_radix(&digest(line.as_bytes())[..12], 16).unwrap_or_default();
            found.lines.insert(hash);
            found.own_lines.extend(is_own.then_some(hash));
        }
    }
}

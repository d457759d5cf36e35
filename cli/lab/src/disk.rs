//! Creates and mounts the private files of a node without systemd.
//!
//! A node's /etc is an overlay on the host's. Its /var/lib is a directory on the node's disk that mirrors the host's
//! entries: files are copied and directories are bind-mounted. In both, the directories that a cluster writes to start
//! empty and are private to the node. The host therefore needs no mount point for a directory that it does not have.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_bind_recursive, mount_change};

use crate::devices;
use crate::overlay::{self, copy_owner_and_mode, copy_skeleton, make_dir};
use crate::paths::Dir;
use crate::state::State;

/// The directories in /etc that are private to each node and persist across boots.
pub const PRIVATE_ETC: &[&str] = &["corosync", "pacemaker", "rhapsody", "booth", "sysconfig"];
/// The same for /var/lib.
pub const PRIVATE_LIB: &[&str] =
    &["corosync", "heartbeat", "pacemaker", "pcsd", "pcs", "redis", "rhapsody", "booth"];

/// The depth to which /etc is copied, which is more than any real /etc has.
const ETC_DEPTH_MAX: u32 = 32;

/// Mounts all of a node's file systems. The node's init calls this in the node's mount namespace.
pub fn mount_all(dir: &Dir, state: &State, node: &str) -> Result<()> {
    mount_change("/", MountPropagationFlags::REC | MountPropagationFlags::PRIVATE)
        .context("cannot detach from the host's mounts")?;
    let disk = state.disks.join(node);
    prepare_etc(&disk, state)?;
    devices::share_host_devices(dir, state, node)?;
    populate_var_lib(&path_on_disk(&disk, "/var/lib"), &state.private)?;
    let log = path_on_disk(&disk, "/var/log");
    if !log.exists() {
        copy_skeleton(Path::new("/var/log"), &log)?;
        make_dir(&log.join("rhapsody"))?;
    }
    write_host_names(&path_on_disk(&disk, "/etc"), state, node)?;
    let run = prepare_run(dir, &disk)?;

    let extra_mounts: Vec<&PathBuf> = state.private.iter().filter(|p| !is_in_private_tree(p)).collect();
    for path in &extra_mounts {
        let node_path = path_on_disk(&disk, &path.to_string_lossy());
        if !node_path.exists() {
            copy_skeleton(path, &node_path)?;
        }
    }
    for host in ["/etc", "/var/lib", "/var/log"] {
        bind(&path_on_disk(&disk, host), Path::new(host))?;
    }
    for path in extra_mounts {
        // Under a replaced directory such as /var/log, the mount point may not exist yet.
        make_dir(path)?;
        bind(&path_on_disk(&disk, &path.to_string_lossy()), path)?;
    }
    bind(&run, Path::new("/run"))?;
    tmpfs(Path::new("/dev/shm"), c"mode=1777,size=256m")?;
    mount("proc", "/proc", "proc", MountFlags::empty(), None).context("cannot mount the node's /proc")?;
    devices::hide_sysrq()?;
    // Shows the node's interfaces under /sys/class/net. Some containers forbid it; agents that
    // read there would then see the host's.
    if let Err(e) = mount("sysfs", "/sys", "sysfs", MountFlags::empty(), None) {
        eprintln!("no /sys of its own: {e}");
    }
    Ok(())
}

/// Returns the directory on a node's disk that replaces the host's path `host`, such as `var-lib` for /var/lib.
fn path_on_disk(disk: &Path, host: &str) -> PathBuf {
    disk.join(host.trim_start_matches('/').replace('/', "-"))
}

/// Whether `path` is in /etc or directly in /var/lib, where it needs no mount of its own to be private.
fn is_in_private_tree(path: &Path) -> bool {
    path.starts_with("/etc") || path.parent() == Some(Path::new("/var/lib"))
}

/// Validates the directories given with `--private`, before anything is created.
pub fn check_private(directories: &[PathBuf]) -> Result<()> {
    for path in directories {
        if !path.is_absolute() || path.components().count() < 3 {
            anyhow::bail!(
                "{} is not a directory that can be private to a node; give one like /var/lib/pcsd",
                path.display()
            );
        }
        if !is_in_private_tree(path) && !path.is_dir() {
            anyhow::bail!("there is no directory {} on this machine", path.display());
        }
    }
    Ok(())
}

/// Prepares a node's /etc: the host's, with the cluster's directories emptied.
fn prepare_etc(disk: &Path, state: &State) -> Result<()> {
    let host_dir = Path::new("/etc");
    let node_path = path_on_disk(disk, "/etc");
    let is_first_boot = !node_path.exists();
    // Fall back to a slower copy if an overlay is not possible: an ordinary user cannot write to other users' files
    // through one, and some file systems, such as a container's, cannot hold one.
    let has_overlay = !state.rootless
        && overlay::mount_over(host_dir, &path_on_disk(disk, "/etc-layer"), &node_path).is_ok();
    if !is_first_boot {
        return Ok(());
    }
    if !has_overlay {
        make_dir(&node_path)?;
        overlay::copy(host_dir, &node_path, ETC_DEPTH_MAX, overlay::Entries::All);
    }
    for name in PRIVATE_ETC {
        copy_skeleton(&host_dir.join(name), &node_path.join(name))?;
    }
    for path in state.private.iter().filter_map(|p| p.strip_prefix(host_dir).ok()) {
        make_dir(&node_path.join(path))?;
    }
    // If Rhapsody is installed on the host, its PAM service would make pcsd ignore the node's own accounts.
    let _ = fs::remove_file(node_path.join("pam.d/rhapsody"));
    write_pcsd_settings(&node_path, state)
}

/// Writes the token timeout of `lab up` into a node's pcsd.toml, as the default for `cluster setup`.
pub fn write_pcsd_settings(etc: &Path, state: &State) -> Result<()> {
    let Some(ms) = state.token_ms else { return Ok(()) };
    replace(&etc.join("rhapsody/pcsd.toml"), &format!("[setup]\ntoken_ms = {ms}\n"))
}

/// Fills a node's /var/lib from the host's. Files are copied at the first boot. Directories are bind-mounted, except
/// for the private ones.
fn populate_var_lib(to: &Path, private: &[PathBuf]) -> Result<()> {
    let from = Path::new("/var/lib");
    let is_first_boot = !to.exists();
    let private_dirs: Vec<PathBuf> = PRIVATE_LIB
        .iter()
        .map(|name| from.join(name))
        .chain(private.iter().filter(|p| p.parent() == Some(from)).cloned())
        .collect();
    if is_first_boot {
        for host_dir in &private_dirs {
            copy_skeleton(host_dir, &to.join(host_dir.file_name().unwrap_or_default()))?;
        }
    }
    let entries = fs::read_dir(from).with_context(|| format!("cannot read {}", from.display()))?;
    for entry in entries.flatten() {
        let (host, node_path) = (entry.path(), to.join(entry.file_name()));
        let Ok(kind) = entry.file_type() else {
            continue;
        };
        if private_dirs.contains(&host) {
            continue;
        }
        if kind.is_dir() {
            make_dir(&node_path)?;
            bind(&host, &node_path)?;
        } else if is_first_boot && kind.is_symlink() {
            if let Ok(target) = fs::read_link(&host) {
                let _ = symlink(target, &node_path);
            }
        } else if is_first_boot && kind.is_file() {
            // Files that the user cannot read are skipped.
            if fs::copy(&host, &node_path).is_ok() {
                copy_owner_and_mode(&host, &node_path);
            }
        }
    }
    Ok(())
}

/// Sets the host name and writes /etc/hostname and /etc/hosts. Called at each boot.
pub fn write_host_names(etc: &Path, state: &State, node: &str) -> Result<()> {
    rustix::system::sethostname(node.as_bytes()).context("cannot set the host name")?;
    replace(&etc.join("hostname"), &format!("{node}\n"))?;
    let mut hosts = String::from("127.0.0.1 localhost\n::1 localhost\n");
    for (name, node) in &state.nodes {
        hosts += &format!("{} {name}\n", node.address);
    }
    replace(&etc.join("hosts"), &hosts)
}

/// Writes a file after removing the old one, which may be a symlink that points out of /etc.
pub fn replace(path: &Path, text: &str) -> Result<()> {
    let _ = fs::remove_file(path);
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}

/// Prepares the tmpfs for a node's /run. It is filled before it is mounted there, because that hides the lab's own
/// directory under the host's /run.
fn prepare_run(dir: &Dir, disk: &Path) -> Result<PathBuf> {
    let run = disk.join("run");
    make_dir(&run)?;
    tmpfs(&run, c"mode=755")?;
    for (name, mode) in [("lock", 0o1777), ("user", 0o755), ("resource-agents", 0o1755)] {
        make_dir_with_mode(&run.join(name), mode)?;
    }
    // Create the runtime directories of services with their owners, as the boot of a real machine would.
    for (name, lib, mode) in [("redis", "redis", 0o2755), ("crm", "pacemaker", 0o750)] {
        if let Ok(owner) = fs::metadata(Path::new("/var/lib").join(lib)) {
            make_dir_with_mode(&run.join(name), mode)?;
            let _ = chown(run.join(name), Some(owner.uid()), Some(owner.gid()));
        }
    }
    let shared = run.join("rhapsody-lab");
    make_dir(&shared)?;
    bind(&dir.shared(), &shared)?;
    Ok(run)
}

fn make_dir_with_mode(path: &Path, mode: u32) -> Result<()> {
    make_dir(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
        .with_context(|| format!("cannot set the mode of {}", path.display()))
}

pub fn bind(from: &Path, to: &Path) -> Result<()> {
    mount_bind_recursive(from, to)
        .map_err(io::Error::from)
        .with_context(|| format!("cannot mount {} on {}", from.display(), to.display()))
}

pub fn tmpfs(at: &Path, options: &std::ffi::CStr) -> Result<()> {
    mount("tmpfs", at, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, Some(options))
        .with_context(|| format!("cannot mount a tmpfs on {}", at.display()))
}

/// Removes the disks of a lab. Refuses while anything is mounted below them, because that could delete the host's files
/// through a bind mount.
pub fn remove(disks: &Path) -> Result<()> {
    if let Some(at) = overlay::mount_points()?.iter().find(|at| at.starts_with(disks)) {
        anyhow::bail!("{} is mounted, so {} is left alone", at.display(), disks.display());
    }
    match fs::remove_dir_all(disks) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => {
            Err(e).with_context(|| format!("cannot remove {}", disks.display()))
        }
        _ => Ok(()),
    }
}

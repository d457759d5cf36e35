//! A node's own files, and how they get where programs look for them.
//!
//! /etc of a node is the machine's under a layer of its own. /var/lib is a folder on the node's disk
//! in which the machine's entries are found again: files as copies, folders bound. In both, what a
//! cluster writes to begins empty and is the node's own. So a folder that the machine does not have
//! needs no mount point there.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_bind_recursive, mount_change};

use crate::devices;
use crate::overlay::{self, begin_empty, like, make_folder};
use crate::paths::Dir;
use crate::state::State;

/// Folders that each node has for itself, kept from one boot to the next.
pub const OWN_ETC: &[&str] = &["corosync", "pacemaker", "rhapsody", "booth", "sysconfig"];
pub const OWN_LIB: &[&str] =
    &["corosync", "heartbeat", "pacemaker", "pcsd", "pcs", "redis", "rhapsody", "booth"];

/// /etc has no folder deeper than that.
const ETC_DEEP: u32 = 32;

/// Mounts everything; called in the node's own mount namespace, by its init.
pub fn mount_all(dir: &Dir, state: &State, node: &str) -> Result<()> {
    mount_change("/", MountPropagationFlags::REC | MountPropagationFlags::PRIVATE)
        .context("cannot detach from the host's mounts")?;
    let disk = state.disks.join(node);
    etc(&disk, state)?;
    devices::share_with_machine(dir, state, node)?;
    state_folders(&disk_folder(&disk, "/var/lib"), &state.private)?;
    let log = disk_folder(&disk, "/var/log");
    if !log.exists() {
        begin_empty(Path::new("/var/log"), &log)?;
        make_folder(&log.join("rhapsody"))?;
    }
    names(&disk_folder(&disk, "/etc"), state, node)?;
    let run = run_folder(dir, &disk)?;

    let elsewhere: Vec<&PathBuf> = state.private.iter().filter(|p| !is_entry(p)).collect();
    for path in &elsewhere {
        let mine = disk_folder(&disk, &path.to_string_lossy());
        if !mine.exists() {
            begin_empty(path, &mine)?;
        }
    }
    for host in ["/etc", "/var/lib", "/var/log"] {
        bind(&disk_folder(&disk, host), Path::new(host))?;
    }
    for path in elsewhere {
        // Below /var/log and the like the folder is there only where the host's was copied.
        make_folder(path)?;
        bind(&disk_folder(&disk, &path.to_string_lossy()), path)?;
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

fn disk_folder(disk: &Path, host: &str) -> PathBuf {
    disk.join(host.trim_start_matches('/').replace('/', "-"))
}

/// Whether a folder lies in /etc or directly in /var/lib, which are the node's anyway.
fn is_entry(path: &Path) -> bool {
    path.starts_with("/etc") || path.parent() == Some(Path::new("/var/lib"))
}

/// Before anything is made: private folders that can be had.
pub fn check_private(folders: &[PathBuf]) -> Result<()> {
    for path in folders {
        if !path.is_absolute() || path.components().count() < 3 {
            anyhow::bail!(
                "{} is not a directory that can be private to a node; give one like /var/lib/pcsd",
                path.display()
            );
        }
        if !is_entry(path) && !path.is_dir() {
            anyhow::bail!("there is no directory {} on this machine", path.display());
        }
    }
    Ok(())
}

/// /etc as the machine has it, but for what a cluster writes there.
fn etc(disk: &Path, state: &State) -> Result<()> {
    let machine = Path::new("/etc");
    let mine = disk_folder(disk, "/etc");
    let first = !mine.exists();
    // An ordinary user may not write to files of others through an overlay, and not every disk can
    // hold one (that of a container cannot): a copy does the same, and takes longer.
    let laid =
        !state.rootless && overlay::mount_over(machine, &disk_folder(disk, "/etc-layer"), &mine).is_ok();
    if !first {
        return Ok(());
    }
    if !laid {
        make_folder(&mine)?;
        overlay::copy(machine, &mine, ETC_DEEP, true);
    }
    for name in OWN_ETC {
        begin_empty(&machine.join(name), &mine.join(name))?;
    }
    for path in state.private.iter().filter_map(|p| p.strip_prefix(machine).ok()) {
        make_folder(&mine.join(path))?;
    }
    // Where our package is installed: the nodes' users are their own, not the machine's.
    let _ = fs::remove_file(mine.join("pam.d/rhapsody"));
    settings(&mine, state)
}

/// What `lab up` was told about clusters that are set up in the nodes.
pub fn settings(etc: &Path, state: &State) -> Result<()> {
    let Some(ms) = state.token_ms else { return Ok(()) };
    replace(&etc.join("rhapsody/pcsd.toml"), &format!("[setup]\ntoken_ms = {ms}\n"))
}

/// Fills a node's /var/lib with what the machine's has: copies of files (once), and every folder
/// bound unless own or private.
fn state_folders(to: &Path, private: &[PathBuf]) -> Result<()> {
    let from = Path::new("/var/lib");
    let first = !to.exists();
    let own: Vec<PathBuf> = OWN_LIB
        .iter()
        .map(|name| from.join(name))
        .chain(private.iter().filter(|p| p.parent() == Some(from)).cloned())
        .collect();
    if first {
        for machine in &own {
            begin_empty(machine, &to.join(machine.file_name().unwrap_or_default()))?;
        }
    }
    let entries = fs::read_dir(from).with_context(|| format!("cannot read {}", from.display()))?;
    for entry in entries.flatten() {
        let (host, mine) = (entry.path(), to.join(entry.file_name()));
        let Ok(kind) = entry.file_type() else {
            continue;
        };
        if own.contains(&host) {
            continue;
        }
        if kind.is_dir() {
            make_folder(&mine)?;
            bind(&host, &mine)?;
        } else if first && kind.is_symlink() {
            if let Ok(target) = fs::read_link(&host) {
                let _ = symlink(target, &mine);
            }
        } else if first && kind.is_file() {
            // What an ordinary user may not read its nodes do not have.
            if fs::copy(&host, &mine).is_ok() {
                like(&host, &mine);
            }
        }
    }
    Ok(())
}

/// Host name and the addresses of all nodes, anew at each boot.
pub fn names(etc: &Path, state: &State, node: &str) -> Result<()> {
    rustix::system::sethostname(node.as_bytes()).context("cannot set the host name")?;
    replace(&etc.join("hostname"), &format!("{node}\n"))?;
    let mut hosts = String::from("127.0.0.1 localhost\n::1 localhost\n");
    for (name, node) in &state.nodes {
        hosts += &format!("{} {name}\n", node.address);
    }
    replace(&etc.join("hosts"), &hosts)
}

/// Also where the host's file is a symlink out of /etc.
pub fn replace(path: &Path, text: &str) -> Result<()> {
    let _ = fs::remove_file(path);
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}

/// A tmpfs for /run, filled before it is put there: the lab's own folder on the host lies below
/// /run, too.
fn run_folder(dir: &Dir, disk: &Path) -> Result<PathBuf> {
    let run = disk.join("run");
    make_folder(&run)?;
    tmpfs(&run, c"mode=755")?;
    for (name, mode) in [("lock", 0o1777), ("user", 0o755), ("resource-agents", 0o1755)] {
        folder(&run.join(name), mode)?;
    }
    // Services find their owner's folder there, as a boot of the real machine would have made it.
    for (name, lib, mode) in [("redis", "redis", 0o2755), ("crm", "pacemaker", 0o750)] {
        if let Ok(owner) = fs::metadata(Path::new("/var/lib").join(lib)) {
            folder(&run.join(name), mode)?;
            let _ = chown(run.join(name), Some(owner.uid()), Some(owner.gid()));
        }
    }
    let shared = run.join("rhapsody-lab");
    make_folder(&shared)?;
    bind(&dir.shared(), &shared)?;
    Ok(run)
}

fn folder(path: &Path, mode: u32) -> Result<()> {
    make_folder(path)?;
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

/// Removes the disks of a lab. Refuses while anything is mounted below: a bound folder of the host
/// must never be emptied through it.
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

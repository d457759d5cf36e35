//! The first process of a node with a systemd, until it is that systemd: cable, disk, kernel
//! interfaces.
//!
//! Its disk is the machine's root under a layer of the node's own, with nothing enabled that was
//! enabled on the machine. What containers get of the kernel it gets, too: its own processes, network,
//! control groups and boot id; clock, modules and settings of the machine are out of reach.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_change, mount_remount, unmount,
};
use rustix::process::pivot_root;
use rustix::thread::{CapabilitySet, remove_capability_from_bounding_set};

use crate::disk::{self, OWN_ETC, OWN_LIB, bind, replace, tmpfs};
use crate::install;
use crate::overlay::{self, begin_empty, make_folder};
use crate::paths::{self, Dir};
use crate::state::State;
use crate::{cgroup, devices, net, programs, unshare};
use rhapsody_host::Process;

const SYSTEMD: &str = "/lib/systemd/systemd";
/// The lab's folder for all nodes, where a node with a systemd sees it.
const SHARED: &str = "/run/host/rhapsody-lab";
/// Folders that may be mounts of their own on the machine.
const PARTS: [&str; 7] = ["usr", "usr/local", "var", "home", "opt", "srv", "root"];
/// Units that want to mount what the machine's kernel has once.
const MASKED: [&str; 5] = [
    "dev-hugepages.mount",
    "sys-kernel-debug.mount",
    "sys-kernel-tracing.mount",
    "sys-kernel-config.mount",
    "sys-fs-fuse-connections.mount",
];

/// Before anything is made: whether such nodes can be had here.
pub fn check() -> Result<()> {
    if !paths::is_root() {
        bail!("only root can have nodes with a systemd; without --systemd it works for all users");
    }
    if !Path::new(SYSTEMD).exists() {
        bail!("there is no {SYSTEMD} on this machine; install systemd, or leave --systemd out");
    }
    cgroup::of_lab("").map(drop)
}

/// Where systemd tells that a boot is over; the same file as the machine sees it.
pub fn notices(dir: &Dir, node: &str) -> PathBuf {
    dir.shared().join(format!("{node}.notices"))
}

/// Becomes the node's systemd.
pub fn become_init(dir: &Dir, state: &mut State, node: &str) -> Result<()> {
    // /proc is still the machine's, and so is the number by which tools find these namespaces.
    let link = fs::read_link("/proc/self").context("cannot read /proc/self")?;
    state.node_mut(node)?.init = Process::of(link.to_string_lossy().parse()?);
    net::wire(state, node)?;
    rustix::system::sethostname(node.as_bytes()).context("cannot set the host name")?;
    cgroup::enter(&state.name, node)?;
    unshare::own_cgroups()?;

    let log = File::options().append(true).create(true).open(dir.log(node))?;
    let first = make_root(dir, state, node)?;
    kernel_interfaces()?;
    if first && !state.bare {
        install::account().context("cannot make the account hacluster")?;
    }
    for capability in [CapabilitySet::SYS_TIME, CapabilitySet::SYS_MODULE] {
        remove_capability_from_bounding_set(capability)?;
    }
    println!("ready");
    std::io::stdout().flush()?;
    let error = Command::new(SYSTEMD)
        .arg("--unit=multi-user.target")
        .env_clear()
        .env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
        .env("container", "rhapsody-lab")
        .env("NOTIFY_SOCKET", format!("{SHARED}/{node}.notices"))
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .exec();
    Err(error).with_context(|| format!("cannot run {SYSTEMD}"))
}

/// Makes the node's disk the root of this process; whether it is new.
fn make_root(dir: &Dir, state: &State, node: &str) -> Result<bool> {
    mount_change("/", MountPropagationFlags::REC | MountPropagationFlags::PRIVATE)
        .context("cannot detach from the machine's mounts")?;
    let disk = state.disks.join(node);
    let root = disk.join("root");
    let first = !root.exists();
    overlay::mount_over(Path::new("/"), &disk.join("layer"), &root)?;
    let mounts = overlay::mount_points()?;
    for part in PARTS {
        let machine = Path::new("/").join(part);
        if mounts.contains(&machine) {
            let layer = disk.join(format!("layer-{}", part.replace('/', "-")));
            overlay::mount_over(&machine, &layer, &root.join(part))?;
        }
    }
    // The disks of all nodes lie in the machine's.
    let temporary = disk.join("var-tmp");
    open_folder(&temporary)?;
    bind(&temporary, &root.join("var/tmp"))?;
    for (name, options) in [("run", c"mode=755"), ("tmp", c"mode=1777"), ("dev", c"mode=755")] {
        make_folder(&root.join(name))?;
        tmpfs(&root.join(name), options)?;
    }
    devices::populate(dir, state, node, &root.join("dev"))?;
    for (machine, lent) in [
        (dir.shared().as_path(), SHARED),
        (programs::folder(&state.program).unwrap_or(Path::new("/usr/bin")), install::PROGRAMS),
    ] {
        let lent = root.join(lent.trim_start_matches('/'));
        make_folder(&lent)?;
        bind(machine, &lent)?;
        if lent.ends_with(install::PROGRAMS.trim_start_matches('/')) {
            mount_remount(&lent, MountFlags::BIND | MountFlags::RDONLY, "")?;
        }
    }
    symlink(SHARED, root.join("run/rhapsody-lab"))?;
    if first {
        settle(&root, state).context("cannot prepare the node's disk")?;
    }
    disk::names(&root.join("etc"), state, node)?;
    let outside = root.join("run/host/outside");
    make_folder(&outside)?;
    std::env::set_current_dir(&root)?;
    pivot_root(".", "run/host/outside").context("cannot change the root")?;
    std::env::set_current_dir("/")?;
    Ok(first)
}

/// What a disk that was copied from another machine's needs before its first boot.
fn settle(root: &Path, state: &State) -> Result<()> {
    for (folder, own) in [("/etc", OWN_ETC), ("/var/lib", OWN_LIB)] {
        for machine in own.iter().map(|name| Path::new(folder).join(name)) {
            begin_empty(&machine, &root.join(machine.strip_prefix("/")?))?;
        }
    }
    begin_empty(Path::new("/var/log"), &root.join("var/log"))?;
    make_folder(&root.join("var/log/rhapsody"))?;
    let etc = root.join("etc");
    let units = etc.join("systemd/system");
    for entry in fs::read_dir(&units).into_iter().flatten().flatten() {
        if entry.path().extension().is_some_and(|e| e == "wants" || e == "requires") {
            fs::remove_dir_all(entry.path())?;
        }
    }
    make_folder(&units)?;
    for unit in MASKED {
        let _ = fs::remove_file(units.join(unit));
        symlink("/dev/null", units.join(unit))?;
    }
    // Debian's packages ask it whether they may start services: in containers, no.
    let _ = fs::remove_file(root.join("usr/sbin/policy-rc.d"));
    replace(&etc.join("fstab"), "")?;
    replace(&etc.join("machine-id"), &format!("{}\n", random_id()?.replace('-', "")))?;
    disk::settings(&etc, state)?;
    if !state.bare {
        install::files(root, state)?;
    }
    Ok(())
}

fn random_id() -> Result<String> {
    let id = fs::read_to_string("/proc/sys/kernel/random/uuid").context("cannot get a random id")?;
    Ok(id.trim().to_owned())
}

/// In the new root.
fn kernel_interfaces() -> Result<()> {
    mount("proc", "/proc", "proc", MountFlags::empty(), None).context("cannot mount the node's /proc")?;
    let boot_id = Path::new("/run/host/boot_id");
    fs::write(boot_id, format!("{}\n", random_id()?))?;
    for path in ["/proc/sys", "/proc/sys/net"] {
        mount_bind(path, path).with_context(|| format!("cannot mount {path}"))?;
    }
    mount_bind(boot_id, "/proc/sys/kernel/random/boot_id").context("cannot give the boot an id")?;
    mount_remount("/proc/sys", MountFlags::BIND | MountFlags::RDONLY, "")
        .context("cannot protect the machine's settings")?;
    devices::hide_sysrq()?;
    mount("sysfs", "/sys", "sysfs", MountFlags::RDONLY, None).context("cannot mount the node's /sys")?;
    mount("cgroup2", "/sys/fs/cgroup", "cgroup2", MountFlags::empty(), None)
        .context("cannot mount the node's control groups")?;
    unmount("/run/host/outside", UnmountFlags::DETACH).context("cannot leave the machine's files")?;
    let _ = fs::remove_dir("/run/host/outside");
    Ok(())
}

fn open_folder(path: &Path) -> Result<()> {
    make_folder(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o1777))?;
    Ok(())
}

//! Prepares a systemd node's network, root file system and kernel interfaces, and then executes systemd as its PID 1.
//!
//! The root is an overlay on the host's, with the units that the host has enabled disabled. Like a container, the node
//! has its own processes, network, control groups and boot id, and cannot change the host's clock, modules or settings.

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

use crate::disk::{self, PRIVATE_ETC, PRIVATE_LIB, bind, replace, tmpfs};
use crate::install;
use crate::overlay::{self, copy_skeleton, make_dir};
use crate::paths::{self, Dir};
use crate::state::State;
use crate::{cgroup, devices, net, programs, unshare};
use rhapsody_host::Process;

const SYSTEMD: &str = "/lib/systemd/systemd";
/// The path of the lab's shared directory in a systemd node.
const SHARED: &str = "/run/host/rhapsody-lab";
/// Directories that may be separate mounts on the host, and then need their own overlays.
const SEPARATE_MOUNTS: [&str; 7] = ["usr", "usr/local", "var", "home", "opt", "srv", "root"];
/// Units that mount kernel file systems which are shared with the host.
const MASKED_UNITS: [&str; 5] = [
    "dev-hugepages.mount",
    "sys-kernel-debug.mount",
    "sys-kernel-tracing.mount",
    "sys-kernel-config.mount",
    "sys-fs-fuse-connections.mount",
];

/// Checks that this host and user can run systemd nodes, before anything is created.
pub fn check() -> Result<()> {
    if !paths::is_root() {
        bail!("only root can have nodes with a systemd; without --systemd it works for all users");
    }
    if !Path::new(SYSTEMD).exists() {
        bail!("there is no {SYSTEMD} on this machine; install systemd, or leave --systemd out");
    }
    cgroup::lab_group("").map(drop)
}

/// The host's path to the node's `NOTIFY_SOCKET`, on which systemd reports the end of its boot.
pub fn notify_socket(dir: &Dir, node: &str) -> PathBuf {
    dir.shared().join(format!("{node}.notices"))
}

/// Sets the node up and executes systemd. Returns only on failure.
pub fn become_init(dir: &Dir, state: &mut State, node: &str) -> Result<()> {
    // /proc is still the host's, so this yields the host's pid, by which tools enter these namespaces.
    let link = fs::read_link("/proc/self").context("cannot read /proc/self")?;
    state.node_mut(node)?.init = Process::of(link.to_string_lossy().parse()?);
    net::wire(state, node)?;
    rustix::system::sethostname(node.as_bytes()).context("cannot set the host name")?;
    cgroup::enter(&state.name, node)?;
    unshare::new_cgroup_namespace()?;

    let log = File::options().append(true).create(true).open(dir.log(node))?;
    let is_first_boot = make_root(dir, state, node)?;
    mount_kernel_interfaces()?;
    if is_first_boot && !state.bare {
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

/// Makes the node's disk the root of this process. Returns true at the node's first boot.
fn make_root(dir: &Dir, state: &State, node: &str) -> Result<bool> {
    mount_change("/", MountPropagationFlags::REC | MountPropagationFlags::PRIVATE)
        .context("cannot detach from the machine's mounts")?;
    let disk = state.disks.join(node);
    let root = disk.join("root");
    let is_first_boot = !root.exists();
    overlay::mount_over(Path::new("/"), &disk.join("layer"), &root)?;
    let mounts = overlay::mount_points()?;
    for mount_point in SEPARATE_MOUNTS {
        let host_dir = Path::new("/").join(mount_point);
        if mounts.contains(&host_dir) {
            let layer = disk.join(format!("layer-{}", mount_point.replace('/', "-")));
            overlay::mount_over(&host_dir, &layer, &root.join(mount_point))?;
        }
    }
    // The host's /var/tmp holds the disks of all nodes, so hide it.
    let temporary = disk.join("var-tmp");
    make_world_writable_dir(&temporary)?;
    bind(&temporary, &root.join("var/tmp"))?;
    for (name, options) in [("run", c"mode=755"), ("tmp", c"mode=1777"), ("dev", c"mode=755")] {
        make_dir(&root.join(name))?;
        tmpfs(&root.join(name), options)?;
    }
    devices::populate(dir, state, node, &root.join("dev"))?;
    for (host_dir, target) in [
        (dir.shared().as_path(), SHARED),
        (programs::directory(&state.program).unwrap_or(Path::new("/usr/bin")), install::PROGRAMS),
    ] {
        let target = root.join(target.trim_start_matches('/'));
        make_dir(&target)?;
        bind(host_dir, &target)?;
        if target.ends_with(install::PROGRAMS.trim_start_matches('/')) {
            mount_remount(&target, MountFlags::BIND | MountFlags::RDONLY, "")?;
        }
    }
    symlink(SHARED, root.join("run/rhapsody-lab"))?;
    if is_first_boot {
        prepare_first_boot(&root, state).context("cannot prepare the node's disk")?;
    }
    disk::write_host_names(&root.join("etc"), state, node)?;
    let old_root = root.join("run/host/outside");
    make_dir(&old_root)?;
    std::env::set_current_dir(&root)?;
    pivot_root(".", "run/host/outside").context("cannot change the root")?;
    std::env::set_current_dir("/")?;
    Ok(is_first_boot)
}

/// Prepares a root file system for its first boot, by removing the host's state and identity.
fn prepare_first_boot(root: &Path, state: &State) -> Result<()> {
    for (directory, names) in [("/etc", PRIVATE_ETC), ("/var/lib", PRIVATE_LIB)] {
        for host_dir in names.iter().map(|name| Path::new(directory).join(name)) {
            copy_skeleton(&host_dir, &root.join(host_dir.strip_prefix("/")?))?;
        }
    }
    copy_skeleton(Path::new("/var/log"), &root.join("var/log"))?;
    make_dir(&root.join("var/log/rhapsody"))?;
    let etc = root.join("etc");
    let units = etc.join("systemd/system");
    for entry in fs::read_dir(&units).into_iter().flatten().flatten() {
        if entry.path().extension().is_some_and(|e| e == "wants" || e == "requires") {
            fs::remove_dir_all(entry.path())?;
        }
    }
    make_dir(&units)?;
    for unit in MASKED_UNITS {
        let _ = fs::remove_file(units.join(unit));
        symlink("/dev/null", units.join(unit))?;
    }
    // In containers, this script keeps Debian's packages from starting services.
    let _ = fs::remove_file(root.join("usr/sbin/policy-rc.d"));
    replace(&etc.join("fstab"), "")?;
    replace(&etc.join("machine-id"), &format!("{}\n", random_id()?.replace('-', "")))?;
    disk::write_pcsd_settings(&etc, state)?;
    if !state.bare {
        install::files(root, state)?;
    }
    Ok(())
}

fn random_id() -> Result<String> {
    let id = fs::read_to_string("/proc/sys/kernel/random/uuid").context("cannot get a random id")?;
    Ok(id.trim().to_owned())
}

/// Mounts /proc, /sys and the control groups in the new root, and detaches the old root.
fn mount_kernel_interfaces() -> Result<()> {
    mount("proc", "/proc", "proc", MountFlags::empty(), None).context("cannot mount the node's /proc")?;
    let boot_id = Path::new("/run/host/boot_id");
    fs::write(boot_id, format!("{}\n", random_id()?))?;
    // Separate mounts let /proc/sys become read-only, while the node's own network settings stay writable.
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

fn make_world_writable_dir(path: &Path) -> Result<()> {
    make_dir(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o1777))?;
    Ok(())
}

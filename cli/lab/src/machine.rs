//! `__machine`: the parent of a systemd node's PID 1. It sees how that process ends, and starts the node again after a
//! reboot, but not after a power-off or a power cut.

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, PidfdFlags, Signal, WaitOptions, pidfd_open, waitpid};

use crate::paths::Dir;
use crate::process;
use crate::state::{BRIDGE, State, lock};
use crate::unshare::Kind;
use crate::{cgroup, net, power, systemd};
use rhapsody_host::Process;

/// A boot that takes longer than this is treated as hung.
const BOOT_TIMEOUT: Duration = Duration::from_secs(60);
/// How often to check whether the node is shutting down.
const POLL_INTERVAL: Timespec = Timespec { tv_sec: 0, tv_nsec: 300_000_000 };

/// The size of the buffer for one `sd_notify` message.
const NOTIFICATION_BYTES_MAX: usize = 4096;
/// The name of systemd-shutdown, as the kernel truncates it.
const SHUTDOWN_PROCESS: &str = "systemd-shutdow";

/// The marker file that exists once the node's systemd has finished booting.
fn booted_marker(dir: &Dir, node: &str) -> PathBuf {
    dir.path().join(format!("{node}.booted"))
}

/// Waits until a node's boot is over.
pub fn wait_booted(dir: &Dir, node: &str) -> Result<()> {
    let init = State::load(dir)?.holder(node)?;
    let deadline = Instant::now() + BOOT_TIMEOUT;
    while !booted_marker(dir, node).exists() {
        if !init.is_alive() {
            anyhow::bail!("node {node} went off while it booted; see {}", dir.log(node).display());
        }
        if Instant::now() >= deadline {
            anyhow::bail!(
                "node {node} still boots after {} s; `systemctl list-jobs` in there says what it waits for",
                BOOT_TIMEOUT.as_secs()
            );
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    Ok(())
}

/// Boots the node, and boots it again after each reboot, until it is powered off.
pub fn run(dir: &Dir, node: &str) -> Result<()> {
    let _ = rustix::process::setsid();
    // `__spawn` exits after creating the namespaces. As a subreaper, this process then inherits the node's PID 1.
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
    let socket_path = systemd::notify_socket(dir, node);
    let _ = fs::remove_file(&socket_path);
    let socket = UnixDatagram::bind(&socket_path)
        .with_context(|| format!("cannot listen on {}", socket_path.display()))?;
    socket.set_nonblocking(true)?;
    let mut previous_init = None;
    while let Some(init) = switch_on(dir, node, previous_init)? {
        println!("ready"); // the caller reads this only after the first boot
        if watch(dir, node, init, &socket)? != Some(Signal::HUP.as_raw()) {
            return switch_off(dir, node, init);
        }
        previous_init = Some(init);
    }
    Ok(())
}

/// Boots the node. For a reboot, `previous_init` is its last PID 1, and nothing is done if the node's power has been
/// cut or switched since.
fn switch_on(dir: &Dir, node: &str, previous_init: Option<Process>) -> Result<Option<Process>> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    if previous_init.is_some() && state.node(node)?.init != previous_init {
        return Ok(None);
    }
    let _ = fs::remove_file(booted_marker(dir, node));
    cgroup::destroy(&cgroup::lab_group(&state.name)?.join(node))?;
    state.holder(BRIDGE)?;
    let init = power::spawn(dir, &state, Kind::Node, node)?;
    let entry = state.node_mut(node)?;
    entry.init = Some(init);
    entry.watchdog_expired = false;
    entry.paused = false;
    state.save(dir)?;
    Ok(Some(init))
}

/// Waits until PID 1 ends, and returns its terminating signal. The kernel reports a reboot as `SIGHUP`.
fn watch(dir: &Dir, node: &str, init: Process, socket: &UnixDatagram) -> Result<Option<i32>> {
    let pid = Pid::from_raw(i32::try_from(init.pid)?).context("no pid")?;
    let pidfd = pidfd_open(pid, PidfdFlags::empty())?;
    loop {
        let mut fds = [PollFd::new(&pidfd, PollFlags::IN), PollFd::new(socket, PollFlags::IN)];
        if process::is_called(init, SHUTDOWN_PROCESS) {
            // systemd-shutdown stops all processes before it kills them, and `nsenter` stops along with its child.
            process::visitors(init).into_iter().for_each(|nsenter| nsenter.signal(Signal::CONT));
        }
        match poll(&mut fds, Some(&POLL_INTERVAL)) {
            Err(rustix::io::Errno::INTR) => continue,
            result => result?,
        };
        let has_exited = !fds[0].revents().is_empty();
        let mut notice = [0; NOTIFICATION_BYTES_MAX];
        while let Ok(length) = socket.recv(&mut notice) {
            if String::from_utf8_lossy(&notice[..length]).lines().any(|line| line == "READY=1") {
                fs::write(booted_marker(dir, node), "")?;
            }
        }
        if has_exited {
            let status = waitpid(Some(pid), WaitOptions::empty())?;
            return Ok(status.and_then(|(_, status)| status.terminating_signal()));
        }
    }
}

/// Records that the node is off, unless it has already been booted again.
fn switch_off(dir: &Dir, node: &str, init: Process) -> Result<()> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    if state.node(node)?.init == Some(init) {
        net::unplug(&state, node);
        state.node_mut(node)?.init = None;
        state.save(dir)?;
    }
    Ok(())
}

//! `__machine`: the mainboard of a node with a systemd. It is the parent of the node's first process,
//! so it sees how that ends: a reboot switches the node on again, a power-off or a power cut does not.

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

/// A boot that takes longer hangs.
const BOOT: Duration = Duration::from_secs(60);
/// So often it is looked whether a node shuts down.
const LOOK: Timespec = Timespec { tv_sec: 0, tv_nsec: 300_000_000 };

/// There while the node's systemd has nothing of its boot left to do.
fn booted(dir: &Dir, node: &str) -> PathBuf {
    dir.path().join(format!("{node}.booted"))
}

/// Waits until a node's boot is over.
pub fn wait_booted(dir: &Dir, node: &str) -> Result<()> {
    let init = State::load(dir)?.holder(node)?;
    let end = Instant::now() + BOOT;
    while !booted(dir, node).exists() {
        if !init.is_alive() {
            anyhow::bail!("node {node} went off while it booted; see {}", dir.log(node).display());
        }
        if Instant::now() >= end {
            anyhow::bail!(
                "node {node} still boots after {} s; `systemctl list-jobs` in there says what it waits for",
                BOOT.as_secs()
            );
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    Ok(())
}

pub fn run(dir: &Dir, node: &str) -> Result<()> {
    let _ = rustix::process::setsid();
    // The one who makes the namespaces ends, and the first process in them becomes our child.
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
    let notices = systemd::notices(dir, node);
    let _ = fs::remove_file(&notices);
    let socket =
        UnixDatagram::bind(&notices).with_context(|| format!("cannot listen on {}", notices.display()))?;
    socket.set_nonblocking(true)?;
    let mut before = None;
    while let Some(init) = switch_on(dir, node, before)? {
        println!("ready"); // heard at the first time only
        if watch(dir, node, init, &socket)? != Some(Signal::HUP.as_raw()) {
            return switch_off(dir, node, init);
        }
        before = Some(init);
    }
    Ok(())
}

/// Boots the node, for a reboot only if nobody has cut or switched its power since.
fn switch_on(dir: &Dir, node: &str, before: Option<Process>) -> Result<Option<Process>> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    if before.is_some() && state.node(node)?.init != before {
        return Ok(None);
    }
    let _ = fs::remove_file(booted(dir, node));
    cgroup::end(&cgroup::of_lab(&state.name)?.join(node))?;
    state.holder(BRIDGE)?;
    let init = power::spawn(dir, &state, Kind::Node, node)?;
    let entry = state.node_mut(node)?;
    entry.init = Some(init);
    entry.watchdog_expired = false;
    entry.paused = false;
    state.save(dir)?;
    Ok(Some(init))
}

/// Until the node's end; the signal that tells what kind of end.
fn watch(dir: &Dir, node: &str, init: Process, socket: &UnixDatagram) -> Result<Option<i32>> {
    let pid = Pid::from_raw(i32::try_from(init.pid)?).context("no pid")?;
    let end = pidfd_open(pid, PidfdFlags::empty())?;
    loop {
        let mut waits = [PollFd::new(&end, PollFlags::IN), PollFd::new(socket, PollFlags::IN)];
        if process::is_called(init, "systemd-shutdow") {
            // It stops all processes before it ends them, and visitors stop with theirs.
            process::visitors(init).into_iter().for_each(|visitor| visitor.signal(Signal::CONT));
        }
        match poll(&mut waits, Some(&LOOK)) {
            Err(rustix::io::Errno::INTR) => continue,
            done => done?,
        };
        let over = !waits[0].revents().is_empty();
        let mut notice = [0; 4096];
        while let Ok(length) = socket.recv(&mut notice) {
            if String::from_utf8_lossy(&notice[..length]).lines().any(|line| line == "READY=1") {
                fs::write(booted(dir, node), "")?;
            }
        }
        if over {
            let status = waitpid(Some(pid), WaitOptions::empty())?;
            return Ok(status.and_then(|(_, status)| status.terminating_signal()));
        }
    }
}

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

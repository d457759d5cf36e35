//! Boots, crashes and pauses nodes.

use anyhow::{Context, Result, bail};
use rhapsody_host::Process;
use rustix::process::Signal;

use crate::paths::Dir;
use crate::process::{self, KILL_TIMEOUT};
use crate::state::{State, lock};
use crate::unshare::{self, Kind};
use crate::{background, firewall, monotonic_us, net, programs};

/// How many times `pause` looks for processes that were forked while it stopped the others.
const PAUSE_SCANS_MAX: usize = 100;

/// Creates a node's namespaces, mounts and link. Call [`crate::daemons::start`] afterwards.
pub fn boot(dir: &Dir, node: &str) -> Result<()> {
    let guard = lock(dir)?;
    let mut state = State::load(dir)?;
    if state.node(node)?.is_on() {
        bail!("node {node} is on already");
    }
    if state.systemd {
        // `__machine` takes the lock itself.
        drop(guard);
        let args = ["__machine", &dir.path().to_string_lossy(), node];
        background::start(dir, &state, &args, node).with_context(|| format!("cannot start {node}"))?;
        return Ok(());
    }
    let init = unshare::spawn(dir, &state, Kind::Node, node)?;
    state.node_mut(node)?.record_boot(init);
    state.save(dir)?;
    net::connect(&state, node)
}

/// Cuts a node's power, and waits until its link and processes are gone. Returns the monotonic time, in microseconds,
/// at which the link went down.
pub fn crash(dir: &Dir, node: &str) -> Result<u64> {
    let _lock = lock(dir)?;
    cut_power(dir, State::load(dir)?, node)
}

/// Cuts the power because the node's watchdog has expired, unless the boot that `init` belongs to has already ended.
pub fn expire_watchdog(dir: &Dir, node: &str, init: Process) -> Result<()> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    if state.node(node)?.init == Some(init) {
        state.node_mut(node)?.watchdog_expired = true;
        cut_power(dir, state, node)?;
    }
    Ok(())
}

/// Does the work of [`crash`], and returns the same time. The caller must hold the lab's lock.
fn cut_power(dir: &Dir, mut state: State, node: &str) -> Result<u64> {
    let Some(init) = state.node(node)?.init.filter(|init| init.is_alive()) else {
        // The node is already off. Clearing `init` also keeps a node that is in the middle of a reboot from starting
        // again.
        state.node_mut(node)?.init = None;
        state.save(dir)?;
        return Ok(monotonic_us());
    };
    // The link goes first, because the kernel answers for the node's addresses until its network namespace is torn
    // down. If that fails, the processes must be killed all the same.
    let link_result = net::set_link(&state, node, false);
    let link_down_us = monotonic_us();
    init.signal(Signal::KILL);
    process::visitors(init).into_iter().for_each(|nsenter| nsenter.signal(Signal::KILL));
    if !init.wait_dead(KILL_TIMEOUT) {
        bail!("node {node} still has processes {} s after its power was cut", KILL_TIMEOUT.as_secs());
    }
    link_result?;
    net::disconnect(&state, node);
    let entry = state.node_mut(node)?;
    entry.init = None;
    entry.paused = false;
    state.save(dir)?;
    firewall::apply(&state)?;
    Ok(link_down_us)
}

/// Pauses a node. As with a suspended virtual machine, its processes stop and its frames are dropped, but its link
/// stays up.
pub fn pause(dir: &Dir, node: &str) -> Result<()> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    let init = state.holder(node)?;
    state.node_mut(node)?.paused = true;
    let namespace = pid_namespace(init, node)?;
    programs::check_nft()?;
    state.save(dir)?;
    firewall::apply(&state)?;
    stop_processes(&namespace, node)
}

/// Undoes [`pause`].
pub fn resume(dir: &Dir, node: &str) -> Result<()> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    let init = state.holder(node)?;
    state.node_mut(node)?.paused = false;
    let namespace = pid_namespace(init, node)?;
    state.save(dir)?;
    firewall::apply(&state)?;
    // Include each `nsenter`, which stops along with the process that it waits for.
    for process in process::in_namespace("pid", &namespace).into_iter().chain(process::visitors(init)) {
        process.signal(Signal::CONT);
    }
    Ok(())
}

fn pid_namespace(init: Process, node: &str) -> Result<String> {
    process::namespace(init.pid, "pid").with_context(|| format!("cannot see the processes of {node}"))
}

/// Stops all processes in a node's PID namespace. One may fork during a scan, so scans repeat until none is new.
fn stop_processes(namespace: &str, node: &str) -> Result<()> {
    let mut stopped: Vec<Process> = Vec::new();
    for _ in 0..PAUSE_SCANS_MAX {
        let mut running = process::in_namespace("pid", namespace);
        running.retain(|process| !stopped.contains(process));
        if running.is_empty() {
            return Ok(());
        }
        for process in running {
            process.signal(Signal::STOP);
            stopped.push(process);
        }
    }
    bail!("node {node} starts processes faster than they can be stopped")
}

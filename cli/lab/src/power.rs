//! Boots, crashes and pauses nodes, and starts their daemons.

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::process::Signal;

use crate::background;
use crate::bounded;
use crate::enter;
use crate::machine;
use crate::monotonic_us;
use crate::net;
use crate::paths::Dir;
use crate::process::{self, in_namespace};
use crate::programs;
use crate::state::{State, lock};
use crate::unshare::{self, Kind};
use rhapsody_host::Process;

/// The time allowed for the kernel to kill all processes of a node.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
const PCSD_START_TIMEOUT: Duration = Duration::from_secs(10);
/// The password of `hacluster` in every node.
pub const PASSWORD: &str = "rhapsody";
/// How often `pause` looks for processes that were forked while it stopped the others.
const PAUSE_SCANS_MAX: usize = 100;
/// Limits for the excerpt of a log in an error message.
const TAIL_LINES: usize = 5;
const TAIL_READ_BYTES_MAX: u64 = 1 << 20;

/// Creates a set of namespaces, and returns its first process.
pub fn spawn(dir: &Dir, state: &State, kind: Kind, name: &str) -> Result<Process> {
    let mut command = enter::user_namespace(state)?;
    command.args(["lab", "__spawn"]).arg(dir.path()).args([kind.word(), name]);
    let pid = unshare::run(&mut command).with_context(|| format!("cannot start {name}"))?;
    Process::of(pid).with_context(|| format!("{name} died at once; see {}", dir.log(name).display()))
}

/// Creates a node's namespaces, mounts and link. Call [`start_daemons`] afterwards.
pub fn boot(dir: &Dir, node: &str) -> Result<()> {
    let guard = lock(dir)?;
    let mut state = State::load(dir)?;
    if state.node(node)?.is_on() {
        bail!("node {node} is on already");
    }
    if state.systemd {
        // `__machine` takes the lock itself.
        drop(guard);
        let words = ["__machine", &dir.path().to_string_lossy(), node];
        return background::start(dir, &state, &words, node)
            .map(drop)
            .with_context(|| format!("cannot start {node}"));
    }
    let init = spawn(dir, &state, Kind::Node, node)?;
    let entry = state.node_mut(node)?;
    entry.init = Some(init);
    entry.watchdog_expired = false;
    entry.paused = false;
    state.save(dir)?;
    net::wire(&state, node)
}

/// Cuts a node's power, and returns once its link and processes are gone. The link goes first, because the kernel would
/// answer for the node's addresses until its network namespace is torn down. The result is the time at which the link
/// went down.
pub fn crash(dir: &Dir, node: &str) -> Result<u64> {
    let _lock = lock(dir)?;
    cut_power(dir, State::load(dir)?, node)
}

/// Cuts the power, unless the boot that `init` belongs to has already ended.
pub fn expire_watchdog(dir: &Dir, node: &str, init: Process) -> Result<()> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    if state.node(node)?.init == Some(init) {
        state.node_mut(node)?.watchdog_expired = true;
        cut_power(dir, state, node)?;
    }
    Ok(())
}

fn cut_power(dir: &Dir, mut state: State, node: &str) -> Result<u64> {
    let Some(init) = state.node(node)?.init.filter(|p| p.is_alive()) else {
        // The node is already off. Clearing `init` also keeps a node that is in the middle of a reboot from starting
        // again.
        state.node_mut(node)?.init = None;
        state.save(dir)?;
        return Ok(monotonic_us());
    };
    let link_result = net::set_link(&state, node, false);
    let at = monotonic_us();
    init.signal(Signal::KILL);
    process::visitors(init).into_iter().for_each(|nsenter| nsenter.signal(Signal::KILL));
    if !init.wait_dead(KILL_TIMEOUT) {
        bail!("node {node} still has processes {} s after its power was cut", KILL_TIMEOUT.as_secs());
    }
    link_result?;
    net::unplug(&state, node);
    let entry = state.node_mut(node)?;
    entry.init = None;
    entry.paused = false;
    state.save(dir)?;
    net::apply_rules(&state)?;
    Ok(at)
}

/// Pauses a node. As with a suspended virtual machine, its processes stop and its frames are dropped, but its link
/// stays up.
pub fn pause(dir: &Dir, node: &str) -> Result<()> {
    set_paused(dir, node, true)
}

pub fn resume(dir: &Dir, node: &str) -> Result<()> {
    set_paused(dir, node, false)
}

fn set_paused(dir: &Dir, node: &str, paused: bool) -> Result<()> {
    let _lock = lock(dir)?;
    let mut state = State::load(dir)?;
    let init = state.holder(node)?;
    let entry = state.node_mut(node)?;
    entry.paused = paused;
    let namespace =
        process::namespace(init.pid, "pid").with_context(|| format!("cannot see the processes of {node}"))?;
    if paused {
        programs::check_nft()?;
        state.save(dir)?;
        net::apply_rules(&state)?;
        // A process may fork between two scans, so repeat until a scan finds no new one.
        let mut stopped = Vec::new();
        for _ in 0..PAUSE_SCANS_MAX {
            let new: Vec<Process> =
                in_namespace("pid", &namespace).into_iter().filter(|p| !stopped.contains(p)).collect();
            if new.is_empty() {
                return Ok(());
            }
            for process in new {
                process.signal(Signal::STOP);
                stopped.push(process);
            }
        }
        bail!("node {node} makes processes faster than they can be stopped");
    }
    state.save(dir)?;
    net::apply_rules(&state)?;
    // nsenter stops with the process that it waits for.
    for process in in_namespace("pid", &namespace).into_iter().chain(process::visitors(init)) {
        process.signal(Signal::CONT);
    }
    Ok(())
}

/// Returns a warning for the user if `rhapsody-pcsd` cannot be found.
pub fn pcsd_missing(state: &State) -> Option<String> {
    programs::find(&state.program, "rhapsody-pcsd").is_none().then(|| {
        format!(
            "no rhapsody-pcsd beside {}: the nodes run without daemons; build it and boot them again",
            state.program.display()
        )
    })
}

/// Sets the password of hacluster in a fresh node.
pub fn set_password(state: &State, node: &str) -> Result<()> {
    let Some(pcsd) = programs::find(&state.program, "rhapsody-pcsd") else {
        return Ok(());
    };
    let mut command = enter::command(state, node)?;
    command.arg(pcsd).args(["passwd", "hacluster"]);
    bounded::tool_with_input(&mut command, format!("{PASSWORD}\n").as_bytes())
        .with_context(|| format!("cannot set the password of hacluster on {node}"))
}

/// Starts a node's pcsd, or lets its systemd do so, and waits until it accepts connections. Does not wait for the
/// cluster.
pub fn start_daemons(dir: &Dir, node: &str) -> Result<()> {
    let state = State::load(dir)?;
    if state.systemd {
        machine::wait_booted(dir, node)?;
    }
    let init = state.holder(node)?;
    let Some(pcsd) = programs::find(&state.program, "rhapsody-pcsd").filter(|_| !state.bare) else {
        return Ok(());
    };
    if state.systemd {
        let enable_link = "etc/systemd/system/multi-user.target.wants/rhapsody-pcsd.service";
        if fs::symlink_metadata(format!("/proc/{}/root/{enable_link}", init.pid)).is_err() {
            return Ok(());
        }
    } else {
        let (lab_program, pcsd) = (state.program.to_string_lossy(), pcsd.to_string_lossy());
        spawn_daemon(&state, node, &[&*lab_program, "lab", "__keep", &*pcsd], "pcsd.out")?;
    }
    let socket = format!("/proc/{}/root/run/rhapsody/pcsd.sock", init.pid);
    let deadline = Instant::now() + PCSD_START_TIMEOUT;
    while UnixStream::connect(&socket).is_err() {
        if !init.is_alive() {
            bail!("node {node} went off while its pcsd started");
        }
        if Instant::now() >= deadline {
            bail!(
                "rhapsody-pcsd on {node} takes no connections after {} s; it said: {}",
                PCSD_START_TIMEOUT.as_secs(),
                tail(&log_file(init, "pcsd.out"))
            );
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    link_tools(&state, node)
}

/// Links `pcs`, `crm`, `crm_mon` and the other tools to Rhapsody, as the packages do. Otherwise a user who follows a
/// guide in a node would find none, or the host's.
fn link_tools(state: &State, node: &str) -> Result<()> {
    if programs::find(&state.program, "rhapsody").is_none() {
        return Ok(());
    }
    // Only a systemd node has a private /usr. It needs persistent links, because it reboots without running this code.
    let directory = if state.systemd { "/usr/lib/rhapsody/tools" } else { "/run/rhapsody/tools" };
    let mut command = enter::command(state, node)?;
    // Remove the links for daemons: Rhapsody's versions only describe themselves, and would hide the host's real ones.
    let script = "rhapsody tools --install $0 && ln -sf crm $0/pcs && rm $0/corosync $0/pacemaker*";
    command.args(["sh", "-c", script, directory]);
    bounded::tool(&mut command).with_context(|| format!("cannot link the names of the tools on {node}"))
}

/// Starts a program whose parent is the node's init; its output goes to the node's
/// /var/log/rhapsody.
pub fn spawn_daemon(state: &State, node: &str, words: &[&str], log: &str) -> Result<()> {
    let path = log_file(state.holder(node)?, log);
    let open = || File::options().create(true).append(true).open(&path);
    let log = open().with_context(|| format!("cannot open {}", path.display()))?;
    let mut command: Command = enter::command(state, node)?;
    command.args(["setsid", "-f"]).args(words).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    // setsid returns as soon as it has forked.
    let status = command.status().context("cannot run nsenter")?;
    if !status.success() {
        bail!("cannot start {} on {node}: {}", words.join(" "), tail(&path));
    }
    Ok(())
}

fn log_file(init: Process, name: &str) -> PathBuf {
    PathBuf::from(format!("/proc/{}/root/var/log/rhapsody", init.pid)).join(name)
}

fn tail(path: &Path) -> String {
    let mut text = String::new();
    if let Ok(file) = File::open(path) {
        let _ = file.take(TAIL_READ_BYTES_MAX).read_to_string(&mut text);
    }
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(TAIL_LINES)..].join(" | ")
}

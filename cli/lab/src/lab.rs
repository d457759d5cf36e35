//! [`Lab`], the interface that `rhapsody lab` and the tests use.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use rustix::process::Signal;

use crate::background;
use crate::bounded;
use crate::cgroup;
use crate::disk;
use crate::enter;
use crate::net::{self, NODES_MAX};
use crate::paths::{self, Dir};
use crate::power;
use crate::probe::{Probe, ProbeOptions};
use crate::process;
use crate::programs;
use crate::state::{BRIDGE, CLIENT, NodeState, State, lock};
use crate::systemd;
use crate::unshare::Kind;
use crate::watchdog;
use rhapsody_host::Process;

/// The default timeout of a command in a node.
const EXEC_TIMEOUT: Duration = Duration::from_secs(120);

/// The time allowed for a killed process to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// The internal subcommands by which `down` recognises the lab's processes.
const INTERNAL_COMMANDS: &[&str] = &["__spawn", "__init", "__hold", "__supervise", "__machine", "__probe"];

/// The settings of a new lab.
#[derive(Debug, Clone)]
pub struct Options {
    pub name: String,
    /// The number of nodes, which are named n1, n2 and so on.
    pub nodes: u8,
    /// Namespaces only, no daemons.
    pub bare: bool,
    /// Nodes boot a real systemd, with our units in it.
    pub systemd: bool,
    /// Each node has a `/dev/watchdog` that cuts its power.
    pub watchdog: bool,
    /// The default token timeout of `cluster setup` in the nodes.
    pub token_ms: Option<u32>,
    /// Additional directories that are private to each node.
    pub private: Vec<PathBuf>,
    /// The `rhapsody` program to use. The default is the running program, or the one next to it.
    pub program: Option<PathBuf>,
}

impl Options {
    pub fn new(name: &str, nodes: u8) -> Self {
        Options {
            name: name.to_owned(),
            nodes,
            bare: false,
            systemd: false,
            watchdog: false,
            token_ms: None,
            private: Vec::new(),
            program: None,
        }
    }

    /// Options for a lab without daemons.
    pub fn bare(name: &str, nodes: u8) -> Self {
        Options { bare: true, ..Self::new(name, nodes) }
    }
}

/// A running lab. One created by [`Lab::up`] is removed when it is dropped, unless [`Lab::keep`] was called.
#[derive(Debug)]
pub struct Lab {
    dir: Dir,
    name: String,
    /// Whether dropping this value removes the lab.
    owned: bool,
}

impl Lab {
    /// Creates a lab and boots its nodes. On failure, everything created so far is removed.
    pub fn up(options: &Options) -> Result<Lab> {
        paths::check_name(&options.name)?;
        programs::check_tools()?;
        if options.nodes == 0 || options.nodes > NODES_MAX {
            bail!("a lab has 1 to {NODES_MAX} nodes, not {}", options.nodes);
        }
        let dir = Dir::of(&options.name);
        if dir.state().exists() {
            bail!("there is a lab {0} already; end it with: rhapsody lab down --name {0}", options.name);
        }
        disk::check_private(&options.private)?;
        if options.systemd {
            systemd::check()?;
        }
        if options.watchdog {
            watchdog::open_fuse()?;
        }
        let program = match &options.program {
            Some(path) => path.clone(),
            None => programs::current()?,
        };
        let lab = Lab { dir, name: options.name.clone(), owned: true };
        lab.create(options, program)?;
        Ok(lab)
    }

    fn create(&self, options: &Options, program: PathBuf) -> Result<()> {
        let disks = paths::disks(&self.name);
        disk::remove(&disks)?; // left over if the host rebooted while a lab was up
        for directory in [self.dir.path(), &self.dir.shared(), &disks] {
            fs::create_dir_all(directory).with_context(|| format!("cannot make {}", directory.display()))?;
        }
        let node = |number: u8| {
            let node = NodeState {
                number,
                address: net::address(net::host_of(number)),
                init: None,
                link: true,
                paused: false,
                watchdog_expired: false,
            };
            (format!("n{number}"), node)
        };
        let mut state = State {
            name: self.name.clone(),
            program,
            rootless: !paths::is_root(),
            bare: options.bare,
            systemd: options.systemd,
            watchdog: options.watchdog,
            token_ms: options.token_ms,
            private: options.private.clone(),
            disks,
            supervisor: None,
            bridge: None,
            client: None,
            nodes: (1..=options.nodes).map(node).collect(),
            cuts: Vec::new(),
        };
        state.save(&self.dir)?;
        state.bridge = Some(power::spawn(&self.dir, &state, Kind::Bridge, BRIDGE)?);
        state.save(&self.dir)?;
        net::make_bridge(&state)?;
        state.client = Some(power::spawn(&self.dir, &state, Kind::Client, CLIENT)?);
        state.save(&self.dir)?;
        net::wire(&state, CLIENT)?;
        let words = ["__supervise", &self.dir.path().to_string_lossy()];
        let supervisor = background::start(&self.dir, &state, &words, "supervisor");
        state.supervisor = Some(supervisor.context("cannot start the supervisor")?);
        state.save(&self.dir)?;
        for name in state.nodes.keys() {
            power::boot(&self.dir, name)?;
        }
        if !options.bare && !options.systemd && power::pcsd_missing(&state).is_none() {
            let state = self.state()?;
            for name in state.nodes.keys() {
                power::set_password(&state, name)?;
            }
        }
        for name in state.nodes.keys() {
            power::start_daemons(&self.dir, name)?;
        }
        Ok(())
    }

    /// Opens an existing lab.
    pub fn open(name: &str) -> Result<Lab> {
        paths::check_name(name)?;
        let lab = Lab { dir: Dir::of(name), name: name.to_owned(), owned: false };
        State::load(&lab.dir)?;
        Ok(lab)
    }

    /// Names of all labs of this user.
    pub fn list() -> Vec<String> {
        let Ok(entries) = fs::read_dir(paths::base()) else {
            return Vec::new();
        };
        let mut names: Vec<String> = entries
            .flatten()
            .filter_map(|e| e.file_name().into_string().ok())
            .filter(|n| Dir::of(n).path().is_dir() && paths::check_name(n).is_ok())
            .collect();
        names.sort();
        names
    }

    /// Leaves the lab running when this value is dropped.
    pub fn keep(&mut self) {
        self.owned = false;
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// Reads the lab's current state from its file.
    pub fn state(&self) -> Result<State> {
        State::load(&self.dir)
    }

    /// The lab's directory on the host, which holds the logs of the init processes and of probes.
    pub fn folder(&self) -> &Path {
        self.dir.path()
    }

    /// Returns a node's IPv4 address.
    pub fn address(&self, node: &str) -> Result<String> {
        Ok(self.state()?.node(node)?.address.clone())
    }

    /// Returns the host's path to a file of a running node.
    pub fn path(&self, node: &str, path: &str) -> Result<PathBuf> {
        let pid = self.state()?.holder(node)?.pid;
        Ok(PathBuf::from(format!("/proc/{pid}/root")).join(path.trim_start_matches('/')))
    }

    /// Builds a command that runs in a node, or in `client`. The caller adds the program and its arguments.
    pub fn command(&self, node: &str) -> Result<Command> {
        enter::command(&self.state()?, node)
    }

    /// Runs a command in a node and returns its output. A non-zero exit status is not an error.
    pub fn exec(&self, node: &str, words: &[&str]) -> Result<Output> {
        self.exec_within(node, words, b"", EXEC_TIMEOUT)
    }

    /// Like [`Lab::exec`], with `input` on the command's stdin. Kills the command and fails after `limit`.
    pub fn exec_within(&self, node: &str, words: &[&str], input: &[u8], limit: Duration) -> Result<Output> {
        let mut command = self.command(node)?;
        command.args(words);
        bounded::output(&mut command, input, limit).with_context(|| format!("on {node}: {}", words.join(" ")))
    }

    /// Starts a program as a child of the node's init. Its output goes to the file `log` in /var/log/rhapsody.
    pub fn spawn(&self, node: &str, words: &[&str], log: &str) -> Result<()> {
        power::spawn_daemon(&self.state()?, node, words, log)
    }

    /// Cuts a node's power. Returns the monotonic time, in microseconds, after which the node sent no more packets.
    pub fn crash(&self, node: &str) -> Result<u64> {
        power::crash(&self.dir, node)
    }

    /// Powers a node on and, unless the lab is bare, starts its pcsd.
    pub fn boot(&self, node: &str) -> Result<()> {
        power::boot(&self.dir, node)?;
        power::start_daemons(&self.dir, node)
    }

    /// Pulls the cable or plugs it in. Returns the monotonic time in microseconds when that was done.
    pub fn link(&self, node: &str, up: bool) -> Result<u64> {
        let _lock = lock(&self.dir)?;
        let mut state = self.state()?;
        state.node_mut(node)?.link = up;
        if state.node(node)?.is_on() {
            net::set_link(&state, node, up)?;
        }
        let at = crate::monotonic_us();
        state.save(&self.dir)?;
        Ok(at)
    }

    /// Drops frames between groups such as `n1,n2 / n3`, while the links stay up. Replaces any earlier partition.
    pub fn partition(&self, groups: &str) -> Result<()> {
        self.set_cuts(|state| net::partition(state, groups))
    }

    /// Drops frames from `from` to `to`, in that direction only. Existing cuts remain.
    pub fn cut(&self, from: &str, to: &str) -> Result<()> {
        self.set_cuts(|state| {
            for name in [from, to].into_iter().filter(|n| *n != CLIENT) {
                state.node(name)?;
            }
            let mut cuts = state.cuts.clone();
            cuts.push((from.to_owned(), to.to_owned()));
            Ok(cuts)
        })
    }

    /// Ends all partitions and cuts. Links that were taken down stay down.
    pub fn heal(&self) -> Result<()> {
        self.set_cuts(|_| Ok(Vec::new()))
    }

    fn set_cuts(&self, cuts: impl FnOnce(&State) -> Result<Vec<(String, String)>>) -> Result<()> {
        let _lock = lock(&self.dir)?;
        let mut state = self.state()?;
        state.cuts = cuts(&state)?;
        net::apply_rules(&state)?;
        state.save(&self.dir)
    }

    /// Stops a node's processes and drops its frames, like a suspended virtual machine. Its watchdog keeps running.
    pub fn pause(&self, node: &str) -> Result<()> {
        power::pause(&self.dir, node)
    }

    /// Pauses a node together with the timer of its watchdog, as happens to a software watchdog.
    pub fn pause_with_watchdog(&self, node: &str) -> Result<()> {
        if !self.state()?.watchdog {
            bail!("lab {} has no watchdogs; they need `lab up --watchdog`", self.name);
        }
        self.pause(node)?;
        fs::write(watchdog::stop_marker(&self.dir, node), "").context("cannot stop the watchdog")
    }

    /// Ends [`Lab::pause`] or [`Lab::pause_with_watchdog`].
    pub fn resume(&self, node: &str) -> Result<()> {
        power::resume(&self.dir, node)?;
        let _ = fs::remove_file(watchdog::stop_marker(&self.dir, node));
        Ok(())
    }

    /// Starts pinging an address from the client, in the background.
    pub fn probe(&self, address: &str, options: &ProbeOptions) -> Result<Probe> {
        Probe::start(&self.dir, &self.state()?, address, options)
    }

    /// Kills all processes of a lab and deletes its files. This also works if its own processes were killed or its
    /// state is damaged.
    pub fn down(name: &str) -> Result<()> {
        paths::check_name(name)?;
        let dir = Dir::of(name);
        if !dir.path().is_dir() {
            bail!("there is no lab {name}; see `rhapsody lab list`");
        }
        // Kill all nodes together and before anything slow, so that no node reacts to the loss of another.
        let nodes = |state: &State| state.nodes.values().filter_map(|n| n.init).collect::<Vec<_>>();
        let inits: Vec<Process> = State::load(&dir).iter().flat_map(nodes).collect();
        inits.iter().for_each(|init| init.signal(Signal::KILL));
        inits.into_iter().flat_map(process::visitors).for_each(|nsenter| nsenter.signal(Signal::KILL));
        // Kill these before taking the lock, because its holder may be waiting for one of them.
        kill_all(process::working_for(dir.path(), &["__supervise", "__machine"]))?;
        let _lock = lock(&dir)?;
        let state = State::load(&dir).ok();
        let mut to_kill = Vec::new();
        if let Some(state) = &state {
            to_kill.extend(nodes(state));
            to_kill.extend(state.supervisor);
        }
        let own_net = process::namespace(std::process::id(), "net");
        let holders = process::working_for(dir.path(), INTERNAL_COMMANDS);
        for holder in &holders {
            // Include other processes in the holder's network namespace, such as probes and shells in the client.
            if let Some(net) = process::namespace(holder.pid, "net").filter(|n| Some(n) != own_net.as_ref()) {
                to_kill.extend(process::in_namespace("net", &net));
            }
        }
        to_kill.extend(holders);
        kill_all(to_kill)?;
        if let Ok(group) = cgroup::lab_group(name) {
            cgroup::destroy(&group)?;
        }
        disk::remove(&paths::disks(name))?;
        fs::remove_dir_all(dir.path()).with_context(|| format!("cannot remove {}", dir.path().display()))?;
        // These succeed only if this was the last lab.
        let _ = fs::remove_dir(paths::base());
        if let Some(disks) = paths::disks(name).parent() {
            let _ = fs::remove_dir(disks);
        }
        Ok(())
    }
}

fn kill_all(processes: Vec<Process>) -> Result<()> {
    for process in &processes {
        process.signal(Signal::KILL);
    }
    for process in processes {
        if !process.wait_dead(KILL_TIMEOUT) {
            bail!("process {} does not die; try again later", process.pid);
        }
    }
    Ok(())
}

impl Drop for Lab {
    fn drop(&mut self) {
        if self.owned
            && self.dir.path().is_dir()
            && let Err(e) = Lab::down(&self.name)
        {
            eprintln!("WARNING: lab {} was not removed: {e:#}", self.name);
        }
    }
}

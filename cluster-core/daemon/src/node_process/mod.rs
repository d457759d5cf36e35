//! The node process: the loop around the state machine of `rhapsody-node`.
//!
//! One thread runs the loop and owns the machine; everything else (links, clients, executor, disk,
//! scheduler) is a thread that sends what happened to the loop and takes what the loop wants. The
//! loop itself never waits for any of them.

mod agents;
mod changes;
mod corosync_conf;
mod executor_link;
mod found;
mod last_alerts;
mod link_watch;
mod names;
mod requests;
mod setup;
mod snapshots;
mod socket;
mod thresholds;
mod unanswered;
mod workers;

use crate::agent::Places;
use crate::alerts::Alerts;
use crate::executor::protocol::{Known, OperationResult, ToNode};
use crate::links::search::Searching;
use crate::links::{Addresses, Heard, Links, Secret, Sessions};
use crate::store::cib::Store;
use crate::store::incarnation;
use crate::store::journal::Recent;
use crate::{clock, links, log, sys, systemd};
use agents::Agents;
use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use executor_link::{ExecutorLink, Greeting};
use link_watch::LinkWatch;
use names::Names;
use requests::Requests;
use rhapsody_api::core::{Event, Hello, PROTOCOL, Request};
use rhapsody_conf::Found;
use rhapsody_host::Paths;
use rhapsody_host::Process;
use rhapsody_host::files;
use rhapsody_node::{Config, Exit, Heartbeat, Input, Node, Now, Output, Runner, Start};
use setup::Setup;
use snapshots::Snapshots;
use socket::{ClientId, Clients, Turn};
use std::collections::VecDeque;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::time::Duration;
use workers::Workers;

/// The node process cannot start with this configuration; starting it again would not help.
pub const EXIT_CANNOT_START: i32 = 78;
/// What may wait for the loop.
const HAPPENED_MAX: usize = 16 << 10;
/// Handled before the clock is looked at again.
const ROUND_MAX: usize = 256;
/// Blobs of the shell itself begin with this; the machine's own never do.
const OWN: &str = "shell.";
/// Numbers of operations are set aside in steps, so that not each one is remembered.
const OPERATION_STEP: u64 = 1000;

/// The load of the machine is looked at this often.
const LOAD_MS: u64 = 10_000;

/// What the loop is told.
pub enum Happened {
    Heard(Heard),
    Executor(ToNode),
    ExecutorGone {
        connection: u64,
    },
    ExecutorBack {
        stream: UnixStream,
        greeting: Greeting,
    },
    Asked {
        client: ClientId,
        id: u64,
        request: Request,
        turn: Turn,
    },
    /// The ACLs let a client make this change.
    Permitted {
        client: ClientId,
        id: u64,
        request: Request,
    },
    /// The CIB as a response to clients, and of which state.
    Written {
        key: (u64, u64, u64, u64),
        response: Arc<str>,
    },
    ClientGone {
        client: ClientId,
    },
    Persisted {
        seq: u64,
        result: Result<(), String>,
    },
    /// A configuration of this node lost in a merge and has this file now.
    Kept {
        name: String,
    },
    Scheduled {
        request: u64,
        transition: Result<Box<Runner>, String>,
    },
    Addresses {
        generation: u64,
        addresses: Addresses,
    },
    /// Nodes that no file lists, this one among them.
    Found(Found),
    Signal(i32),
}

pub struct Options {
    pub paths: Paths,
    pub node_name: Option<String>,
    /// Handed on to a successor of the executor.
    pub args: Vec<String>,
}

struct Shell {
    paths: Paths,
    setup: Setup,
    /// As far as names are looked up.
    addresses: Addresses,
    names: Names,
    machine: Node,
    links: Links,
    link_watch: LinkWatch,
    /// For nodes, where corosync.conf does not list them.
    searching: Option<Searching>,
    executor: ExecutorLink,
    agents: Agents,
    alerts: Alerts,
    workers: Workers,
    clients: Clients,
    requests: Requests,
    snapshots: Snapshots,
    recent: Arc<Recent>,
    /// Results that are there before anything was run.
    at_once: VecDeque<Input>,
    operations_reserved: u64,
    happened: Receiver<Happened>,
}

/// Runs until the node leaves or detaches; the exit code.
pub fn run(options: Options) -> anyhow::Result<i32> {
    sys::lean_malloc();
    log::open(&options.paths.log(), "node");
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    std::panic::set_hook(Box::new(|info| {
        log::error(format!("broken invariant: {info}"));
        // The scheduler's thread catches its own: a configuration must not be able to end the core.
        if std::thread::current().name() != Some("scheduler") {
            sys::exit_now(101);
        }
    }));
    let mut shell = Shell::start(options, signals)?;
    shell.serve()
}

impl Shell {
    fn start(options: Options, signals: std::os::fd::OwnedFd) -> anyhow::Result<Shell> {
        let paths = &options.paths;
        for folder in [paths.state(), paths.log()] {
            files::private_folder(&folder).with_context(|| format!("cannot make {}", folder.display()))?;
        }
        let mut setup = Setup::read_at_start(paths, options.node_name.as_deref())?;
        // Before the executor takes us for somebody who works and only needs another try.
        links::check_free(setup.id, &setup.own_addresses_to_check()).context("cannot start the links")?;
        let pid_file = paths.run().join("node.pid");
        let pid = format!("{}\n", Process::current());
        // A full /run has room where the last one stood; to give up would get the node fenced.
        files::write_volatile(&pid_file, pid.as_bytes(), 0o600)
            .or_else(|_| std::fs::write(&pid_file, &pid))
            .with_context(|| format!("cannot write {}", pid_file.display()))?;
        let (to_loop, happened) = sync_channel(HAPPENED_MAX);
        let (mut executor, greeting) =
            ExecutorLink::connect(&paths.executor_socket(), &options.args, to_loop.clone())?;
        let searching = found::search(paths, &mut setup, &to_loop)?;
        let (store, found) = Store::open(&paths.cib())?;
        let added = paths.added().exists();
        let own = |key: &str| greeting.remembered.get(&format!("{OWN}{key}")).map(String::as_str);
        let remembered_incarnation = own("incarnation").and_then(|text| text.parse().ok());
        let incarnation = incarnation::next(&paths.state(), clock::wall_ms(), remembered_incarnation);
        let next_operation = own("next_operation").and_then(|text| text.parse().ok()).unwrap_or(1_u64);
        let started_devices = own("stonith").unwrap_or_default().to_owned();
        let addresses = names::with_remembered(setup.addresses(false), own(names::ADDRESSES));
        executor.remember(format!("{OWN}incarnation"), Some(incarnation.to_string()));
        executor
            .remember(format!("{OWN}next_operation"), Some((next_operation + OPERATION_STEP).to_string()));
        let config = Config {
            id: setup.id,
            cluster_name: setup.cluster_name.clone(),
            incarnation,
            corosync: setup.corosync(),
            version: format!("{}-rhapsody", env!("CARGO_PKG_VERSION")),
            have_watchdog: false,
            speaks: rhapsody_node::format::SPEAKS,
            cores: std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32),
            bug: None,
        };
        let hello = Hello {
            protocol: PROTOCOL,
            build: format!("rhapsody-core {}", env!("CARGO_PKG_VERSION")),
            name: setup.name.clone(),
        };
        let places = Places::find(paths);
        let alerts = Alerts::new(places.surroundings.clone(), incarnation);
        let agents = Agents::new(places, incarnation, &started_devices);
        let links = start_links(&setup, addresses.clone(), &config, &to_loop)?;
        let recent = Arc::new(Recent::open(&paths.journal()));
        let clients = socket::listen(&paths.core_socket(), hello, recent.clone(), to_loop.clone())?;
        let snapshots = Snapshots::start(clients.clone(), to_loop.clone())?;
        let workers = Workers::start(paths, &setup.name, store, &to_loop)?;
        watch_signals(signals, to_loop.clone())?;
        if options.paths.root().is_none() && agents.places().systemd_runs {
            let to_loop = to_loop.clone();
            systemd::shutdown::watch(move || drop(to_loop.send(Happened::Signal(libc::SIGTERM))))?;
        }
        setup.note_in_force(paths);
        let names = Names::new(to_loop);
        names.watch(&setup, &addresses);
        lock_memory();
        let mut shell = Shell {
            paths: options.paths,
            addresses,
            names,
            machine: Node::new(config),
            links,
            searching,
            link_watch: LinkWatch::default(),
            executor,
            agents,
            alerts,
            workers,
            clients,
            requests: Requests::default(),
            snapshots,
            recent,
            at_once: VecDeque::new(),
            operations_reserved: next_operation + OPERATION_STEP,
            happened,
            setup,
        };
        log::info(format!(
            "node {} of cluster '{}', incarnation {incarnation}",
            shell.setup.name, shell.setup.cluster_name
        ));
        for bad in found.set_aside {
            shell
                .own_event("config_damaged", format!("stored configuration was damaged: set aside as {bad}"));
        }
        let stored =
            Start { document: found.document, lost: found.lost, added, next_operation, ..Start::default() };
        shell.begin(stored, greeting);
        systemd::ready();
        Ok(shell)
    }

    /// The first input, then the results that waited for us.
    fn begin(&mut self, stored: Start, greeting: Greeting) {
        let mut remembered = greeting.remembered;
        remembered.retain(|key, _| !key.starts_with(OWN));
        let remembered = remembered
            .into_iter()
            .filter_map(|(key, value)| Some((key, BASE64_STANDARD.decode(value).ok()?)))
            .collect();
        Agents::orphans(&greeting.operations).for_each(|id| self.executor.cancel(id));
        let running = self.agents.adopt(&greeting.operations);
        let start = Start { remembered, running, ..stored };
        self.handle(Input::Start(Box::new(start)));
        for known in greeting.operations {
            self.finished_already(known);
        }
    }

    fn serve(&mut self) -> anyhow::Result<i32> {
        let mut load_at = 0;
        loop {
            let now = now();
            while let Some(run) = self.agents.due() {
                self.executor.run(run);
            }
            for run in self.alerts.next(now.mono_ms) {
                self.executor.run(run);
            }
            if let Some(id) = self.executor.overdue() {
                let lost =
                    OperationResult { lost: true, ..OperationResult::never("nobody knows how it ended") };
                if let Some(code) = self.finished(id, &lost) {
                    return Ok(code);
                }
            }
            if now.mono_ms >= self.link_watch.deadline() {
                self.look_at_links(now.mono_ms);
            }
            if now.mono_ms >= load_at {
                load_at = now.mono_ms + LOAD_MS;
                if let Some(code) = self.handle(Input::Load(sys::load())) {
                    return Ok(code);
                }
            }
            let deadlines = [
                Some(load_at),
                Some(self.link_watch.deadline()),
                self.machine.deadline(),
                self.agents.deadline(),
                self.alerts.deadline(),
                self.executor.deadline(),
            ];
            let wait = deadlines.into_iter().flatten().min().map(|at| at.saturating_sub(now.mono_ms));
            let first = match wait {
                Some(0) => Err(RecvTimeoutError::Timeout),
                Some(ms) => self.happened.recv_timeout(Duration::from_millis(ms)),
                None => self.happened.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            match first {
                Ok(happened) => {
                    if let Some(code) = self.take(happened) {
                        return Ok(code);
                    }
                    for _ in 0..ROUND_MAX {
                        let Ok(happened) = self.happened.try_recv() else { break };
                        if let Some(code) = self.take(happened) {
                            return Ok(code);
                        }
                    }
                    if self.machine.deadline().is_some_and(|at| crate::clock::mono_ms() >= at)
                        && let Some(code) = self.handle(Input::Timer)
                    {
                        return Ok(code);
                    }
                }
                Err(RecvTimeoutError::Timeout) => {
                    if let Some(code) = self.handle(Input::Timer) {
                        return Ok(code);
                    }
                    // Never busy, should a deadline not move; but take what has come meanwhile.
                    while let Ok(happened) = self.happened.try_recv() {
                        if let Some(code) = self.take(happened) {
                            return Ok(code);
                        }
                    }
                }
                Err(RecvTimeoutError::Disconnected) => anyhow::bail!("all threads have ended"),
            }
        }
    }

    fn take(&mut self, happened: Happened) -> Option<i32> {
        match happened {
            Happened::Heard(Heard::Connectivity(found)) => self.handle(Input::Connectivity(found)),
            Happened::Heard(Heard::Datagram { from, bytes }) => self.handle(Input::Datagram { from, bytes }),
            Happened::Executor(ToNode::Finished { id, result }) => self.finished(id, &result),
            // Its services are being killed, and no unit can be stopped: the others must not wait for that.
            Happened::Signal(libc::SIGTERM) if systemd::is_gone() => {
                log::warning("this machine goes down by force: there is no leaving in order");
                Some(1)
            }
            Happened::Executor(ToNode::Terminate) | Happened::Signal(libc::SIGTERM | libc::SIGINT) => {
                self.leave_in_order()
            }
            Happened::Signal(libc::SIGHUP) => {
                self.exit(Exit::Restart { reason: "asked by SIGHUP".to_owned() })
            }
            Happened::Executor(ToNode::Hello { .. }) | Happened::Signal(_) => None,
            Happened::ExecutorGone { connection } => {
                self.executor.gone(connection);
                None
            }
            Happened::ExecutorBack { stream, greeting } => {
                log::info("a new executor has adopted this node process");
                let known = self.executor.back(stream, greeting);
                known.into_iter().find_map(|known| self.finished_already(known))
            }
            Happened::Asked { client, id, request, turn: _turn } => self.asked(client, id, request),
            Happened::Permitted { client, id, request } => self.ask_machine(client, id, request),
            Happened::Written { key, response } => {
                self.snapshots.written(&self.machine, key, response);
                None
            }
            Happened::ClientGone { client } => self.client_gone(client),
            Happened::Persisted { seq, result } => self.handle(Input::Persisted { seq, result }),
            Happened::Kept { name } => self.tell_of_loser(name),
            Happened::Scheduled { request, transition } => {
                self.handle(Input::Scheduled { request, transition })
            }
            Happened::Found(found) => self.found(found),
            Happened::Addresses { generation, addresses } => {
                self.take_addresses(generation, &addresses);
                None
            }
        }
    }

    fn finished_already(&mut self, known: Known) -> Option<i32> {
        let result = known.result?;
        self.finished(known.id, &result)
    }

    fn finished(&mut self, id: u64, result: &OperationResult) -> Option<i32> {
        if self.alerts.finished(id, &result.finished) {
            self.executor.acknowledge(id);
            return None;
        }
        let (input, next) = self.agents.finished(id, result);
        self.executor.acknowledge(id);
        if let Some(run) = next {
            self.executor.run(run);
        }
        if let Some(devices) = self.agents.devices_to_remember() {
            self.executor.remember(format!("{OWN}stonith"), Some(devices));
        }
        let released = self.agents.released();
        input.into_iter().chain(released).find_map(|input| self.handle(input))
    }

    /// One input, then everything that comes of it.
    fn handle(&mut self, input: Input) -> Option<i32> {
        self.at_once.push_back(input);
        while let Some(input) = self.at_once.pop_front() {
            self.machine.handle(now(), input);
            while let Some(output) = self.machine.next_output() {
                if let Some(code) = self.carry_out(output) {
                    return Some(code);
                }
            }
        }
        None
    }

    fn carry_out(&mut self, output: Output) -> Option<i32> {
        match output {
            Output::Datagram { to, bytes } => self.links.send(to, bytes),
            Output::Advertise(beacon) => self.links.advertise(beacon),
            Output::Schedule { request, picture, basis, now } => {
                self.workers.schedule(request, picture, basis, now)
            }
            Output::Spent(runner) => self.workers.free(runner),
            Output::Persist { seq, document } => self.workers.persist(seq, document),
            Output::KeepLoser { origin, document } => self.workers.keep_loser(origin, document),
            Output::Execute(operation) => {
                if operation.id >= self.operations_reserved {
                    self.operations_reserved = operation.id + OPERATION_STEP;
                    let reserved = Some(self.operations_reserved.to_string());
                    self.executor.remember(format!("{OWN}next_operation"), reserved);
                }
                self.begin_run(|agents| agents.execute(&operation));
                if let Some(run) = self.agents.ask_beforehand(&operation) {
                    self.executor.run(run);
                }
            }
            Output::Cancel(id) => match self.agents.cancelled(id) {
                Some(answer) => self.at_once.push_back(answer),
                None => self.executor.cancel(id),
            },
            Output::Fence(request) => self.begin_run(|agents| agents.fence(&request)),
            Output::Remember { key, value } => {
                self.executor.remember(key, value.map(|bytes| BASE64_STANDARD.encode(bytes)));
            }
            Output::Reply { id, response } => self.reply(id, response),
            Output::Event(event) => self.publish(event),
            Output::CorosyncConf(corosync) => self.take_corosync_conf(&corosync),
            Output::Exit(exit) => return self.exit(exit),
        }
        None
    }

    fn begin_run(&mut self, plan: impl FnOnce(&mut Agents) -> agents::Begun) {
        match plan(&mut self.agents) {
            agents::Begun::Run(run) => self.executor.run(*run),
            agents::Begun::Answered(input) => self.at_once.push_back(*input),
        }
        if let Some(devices) = self.agents.devices_to_remember() {
            self.executor.remember(format!("{OWN}stonith"), Some(devices));
        }
    }

    fn exit(&mut self, exit: Exit) -> Option<i32> {
        match exit {
            Exit::Left => {
                let _ = std::fs::remove_file(self.paths.corosync_conf_in_force());
                self.end(Some(false));
                Some(0)
            }
            Exit::Detached => {
                log::info("detached: resources go on without us");
                self.end(Some(true));
                Some(0)
            }
            Exit::Outlive(life) => {
                self.executor.remember(format!("{OWN}incarnation"), Some(life.to_string()));
                self.exit(Exit::Restart { reason: "the others know a later life of this node".to_owned() })
            }
            Exit::Restart { reason } => {
                log::warning(format!("the node process starts again: {reason}"));
                self.end(None);
                Some(1)
            }
        }
    }

    /// Tells everybody and waits until they have heard it. `leave`: the executor ends too, and
    /// whether it keeps what it knows.
    fn end(&mut self, leave: Option<bool>) {
        self.links.stop();
        if let Some(detach) = leave {
            self.deliver_last_alerts();
            self.executor.leave(detach);
        }
        self.clients.flush();
    }

    fn publish(&mut self, mut event: Event) {
        thresholds::note(&mut event, self.machine.configuration());
        let event = self.recent.add(event);
        let nodes = &self.machine.corosync().nodes;
        let id_of = |name: &str| nodes.iter().find(|node| node.name == name).map(|node| node.id);
        self.alerts.heard(&event, self.machine.configuration(), id_of);
        self.workers.write_line(event);
    }

    /// An event of the shell itself.
    fn own_event(&mut self, code: &str, text: String) {
        log::warning(&text);
        self.tell(code, text, serde_json::Value::Null);
    }

    fn tell(&mut self, code: &str, text: String, fields: serde_json::Value) {
        let now = now();
        let (wall_ms, mono_ms, code) = (now.wall_ms, now.mono_ms, code.to_owned());
        self.publish(Event { number: 0, wall_ms, mono_ms, code, text, fields });
    }
}

fn now() -> Now {
    Now { mono_ms: clock::mono_ms(), wall_ms: clock::wall_ms() }
}

fn start_links(
    setup: &Setup,
    addresses: links::Addresses,
    config: &Config,
    to_loop: &SyncSender<Happened>,
) -> anyhow::Result<Links> {
    let random = Box::new(|| {
        let mut bytes = [0; 16];
        // The kernel's generator does not fail once the machine is up.
        getrandom::fill(&mut bytes).expect("the kernel gives random bytes");
        bytes
    });
    let sessions = Sessions::new(
        setup.id,
        config.incarnation,
        &setup.cluster_name,
        setup.nodes.iter().map(|node| node.id),
        Secret::new(&setup.authkey, setup.encrypted),
        random,
    );
    let to_loop = to_loop.clone();
    let hear = move |heard| match to_loop.try_send(Happened::Heard(heard)) {
        Err(TrySendError::Full(Happened::Heard(heard))) => Err(heard),
        _ => Ok(()),
    };
    let wanted = links::Setup {
        id: setup.id,
        addresses,
        sessions,
        heartbeat: Heartbeat::new(config),
        token_ms: setup.token_ms,
    };
    Links::start(wanted, hear).context("cannot start the links")
}

fn watch_signals(signals: std::os::fd::OwnedFd, to_loop: SyncSender<Happened>) -> anyhow::Result<()> {
    let work = move || {
        loop {
            let mut wait = [rustix::event::PollFd::new(&signals, rustix::event::PollFlags::IN)];
            let _ = rustix::event::poll(&mut wait, None);
            while let Some(signal) = sys::next_signal(&signals) {
                if to_loop.send(Happened::Signal(signal)).is_err() {
                    return;
                }
            }
        }
    };
    std::thread::Builder::new().name("signals".to_owned()).stack_size(128 << 10).spawn(work)?;
    Ok(())
}

/// The heartbeat must not wait for the disk because a page was put there. Only where memory may be
/// locked without limit: with one, later allocations would fail instead.
fn lock_memory() {
    use rustix::mm::{MlockAllFlags, mlockall};
    use rustix::process::{Resource, Rlimit, setrlimit};
    let unlimited = Rlimit { current: None, maximum: None };
    if setrlimit(Resource::Memlock, unlimited).is_ok() {
        let _ = mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT);
    }
}

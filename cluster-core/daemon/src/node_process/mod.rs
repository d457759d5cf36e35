//! The node process: the loop around the [`Driver`] of `rhapsody-node`.
//!
//! One thread runs the loop and owns the driver. Links, clients, the executor, the disk and the scheduler have threads
//! of their own, which send it events. The loop never waits for any of them.

mod agents;
mod authkey;
mod changes;
mod corosync_conf;
mod discovery;
mod executor_link;
mod feeder_link;
mod last_alerts;
mod link_watch;
mod names;
mod notices;
mod outputs;
mod permits;
mod requests;
mod sbd;
mod setup;
mod snapshots;
mod socket;
mod start;
mod thresholds;
mod workers;

use crate::alerts::Alerts;
use crate::executor::protocol::{KnownOperation, ToNode};
use crate::links::search::Discovery;
use crate::links::{Addresses, LinkEvent, Links, Secret};
use crate::service_events::ServiceEvents;
use crate::store::journal::Recent;
use crate::{clock, log, sys, systemd};
use agents::Agents;
use executor_link::{ExecutorLink, Greeting};
use link_watch::LinkWatch;
use names::Names;
use requests::Requests;
use rhapsody_conf::Found;
use rhapsody_host::Paths;
use rhapsody_node::driver::Driver;
use rhapsody_node::{Input, Now, Runner};
use rhapsody_protocol::Request;
use setup::Setup;
use snapshots::Snapshots;
use socket::{ClientId, Clients, RequestSlot};
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;
use workers::Workers;

/// The node process cannot start with this configuration; starting it again would not help.
pub const EXIT_CANNOT_START: i32 = 78;
/// The exit code that Rust uses for a panic.
const EXIT_PANIC: i32 = 101;
/// The limit of events that are handled before the timers are checked again.
const ROUND_MAX: usize = 256;

/// The interval at which the machine's load is read.
const LOAD_INTERVAL_MS: u64 = 10_000;

/// An event from another thread to the loop.
pub enum LoopEvent {
    Link(LinkEvent),
    Witness(rhapsody_witness::client::Input),
    Executor(ToNode),
    ServiceEvent {
        resource: String,
        reason: String,
    },
    ExecutorGone {
        connection: u64,
    },
    ExecutorBack {
        stream: UnixStream,
        greeting: Greeting,
    },
    Request {
        client: ClientId,
        id: u64,
        request: Request,
        slot: RequestSlot,
    },
    /// From the client of this connection to the permit socket.
    Permit(u64, permits::ClientEvent),
    /// A change that the ACLs permit to this client.
    Permitted {
        client: ClientId,
        id: u64,
        request: Request,
    },
    /// The CIB was serialized for clients. `key` identifies its state.
    SnapshotWritten {
        key: snapshots::Key,
        response: Arc<str>,
    },
    ClientGone {
        client: ClientId,
    },
    Persisted {
        seq: u64,
        result: Result<(), String>,
    },
    /// The write of this version has ended. The key that the file names was read with it.
    CorosyncConfStored {
        version: u64,
        result: Result<(), String>,
        key: anyhow::Result<Vec<u8>>,
    },
    /// A configuration that lost in a merge was saved under this file name.
    LoserSaved {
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
    /// The discovered nodes, including this one.
    Found(Found),
    /// The key that corosync.conf on this disk names.
    KeyOnDisk(Vec<u8>),
    /// The key on this disk, read periodically. It is only compared, because no peer has used another key.
    KeyChecked(Vec<u8>),
    /// The disks that sbd reads have changed.
    SbdDisks(Option<String>),
    Signal(i32),
}

pub struct Options {
    pub paths: Paths,
    pub node_name: Option<String>,
    /// The arguments for a successor of the executor.
    pub args: Vec<String>,
}

/// The I/O around the driver: it turns events into the driver's inputs, and carries out its effects.
struct Shell {
    paths: Paths,
    setup: Setup,
    /// The addresses of the nodes, as far as their names are resolved.
    addresses: Addresses,
    names: Names,
    driver: Driver,
    links: Links,
    witness: crate::witness::link::Link,
    link_watch: LinkWatch,
    key_reader: authkey::KeyReader,
    notices: notices::Notices,
    /// The discovery of nodes, if corosync.conf does not list them.
    searching: Option<Discovery>,
    executor: ExecutorLink,
    feeder: Option<feeder_link::FeederLink>,
    agents: Agents,
    service_events: ServiceEvents,
    alerts: Alerts,
    workers: Workers,
    clients: Clients,
    permits: permits::Holders,
    requests: Requests,
    snapshots: Snapshots,
    recent: Arc<Recent>,
    inbox: Receiver<LoopEvent>,
}

/// Runs until the node shuts down or detaches. Returns the exit code.
pub fn run(options: Options) -> anyhow::Result<i32> {
    sys::lean_malloc();
    log::open(&options.paths.log(), "node");
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    std::panic::set_hook(Box::new(|info| {
        log::error(format!("broken invariant: {info}"));
        // The scheduler's thread catches its own panics, so that a configuration cannot end the core.
        if std::thread::current().name() != Some("scheduler") {
            abort(EXIT_PANIC);
        }
    }));
    let mut shell = Shell::start(options, signals)?;
    log::write_in_background();
    let result = shell.serve();
    log::flush();
    result
}

/// Ends the process at once, but keeps the last lines of its log.
fn abort(code: i32) -> ! {
    log::flush();
    sys::exit_now(code)
}

impl Shell {
    fn serve(&mut self) -> anyhow::Result<i32> {
        let mut load_at = 0;
        loop {
            let now = now();
            for run in self.alerts.next(now.mono_ms) {
                self.send_run(run);
            }
            if now.mono_ms >= self.link_watch.deadline() {
                self.check_links(now.mono_ms);
                if let Some(code) = self.publish_notices(now.mono_ms) {
                    return Ok(code);
                }
            }
            if now.mono_ms >= load_at {
                load_at = now.mono_ms + LOAD_INTERVAL_MS;
                self.forget_deleted_resources();
                if let Some(code) = self.handle(Input::Load(sys::load())) {
                    return Ok(code);
                }
            }
            let deadlines = [
                Some(load_at),
                Some(self.link_watch.deadline()),
                self.driver.deadline(),
                self.alerts.deadline(),
            ];
            let wait = deadlines.into_iter().flatten().min().map(|at| at.saturating_sub(now.mono_ms));
            let first = match wait {
                Some(0) => Err(RecvTimeoutError::Timeout),
                Some(ms) => self.inbox.recv_timeout(Duration::from_millis(ms)),
                None => self.inbox.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            match first {
                Ok(event) => {
                    if let Some(code) = self.handle_event(event) {
                        return Ok(code);
                    }
                    for _ in 0..ROUND_MAX {
                        let Ok(event) = self.inbox.try_recv() else { break };
                        if let Some(code) = self.handle_event(event) {
                            return Ok(code);
                        }
                    }
                    if self.driver.deadline().is_some_and(|at| crate::clock::mono_ms() >= at)
                        && let Some(code) = self.on_timer()
                    {
                        return Ok(code);
                    }
                }
                Err(RecvTimeoutError::Timeout) => {
                    if let Some(code) = self.on_timer() {
                        return Ok(code);
                    }
                    // Handles queued events too, so that a deadline that stays in the past cannot starve them.
                    while let Ok(event) = self.inbox.try_recv() {
                        if let Some(code) = self.handle_event(event) {
                            return Ok(code);
                        }
                    }
                }
                Err(RecvTimeoutError::Disconnected) => anyhow::bail!("all threads have ended"),
            }
        }
    }

    /// Returns the exit code if the process is to end, as all handlers of the loop do.
    fn handle_event(&mut self, event: LoopEvent) -> Option<i32> {
        match event {
            LoopEvent::Link(LinkEvent::Connectivity(connectivity)) => {
                self.handle(Input::Connectivity(connectivity))
            }
            LoopEvent::Link(LinkEvent::Datagram { from, bytes }) => {
                self.handle(Input::Datagram { from, bytes })
            }
            LoopEvent::Link(LinkEvent::UnknownKey) => {
                self.key_reader.read_again();
                None
            }
            LoopEvent::Witness(input) => self.handle(Input::Witness(input)),
            LoopEvent::KeyOnDisk(key) => {
                self.links.offer_secret(Secret::new(&key, self.setup.encrypted));
                None
            }
            LoopEvent::KeyChecked(key) => {
                self.notices.has_other_key_on_disk = key != self.setup.authkey;
                None
            }
            LoopEvent::Link(LinkEvent::NewKey(key)) => {
                self.on_new_key(key);
                None
            }
            LoopEvent::SbdDisks(disks) => {
                self.notices.sbd_disks.clone_from(&disks);
                let input = self.own_attribute(rhapsody_cib::sbd::DISKS_ATTRIBUTE, disks);
                self.handle(input)
            }
            LoopEvent::Executor(ToNode::Finished { id, result }) => {
                self.finished(id, &result);
                self.carry_out_effects()
            }
            // Services are being killed and no unit can be stopped, so the other nodes must not wait for a clean
            // shutdown.
            LoopEvent::Signal(libc::SIGTERM) if systemd::is_gone() => {
                log::warning("this machine is being forced down: the node cannot leave in order");
                Some(1)
            }
            LoopEvent::Executor(ToNode::Terminate) | LoopEvent::Signal(libc::SIGTERM | libc::SIGINT) => {
                self.shut_down()
            }
            LoopEvent::Signal(libc::SIGHUP) => Some(self.restart("asked by SIGHUP")),
            LoopEvent::Executor(ToNode::Hello { .. }) | LoopEvent::Signal(_) => None,
            LoopEvent::ServiceEvent { resource, reason } => {
                self.handle(Input::ServiceEvent { resource, reason })
            }
            LoopEvent::ExecutorGone { connection } => {
                self.executor.on_disconnected(connection);
                None
            }
            LoopEvent::ExecutorBack { stream, greeting } => {
                log::info("a new executor has adopted this node process");
                let known = self.executor.on_reconnected(stream, greeting);
                self.handle_known_results(known)
            }
            LoopEvent::Request { client, id, request, slot: _slot } => {
                self.handle_request(client, id, request)
            }
            LoopEvent::Permitted { client, id, request } => self.forward_to_driver(client, id, request),
            LoopEvent::SnapshotWritten { key, response } => {
                self.snapshots.on_written(self.driver.node(), key, response);
                None
            }
            LoopEvent::Permit(connection, event) => self.handle_permit_client(connection, event),
            LoopEvent::Link(LinkEvent::Duplicate(node)) => {
                log::error(format!(
                    "two running machines claim to be node {node}; the one that was here first counts. Shut the copy down"
                ));
                None
            }
            LoopEvent::ClientGone { client } => self.client_gone(client),
            LoopEvent::Persisted { seq, result } => self.handle(Input::Persisted { seq, result }),
            LoopEvent::CorosyncConfStored { version, result, key } => {
                self.use_key_of(version, key);
                self.driver.on_corosync_conf_stored(now(), result);
                self.carry_out_effects()
            }
            LoopEvent::LoserSaved { name } => self.report_lost_configuration(name),
            LoopEvent::Scheduled { request, transition } => {
                self.handle(Input::Scheduled { request, transition })
            }
            LoopEvent::Found(found) => self.handle_found(found),
            LoopEvent::Addresses { generation, addresses } => {
                self.handle_addresses(generation, &addresses);
                None
            }
        }
    }

    fn forget_deleted_resources(&mut self) {
        let node = self.driver.node();
        self.service_events.forget_deleted(|id| {
            node.has_history_of(id) || rhapsody_cib::ids::find(node.configuration(), id).is_some()
        });
    }

    fn on_timer(&mut self) -> Option<i32> {
        self.driver.on_timer(now());
        self.carry_out_effects()
    }

    /// Handles the results that an executor had before this process was connected to it.
    fn handle_known_results(&mut self, known: Vec<KnownOperation>) -> Option<i32> {
        known.into_iter().find_map(|known| {
            self.finished(known.id, &known.result?);
            self.carry_out_effects()
        })
    }
}

fn now() -> Now {
    Now { mono_ms: clock::mono_ms(), wall_ms: clock::wall_ms() }
}

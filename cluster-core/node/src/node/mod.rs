//! The machine: its parts, and the one loop that drives them.
//!
//! Each part's behaviour stands with its topic (`membership`, `replica`, `local`, `dc`, ...), as
//! `impl Node` blocks over the fields declared here.

mod belief;
mod messages;

pub use belief::Belief;

use crate::capacity::Capacity;
use crate::channel::Channel;
use crate::dc::Dc;
use crate::detach::Detaching;
use crate::fencing::Fencing;
use crate::heartbeat::{Beacon, Connectivity};
use crate::local::Local;
use crate::membership::Membership;
use crate::membership::corosync_conf::CorosyncConfs;
use crate::quorum::Memory;
use crate::replica::Replica;
use crate::replica::entry::Entry;
use crate::requests::Clients;
use crate::{Config, Exit, Input, NodeId, Now, Output, Start};
use rhapsody_protocol::Event;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// With this attribute a node says which program it runs: status names those that run different ones.
const PROGRAM: &str = "#program";

/// One cluster node. See the crate's documentation for how to drive it.
pub struct Node {
    pub(crate) config: Config,
    pub(crate) names: BTreeMap<NodeId, String>,
    pub(crate) now: Now,
    outputs: VecDeque<Output>,
    pub(crate) started: bool,
    exited: bool,
    pub(crate) channels: BTreeMap<NodeId, Channel>,
    pub(crate) net: Connectivity,
    beacon: Beacon,
    pub(crate) membership: Membership,
    pub(crate) quorum: Memory,
    pub(crate) replica: Replica,
    pub(crate) local: Local,
    pub(crate) dc: Option<Dc>,
    /// The number of the last transition that this life has planned, whatever it coordinated then.
    pub(crate) transitions: u32,
    /// Of this machine, and what members have said of theirs.
    pub(crate) capacities: BTreeMap<NodeId, Capacity>,
    pub(crate) clients: Clients,
    pub(crate) corosync_confs: CorosyncConfs,
    pub(crate) fencing: Fencing,
    /// It was asked to go and to leave its resources running.
    pub(crate) detaching: Option<Detaching>,
    /// Of whom it is kept that they are away.
    pub(crate) kept_away: BTreeSet<NodeId>,
    /// Ordered entries that still have to be applied here.
    pub(crate) todo: VecDeque<(u64, Entry)>,
    /// Messages since the last input.
    pub(crate) said_in_step: usize,
    /// All of the configuration was gone through since then: what would do that again waits for the next one.
    pub(crate) worked_in_step: bool,
    pub(crate) counters: Counters,
}

/// For statistics.
#[derive(Debug, Clone, Copy, Default, serde::Serialize)]
pub struct Counters {
    pub views_installed: u64,
    pub proposals: u64,
    pub entries: u64,
    pub schedules: u64,
    pub schedules_stale: u64,
    pub operations: u64,
    pub operations_refused: u64,
    pub fencings: u64,
    pub unreadable: u64,
    pub events: u64,
}

impl Node {
    pub fn new(config: Config) -> Node {
        let names = config.corosync.nodes.iter().map(|p| (p.id, p.name.clone())).collect();
        let peers = config.corosync.nodes.iter().filter(|p| p.id != config.id);
        let channels = peers.map(|p| (p.id, Channel::new(config.incarnation))).collect();
        Node {
            names,
            now: Now { mono_ms: 0, wall_ms: 0 },
            outputs: VecDeque::new(),
            started: false,
            exited: false,
            channels,
            net: Connectivity::default(),
            beacon: Beacon::first(&config),
            membership: Membership::default(),
            quorum: Memory::default(),
            replica: Replica::empty(),
            local: Local::new(&config),
            dc: None,
            transitions: 0,
            capacities: BTreeMap::new(),
            clients: Clients::default(),
            corosync_confs: CorosyncConfs::of(&config),
            fencing: Fencing::default(),
            detaching: None,
            kept_away: BTreeSet::new(),
            todo: VecDeque::new(),
            said_in_step: 0,
            worked_in_step: false,
            counters: Counters::default(),
            config,
        }
    }

    /// Takes one input. Time never goes back.
    pub fn handle(&mut self, now: Now, input: Input) {
        if self.exited {
            return;
        }
        self.notice_lateness(now);
        self.now = now;
        (self.said_in_step, self.worked_in_step) = (0, false);
        match input {
            Input::Start(start) => self.start(*start),
            Input::Timer => {}
            Input::Connectivity(net) => self.take_connectivity(net),
            Input::Load(load) => self.take_load(load),
            Input::Datagram { from, bytes } => self.take_datagram(from, &bytes),
            Input::Scheduled { request, transition } => self.take_schedule(request, transition),
            Input::Persisted { seq, result } => self.take_persisted(seq, result),
            Input::Executed(executed) => self.take_executed(executed),
            Input::Agent(agent) => self.take_agent(agent),
            Input::Fenced { id, result } => self.take_fence_result(id, result),
            Input::Request { id, request } => self.take_request(id, request),
            Input::Abandoned { id } => self.clients.forget(id),
            Input::Reload { id, corosync } => self.take_reload(id, *corosync),
            Input::Found(corosync) => self.take_found(&corosync),
        }
        if self.started {
            self.run_timers();
        }
        self.flush_channels();
        self.replica.spent.free_some();
    }

    /// The next thing to do; drain it after each [`handle`](Self::handle).
    pub fn next_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When to come back with [`Input::Timer`] at the latest (monotonic milliseconds).
    pub fn deadline(&self) -> Option<u64> {
        if self.exited || !self.started {
            return None;
        }
        let channels = self.channels.values().filter_map(Channel::deadline).min();
        [
            channels,
            self.membership_deadline(),
            self.local_deadline(),
            self.disk_deadline(),
            self.dc_deadline(),
            self.clients.deadline(),
            self.corosync_confs.deadline(self.now.mono_ms),
            self.detach_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    fn start(&mut self, start: Start) {
        self.started = true;
        self.load(&start);
        self.replica.status.fencings.import(&start.fence_history);
        self.membership.begin(self.now.mono_ms, self.config.corosync.token_ms);
        self.restore_life(&start.remembered);
        self.restore_tickets(&start.remembered);
        self.restore_partner(&start.remembered);
        self.restore_the_away(&start.remembered);
        let edited = start.edited;
        self.restore_local(start);
        self.compare_corosync_confs(edited);
        self.show_disk();
        let version = self.config.version.clone();
        self.set_local_attribute(PROGRAM, Some(&version));
        self.event(
            "started",
            format!("{} begins", self.config.name_of(self.config.id)),
            json!({
                "incarnation": self.config.incarnation,
                "epoch": self.replica.held.stamp.epoch,
            }),
        );
    }

    /// Being called much later than asked for means that this process did not run: what it
    /// believes about the others is old (S5).
    fn notice_lateness(&mut self, now: Now) {
        if now.mono_ms < self.now.mono_ms + self.config.corosync.token_ms {
            return;
        }
        if let Some(deadline) = self.deadline() {
            let late = now.mono_ms.saturating_sub(deadline);
            if late >= self.config.corosync.token_ms {
                self.was_late(late);
            }
        }
    }

    fn run_timers(&mut self) {
        // Each round may cause work for the next; the bound keeps a call short.
        for _ in 0..1000 {
            self.apply_ordered();
            self.tick_corosync_confs();
            self.tick_membership();
            self.tick_local();
            self.tick_disk();
            self.tick_dc();
            self.tick_detaching();
            if self.todo.is_empty() || self.exited {
                break;
            }
        }
        self.tick_clients();
        self.publish_beacon();
    }

    pub(crate) fn apply_ordered(&mut self) {
        while let Some((number, entry)) = self.todo.pop_front() {
            self.apply(number, entry);
        }
    }

    fn publish_beacon(&mut self) {
        let beacon = self.beacon_now();
        if beacon != self.beacon {
            self.beacon = beacon.clone();
            self.put(Output::Advertise(beacon));
        }
    }

    /// The step in which a node exits runs to its end, but nothing comes of that.
    pub(crate) fn put(&mut self, output: Output) {
        if !self.exited {
            self.outputs.push_back(output);
        }
    }

    pub(crate) fn event(&mut self, code: &str, text: impl Into<String>, fields: Value) {
        self.counters.events += 1;
        self.put(Output::Event(Event {
            number: 0,
            wall_ms: self.now.wall_ms,
            mono_ms: self.now.mono_ms,
            code: code.to_owned(),
            text: text.into(),
            fields,
        }));
    }

    pub(crate) fn exit(&mut self, exit: Exit) {
        if !self.exited {
            self.flush_channels();
            self.put(Output::Exit(exit));
            self.exited = true;
        }
    }

    pub(crate) fn name(&self, id: NodeId) -> String {
        self.names.get(&id).cloned().unwrap_or_else(|| self.config.name_of(id))
    }

    /// Also of a node that a new corosync.conf leaves out: it may have to be fenced yet.
    pub(crate) fn id_of(&self, name: &str) -> Option<NodeId> {
        let cib = &self.replica.held.cib;
        let listed = || {
            let mut nodes = cib.children_named(cib.nodes()?, "node");
            nodes.find(|e| cib.attr(*e, "uname") == Some(name)).and_then(|e| cib.attr(e, "id")?.parse().ok())
        };
        self.config.id_of(name).or_else(listed)
    }

    pub(crate) fn me(&self) -> NodeId {
        self.config.id
    }

    pub(crate) fn wall_s(&self) -> i64 {
        i64::try_from(self.now.wall_ms / 1000).unwrap_or(i64::MAX)
    }

    pub(crate) fn channel_counters(&self) -> BTreeMap<String, crate::channel::Counters> {
        self.channels.iter().map(|(id, c)| (self.config.name_of(*id), c.counters)).collect()
    }
}

//! One machine: power, clocks, disk, executor, the services that really run, and the node process.

use rhapsody_node::config::CorosyncConf;
use rhapsody_node::driver::{Driver, Purpose};
use rhapsody_node::format::{SPEAKS, Versions};
use rhapsody_node::links::{Incumbent, PeerLinks};
use rhapsody_node::replica::snapshot::CibSnapshot;
use rhapsody_node::{Document, Executed, Node, NodeId, Operation, OperationId, Tended};
use std::collections::{BTreeMap, BTreeSet};

pub struct Machine {
    pub id: NodeId,
    pub name: String,
    pub powered: bool,
    /// Whether there is electricity at each of its power supplies.
    pub supplies: [bool; 2],
    /// A device without a power supply has cut it off from its storage.
    pub shut_out: bool,
    /// Counts power-ons; events of an earlier boot are void.
    pub boot: u64,
    pub booted_at: u64,
    /// Nothing runs here until then.
    pub paused_until: u64,
    /// Only the node process stalls until then.
    pub process_paused_until: u64,
    /// What the node takes for each input, and when it is done with those that wait.
    pub step_ms: u64,
    pub busy_until: Option<u64>,
    /// Until then its heartbeats say what they did when the process began.
    pub advertises_from: u64,
    pub wall_skew: i64,
    pub process: Option<Process>,
    /// It dies when it has said so many words about the next result.
    pub dies_after: Option<usize>,
    /// What the last process did for its resources when it died; in mid-sentence also before that sentence.
    pub tended: Vec<BTreeMap<String, Tended>>,
    /// Counts node processes.
    pub life: u64,
    /// Of the last one, as a file says: the next is above it, and no earlier than the clock.
    pub incarnation: u64,
    /// The operator wants the cluster to run here.
    pub enabled: bool,
    pub disk: Disk,
    pub watchdog: crate::world::Watchdog,
    /// The versions that its program understands of the others.
    pub speaks: Versions,
    /// Its corosync.conf.
    pub corosync: CorosyncConf,
    // What the executor keeps.
    pub remembered: BTreeMap<String, Vec<u8>>,
    pub running: BTreeMap<OperationId, Running>,
    pub unreported: Vec<Executed>,
    pub purposes: BTreeMap<OperationId, Purpose>,
    /// The executor reports nothing until it is replaced.
    pub executor_stalls: bool,
    /// No agent can be started until then.
    pub spawns_from: u64,
    /// Services that are active (or may be), by resource.
    pub active: BTreeSet<String>,
    /// Services whose start has timed out, until the next call of their agent has ended.
    pub half_started: BTreeSet<String>,
    /// What the cluster has stopped, and nobody has started since.
    pub stopped: BTreeSet<String>,
    /// Its last `migrate_to` has reached the target.
    pub sends_guest: bool,
    /// What they were started with.
    pub values: BTreeMap<String, String>,
    /// When a heartbeat or data of each peer last arrived at a process that could read it.
    pub heard: BTreeMap<usize, u64>,
    /// Events that wait for the end of a pause.
    pub deferred: Vec<crate::world::Event>,
}

pub struct Process {
    pub driver: Driver,
    pub links: PeerLinks,
    /// By peer: the process that has completed the handshake.
    pub sessions: BTreeMap<usize, (crate::world::Sender, Incumbent)>,
    /// The earliest wake-up that is scheduled.
    pub wake_at: u64,
    /// When the node wants to be called, by its own clock.
    pub deadline: u64,
    /// Its CIB when it was last looked at, under the key that this had.
    pub known: Option<((u64, u64, u64, u64), CibSnapshot)>,
}

impl Process {
    pub fn node(&self) -> &Node {
        self.driver.node()
    }
}

pub struct Running {
    pub operation: Operation,
    pub begun: u64,
    /// The executor that ran it is gone: nobody will see how it ends.
    pub unseen: bool,
    pub rc: Option<i32>,
}

#[derive(Default)]
pub struct Disk {
    pub stored: Option<Document>,
    /// The one before it.
    pub older: Option<Document>,
    /// The newest file was damaged; the one before is read instead.
    pub lost: bool,
    /// The version of the damaged file.
    pub missed: Option<(u64, u64)>,
    /// It was emptied for a cluster to which its machine is added.
    pub added: bool,
    /// Its corosync.conf was written manually, not by a command.
    pub edited: bool,
    /// Written but not synced.
    pub pending: usize,
    /// Node process and number of the newest write that is done.
    written: (u64, u64),
    pub slow_until: u64,
    /// No write ends before this.
    pub stalled_until: u64,
    pub refuses_until: u64,
    /// So many more writes have room on it.
    pub room: Option<u32>,
}

impl Disk {
    /// As the store does: an earlier write is done with a later one, and the same configuration with
    /// other notes takes the place of the one there.
    pub fn put(&mut self, write: (u64, u64), document: Document) {
        if write < self.written {
            return;
        }
        self.take_back(write, &document);
        self.written = write;
        let same = self.stored.as_ref().is_some_and(|stored| stored.xml == document.xml);
        let before = self.stored.replace(document);
        if !same {
            self.older = before;
        }
        (self.lost, self.missed) = (false, None);
    }

    /// A version above the one that is to be written was withdrawn. To remove it needs no room.
    pub fn take_back(&mut self, write: (u64, u64), next: &Document) {
        let version = |document: &Document| (document.admin_epoch, document.epoch);
        if write >= self.written && self.stored.as_ref().is_some_and(|stored| version(stored) > version(next))
        {
            self.stored = self.older.take();
        }
    }

    /// Whether a write that begins now has room.
    pub fn takes_room(&mut self) -> bool {
        let has_room = self.room != Some(0);
        self.room = self.room.map(|room| room.saturating_sub(1));
        has_room
    }

    /// The newest file is not as it was written; the one before is read at the next start.
    pub fn damage(&mut self) {
        self.missed = self.stored.as_ref().map(|stored| (stored.admin_epoch, stored.epoch));
        self.stored = self.older.take();
        self.lost = true;
    }

    pub fn has(&self, marker: &str) -> bool {
        self.stored.as_ref().is_some_and(|document| document.xml.contains(&format!("name=\"{marker}\"")))
    }
}

impl Machine {
    pub fn new(index: usize, document: Document, corosync: CorosyncConf) -> Machine {
        Machine {
            id: index as NodeId + 1,
            name: format!("n{}", index + 1),
            powered: false,
            supplies: [true; 2],
            shut_out: false,
            boot: 0,
            booted_at: 0,
            paused_until: 0,
            process_paused_until: 0,
            step_ms: 0,
            busy_until: None,
            advertises_from: 0,
            wall_skew: 0,
            process: None,
            dies_after: None,
            tended: Vec::new(),
            life: 0,
            incarnation: 0,
            enabled: true,
            disk: Disk { stored: Some(document), ..Disk::default() },
            watchdog: Default::default(),
            speaks: SPEAKS,
            corosync,
            remembered: BTreeMap::new(),
            running: BTreeMap::new(),
            unreported: Vec::new(),
            purposes: BTreeMap::new(),
            executor_stalls: false,
            spawns_from: 0,
            active: BTreeSet::new(),
            half_started: BTreeSet::new(),
            stopped: BTreeSet::new(),
            sends_guest: false,
            values: BTreeMap::new(),
            heard: BTreeMap::new(),
            deferred: Vec::new(),
        }
    }

    /// From its next process on it has the next version, beside others that do not.
    pub fn upgrade(&mut self) {
        self.speaks = Versions(SPEAKS.0, SPEAKS.1 + 1);
    }

    pub fn is_up(&self) -> bool {
        self.powered && self.process.is_some()
    }
}

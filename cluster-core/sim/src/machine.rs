//! One machine: power, clocks, disk, executor, the services that really run, and the node process.

use rhapsody_node::config::CorosyncConf;
use rhapsody_node::driver::{Driver, Purpose};
use rhapsody_node::format::{SPEAKS, Versions};
use rhapsody_node::links::{Incumbent, PeerLinks};
use rhapsody_node::replica::snapshot::CibSnapshot;
use rhapsody_node::{Document, Executed, Node, NodeId, Operation, OperationId, Tended};
use std::collections::{BTreeMap, BTreeSet};

/// One simulated machine. Times are milliseconds of the run.
pub struct Machine {
    pub id: NodeId,
    pub name: String,
    pub powered: bool,
    /// Whether each of its two power supplies has power.
    pub supplies: [bool; 2],
    /// A fabric fencing device has cut it off from its storage.
    pub fabric_fenced: bool,
    /// Identifies the current boot. Events of an earlier boot are ignored.
    pub boot: u64,
    pub booted_at: u64,
    /// The whole machine is paused until this time.
    pub paused_until: u64,
    /// Only the node process is paused until this time.
    pub process_paused_until: u64,
    /// The time that the node needs for each input; `busy_until` is when it will have processed the queued ones.
    pub step_ms: u64,
    pub busy_until: Option<u64>,
    /// Until this time, its heartbeats keep the content that they had when the process started.
    pub advertises_from: u64,
    /// The error of its wall clock, in milliseconds.
    pub wall_skew: i64,
    pub process: Option<Process>,
    /// The node process dies after this many effects of the next operation result.
    pub dies_after: Option<usize>,
    /// The resource states of the last process when it died. If it died within a step, those from before the step are
    /// included.
    pub states_at_crash: Vec<BTreeMap<String, Tended>>,
    /// Identifies the current node process. It increases at each start and exit, and events for an earlier process
    /// are ignored.
    pub process_id: u64,
    /// The last incarnation, as stored in a file. The next one is higher, and not below the clock.
    pub incarnation: u64,
    /// The administrator wants the cluster to run on this machine.
    pub enabled: bool,
    pub disk: Disk,
    pub watchdog: crate::world::Watchdog,
    /// The protocol versions that its program supports.
    pub speaks: Versions,
    /// The corosync.conf on its disk.
    pub corosync: CorosyncConf,
    // The executor's state, which survives a crash of the node process.
    /// The values that the node has stored in the executor.
    pub remembered: BTreeMap<String, Vec<u8>>,
    pub running: BTreeMap<OperationId, Running>,
    /// The results that the node process has not received yet.
    pub unreported: Vec<Executed>,
    pub purposes: BTreeMap<OperationId, Purpose>,
    /// The executor reports nothing until it is replaced.
    pub executor_stalls: bool,
    /// No agent can be spawned before this time.
    pub spawns_from: u64,
    /// The resources whose services are, or may be, active.
    pub active: BTreeSet<String>,
    /// Services whose start has timed out, until the next call of their agent has ended.
    pub half_started: BTreeSet<String>,
    /// The resources that the cluster has stopped and not started since.
    pub stopped: BTreeSet<String>,
    /// Its last `migrate_to` has reached the target.
    pub sends_guest: bool,
    /// The `value` parameter with which each resource was started.
    pub values: BTreeMap<String, String>,
    /// When a heartbeat or data of each peer last arrived at a process that could read it.
    pub last_received: BTreeMap<usize, u64>,
    /// Events that wait for the end of a pause.
    pub deferred: Vec<crate::world::Event>,
}

/// A running node process.
pub struct Process {
    pub driver: Driver,
    pub links: PeerLinks,
    /// For each peer, the process that has completed the handshake.
    pub sessions: BTreeMap<usize, (crate::world::Sender, Incumbent)>,
    /// The earliest wake-up that is scheduled.
    pub wake_at: u64,
    /// The node's next deadline, by its own clock.
    pub deadline: u64,
    /// The CIB and its key at the last check.
    pub checked_cib: Option<((u64, u64, u64, u64), CibSnapshot)>,
}

impl Process {
    pub fn node(&self) -> &Node {
        self.driver.node()
    }
}

/// An operation whose agent is running.
pub struct Running {
    pub operation: Operation,
    pub begun: u64,
    /// The executor that started it has died, so its result will be lost.
    pub is_orphaned: bool,
    /// The exit code that a fault has decided in advance, if any.
    pub rc: Option<i32>,
}

/// A machine's stored configuration, and the faults of its disk.
#[derive(Default)]
pub struct Disk {
    pub stored: Option<Document>,
    /// The previous configuration.
    pub older: Option<Document>,
    /// The newest file was damaged, so the previous one is read instead.
    pub lost: bool,
    /// The version of the damaged file.
    pub missed: Option<(u64, u64)>,
    /// The disk was erased in order to add the machine to a cluster.
    pub added: bool,
    /// Its corosync.conf was written manually, not by a command.
    pub edited: bool,
    /// The number of writes that are not yet synced.
    pub pending: usize,
    /// The node process and the sequence number of the newest completed write.
    written: (u64, u64),
    pub slow_until: u64,
    /// No write completes before this time.
    pub stalled_until: u64,
    pub refuses_until: u64,
    /// The number of further writes that fit on the disk; `None` means unlimited.
    pub room: Option<u32>,
}

impl Disk {
    /// Completes a write as the real store does. A later write supersedes an earlier one, and the same configuration
    /// with different persistent state replaces the current file.
    pub fn put(&mut self, write: (u64, u64), document: Document) {
        if write < self.written {
            return;
        }
        self.roll_back(write, &document);
        self.written = write;
        let same = self.stored.as_ref().is_some_and(|stored| stored.xml == document.xml);
        let before = self.stored.replace(document);
        if !same {
            self.older = before;
        }
        (self.lost, self.missed) = (false, None);
    }

    /// Removes a stored version that is above the one being written, because it was rolled back. That needs no free
    /// space.
    pub fn roll_back(&mut self, write: (u64, u64), next: &Document) {
        let version = |document: &Document| (document.admin_epoch, document.epoch);
        if write >= self.written && self.stored.as_ref().is_some_and(|stored| version(stored) > version(next))
        {
            self.stored = self.older.take();
        }
    }

    /// Uses up the room for one write, and returns whether there was any.
    pub fn claim_room(&mut self) -> bool {
        let has_room = self.room != Some(0);
        self.room = self.room.map(|room| room.saturating_sub(1));
        has_room
    }

    /// Damages the newest file, so that the previous one is read at the next start.
    pub fn damage(&mut self) {
        self.missed = self.stored.as_ref().map(|stored| (stored.admin_epoch, stored.epoch));
        self.stored = self.older.take();
        self.lost = true;
    }

    /// Whether the stored configuration contains the change with this marker.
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
            fabric_fenced: false,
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
            states_at_crash: Vec::new(),
            process_id: 0,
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
            last_received: BTreeMap::new(),
            deferred: Vec::new(),
        }
    }

    /// Gives the machine the next protocol version, which takes effect with its next process.
    pub fn upgrade(&mut self) {
        self.speaks = Versions(SPEAKS.0, SPEAKS.1 + 1);
    }

    /// The end of the latest pause of the machine or of its node process.
    pub fn resumes_at(&self) -> u64 {
        self.paused_until.max(self.process_paused_until)
    }

    /// Whether the machine has power and its node process runs.
    pub fn is_up(&self) -> bool {
        self.powered && self.process.is_some()
    }
}

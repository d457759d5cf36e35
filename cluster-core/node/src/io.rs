//! What goes into a node and what comes out of it.

use crate::config::CorosyncConf;
use crate::heartbeat::{Beacon, Connectivity};
use crate::{Incarnation, NodeId};
use rhapsody_protocol::{Event, Request, Response};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use crate::replica::snapshot::{CibSnapshot, Picture};
pub use crate::transition::basis::Basis;
pub use crate::transition::runner::Runner;
pub use rhapsody_cib::Cib;

/// The time of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Now {
    /// Milliseconds on the machine's monotonic clock: all timers. The executor and the heartbeat
    /// thread must use the same clock.
    pub mono_ms: u64,
    /// Milliseconds since 1970 (UTC): date rules, failure-timeout, text. It may jump.
    pub wall_ms: u64,
}

/// Number of a running operation, unique within one boot of the machine: the shell seeds it through
/// [`Start::next_operation`], so that a node process that was restarted continues the count.
pub type OperationId = u64;

/// What happens to a node.
#[derive(Debug, Clone)]
pub enum Input {
    /// The first input, once.
    Start(Box<Start>),
    /// Nothing but time passed.
    Timer,
    /// What the heartbeat sees now.
    Connectivity(Connectivity),
    /// The load average of the last minute, in percent of one processor.
    Load(u32),
    /// A datagram of a peer's [`Output::Datagram`].
    Datagram { from: NodeId, bytes: Vec<u8> },
    /// From the connection to the witness, or from the heuristics.
    Witness(rhapsody_witness::client::Input),
    /// The transition for an [`Output::Schedule`].
    Scheduled { request: u64, transition: Result<Box<Runner>, String> },
    /// The document of an [`Output::Persist`] is on disk (file and directory synced), or is not.
    Persisted { seq: u64, result: Result<(), String> },
    /// An [`Output::Execute`] ended.
    Executed(Executed),
    /// Something has happened that may have changed the state of a resource here, such as the exit of its process.
    ServiceEvent { resource: String, reason: String },
    /// An [`Output::Fence`] ended.
    Fenced { id: u64, result: FenceResult },
    /// What an agent says about its parameters: before the first result for which
    /// [`needs_agent`](crate::needs_agent) says so. Without it a reload is not possible.
    Agent(Agent),
    /// A client asks. `Events` and `Reload` are the shell's own and never come here.
    Request { id: u64, request: Request },
    /// The client has gone. Work that was begun continues.
    Abandoned { id: u64 },
    /// A client wants the file of this node, which the shell has read, to be in force.
    Reload { id: u64, corosync: Box<CorosyncConf> },
    /// A discovered nodelist, which is in force at once.
    Found(Box<CorosyncConf>),
}

/// What survived from earlier incarnations.
#[derive(Debug, Clone, Default)]
pub struct Start {
    /// What is on disk; `None` on a new node (or after a bad file was set aside).
    pub document: Option<Document>,
    /// There was a newer one that cannot be read: this node does not know all that it once knew.
    pub lost: bool,
    /// It was added to a cluster that has a configuration already; counts while there is no document.
    pub added: bool,
    /// corosync.conf is not what a command has written last: the other nodes may know nothing of what it says.
    pub edited: bool,
    /// The watchdog that is armed on this machine. It needs [`Output::Watchdog`] from now on.
    pub watchdog: Option<rhapsody_watchdog::Announcement>,
    /// Everything remembered by the executor in this boot ([`Output::Remember`]). Empty after a boot.
    pub remembered: BTreeMap<String, Vec<u8>>,
    /// Operations that the executor still runs, or has ended but not reported yet (each of these
    /// will come as [`Input::Executed`]).
    pub running: Vec<OperationId>,
    /// Greater than every operation number of this boot.
    pub next_operation: OperationId,
    /// The fencing history imported from format 0, by a number that is unique on this node.
    pub fence_history: BTreeMap<u64, rhapsody_protocol::FenceEvent>,
}

/// What a node wants.
#[derive(Debug, Clone)]
pub enum Output {
    /// At most [`DATAGRAM_MAX`] bytes; may be lost, doubled, reordered.
    Datagram {
        to: NodeId,
        bytes: Vec<u8>,
    },
    Witness(rhapsody_witness::client::Output),
    /// Give this to the heartbeat ([`crate::Heartbeat::advertise`]).
    Advertise(Beacon),
    /// Render this CIB and run the scheduler on it, off the event loop. `now` is in seconds since 1970.
    Schedule {
        request: u64,
        picture: Box<CibSnapshot>,
        basis: Box<Basis>,
        now: i64,
    },
    /// Drop this off the event loop, because freeing a large one is slow.
    Spent(Box<Runner>),
    /// Put this on disk, whole. A later one replaces an earlier one that is not done yet; that one
    /// may then be answered together with the later one.
    Persist {
        seq: u64,
        document: Document,
    },
    /// Keep a losing configuration beside the history and list it (`origin` says where it was from).
    KeepLoser {
        origin: String,
        document: Document,
    },
    /// Run one agent operation, once. Directly before exec: refuse (as [`OpStatus::NotExecuted`]) if
    /// `exec_before_ms` has passed.
    Execute(Box<Operation>),
    /// End an operation early (its process group is killed; it is still answered), or the [`Output::Fence`] of this id.
    Cancel(OperationId),
    /// The cluster no longer manages this resource, which may keep running.
    LeftAlone(Box<ActionResource>),
    /// Give this to the watchdog's feeder, before any later output is carried out.
    Watchdog(rhapsody_watchdog::feeder::Lease),
    /// Run a fence agent.
    Fence(Box<FenceRequest>),
    /// To be kept by the executor process until the machine or the executor ends; `None` forgets. What
    /// begins with [`KEPT`] is also there for the next incarnation after an orderly leave.
    Remember {
        key: String,
        value: Option<Vec<u8>>,
    },
    Reply {
        id: u64,
        response: Response,
    },
    /// A line of the journal. The shell numbers and stores it and feeds `Events` streams (`number` is 0).
    Event(Event),
    /// This corosync.conf is in force now: store it, and configure the heartbeat and the links by it.
    CorosyncConf(Box<CorosyncConf>),
    /// The node process should end.
    Exit(Exit),
}

/// Resources may go on without the cluster (maintenance); these keys are about them.
pub const KEPT: &str = "kept/";

/// No datagram is longer.
pub const DATAGRAM_MAX: usize = 1200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Exit {
    /// Left in order: no resource runs here; the executor ends too. Send pending datagrams first.
    Left,
    /// Resources run on, and the others wait: the executor ends and keeps what it knows for the next.
    Detached,
    /// Start again at once as a new incarnation, resources untouched.
    Restart { reason: String },
    /// Likewise, with an incarnation above this one, which the others know of this node.
    Outlive(crate::Incarnation),
}

/// A configuration as it is on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    /// The CIB without status.
    pub xml: String,
    /// What the node needs beside it; opaque to the shell, to be stored in the same file.
    pub meta: Vec<u8>,
    pub admin_epoch: u64,
    pub epoch: u64,
}

/// One agent call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    pub id: OperationId,
    /// `id` is the history's name and `OCF_RESOURCE_INSTANCE`: `redis` on every node for an anonymous
    /// clone, `redis:1` for a unique instance.
    pub resource: ActionResource,
    /// `start`, `stop`, `monitor`, `promote`, `demote`, `notify`, `migrate_to`, `reload-agent`, ...
    pub task: String,
    pub interval_ms: u64,
    pub timeout_ms: u64,
    /// The graph's attributes: parameters by their own names, `CRM_meta_*`, `crm_feature_set`.
    pub params: BTreeMap<String, String>,
    /// The name of this node (`OCF_RESKEY_CRM_meta_on_node`).
    pub node: String,
    /// Incarnation and view in which it was ordered, for the journal.
    pub incarnation: Incarnation,
    pub view: u64,
    /// On the monotonic clock. Start and promote must not be executed later than this.
    pub exec_before_ms: u64,
}

/// What has to be known of a resource agent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    /// As [`agent_name`](crate::agent_name) spells it.
    pub name: String,
    /// Parameters that count only from a start on. `None`: it cannot reload at all.
    pub fixed: Option<Vec<String>>,
    pub secret: Vec<String>,
}

/// How an operation ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Executed {
    pub id: OperationId,
    pub status: OpStatus,
    /// The agent's exit code (OCF); ignored unless `Done`.
    pub rc: i32,
    /// One line for people (`ocf_exit_reason`, or what the executor has to say).
    pub exit_reason: String,
    /// The last lines that the agent wrote to stderr, without exit reasons.
    #[serde(default)]
    pub stderr: String,
    pub exec_ms: u64,
    pub queue_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OpStatus {
    /// The agent ended with an exit code.
    Done,
    /// Killed at its timeout.
    Timeout,
    /// It was not started: too late (`exec_before_ms`), or the fork failed. Nothing happened.
    NotExecuted,
    /// The agent is not there.
    NotInstalled,
    /// It ran, but its result was lost with an executor. The node probes the resource.
    Lost,
    /// Ended by [`Output::Cancel`].
    Cancelled,
}

/// One call of a fence agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FenceRequest {
    pub id: u64,
    /// The stonith resource.
    pub device: String,
    /// `fence_xvm`, `fence_rhapsody_lab`, ...
    pub agent: String,
    /// `reboot`, `off`, `on`, `list`, `status`, `metadata`.
    pub action: String,
    /// The node in the cluster's words (`nodename`); `None` for `list` and `metadata`.
    pub target: Option<String>,
    /// All parameters for stdin in order, `nodename`, `port` and the agent's own word for `action`
    /// included.
    pub params: BTreeMap<String, String>,
    /// Kill its process group after so long, and answer [`FenceResult::Timeout`].
    pub timeout_ms: u64,
    /// On the monotonic clock: not to be started later than this; 0: it does not matter.
    pub exec_before_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FenceResult {
    /// Exit code 0; stdout for `list` and `metadata`.
    Ok {
        stdout: String,
    },
    /// It failed and said why (2 of `status`: the machine is off).
    Failed {
        rc: i32,
        reason: String,
    },
    Timeout,
    /// Nothing happened: the agent is not there, or it was too late to start it.
    NotRun {
        reason: String,
    },
}

//! The inputs and outputs of a [`Node`](crate::Node).

use crate::config::CorosyncConf;
use crate::heartbeat::{Beacon, Connectivity};
use crate::{Incarnation, NodeId};
use rhapsody_protocol::{Event, Request, Response};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use crate::replica::snapshot::CibSnapshot;
pub use crate::transition::basis::Basis;
pub use crate::transition::runner::Runner;
pub use rhapsody_cib::Cib;

/// The time of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Now {
    /// Milliseconds on the machine's monotonic clock, used for all timers. The executor and the heartbeat thread must
    /// use the same clock.
    pub mono_ms: u64,
    /// Milliseconds since 1970 (UTC), used for date rules, `failure-timeout` and timestamps. It may jump.
    pub wall_ms: u64,
}

/// The number of an operation, unique within one boot of the machine. A restarted node process continues the count from
/// [`Start::next_operation`].
pub type OperationId = u64;

/// An event that the node has to handle.
#[derive(Debug, Clone)]
pub enum Input {
    /// The first input. It is given exactly once.
    Start(Box<Start>),
    /// Time has passed.
    Timer,
    /// The failure detector's current connectivity matrix.
    Connectivity(Connectivity),
    /// The load average of the last minute, in percent of one processor.
    Load(u32),
    /// A datagram of a peer's [`Output::Datagram`].
    Datagram { from: NodeId, bytes: Vec<u8> },
    /// An event of the connection to the witness, or of the heuristics.
    Witness(rhapsody_witness::client::Input),
    /// The transition for an [`Output::Schedule`].
    Scheduled { request: u64, transition: Result<Box<Runner>, String> },
    /// The result of an [`Output::Persist`]. `Ok` means that the file and its directory are synced.
    Persisted { seq: u64, result: Result<(), String> },
    /// The result of an [`Output::Execute`].
    Executed(Executed),
    /// Something has happened that may have changed the state of a resource here, such as the exit of its process.
    ServiceEvent { resource: String, reason: String },
    /// The result of an [`Output::Fence`], whatever its action was.
    Fenced { id: u64, result: FenceResult },
    /// An agent's metadata about its parameters. It must precede the first result of an operation for which
    /// [`needs_agent`](crate::needs_agent) is true. Without it, a resource cannot be reloaded.
    Agent(Agent),
    /// A client's request. The daemon handles `Events` and `Reload` itself, and never passes them on.
    Request { id: u64, request: Request },
    /// The client has disconnected. Work that was begun continues.
    Abandoned { id: u64 },
    /// A client requests that this node's corosync.conf, which the daemon has read, be put in force.
    Reload { id: u64, corosync: Box<CorosyncConf> },
    /// A corosync.conf whose nodelist the daemon has discovered. It is in force at once.
    Found(Box<CorosyncConf>),
}

/// The state that earlier incarnations have left behind.
#[derive(Debug, Clone, Default)]
pub struct Start {
    /// The configuration on disk; `None` on a new node, or after a damaged file was set aside.
    pub document: Option<Document>,
    /// A newer document existed but is unreadable, so this node may have lost acknowledged changes.
    pub lost: bool,
    /// The node was added to a cluster that already has a configuration. It matters only while there is no document.
    pub added: bool,
    /// corosync.conf differs from the file that a command wrote last, so the other nodes may not know its settings.
    pub edited: bool,
    /// The watchdog that is armed on this machine. It needs [`Output::Watchdog`] from now on.
    pub watchdog: Option<rhapsody_watchdog::Announcement>,
    /// The values that the executor has saved in this boot ([`Output::Remember`]). Empty after a boot.
    pub remembered: BTreeMap<String, Vec<u8>>,
    /// Operations that the executor is still running, or has not reported yet. An [`Input::Executed`] follows for each.
    pub running: Vec<OperationId>,
    /// Greater than every operation number of this boot.
    pub next_operation: OperationId,
    /// The fencing history imported from format 0, by a number that is unique on this node.
    pub fence_history: BTreeMap<u64, rhapsody_protocol::FenceEvent>,
}

/// An action that the node requests from its caller.
#[derive(Debug, Clone)]
pub enum Output {
    /// A datagram of at most [`DATAGRAM_MAX`] bytes. It may be lost, duplicated or reordered.
    Datagram { to: NodeId, bytes: Vec<u8> },
    /// An action on the connection to the witness, or a run of the heuristics.
    Witness(rhapsody_witness::client::Output),
    /// Give this to the heartbeat ([`crate::Heartbeat::advertise`]).
    Advertise(Beacon),
    /// Render this CIB and run the scheduler on it, off the event loop.
    Schedule {
        /// The number to return in [`Input::Scheduled`].
        request: u64,
        /// The scheduler's input.
        picture: Box<CibSnapshot>,
        /// The node's state that is needed to turn the scheduler's transition into a [`Runner`].
        basis: Box<Basis>,
        /// The time for date rules, in seconds since 1970.
        now: i64,
    },
    /// Drop this finished transition off the event loop, because freeing a large one is slow.
    Spent(Box<Runner>),
    /// Write this document to disk as a whole. It supersedes an unfinished earlier write, whose
    /// [`Input::Persisted`] may then be given together with this one's.
    Persist { seq: u64, document: Document },
    /// Store a configuration that lost a merge beside the history, and list it. `origin` describes where it came from.
    KeepLoser { origin: String, document: Document },
    /// Run one agent operation, once. Directly before the exec, refuse it as [`OpStatus::NotExecuted`] if
    /// `exec_before_ms` has passed.
    Execute(Box<Operation>),
    /// Kill the process group of the operation or [`Output::Fence`] with this id. Its result must still be reported.
    Cancel(OperationId),
    /// The cluster no longer manages this resource, which may keep running.
    LeftAlone(Box<ActionResource>),
    /// Give this to the watchdog's feeder, before any later output is carried out.
    Watchdog(rhapsody_watchdog::feeder::Lease),
    /// Run a fence agent.
    Fence(Box<FenceRequest>),
    /// Save a value in the executor until the executor ends or the machine reboots; `None` deletes it. Keys that begin
    /// with [`KEPT`] also survive a clean shutdown of the node.
    Remember { key: String, value: Option<Vec<u8>> },
    /// The response to the [`Input::Request`] with this id.
    Reply { id: u64, response: Response },
    /// A journal entry. The daemon assigns its `number` (0 here), stores it, and feeds the `Events` streams.
    Event(Event),
    /// This corosync.conf is in force now: store it, and configure the heartbeat and the links by it.
    CorosyncConf(Box<CorosyncConf>),
    /// The node process should end.
    Exit(Exit),
}

/// The prefix of keys that survive a clean shutdown, because resources in maintenance keep running without the cluster.
pub const KEPT: &str = "kept/";

/// The maximum size of a datagram, in bytes.
pub const DATAGRAM_MAX: usize = 1200;
/// The longest datagram that this release sends. With 72 bytes for encryption, 8 for UDP and 40 for IPv6, it fits an MTU
/// of 1280.
pub(crate) const DATAGRAM_SENT_MAX: usize = 1160;

/// Why the node process ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Exit {
    /// A clean shutdown: no resource runs here, and the executor ends too. Send pending datagrams first.
    Left,
    /// The resources keep running, and the other members wait. The executor ends, and saves its state for its
    /// successor.
    Detached,
    /// Restart at once as a new incarnation, without touching the resources.
    Restart { reason: String },
    /// Like `Restart`, but the new incarnation must be above this one, which the other nodes have already seen.
    Outlive(crate::Incarnation),
}

/// A configuration as it is on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    /// The CIB without status.
    pub xml: String,
    /// The node's own metadata. The daemon treats it as opaque, and stores it in the same file.
    pub meta: Vec<u8>,
    /// The `admin_epoch` of the CIB in `xml`.
    pub admin_epoch: u64,
    /// The `epoch` of the CIB in `xml`.
    pub epoch: u64,
}

/// One agent call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    pub id: OperationId,
    /// The resource's `id` is the history's name and `OCF_RESOURCE_INSTANCE`: `redis` on every node for an anonymous
    /// clone, `redis:1` for a unique instance.
    pub resource: ActionResource,
    /// `start`, `stop`, `monitor`, `promote`, `demote`, `notify`, `migrate_to`, `reload-agent`, ...
    pub task: String,
    /// 0 unless the operation is recurring. Each run is a call of its own.
    pub interval_ms: u64,
    /// After this time, kill the agent and report [`OpStatus::Timeout`].
    pub timeout_ms: u64,
    /// The graph's attributes: parameters by their own names, `CRM_meta_*`, `crm_feature_set`.
    pub params: BTreeMap<String, String>,
    /// The name of this node (`OCF_RESKEY_CRM_meta_on_node`).
    pub node: String,
    /// The incarnation that requested the operation, for the journal.
    pub incarnation: Incarnation,
    /// The number of the view in which it was requested, for the journal.
    pub view: u64,
    /// On the monotonic clock. Start and promote must not be executed later than this.
    pub exec_before_ms: u64,
}

/// The parts of a resource agent's metadata that the node needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    /// The name in the format of [`agent_name`](crate::agent_name).
    pub name: String,
    /// The parameters that take effect only with a restart. `None` if the agent cannot reload.
    pub fixed: Option<Vec<String>>,
    /// The parameters whose values must not be logged.
    pub secret: Vec<String>,
}

/// How an operation ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Executed {
    pub id: OperationId,
    pub status: OpStatus,
    /// The agent's exit code (OCF); ignored unless `Done`.
    pub rc: i32,
    /// A one-line explanation: the agent's `ocf_exit_reason`, or the executor's own error.
    pub exit_reason: String,
    /// The last lines that the agent wrote to stderr, without exit reasons.
    #[serde(default)]
    pub stderr: String,
    /// How long the agent ran.
    pub exec_ms: u64,
    /// How long the operation waited before the agent started.
    pub queue_ms: u64,
}

/// Whether the agent of an operation ran to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OpStatus {
    /// The agent ended with an exit code.
    Done,
    /// Killed at its timeout.
    Timeout,
    /// The agent was not started, because `exec_before_ms` had passed or the fork failed.
    NotExecuted,
    /// The agent is not installed.
    NotInstalled,
    /// It ran, but its result was lost with an executor. The node probes the resource.
    Lost,
    /// Ended by [`Output::Cancel`].
    Cancelled,
}

/// One call of a fence agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FenceRequest {
    /// The number to return in [`Input::Fenced`].
    pub id: u64,
    /// The stonith resource.
    pub device: String,
    /// `fence_xvm`, `fence_rhapsody_lab`, ...
    pub agent: String,
    /// `reboot`, `off`, `on`, `list`, `status`, `metadata`.
    pub action: String,
    /// The target's name in the cluster (`nodename`); `None` for `list` and `metadata`.
    pub target: Option<String>,
    /// All parameters for the agent's stdin, including `nodename`, `port` and the agent's own name for `action`.
    pub params: BTreeMap<String, String>,
    /// After this time, kill the agent's process group and report [`FenceResult::Timeout`].
    pub timeout_ms: u64,
    /// The latest start, on the monotonic clock; 0 for no limit.
    pub exec_before_ms: u64,
}

/// How a call of a fence agent ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FenceResult {
    /// The exit code was 0. `stdout` is used for `list` and `metadata`.
    Ok { stdout: String },
    /// The exit code was not 0. For `status`, 2 means that the machine is off.
    Failed { rc: i32, reason: String },
    /// The agent was killed at its timeout.
    Timeout,
    /// The agent did not run, because it is missing or it was too late to start it.
    NotRun { reason: String },
}

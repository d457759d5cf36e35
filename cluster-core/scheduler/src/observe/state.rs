//! The observed state of nodes and resources, which the later stages read.

use crate::Issue;
use crate::config::{NodeIdx, OnFail, ResourceIdx, Role, Task, Values};
use indexmap::IndexMap;
use rhapsody_xml::Element;
use smol_str::SmolStr;
use std::ops::{Index, Range};

/// The `<status>` section of a CIB, interpreted. It can be indexed by node and by resource.
#[derive(Debug, Clone, Default)]
pub struct Observed {
    /// The CIB's `have-quorum`.
    pub quorate: bool,
    pub dc: Option<NodeIdx>,
    /// One for each node.
    pub nodes: Vec<NodeState>,
    /// One for each resource. The state of a collection sums up the states of its primitives.
    pub resources: Vec<ResourceState>,
    pub tickets: IndexMap<SmolStr, Ticket>,
    /// The bans that result from failures, except those of the migration threshold.
    pub bans: Vec<Ban>,
    /// The cleanups that the history requires, regardless of placement.
    pub chores: Vec<Chore>,
    /// The earliest time at which a failure, a lock or the timeout of a joining node expires.
    pub recheck_at: Option<i64>,
    /// The entries of all histories; see [`Observed::records`].
    pub(super) records: Vec<Record>,
    pub issues: Vec<Issue>,
}

/// The observed state of a node.
#[derive(Debug, Clone, Default)]
pub struct NodeState {
    /// Its `<node_state>`.
    pub element: Option<Element>,
    pub online: bool,
    /// A member that has not joined yet. It is also in standby.
    pub pending: bool,
    pub standby: bool,
    /// In standby because of a failure with `on-fail=standby`.
    pub standby_on_fail: bool,
    pub maintenance: bool,
    /// The node has asked to shut down.
    pub shutdown: bool,
    /// Its `expected` state is `member`, and it is not shutting down.
    pub expected_up: bool,
    /// Why it has to be fenced, in the words of the transition summary. It may be online all the same.
    pub unclean: Option<String>,
    /// The primitive whose failure is that reason.
    pub unclean_by_failure_of: Option<ResourceIdx>,
    /// It is fenced because it dropped out, so `priority-fencing-delay` applies.
    pub is_lost: bool,
    /// The status has no information on the node yet. A remote node that is unseen and unclean need not be fenced
    /// if its connection can be recovered.
    pub unseen: bool,
    /// For a remote or guest node: its connection is to be stopped and started (a guest's container too).
    pub needs_reconnect: bool,
    /// For a remote node: it was fenced and has not been connected since.
    pub was_fenced: bool,
    /// For a remote node: the maintenance state that was last sent to its connection.
    pub told_maintenance: bool,
    /// Resources may be probed here (`resource-discovery-enabled`).
    pub discovery: bool,
    /// The permanent, transient and built-in (`#uname`) node attributes.
    pub attributes: Values,
    /// The sum of its health attributes and the base; `None` without a health strategy.
    pub health: Option<i32>,
    /// The worst of its health attributes: negative for red, 0 for yellow, positive for green.
    pub worst_health: i32,
    /// The primitives that are active here, in the order of the history.
    pub active: Vec<ResourceIdx>,
}

/// The observed state of a resource, across all nodes.
#[derive(Debug, Clone, Default)]
pub struct ResourceState {
    /// The highest role on any node; `Stopped` if it is active nowhere. In a promotable clone never `Started`.
    pub role: Role,
    /// Where it is, or may be, active. That includes unclean nodes.
    pub active: Vec<NodeIdx>,
    /// The cluster may act on it. False if it is blocked, in maintenance, or on a node in maintenance.
    pub managed: bool,
    pub maintenance: bool,
    /// Left as it is because of `on-fail=block`, `multiple-active=block` or a frozen ticket.
    pub blocked: bool,
    /// It is blocked only because of a ticket with `loss-policy=freeze`.
    pub frozen: bool,
    /// It is shown as FAILED.
    pub failed: bool,
    /// An operation has failed, but has `on-fail=ignore`.
    pub failure_ignored: bool,
    /// The most severe `on-fail` among its failed operations. With `Demote`, the instance is demoted without a
    /// stop, and may be promoted again.
    pub on_fail: Option<OnFail>,
    /// It must be stopped where it is active, even if it is placed there again.
    pub must_stop: bool,
    /// The highest role that it may have after a failure: `Stopped` or `Unpromoted`.
    pub role_limit: Option<Role>,
    /// An operation that is in flight.
    pub pending: Option<Pending>,
    /// A live migration has failed. The resource must not be migrated again before it is recovered.
    pub migration_failed: bool,
    /// A live migration whose `migrate_to` has succeeded and whose `migrate_from` has not run. The primitive
    /// is active on both nodes.
    pub migration: Option<Migration>,
    /// Nodes on which the primitive needs a stop although it does not count as active there: the source of a
    /// completed migration, or the target of a migration whose source was lost.
    pub dangling: Vec<NodeIdx>,
    pub lock: Option<Lock>,
    /// The name under which an anonymous instance is recorded, where that is not its id.
    pub history_id: Option<SmolStr>,
    /// Its history on each node that has one, sorted by node.
    pub histories: Vec<History>,
    /// Its fail count on each node where it has failed, sorted by node. The instances of an anonymous clone share
    /// their fail counts.
    pub fail_counts: Vec<FailCount>,
}

/// The operation history of one primitive on one node.
#[derive(Debug, Clone)]
pub struct History {
    pub node: NodeIdx,
    /// The `<lrm_resource>`.
    pub element: Element,
    /// The role on this node; `Unknown` if it has to be probed (again).
    pub role: Role,
    /// The positions of its entries in `Observed::records`.
    pub(super) records: Range<u32>,
    /// It was recorded under another agent than its primitive has. This is decided while the element is read, because
    /// a later visit of each history misses the processor's cache.
    pub(crate) has_other_agent: bool,
}

/// One `<lrm_rsc_op>`. Digests and other details are read from the element.
#[derive(Debug, Clone, Copy)]
pub struct Record {
    pub element: Element,
    pub task: Task,
    pub interval_ms: u32,
    /// -1 while it is pending. If a number of the history does not fit, all are replaced by their ranks.
    pub call_id: i32,
    /// `last-rc-change`, or 0.
    pub time: i64,
    pub result: Verdict,
    /// The agent's exit code.
    pub rc: i32,
    /// It is the entry that keeps the last failure (`ID_last_failure_0`).
    pub is_last_failure: bool,
}

/// The classification of a recorded operation's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Pending,
    Cancelled,
    /// The result was the expected one, or a probe determined the state.
    Done,
    Failed,
    /// A probe has found that the agent is not installed or has invalid parameters, so the resource is not running.
    Unavailable,
    /// A failure that no longer counts.
    Expired,
}

/// An operation that has begun and has no result yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pending {
    pub task: Task,
    pub interval_ms: u32,
    pub node: NodeIdx,
}

/// A live migration that is half done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Migration {
    pub source: NodeIdx,
    pub target: NodeIdx,
}

/// A shutdown lock: the primitive may run on this node only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lock {
    pub node: NodeIdx,
    /// When the node began to shut down, in seconds since 1970.
    pub since: i64,
}

/// The fail count of a resource on one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FailCount {
    pub node: NodeIdx,
    /// The count that is compared with the migration threshold. It is 0 once the failures have expired.
    pub effective: i32,
    /// The count in the node attributes.
    pub recorded: i32,
    /// In seconds since 1970.
    pub last_failure: Option<i64>,
}

/// A score of minus infinity that comes from a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ban {
    /// A primitive, or an anonymous clone. The ban of a clone applies to all its instances.
    pub resource: ResourceIdx,
    /// `None`: everywhere.
    pub node: Option<NodeIdx>,
    pub cause: BanCause,
}

/// The kind of failure behind a [`Ban`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BanCause {
    /// The agent cannot work on this node (not installed, bad arguments, no permission).
    HardError,
    /// The agent rejects the configuration.
    FatalError,
    FailedStop,
    /// The `on-fail` of the failed operation bans the resource.
    OnFail(OnFail),
}

/// A cleanup that the history of a primitive on a node requires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chore {
    /// The primitive whose history needs the cleanup.
    pub unit: ResourceIdx,
    pub node: NodeIdx,
    pub kind: ChoreKind,
}

/// The kind of cleanup that a [`Chore`] stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChoreKind {
    /// `clear_failcount`, because the failures have expired.
    ClearFailures,
    /// `clear_failcount` for a remote connection, once its node has been fenced in this transition.
    ClearFailuresAfterFencing,
    /// `lrm_delete`, because a shutdown lock has expired.
    ClearHistory,
    /// A recurring monitor whose failure has expired is restarted.
    RestartMonitor { interval_ms: u32 },
}

/// A `<ticket_state>`.
#[derive(Debug, Clone, Default)]
pub struct Ticket {
    pub granted: bool,
    pub standby: bool,
    /// In seconds since 1970.
    pub last_granted: Option<i64>,
    /// All attributes of the element.
    pub attributes: Values,
}

impl Observed {
    /// The operations of a history, oldest first.
    pub fn records(&self, history: &History) -> &[Record] {
        &self.records[history.records.start as usize..history.records.end as usize]
    }
}

impl NodeState {
    /// The value of a node attribute.
    pub fn attr(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(SmolStr::as_str)
    }

    pub fn is_unclean(&self) -> bool {
        self.unclean.is_some()
    }
}

impl ResourceState {
    /// The primitive's operation history on the node.
    pub fn history(&self, node: NodeIdx) -> Option<&History> {
        let position = self.histories.binary_search_by_key(&node, |history| history.node).ok()?;
        Some(&self.histories[position])
    }

    /// Whether this primitive's own state on the node is known. For an anonymous clone, check all instances.
    pub fn is_known_on(&self, node: NodeIdx) -> bool {
        self.history(node).is_some_and(|history| history.role != Role::Unknown)
    }

    pub fn fail_count(&self, node: NodeIdx) -> Option<&FailCount> {
        self.fail_counts.iter().find(|count| count.node == node)
    }

    /// Whether a start is in flight.
    pub fn is_starting(&self) -> bool {
        self.pending.is_some_and(|pending| pending.task == Task::Start)
    }
}

impl Record {
    pub fn is_probe(&self) -> bool {
        self.task == Task::Monitor && self.interval_ms == 0
    }
}

impl Index<NodeIdx> for Observed {
    type Output = NodeState;

    fn index(&self, node: NodeIdx) -> &NodeState {
        &self.nodes[node.index()]
    }
}

impl Index<ResourceIdx> for Observed {
    type Output = ResourceState;

    fn index(&self, rsc: ResourceIdx) -> &ResourceState {
        &self.resources[rsc.index()]
    }
}

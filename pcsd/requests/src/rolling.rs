//! Requests for standby, maintenance, draining and returning nodes, rolling reboots, and rehearsals of failovers.

use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The default timeout of each step, in seconds.
pub const TIMEOUT_S: u64 = 30 * 60;
/// The longest watch over moved services, in seconds.
pub const WATCH_MAX_S: u64 = 24 * 60 * 60;
/// The force flag that lets planned work go on while another node is in standby.
pub const ACCEPT_STANDBY: &str = "ACCEPT_STANDBY";
/// The force flag that lets planned work promote a replica whose query has failed.
pub const ACCEPT_UNCHECKED_REPLICAS: &str = "ACCEPT_UNCHECKED_REPLICAS";

/// The request of `rhapsody.node.standby` and `rhapsody.node.maintenance`, optionally with a reason and a time limit.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NodesOut {
    /// The default is the local node.
    pub nodes: Vec<String>,
    /// Apply to all nodes.
    pub all: bool,
    /// A note for other operators, which the status shows.
    pub reason: Option<String>,
    /// When the standby or maintenance ends: a duration such as `2h`, or a time such as `2030-01-31T18:00Z`. A
    /// time without a zone is in that of the node.
    pub until: Option<String>,
}

/// Puts a node into standby, and waits until its services run elsewhere.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NodeDrain {
    /// The default is the local node.
    pub node: Option<String>,
    /// A note for other operators, which the status shows until the node returns.
    pub reason: Option<String>,
    /// The timeout, in seconds or as a duration such as `2h`. 0 selects 30 minutes.
    #[serde(deserialize_with = "crate::time_fields::seconds")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub wait_timeout: u64,
    /// For how many seconds moved services must stay up. The default is 30, or two monitor intervals if that is longer.
    /// 0 turns the watch off.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::time_fields::optional_seconds")]
    #[schemars(schema_with = "crate::time_fields::optional_schema")]
    pub watch_s: Option<u64>,
    /// Besides `FORCE`, there are the narrower `ACCEPT_STANDBY` and `ACCEPT_UNCHECKED_REPLICAS`.
    pub force_flags: ForceFlags,
}

/// Ends a node's standby, and waits until its replicas have caught up.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NodeReturn {
    /// The default is the local node.
    pub node: Option<String>,
    /// The timeout, in seconds or as a duration such as `2h`. 0 selects 30 minutes.
    #[serde(deserialize_with = "crate::time_fields::seconds")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub wait_timeout: u64,
    pub force_flags: ForceFlags,
}

/// Starts a rolling reboot, which drains, reboots and returns one node at a time.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RebootRequest {
    /// The nodes to reboot. The default is all cluster nodes.
    pub nodes: Vec<String>,
    /// Before rebooting a drained node, wait until the caller reports that it has run a command there.
    pub runs_command: bool,
    /// The node to reboot last, because the caller runs on it.
    pub last: Option<String>,
    /// The timeout of each step, in seconds or as a duration such as `2h`. 0 selects 30 minutes.
    #[serde(deserialize_with = "crate::time_fields::seconds")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub wait_timeout: u64,
    /// For how many seconds moved services must stay up. The default is 30, or two monitor intervals if that is longer.
    /// 0 turns the watch off.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::time_fields::optional_seconds")]
    #[schemars(schema_with = "crate::time_fields::optional_schema")]
    pub watch_s: Option<u64>,
    /// Only return the order of the nodes and the predicted moves.
    pub dry_run: bool,
    /// Besides `FORCE`, there are the narrower `ACCEPT_STANDBY` and `ACCEPT_UNCHECKED_REPLICAS`.
    pub force_flags: ForceFlags,
}

/// The resources that the reboot of one node is predicted to move.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeReboot {
    pub node: String,
    /// One sentence for each move, such as `www moves to n2`.
    pub moves: Vec<String>,
}

/// Reports that the caller's command on a drained node has ended.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommandEnded {
    pub node: String,
    /// The reason, if the command failed. This stops the rolling reboot.
    #[serde(default)]
    pub error: Option<String>,
}

/// The current step of a rolling reboot. Each node passes through `drain` (its services move away), optionally
/// `command` (the caller's command runs on it), `reboot`, and `return` (it leaves standby and its replicas catch up).
/// The rolling reboot is `finished` when all nodes have returned, or `cancelled` if a user ends it early.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RebootStep {
    // The variants are described above: doc comments on them would turn the schema's `enum` into a `oneOf`.
    #[default]
    Drain,
    Command,
    Reboot,
    Return,
    Finished,
    Cancelled,
}

/// The state of a rolling reboot, which is stored in the CIB. Times are in seconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RollingReboot {
    /// The user who started the rolling reboot.
    pub by: String,
    /// When the rolling reboot was started or last resumed.
    pub since: i64,
    /// The nodes, in the order in which they are rebooted.
    pub nodes: Vec<String>,
    /// The number of nodes that have been rebooted and have returned.
    pub done: usize,
    pub step: RebootStep,
    /// When the current step began.
    pub step_since: i64,
    /// The failure that has stopped the rolling reboot. It must then be resumed or cancelled.
    pub stopped: Option<String>,
    /// Whether each drained node waits for the caller's command before it reboots.
    pub runs_command: bool,
    /// The timeout of each step.
    pub timeout_s: u64,
    /// Whether the request had `FORCE`, which also applies to each drain.
    pub force: bool,
    /// The boot id that the current node had before its reboot.
    pub boot: Option<String>,
    /// The configuration's epoch at the last change of this state.
    pub epoch: u64,
    /// The time of each watch, if the request has set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watch_s: Option<u64>,
    /// The problems that the cluster had at the start. Any other stops the rolling reboot.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub known_problems: Option<BTreeSet<String>>,
    /// The force flags of the request other than `FORCE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accepts: Vec<String>,
    /// The value of a transient attribute on the nodes. Once no node has it, the whole cluster has been stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mark: Option<i64>,
}

impl RollingReboot {
    /// Returns the node that is being rebooted or is next. `None` once the rolling reboot is finished or cancelled.
    pub fn node(&self) -> Option<&str> {
        let has_ended = matches!(self.step, RebootStep::Finished | RebootStep::Cancelled);
        self.nodes.get(self.done).filter(|_| !has_ended).map(String::as_str)
    }

    /// Describes the progress in one line, such as `n2 (1 of 3): draining`.
    pub fn progress(&self) -> String {
        let (done, count) = (self.done, self.nodes.len());
        let step = match self.step {
            RebootStep::Drain => "draining",
            RebootStep::Command => "running the command",
            RebootStep::Reboot => "rebooting",
            RebootStep::Return => "returning",
            RebootStep::Finished => return format!("finished: {} rebooted", self.nodes.join(", ")),
            RebootStep::Cancelled => return format!("cancelled after {done} of {count} nodes"),
        };
        let position = format!("{} ({} of {count})", self.node().unwrap_or_default(), done.saturating_add(1));
        match &self.stopped {
            Some(reason) => format!("stopped at {position}: {reason}"),
            None => format!("{position}: {step}"),
        }
    }
}

/// Lists the moves that would prove that services can run on their spare nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RehearsalRequest {
    /// The services to rehearse. The default is all services.
    pub resources: Vec<String>,
    /// Change nothing. Without it, the changes that an interrupted rehearsal has left are undone first.
    pub dry_run: bool,
    /// `FORCE` also plans a move whose start is expected to fail.
    #[serde(skip_serializing_if = "is_unforced")]
    pub force_flags: ForceFlags,
}

/// Moves one service to a spare node and back, to prove that it can run there.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rehearse {
    pub resource: String,
    /// The spare node.
    pub node: String,
    /// The timeout of each of the two moves in seconds. 0 selects 30 minutes.
    #[serde(default)]
    #[serde(deserialize_with = "crate::time_fields::seconds")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub wait_timeout: u64,
    /// For how many seconds moved services must stay up. The default is 30, or two monitor intervals if that is longer.
    /// 0 turns the watch off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::time_fields::optional_seconds")]
    #[schemars(schema_with = "crate::time_fields::optional_schema")]
    pub watch_s: Option<u64>,
    /// `FORCE` tries a start that is expected to fail. It also promotes a replica although it lacks data, or its query
    /// has failed. `ACCEPT_UNCHECKED_REPLICAS` accepts only the latter.
    #[serde(default, skip_serializing_if = "is_unforced")]
    pub force_flags: ForceFlags,
}

/// Removes the constraints with which a failed rehearsal holds a promoted role.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RehearsalEnd {
    /// `FORCE` does so even if a replica is then promoted that lacks data.
    pub force_flags: ForceFlags,
}

/// Asks what a drain, a return or a rehearsal that runs in this pcsd is waiting for.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WaitOf {
    /// The name of the command.
    pub command: String,
    /// Its parameter `node`.
    pub node: Option<String>,
}

pub(crate) fn is_unforced(flags: &ForceFlags) -> bool {
    flags.0.is_empty()
}

/// The outcome of one move of a rehearsal: `planned` before it is made, `proved` if the service ran on the spare node,
/// `returned` if it ran on its original node again, and `failed` if either move failed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MoveResult {
    #[default]
    Planned,
    /// The move is not made, because it would be unsafe or is known to fail.
    Skipped,
    Proved,
    Returned,
    Failed,
}

/// One planned or completed move of a rehearsal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RehearsedMove {
    pub resource: String,
    /// The node that the service leaves.
    pub from: String,
    /// The node that the service moves to.
    pub to: String,
    /// The other resources that the move relocates or restarts.
    pub with: Vec<String>,
    /// When the move began, in seconds since 1970.
    pub at: Option<i64>,
    /// The time from the start of the move until all affected resources ran again, and all of `tested` answered.
    pub outage_ms: Option<u64>,
    pub result: MoveResult,
    /// Why the move was skipped or failed, or why its result could not be recorded.
    pub reason: Option<String>,
    /// In a plan, the reasons why a service may not start again on any node.
    #[serde(default)]
    pub risks: Vec<String>,
    /// The addresses and ports to which another node has connected, before the rehearsal and after the move.
    #[serde(default)]
    pub tested: Vec<String>,
    /// What a client may depend on, but was not tested.
    #[serde(default)]
    pub untested: Vec<String>,
    /// The move is skipped because the probes expect a start to fail. Only the CLI reads this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(skip)]
    pub start_fails: bool,
}

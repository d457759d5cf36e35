//! Requests for standby, maintenance, draining and returning nodes, rolling reboots, and rehearsals of failovers.

use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The limit of each step, if the request has none.
pub const TIMEOUT_S: u64 = 30 * 60;

/// Standby or maintenance with a reason and an end.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct NodesOut {
    /// Empty: this node.
    pub nodes: Vec<String>,
    pub all: bool,
    pub reason: Option<String>,
    /// A duration such as `2h`, or a time such as `2030-01-31 18:00` in the node's zone.
    pub until: Option<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct NodeDrain {
    /// Default: this node.
    pub node: Option<String>,
    pub reason: Option<String>,
    /// In seconds; 0 is 30 minutes.
    pub wait_timeout: u64,
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct NodeReturn {
    /// Default: this node.
    pub node: Option<String>,
    /// In seconds; 0 is 30 minutes.
    pub wait_timeout: u64,
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct RebootRequest {
    /// Empty: all cluster nodes.
    pub nodes: Vec<String>,
    /// Each drained node waits until the caller reports that it has run a command there.
    pub runs_command: bool,
    /// The node that goes last, because the caller runs on it.
    pub last: Option<String>,
    /// For each step, in seconds; 0 is 30 minutes.
    pub wait_timeout: u64,
    pub dry_run: bool,
    pub force_flags: ForceFlags,
}

/// The resources that the reboot of one node is predicted to move.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct NodeReboot {
    pub node: String,
    /// Such as `www moves to n2`.
    pub moves: Vec<String>,
}

/// The caller's command on a drained node has ended.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CommandEnded {
    pub node: String,
    /// Why it has failed. This stops the rolling reboot.
    #[serde(default)]
    pub error: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum RebootStep {
    #[default]
    Drain,
    Command,
    Reboot,
    Return,
    Finished,
    Cancelled,
}

/// The state of a rolling reboot, as the CIB keeps it. Times are in seconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct RollingReboot {
    pub by: String,
    /// When it was started or last resumed.
    pub since: i64,
    /// In their order.
    pub nodes: Vec<String>,
    /// How many of them have returned.
    pub done: usize,
    pub step: RebootStep,
    pub step_since: i64,
    /// The failure at which it has stopped.
    pub stopped: Option<String>,
    pub runs_command: bool,
    pub timeout_s: u64,
    pub force: bool,
    /// The boot id that the current node had before its reboot.
    pub boot: Option<String>,
    /// The configuration's epoch at the last change of this state.
    pub epoch: u64,
}

impl RollingReboot {
    /// The node that is next or under way. `None` once it is finished or cancelled.
    pub fn node(&self) -> Option<&str> {
        let has_ended = matches!(self.step, RebootStep::Finished | RebootStep::Cancelled);
        self.nodes.get(self.done).filter(|_| !has_ended).map(String::as_str)
    }

    /// Such as `n2 (1 of 3): draining`.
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
        let place = format!("{} ({} of {count})", self.node().unwrap_or_default(), done.saturating_add(1));
        match &self.stopped {
            Some(reason) => format!("stopped at {place}: {reason}"),
            None => format!("{place}: {step}"),
        }
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct RehearsalRequest {
    /// Empty: all services.
    pub resources: Vec<String>,
    /// Otherwise it first restores what an interrupted rehearsal has left.
    pub dry_run: bool,
}

/// One service, to one node and back.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Rehearse {
    pub resource: String,
    pub node: String,
    /// For each direction, in seconds; 0 is 30 minutes.
    #[serde(default)]
    pub wait_timeout: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum MoveResult {
    #[default]
    Planned,
    /// It would not be safe, or is known to fail.
    Skipped,
    Proved,
    Returned,
    Failed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RehearsedMove {
    pub resource: String,
    pub from: String,
    pub to: String,
    /// The other resources that it moves or restarts.
    pub with: Vec<String>,
    /// When it began, in seconds since 1970.
    pub at: Option<i64>,
    /// From its beginning until all of these resources ran again.
    pub outage_ms: Option<u64>,
    pub result: MoveResult,
    pub reason: Option<String>,
}

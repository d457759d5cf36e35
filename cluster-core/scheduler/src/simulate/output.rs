//! The events that a simulation reports. Implementations of [`Output`] format them.

use crate::Cluster;
use crate::place::ScoreLine;
use crate::summary::Change;
use rhapsody_xml::Document;

/// Distinguishes the status before the transition from the one after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    Before,
    After,
}

/// Formats a simulation, as text or in another form.
pub trait Output {
    /// A remark about the effective time.
    fn remark(&mut self, text: &str);
    /// The state of the cluster before or after the transition.
    fn status(&mut self, when: When, doc: &Document, cluster: &Cluster);
    /// The changes that were injected.
    fn modifications(&mut self, modifications: &[Modification]);
    /// The scores and the utilization, as far as they were requested.
    fn scores(&mut self, lines: &[ScoreLine]);
    /// The transition summary.
    fn summary(&mut self, changes: &[Change]);
    /// The events of the simulated transition, in order.
    fn steps(&mut self, steps: &[Step]);
}

/// Discards the output, for callers that need only the returned result.
impl Output for () {
    fn remark(&mut self, _: &str) {}
    fn status(&mut self, _: When, _: &Document, _: &Cluster) {}
    fn modifications(&mut self, _: &[Modification]) {}
    fn scores(&mut self, _: &[ScoreLine]) {}
    fn summary(&mut self, _: &[Change]) {}
    fn steps(&mut self, _: &[Step]) {}
}

/// A change that was injected before scheduling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Modification {
    /// `have-quorum` was set to this value, as the user wrote it.
    Quorum(String),
    /// `have-watchdog` was set to this value, as the user wrote it.
    Watchdog(String),
    /// This node was brought online.
    NodeUp(String),
    /// This node has left the cluster cleanly.
    NodeDown(String),
    /// This node has dropped out of the membership unexpectedly.
    NodeFail(String),
    /// This ticket was granted.
    Grant(String),
    /// This ticket was revoked.
    Revoke(String),
    /// This ticket was put into standby.
    Standby(String),
    /// This ticket was taken out of standby.
    Activate(String),
    /// A result was injected; this is the text of its [`OpSpec`](super::OpSpec).
    Operation(String),
    /// The injected result before this entry was a failure, and has been counted.
    Attribute(InjectedAttribute),
}

/// A fail count or failure time that the simulation has set on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InjectedAttribute {
    pub name: String,
    /// The value to show: the time of the failure, or `value++` for a fail count.
    pub value: String,
    pub node_id: String,
}

/// An event during the simulated transition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// A pseudo-action was passed. `task` is its key, such as `db-clone_start_0`.
    Pseudo { task: String, node: Option<String> },
    /// A node was fenced with the action `reboot` or `off`, or unfenced with `on`.
    Fencing { target: String, action: String },
    /// An action that needs no agent, such as `do_shutdown` or `clear_failcount`.
    Cluster { task: String, resource: Option<String>, node: String },
    /// A call of a resource agent.
    Resource { resource: String, task: String, interval_ms: u64, node: String },
    /// The action with this id was made to fail with the exit code `rc`.
    Failed { action: u32, rc: i32 },
    /// The failure before this entry has been counted.
    Attribute(InjectedAttribute),
    /// Some actions could not run, because they wait for each other.
    Incomplete,
}

//! The entries that the DC sequences. Every member applies the same entries in the same order.

use super::config::Stamp;
use super::fencings;
use super::records::edit::Edit;
use super::status::{OpRecord, target_rc_in};
use crate::config::CorosyncConf;
use crate::context::Env;
use crate::ocf::{ExecStatus, Task};
use crate::{Incarnation, NodeId};
use rhapsody_cib::digest;
use rhapsody_protocol::FenceEvent;
use rhapsody_transition::{Action, ActionResource};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Pacemaker's default for an action without a timeout.
pub(crate) const TIMEOUT_DEFAULT_MS: u64 = 20_000;

/// One change of the replicated state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Entry {
    /// The DC requests an operation on a node. It is pending from this entry on, and the node begins it when it applies
    /// the entry.
    Intent(Box<Intent>),
    /// An operation has ended.
    Outcome(Box<Outcome>),
    /// Erases a resource's whole history on a node, or one slot of it.
    Forget { node: NodeId, resource: String, slot: Option<String>, transition_key: Option<String> },
    /// Sets a transient attribute of a node. `None` deletes it.
    Attribute { node: NodeId, name: String, value: Option<String> },
    /// Sets attributes of a ticket. `None` deletes the ticket.
    Ticket { ticket: String, values: Option<BTreeMap<String, Option<String>>> },
    /// A revocation or standby by a partition that may not decide for the cluster.
    TicketRestricted { ticket: String, values: BTreeMap<String, Option<String>> },
    /// An agent's records.
    Records(Vec<Edit>),
    /// The fencing of this incarnation is confirmed.
    Fenced { node: NodeId, incarnation: Incarnation },
    /// The state of a fencing operation, from its owner. `None`: it was cancelled.
    FenceEvent { key: fencings::Key, event: Option<Box<FenceEvent>> },
    /// The fencing history of a target was cleaned up; `None` stands for all targets.
    FenceHistoryCleaned { target: Option<String> },
    /// The node's resources are stopped, and it may shut down.
    Dismiss { node: NodeId },
    /// This incarnation detaches and leaves its resources running, or stops counting as detached.
    Away {
        node: NodeId,
        incarnation: Incarnation,
        #[serde(rename = "away")]
        detached: bool,
    },
    /// The node has shut down cleanly.
    Left { node: NodeId, incarnation: Incarnation },
    /// A new configuration, to be put on disk and then acknowledged.
    Prepare {
        stamp: Stamp,
        change: Change,
        /// The client that requested it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        origin: Option<Origin>,
    },
    /// The prepared configuration is in force.
    Commit { stamp: Stamp },
    /// The prepared configuration is rolled back, because too few disks have it.
    Withdraw { stamp: Stamp },
    /// Another corosync.conf is in force.
    #[serde(rename = "Layout")]
    CorosyncConf(Box<CorosyncConf>),
    /// An administrator has set the expected votes.
    ExpectedVotes { votes: u32 },
    /// For `last_man_standing`: only the votes of these nodes count from this entry on.
    Standing { nodes: BTreeSet<NodeId> },
    /// An administrator has cancelled `wait_for_all`, and any wait for nodes with newer data.
    StopWaiting,
    /// This member's disk has failed to store a change, or works again.
    Persisting { node: NodeId, ok: bool },
}

/// One action for one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intent {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub resource: ActionResource,
    /// `cancel` ends a recurring operation; everything else is an agent's action.
    pub task: Task,
    /// The operation key, such as `vip_monitor_10000`.
    pub key: String,
    pub interval_ms: u64,
    pub timeout_ms: u64,
    /// The resource's parameters, and the action's meta attributes as `CRM_meta_*`.
    pub params: BTreeMap<String, String>,
    /// `ACTION:TRANSITION:TARGET_RC:UUID`, as in the operation history.
    pub transition_key: String,
    /// The `op-digest` of the parameters.
    pub digest: String,
    /// The operation is written into the history. `notify` and `cancel` are not.
    pub recorded: bool,
    /// When the operation was requested, in seconds since 1970.
    pub ordered_at: i64,
}

impl Intent {
    /// The intent for an action of this node's transition `number`; `None` if the action has no resource.
    pub(crate) fn of(
        env: &Env,
        number: u32,
        action: &Action,
        node: NodeId,
        incarnation: Incarnation,
    ) -> Option<Intent> {
        let resource = action.resource.clone()?;
        let task = Task::of(action);
        let recorded = task.is_recorded();
        let transition_key =
            format!("{}:{number}:{}:{}", action.id.0, action.target_rc(), env.transition_uuid());
        Some(Intent {
            node,
            incarnation,
            resource,
            task,
            key: action.key.clone(),
            interval_ms: action.interval_ms(),
            timeout_ms: action.timeout_ms().unwrap_or(TIMEOUT_DEFAULT_MS),
            params: action.params.clone(),
            transition_key,
            digest: digest_of(&action.params, action.interval_ms()),
            recorded,
            ordered_at: env.wall_s(),
        })
    }

    /// For a stop that a shutdown causes: since when the resource is locked to this node.
    pub fn shutdown_lock(&self) -> Option<i64> {
        self.params.get("CRM_meta_shutdown_lock").and_then(|since| since.parse().ok())
    }

    /// The expected exit code, from the transition key.
    pub fn target_rc(&self) -> i32 {
        target_rc_in(&self.transition_key)
    }

    /// The `start-delay`, or the time until the next interval counted from `interval-origin`.
    pub fn delay_ms(&self) -> u64 {
        self.params.get("CRM_meta_start_delay").and_then(|ms| ms.parse().ok()).unwrap_or(0)
    }

    /// The source and the target, if the operation is part of a live migration.
    pub fn migration(&self) -> Option<(String, String)> {
        let param = |name: &str| self.params.get(name).cloned();
        let endpoints = param("CRM_meta_migrate_source").zip(param("CRM_meta_migrate_target"));
        // The stop and the start around a migration have these parameters too.
        endpoints.filter(|_| self.task.is_migration())
    }
}

/// The result of an operation on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub resource: ActionResource,
    pub record: OpRecord,
    /// The result differs from the expected one.
    pub failed: bool,
    /// The result is written into the history.
    pub recorded: bool,
    /// This is the result of an intent, and not a later result of a recurring operation.
    pub answers: bool,
}

impl Outcome {
    /// Whether the actions that are ordered after the operation must not run. A notification only informs, so any
    /// result of its agent is accepted.
    pub(crate) fn blocks_dependents(&self) -> bool {
        let was_delivered = self.record.task == Task::Notify
            && !matches!(self.record.status, ExecStatus::Error | ExecStatus::Cancelled);
        self.failed && !was_delivered
    }
}

/// How a new configuration is sent to the members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Patchset format 2, made from the version before.
    Patch(String),
    /// The whole XML.
    Whole(String),
}

/// A client's request, and the node on which it waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub node: NodeId,
    pub request: u64,
}

/// The `op-digest` of an operation with these parameters.
pub(crate) fn digest_of(params: &BTreeMap<String, String>, interval_ms: u64) -> String {
    let recurring = interval_ms > 0;
    let params = params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    digest::op_digest(params.filter(|(name, _)| digest::in_op_digest(name, recurring)))
}

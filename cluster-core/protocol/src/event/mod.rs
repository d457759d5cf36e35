//! The events of the journal, for both engines. [`Event`] is the stored form, and [`EventData`] the typed one.
//!
//! Journals outlive releases: a row may gain optional fields, and nothing else in it may change.

mod declare;
#[cfg(test)]
mod tests;

use crate::Event;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// Marks an event that another member has logged first.
const ELSEWHERE: &str = "elsewhere";

// Exit codes of OCF agents.
const OCF_SUCCESS: i32 = 0;
const OCF_RUNNING_PROMOTED: i32 = 8;
const OCF_DEGRADED: i32 = 190;
const OCF_DEGRADED_PROMOTED: i32 = 191;

/// The group of an event in the table below.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    Resource,
    Node,
    Quorum,
    Link,
    Fence,
    Transition,
    Attribute,
    Config,
    Audit,
    Other,
}

/// The evidence that ended the wait for a silent node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Detection {
    Timeout,
    PowerOff,
    NewBoot,
}

impl Detection {
    pub fn as_str(self) -> &'static str {
        match self {
            Detection::Timeout => "timeout",
            Detection::PowerOff => "power_off",
            Detection::NewBoot => "new_boot",
        }
    }
}

declare::events! {
    Resource {
        OperationStarted "operation" [phase = "start"] {
            node: String, resource: String, operation: String, interval_ms: Option<u64>, view: Option<u64>,
        };
        OperationDone "operation" [phase = "done"] {
            node: String, resource: String, operation: String, interval_ms: Option<u64> as null,
            rc: i32, target_rc: Option<i32>,
            /// The `op-status` of the history.
            status: Option<i32>,
            exec_ms: Option<u64> as null, failed: bool, reason: Option<String> as null, stderr: Option<String>,
        };
        /// The DC has stopped waiting for a result.
        OperationLost "operation" [phase = "lost"] { node: String };
        /// A restarted node process has taken over running operations.
        Adopted "adopted" { operations: usize };
    }
    Node {
        /// The cluster starts on this node.
        Started "started" { incarnation: Option<u64>, epoch: Option<u64> };
        /// A member is considered unresponsive. `ended_by` is the evidence that ended the wait for it.
        PeerSuspected "peer_suspected" { node: String, silent_ms: u64, ended_by: Option<Detection> };
        ViewInstalled "view_installed" {
            view: Option<String>, members: Vec<String>, before: Option<Vec<String>>,
            /// Members that restarted without a view in between.
            anew: Option<Vec<String>>,
            dc: Option<String>, version: Option<u16>,
        };
        Dc "dc" { node: String };
        /// The node has announced that it is leaving.
        Left "left" { node: String };
        /// A detached node did not return in time.
        Lost "lost" { node: String };
        Shutdown "shutdown" { node: String };
        /// The node's core has exited and left its resources running, as for an upgrade.
        Detached "detached" { node: String };
        /// A fence device has reported the power of a silent node.
        PowerCheck "power_check" { node: String, device: String, power: String, exec_ms: u64 };
        /// A fence device was tested on a node that is known to run.
        PowerDevice "power_device" { node: String, device: String, power: String, trusted: Option<bool> as null };
    }
    Quorum {
        Quorum "quorum" if quorate { quorate: bool, votes: Option<u32>, needed: Option<u32> };
        ExpectedVotes "quorum" if expected { expected: u32, needed: u32 };
        QuorumForced "quorum" [forced = true] {};
        /// The wait for the vote of the witness begins, or fails.
        WitnessVote "quorum" {};
    }
    Link {
        Link "link" { node: String, link: usize, up: bool };
    }
    Fence {
        FenceStarted "fence" [phase = "start"] {
            node: String, action: String, wait_ms: Option<u64>, reason: Option<String>,
        };
        FenceSucceeded "fence" [phase = "done"] [result = "ok"] {
            node: String, device: String, action: String, exec_ms: u64,
        };
        FenceFailed "fence" [phase = "done"] [result = "failed"] {
            node: String, action: Option<String>, attempt: Option<u32>, reason: Option<String>,
        };
        /// One device has failed; another may still succeed.
        FenceDeviceFailed "fence" [phase = "device"] [result = "failed"] {
            node: String, device: String, reason: String,
        };
        FenceCancelled "fence" [phase = "done"] { node: String, action: String, reason: String };
        /// An administrator has confirmed that the node is down.
        FenceConfirmed "fence" [result = "confirmed"] { node: String };
        UnfencingSlow "fence" [phase = "slow"] { node: String, action: String };
        /// This node was declared fenced while it runs, and stops its resources.
        FencedWhileRunning "fence" [result = "alive"] { node: String };
        /// This node was declared fenced, and cannot stop these resources.
        SelfStopFailed "fence" if resources { node: String, resources: Vec<String> };
        /// The DC has ordered this node to reset itself.
        ResetOrdered "fence" { node: String };
        /// Every member logs this; only the DC logs the steps before it.
        Fenced "fenced" { node: String };
        FenceHistoryCleaned "fence_history_cleaned" { node: Option<String> as null };
    }
    Transition {
        TransitionStarted "transition" [phase = "start"] { transition: Option<u32>, actions: Option<usize> };
        /// An aborted transition has no end.
        TransitionEnded "transition" [phase = "end"] { transition: Option<u32>, left_over: Option<usize> };
        /// Only the DC logs this.
        TransitionAborted "transition" [phase = "aborted"] { transition: u32, reason: String };
        SchedulerFailed "transition" [phase = "failed"] {};
        UnknownAction "transition" if key { key: String };
    }
    Attribute {
        Attribute "attribute" {
            node: String, name: String, value: Option<String> as null,
            /// The rule expression by which this value bans resources from the node.
            threshold: Option<String>,
        };
    }
    Config {
        /// On Pacemaker it has `num_updates`, and also stands for changes of the status.
        ConfigVersion "config" if epoch {
            admin_epoch: u64, epoch: u64, digest: Option<String>, num_updates: Option<u64>,
        };
        /// A change was made without quorum.
        ConfigForced "config" [forced = true] {};
        ConfigUnreadable "config" {};
        ConfigConflict "config_conflict" { node: String, epoch: u64, digest: String };
        ConfigDamaged "config_damaged";
        /// A version of corosync.conf has come into force (`taken`), or was refused or deferred.
        CorosyncConf "corosync_conf" { version: u64, taken: bool };
    }
    Audit {
        Change "change" { user: String, version: Option<String>, changes: String };
        Command "command" { user: String, command: String };
    }
    Other {
        /// The local disk has begun to fail (`ok` is false) or to work again.
        Disk "disk" { ok: bool };
        EarlyMonitor "early_monitor" { node: String, resource: String, reason: String };
        /// The node process did not run for longer than the token timeout.
        Stalled "late" { late_ms: u64 };
        /// Without values, the ticket is forgotten.
        Ticket "ticket" { ticket: String, values: Option<BTreeMap<String, Option<String>>> as null };
        ViewFailed "view" {};
        /// A problem with the quorum device begins or ends.
        Witness "witness";
        /// A cluster tool has refused an agent's command line.
        CallRefused "refused" if tool { resource: String, tool: String, reason: String };
        WrongAuthkey "refused" [dropped = "wrong_key"] {};
        /// A node was refused membership. If the protocol versions are the reason, `speaks` has that node's and `own`
        /// the local ones.
        JoinRefused "refused" { node: String, speaks: Option<String>, own: Option<String> };
        /// Pacemaker has logged a change of the element with this id.
        ElementChanged "configuration" { resource: String };
        /// Pacemaker has logged an error.
        EngineError "engine" {};
    }
}

impl Event {
    /// Creates an event. Its number and times are 0 until the journal sets them.
    pub fn new(text: impl Into<String>, data: EventData) -> Event {
        let (code, fields) = data.write();
        Event { number: 0, wall_ms: 0, mono_ms: 0, code, text: text.into(), fields }
    }

    /// Parses `code` and `fields`. An event that this build does not know becomes [`EventData::Other`].
    pub fn data(&self) -> EventData {
        EventData::read(&self.code, &self.fields)
            .unwrap_or_else(|| EventData::Other { code: self.code.clone(), fields: self.fields.clone() })
    }

    /// Replaces `code` and `fields`, and preserves the mark of [`Event::mark_elsewhere`].
    pub fn set_data(&mut self, data: EventData) {
        let is_elsewhere = self.is_elsewhere();
        (self.code, self.fields) = data.write();
        if is_elsewhere {
            self.mark_elsewhere();
        }
    }

    /// Whether it happened on another member, which has logged it too.
    pub fn is_elsewhere(&self) -> bool {
        self.fields[ELSEWHERE] == true
    }

    /// Marks the event as one that happened on another member.
    pub fn mark_elsewhere(&mut self) {
        if self.fields.is_object() || self.fields.is_null() {
            self.fields[ELSEWHERE] = true.into();
        }
    }

    /// The node that it is about. Every event uses the same field for that, known or not.
    pub fn node(&self) -> Option<&str> {
        self.fields["node"].as_str()
    }

    /// The resource that it is about.
    pub fn resource(&self) -> Option<&str> {
        self.fields["resource"].as_str()
    }
}

impl EventData {
    /// Whether it reports a failed operation or failed fencing.
    pub fn is_failure(&self) -> bool {
        matches!(
            self,
            EventData::OperationDone { failed: true, .. }
                | EventData::FenceFailed { .. }
                | EventData::FenceDeviceFailed { .. }
        )
    }

    /// Whether a monitor found the resource in its expected role, but likely to fail soon. It is not recovered.
    pub fn is_degraded(&self) -> bool {
        matches!(
            self,
            EventData::OperationDone { rc: OCF_DEGRADED, target_rc: Some(OCF_SUCCESS), .. }
                | EventData::OperationDone {
                    rc: OCF_DEGRADED_PROMOTED,
                    target_rc: Some(OCF_SUCCESS | OCF_RUNNING_PROMOTED),
                    ..
                }
        )
    }
}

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
    /// Changes and commands of users.
    Audit,
    Other,
}

/// The evidence that ended the wait for a silent node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Detection {
    /// The node was silent for the whole timeout.
    Timeout,
    /// A fence device has reported the node as powered off.
    PowerOff,
    /// The node has booted again.
    NewBoot,
}

impl Detection {
    /// The serialized name.
    pub fn as_str(self) -> &'static str {
        match self {
            Detection::Timeout => "timeout",
            Detection::PowerOff => "power_off",
            Detection::NewBoot => "new_boot",
        }
    }
}

// The syntax of a row is described at the macro. Of the rows with one code, the first that matches applies.
declare::events! {
    Resource {
        /// An operation of a resource has begun on `node`.
        OperationStarted "operation" [phase = "start"] {
            node: String, resource: String, operation: String, interval_ms: Option<u64>, view: Option<u64>,
        };
        /// An operation has ended with the exit code `rc`. `target_rc` is the expected one.
        OperationDone "operation" [phase = "done"] {
            node: String, resource: String, operation: String, interval_ms: Option<u64> as null,
            rc: i32, target_rc: Option<i32>,
            /// The `op-status` of the history.
            status: Option<i32>,
            exec_ms: Option<u64> as null, failed: bool, reason: Option<String> as null,
            stderr: Option<String>,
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
        /// The members have agreed on a new membership. `before` lists the previous members.
        ViewInstalled "view_installed" {
            view: Option<String>, members: Vec<String>, before: Option<Vec<String>>,
            /// Members of both views that have restarted in between, and so have a new incarnation.
            anew: Option<Vec<String>>,
            dc: Option<String>, version: Option<u16>,
        };
        /// The node has become the DC.
        Dc "dc" { node: String };
        /// The node has announced that it is leaving.
        Left "left" { node: String };
        /// A detached node did not return in time.
        Lost "lost" { node: String };
        /// The node has begun a clean shutdown, or the DC has permitted it to leave.
        Shutdown "shutdown" { node: String };
        /// The node's core has exited and left its resources running, as for an upgrade.
        Detached "detached" { node: String };
        /// A fence device has reported the power of a silent node.
        PowerCheck "power_check" { node: String, device: String, power: String, exec_ms: u64 };
        /// A fence device was tested on a node that is known to run. `trusted`: whether power checks use it.
        PowerDevice "power_device" {
            node: String, device: String, power: String, trusted: Option<bool> as null,
        };
    }
    Quorum {
        /// The quorum state of this partition. `needed` is the number of votes that quorum requires.
        Quorum "quorum" if quorate { quorate: bool, votes: Option<u32>, needed: Option<u32> };
        /// The expected votes have changed.
        ExpectedVotes "quorum" if expected { expected: u32, needed: u32 };
        /// An administrator has ended the wait for absent nodes.
        QuorumForced "quorum" [forced = true] {};
        /// The node begins to wait for the vote of the witness, or stops waiting without it. Only the text says which.
        WitnessVote "quorum" {};
    }
    Link {
        /// The link with this number to `node` has come up or gone down.
        Link "link" { node: String, link: usize, up: bool };
    }
    Fence {
        /// Fencing of `node` has begun.
        FenceStarted "fence" [phase = "start"] {
            node: String, action: String, wait_ms: Option<u64>, reason: Option<String>,
        };
        /// `device` has fenced the node.
        FenceSucceeded "fence" [phase = "done"] [result = "ok"] {
            node: String, device: String, action: String, exec_ms: u64,
        };
        /// An attempt to fence the node has failed as a whole.
        FenceFailed "fence" [phase = "done"] [result = "failed"] {
            node: String, action: Option<String>, attempt: Option<u32>, reason: Option<String>,
        };
        /// One device has failed; another may still succeed.
        FenceDeviceFailed "fence" [phase = "device"] [result = "failed"] {
            node: String, device: String, reason: String,
        };
        /// The node no longer needs to be fenced.
        FenceCancelled "fence" [phase = "done"] { node: String, action: String, reason: String };
        /// An administrator has confirmed that the node is down.
        FenceConfirmed "fence" [result = "confirmed"] { node: String };
        /// Unfencing is overdue, and the other nodes continue without this one.
        UnfencingSlow "fence" [phase = "slow"] { node: String, action: String };
        /// This node was declared fenced while it runs, and stops its resources.
        FencedWhileRunning "fence" [result = "alive"] { node: String };
        /// This node was declared fenced, and cannot stop these resources.
        SelfStopFailed "fence" if resources { node: String, resources: Vec<String> };
        /// The DC has ordered this node to reset itself.
        ResetOrdered "fence" { node: String };
        /// The node counts as fenced. Every member logs this; only the DC logs the steps before it.
        Fenced "fenced" { node: String };
        /// The fencing history of a node, or of all nodes, was erased.
        FenceHistoryCleaned "fence_history_cleaned" { node: Option<String> as null };
    }
    Transition {
        /// The transition with this number has begun. `actions` is the number of its actions.
        TransitionStarted "transition" [phase = "start"] { transition: Option<u32>, actions: Option<usize> };
        /// `left_over` counts the actions that were not carried out. An aborted transition has no such event.
        TransitionEnded "transition" [phase = "end"] { transition: Option<u32>, left_over: Option<usize> };
        /// The transition was aborted. Only the DC logs this.
        TransitionAborted "transition" [phase = "aborted"] { transition: u32, reason: String };
        /// The scheduler has returned an error instead of a transition.
        SchedulerFailed "transition" [phase = "failed"] {};
        /// The transition has an action that this build cannot perform.
        UnknownAction "transition" if key { key: String };
    }
    Attribute {
        /// A transient node attribute was set, or deleted if `value` is `None`.
        Attribute "attribute" {
            node: String, name: String, value: Option<String> as null,
            /// The rule expression by which this value bans resources from the node.
            threshold: Option<String>,
        };
    }
    Config {
        /// The configuration has a new version. On Pacemaker the event has `num_updates`, and also stands for changes
        /// of the status.
        ConfigVersion "config" if epoch {
            admin_epoch: u64, epoch: u64, digest: Option<String>, num_updates: Option<u64>,
        };
        /// A change was made without quorum.
        ConfigForced "config" [forced = true] {};
        /// The stored configuration, or that of a new view, cannot be parsed.
        ConfigUnreadable "config" {};
        /// The configuration of `node`, with this epoch and digest, was superseded by a conflicting one.
        ConfigConflict "config_conflict" { node: String, epoch: u64, digest: String };
        /// A stored configuration is damaged, or no member has it any more.
        ConfigDamaged "config_damaged";
        /// A version of corosync.conf has come into force (`taken`), or was refused or deferred.
        CorosyncConf "corosync_conf" { version: u64, taken: bool };
    }
    Audit {
        /// A user has changed the configuration. `changes` is a summary, and `version` is `admin_epoch.epoch`.
        Change "change" { user: String, version: Option<String>, changes: String };
        /// A user has run a command.
        Command "command" { user: String, command: String };
    }
    Other {
        /// The local disk has begun to fail (`ok` is false) or to work again.
        Disk "disk" { ok: bool };
        /// A problem with a resource was detected between its recurring monitors.
        EarlyMonitor "early_monitor" { node: String, resource: String, reason: String };
        /// The node process did not run for longer than the token timeout.
        Stalled "late" { late_ms: u64 };
        /// Attributes of a ticket were set. Without `values`, its state was erased.
        Ticket "ticket" { ticket: String, values: Option<BTreeMap<String, Option<String>>> as null };
        /// The members could not agree on a view.
        ViewFailed "view" {};
        /// A problem with the quorum device begins or ends.
        Witness "witness";
        /// A cluster tool has refused an agent's command line.
        CallRefused "refused" if tool { resource: String, tool: String, reason: String };
        /// Packets of another node were dropped, because it has a different authkey.
        WrongAuthkey "refused" [dropped = "wrong_key"] {};
        /// A node was refused membership. If incompatible protocols are the reason, `speaks` has the versions that the
        /// refused node supports, and `own` those that this node supports.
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

    /// Whether the event happened on another member, which has logged it too.
    pub fn is_elsewhere(&self) -> bool {
        self.fields[ELSEWHERE] == true
    }

    /// Marks the event as one that happened on another member. The mark is a field, so an event whose `fields` are
    /// neither an object nor null stays unmarked; no event of the table is like that.
    pub fn mark_elsewhere(&mut self) {
        if self.fields.is_object() || self.fields.is_null() {
            self.fields[ELSEWHERE] = true.into();
        }
    }

    /// The node that the event concerns. Every event uses the same field for that, known or not.
    pub fn node(&self) -> Option<&str> {
        self.fields["node"].as_str()
    }

    /// The resource that the event concerns.
    pub fn resource(&self) -> Option<&str> {
        self.fields["resource"].as_str()
    }
}

impl EventData {
    /// Whether the event reports a failed operation or failed fencing.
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

    /// Whether this is the failure of a resource that has since been restarted in place, so that no recovery follows.
    pub fn is_restarted_in_place(&self) -> bool {
        matches!(
            self,
            EventData::OperationDone { failed: true, reason: Some(reason), .. }
                if reason.starts_with(crate::RESTARTED_IN_PLACE)
        )
    }
}

//! The core's local socket (`/run/rhapsody/core.sock`, uid 0 only).
//!
//! Frames: four bytes big-endian length (at most [`FRAME_BYTES_MAX`]), then one JSON value. The
//! server speaks first with [`Hello`]; the client answers with its own. After that each
//! [`Request`] frame `{"id": N, "request": ...}` gets one [`Response`] frame with the same id;
//! after `Events` further [`Response`] frames with that id follow until the connection ends.
//! Unknown fields are ignored, an unknown request is answered with [`CoreError::Unsupported`], and
//! a protocol one lower than ours is still understood.

mod event;

pub use event::{Detection, EventData, Topic};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// The version this build speaks.
pub const PROTOCOL: u32 = 1;
/// No frame is longer than this.
pub const FRAME_BYTES_MAX: usize = 256 << 20;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Hello {
    pub protocol: u32,
    /// Version and commit of the program, for people.
    pub build: String,
    /// The name of the local node (server) or of the client program (client).
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RequestFrame {
    pub id: u64,
    pub request: Request,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ResponseFrame {
    pub id: u64,
    pub response: Response,
}

/// (admin_epoch, epoch) of the configuration a change was made from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub struct ConfigVersion {
    pub admin_epoch: u64,
    pub epoch: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "do", rename_all = "snake_case")]
pub enum Request {
    /// The whole CIB as this node has it.
    Snapshot,
    /// Only its version: cheap, so that callers can keep what they made of a snapshot.
    Version,
    /// Change the configuration: a patchset (format 2) made from `base`.
    ///
    /// The empty text is for who has found nothing to change in `base`. It waits behind the changes under way and is
    /// refused as they would be; else the answer is `Done` (of an older coordinator: `Invalid`).
    Apply {
        patch: String,
        base: ConfigVersion,
        /// Apply without quorum (journalled).
        #[serde(default)]
        force: bool,
        /// Who asked, for ACLs, `update-user` and the journal; nobody is root.
        #[serde(default)]
        user: Option<String>,
        /// The groups he is in.
        #[serde(default)]
        groups: Vec<String>,
    },
    Members,
    Quorum,
    /// Forget failures (and their history); without `resource`: of all.
    Cleanup {
        resource: Option<String>,
        node: Option<String>,
        operation: Option<String>,
        interval_ms: Option<u64>,
        /// Not also the group or clone that the resource is a part of.
        #[serde(default)]
        strict: bool,
    },
    /// Forget all history and probe again.
    Refresh {
        resource: Option<String>,
        node: Option<String>,
        #[serde(default)]
        strict: bool,
    },
    /// Fence a node now; answered when confirmed or failed.
    Fence {
        node: String,
        action: FenceAction,
    },
    /// The administrator has seen that this node is down.
    ConfirmFenced {
        node: String,
    },
    /// Which nodes were fenced, and are being; the same on every node.
    FenceHistory,
    /// Forgets fencings that have ended; without `node`: of all.
    CleanFenceHistory {
        node: Option<String>,
    },
    /// A transient node attribute (`attrd`). `value` None deletes it.
    SetAttribute {
        node: Option<String>,
        name: String,
        value: Option<String>,
        /// The CIB gets it when no node's value has changed for so long; with [`PRIVATE`], never.
        #[serde(default)]
        dampen_ms: Option<u64>,
    },
    /// Values of a transient attribute by node.
    GetAttribute {
        name: String,
        node: Option<String>,
    },
    /// Attributes of a ticket (`None` takes one away), or without `values`: forget the ticket.
    SetTicket {
        ticket: String,
        values: Option<BTreeMap<String, Option<String>>>,
    },
    /// These are about to be removed or restarted: the cluster stops them, and keeps them stopped for so long.
    KeepStopped {
        resources: Vec<String>,
        for_ms: u64,
        /// Any number, the same throughout one command: what another one keeps stopped stays so.
        #[serde(default)]
        holder: u64,
    },
    /// Returns when no transition is running and nothing is left to do.
    Wait {
        timeout_ms: u64,
    },
    /// Stream events with a number greater than `since` (0: from now on).
    Events {
        since: u64,
    },
    /// Orderly leave: move or stop resources, tell the peers, exit.
    Stop,
    /// Exit and leave the resources running (package upgrade).
    Detach,
    /// Take this node's corosync.conf, on all members; answered when a view with it is installed.
    Reload,
    /// The votes that are expected from here on, until the file says something else.
    ExpectedVotes {
        votes: u32,
    },
    /// Do not wait any longer for nodes that were not seen since the boot (`wait_for_all`). As with pcs, whoever
    /// asks has said that they are down.
    CancelWaitForAll,
    /// Counters and link state, for status, tests and metrics.
    Statistics,
    /// A line for the journal: what a user did.
    Note {
        user: String,
        text: String,
    },
    /// A line for the journal: a cluster tool has refused the command line that an agent gave it.
    LogRefusedCall {
        resource: String,
        tool: String,
        reason: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FenceAction {
    Reboot,
    Off,
    On,
}

/// One act of fencing, as all members know it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FenceEvent {
    pub target: String,
    /// `reboot`, `off` or `on`.
    pub action: String,
    pub state: FenceState,
    /// The program that wanted it, and the node where.
    pub client: String,
    pub origin: String,
    /// The member that used the device, or "a human".
    pub delegate: Option<String>,
    /// When it ended, in seconds since 1970.
    pub completed: Option<i64>,
    /// Why it failed.
    pub reason: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FenceState {
    #[default]
    Pending,
    Success,
    Failed,
}

impl FenceState {
    pub fn as_str(self) -> &'static str {
        match self {
            FenceState::Pending => "pending",
            FenceState::Success => "success",
            FenceState::Failed => "failed",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "is", rename_all = "snake_case")]
pub enum Response {
    /// Done; nothing to tell.
    Done,
    Snapshot {
        cib: String,
    },
    /// Moves with every change of the CIB, status included.
    Version {
        admin_epoch: u64,
        epoch: u64,
        num_updates: u64,
        /// Moves with what changes the CIB and is no update of it, such as a new view.
        #[serde(default)]
        event: u64,
    },
    Applied {
        version: ConfigVersion,
    },
    Members {
        view: u64,
        dc: Option<String>,
        local: String,
        members: Vec<Member>,
    },
    Quorum(Quorum),
    Attributes {
        values: Vec<AttributeValue>,
    },
    /// What is under way first, then the newest.
    FenceHistory {
        events: Vec<FenceEvent>,
    },
    Event(Event),
    Statistics {
        values: Value,
    },
    Error(CoreError),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Member {
    pub id: u32,
    pub name: String,
    pub addresses: Vec<String>,
    pub online: bool,
    /// Which life of the core this is; changes at each start.
    pub incarnation: u64,
    /// Set while its disk does not take configuration changes.
    #[serde(default)]
    pub cannot_persist: bool,
    /// Links as this node sees them, one for each address: true is up.
    #[serde(default)]
    pub links: Vec<bool>,
    /// Their numbers in corosync.conf.
    #[serde(default)]
    pub link_numbers: Vec<u8>,
}

/// What `quorum status` shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Quorum {
    pub quorate: bool,
    pub expected_votes: u32,
    pub highest_expected: u32,
    pub total_votes: u32,
    pub quorum: u32,
    /// `2Node`, `Quorate`, `WaitForAll`, ... as corosync-quorumtool spells them.
    pub flags: Vec<String>,
    pub view: u64,
    pub members: Vec<QuorumMember>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuorumMember {
    pub id: u32,
    pub name: String,
    pub votes: u32,
    pub local: bool,
}

/// As the delay of an attribute: it is known to all members, and kept out of the CIB.
pub const PRIVATE: u64 = u64::MAX;

/// Followed by a resource id, the name of a transient attribute that makes its node record a failure of that
/// resource. The node deletes the attribute again.
pub const REPORT_FAILURE: &str = "#report-failure-";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AttributeValue {
    pub node: String,
    pub name: String,
    pub value: Option<String>,
}

/// One line of the journal.
// Build it with `Event::new`, and read it with `Event::data`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    pub number: u64,
    /// Milliseconds since 1970 (UTC), for people.
    pub wall_ms: u64,
    /// Milliseconds on this machine's monotonic clock, for differences.
    pub mono_ms: u64,
    /// `peer_suspected`, `view_installed`, `quorum`, `dc`, `fence`, `transition`, `operation`, `config`, ...
    pub code: String,
    pub text: String,
    #[serde(default)]
    pub fields: Value,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "code", rename_all = "snake_case")]
pub enum CoreError {
    /// The configuration has moved on; make the patch again from `now`.
    Stale {
        now: ConfigVersion,
    },
    NoQuorum,
    /// The patch does not apply or would make the CIB invalid.
    Invalid {
        text: String,
    },
    /// The change could not be written to disk where it must be.
    NotDurable {
        text: String,
    },
    UnknownNode {
        node: String,
    },
    UnknownResource {
        resource: String,
    },
    FenceFailed {
        text: String,
    },
    Timeout,
    /// No DC yet; try again.
    NotReady {
        text: String,
    },
    /// It may have been done, or not. Only the node that is asked says so.
    Uncertain {
        text: String,
    },
    Unsupported,
    Refused {
        text: String,
    },
    /// The ACLs do not let this user do it.
    Denied {
        text: String,
    },
}

// Members pass on what they are asked. Each crate that did this itself would build all of it again.

impl Request {
    pub fn to_json(&self) -> String {
        // Plain data with names as keys: there is nothing to fail on.
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn from_json(text: &str) -> serde_json::Result<Request> {
        serde_json::from_str(text)
    }
}

impl Response {
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn from_json(text: &str) -> serde_json::Result<Response> {
        serde_json::from_str(text)
    }
}

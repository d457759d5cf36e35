//! The messages between nodes. [`format`](crate::format) encodes them and has the rules for changing them. Values of
//! the API are embedded as JSON.

use crate::capacity::Capacity;
use crate::config::CorosyncConf;
use crate::fencing::wire::{Call, End};
use crate::format;
use crate::membership::catch_up::{Step, TransferId};
use crate::membership::exchange::Known;
use crate::membership::view::{View, ViewId};
use crate::quorum::Memory;
use crate::replica::config::{Lineage, PersistentState, Stamp};
use crate::replica::entry::Entry;
use crate::replica::records::{Table, edit::Edit};
use crate::replica::status::{NodeState, Status};
use crate::replica::watchdogs::Records;
use crate::{Incarnation, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A message on the reliable channel between two nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Message {
    /// Proposes a view. A node that promises it leaves its current one.
    Propose(Box<Proposal>),
    /// The sender has promised a higher view, or is not connected to all members.
    Refuse { view: ViewId, promised: ViewId, unreachable: Vec<NodeId> },
    /// The promise, with the sender's state.
    Flush { view: ViewId, state: Box<FlushState> },
    /// The agreed view, with its configuration and status.
    Install(Box<Install>),
    /// A step of the state transfer between a proposer and a joining node.
    CatchUp { id: TransferId, step: Box<Step> },
    /// The sender's view change, or the catching up before it, is still under way.
    ViewPending,
    /// An entry or request for the DC.
    Submit { view: ViewId, submission: Submission },
    /// From the DC: a sequenced entry.
    Ordered { view: ViewId, number: u64, entry: Entry },
    /// The sender's disk has this configuration, or has failed to write it.
    Stored { view: ViewId, stamp: Stamp, ok: bool },
    /// The DC's response to a forwarded request, as the JSON of a [`rhapsody_protocol::Response`].
    Answer { request: u64, response: String },
    /// The request arrived after the sender left this view, and was not handled.
    NotTaken { view: ViewId, request: u64 },
    /// Asks for a receipt for the view's entries up to `number`.
    Have { view: ViewId, number: u64 },
    /// The receipt for a `Have`. A member also sends one after the install of each view.
    Has { view: ViewId, number: u64 },
    /// Asks whether the receiver is still in this view. `sent` is on the sender's clock.
    Confirm { view: ViewId, sent: u64 },
    /// The reply to `Confirm`: the sender is still in the view. It also reports whether it has persisted that the
    /// receiver detaches, and its records of absent nodes' watchdogs.
    Confirmed { view: ViewId, sent: u64, stored_detach: bool, absent: Records },
    /// The receiver is being fenced, and must have its watchdog reset it.
    Reset { view: ViewId },
    /// The sender shuts down or detaches.
    Leave,
    /// This incarnation of the receiver is declared fenced.
    YouWereFenced { incarnation: Incarnation },
    /// The receiver should adopt this corosync.conf.
    #[serde(rename = "Layout")]
    CorosyncConf(Box<CorosyncConf>),
    /// The sender agrees to the receiver's detaching.
    WillWait { view: ViewId, incarnation: Incarnation },
    /// To the DC: the sender's processors and load.
    Capacity(Capacity),
    /// From the owner of a fencing operation to its delegate.
    FenceCall(Box<Call>),
    /// The result of a call.
    FenceEnd { id: u64, end: End },
    /// For the journal: a transition starts with this many actions, or ends with this many left.
    Transition { number: u32, actions: usize, ended: bool },
}

impl Message {
    /// Decodes a message; `None` if the bytes are damaged, or of a kind that this version does not know.
    pub fn read(bytes: &[u8]) -> Option<Message> {
        format::read(bytes)
    }

    /// Encodes the message.
    pub fn write(&self) -> Vec<u8> {
        format::write(self)
    }

    /// Whether the message may overtake a backlog: it is repeated, needs no ordering, and something would time out if
    /// it waited behind a long message.
    pub(crate) fn may_overtake(&self) -> bool {
        matches!(self, Message::ViewPending | Message::Confirm { .. } | Message::Confirmed { .. })
    }

    /// The message as JSON, for debugging and tests. Empty if JSON cannot represent it.
    pub fn to_json(&self) -> Vec<u8> {
        crate::kept::write(self)
    }
}

/// The content of [`Message::Propose`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Proposal {
    pub view: ViewId,
    pub members: BTreeMap<NodeId, Incarnation>,
    /// The proposer's configuration. A member that has the same one does not send its XML.
    pub config: Stamp,
    /// The `config_version` of the proposer's corosync.conf.
    #[serde(rename = "layout")]
    pub corosync: u64,
    /// The proposer's version of each node's status. Members send only the differences to these.
    pub known: Known,
}

/// The state that a member brings into a new view.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FlushState {
    /// The last view that the member has installed.
    pub last_view: ViewId,
    /// The member was quorate when it left `last_view`.
    pub was_quorate: bool,
    /// The member could change the configuration until then: it was quorate, or needs no quorum.
    pub was_active: bool,
    /// The member was the DC of `last_view`.
    pub was_dc: bool,
    /// The member's quorum state from earlier views.
    pub quorum: Memory,
    /// The member's disk fails to store changes.
    pub cannot_persist: bool,
    /// The identity of the member's configuration.
    pub stamp: Stamp,
    /// That configuration is on the member's disk.
    pub stored: bool,
    /// The state that the member stores with its configuration.
    #[serde(rename = "beside")]
    pub persistent: PersistentState,
    /// The ancestors of the member's configuration.
    pub lineage: Lineage,
    /// The configuration, if it is not the one that the proposer has.
    pub xml: Option<String>,
    /// The member's own status, as a difference to the proposer's copy.
    #[serde(rename = "part")]
    pub state: NodeState,
    /// The member's copy of the whole status, also as a difference.
    pub others: Status,
    /// The member has the `shutdown` attribute.
    pub shutting_down: bool,
    /// The member has no pending operation, so the DC need not search its histories.
    #[serde(default)]
    pub at_rest: bool,
    /// The last change that the member prepared as DC, if it rolled that back.
    #[serde(default)]
    pub withdrawn: Option<Stamp>,
    /// The member's disk does not have the number of the new view.
    #[serde(default)]
    pub owes_note: bool,
    /// `None` if the member has no quorum device configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ballot: Option<Ballot>,
    /// The agents' records that the member holds.
    #[serde(default, skip_serializing_if = "format::is_default")]
    pub records: Table,
}

/// A member's state with the witness.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Ballot {
    /// The partition that the member has reported to the witness.
    pub partition: Option<rhapsody_witness::Partition>,
    /// The vote that the member holds for that partition.
    pub grant: Option<rhapsody_witness::Grant>,
    /// How much longer the member may hold its resources without quorum.
    pub hold_ms: u64,
    /// The nodes that the member itself has seen go down.
    pub seen_down: BTreeSet<NodeId>,
}

/// The content of [`Message::Install`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Install {
    pub view: View,
    /// The identity of the view's configuration.
    pub stamp: Stamp,
    /// The ancestors of that configuration.
    pub lineage: Lineage,
    /// The configuration; `None` if the receiver already has it.
    pub xml: Option<String>,
    /// The status, as a difference to the one that the receiver flushed.
    pub status: Status,
    /// The members whose configuration lost the merge, with its stamp.
    pub losers: Vec<(NodeId, Stamp)>,
    /// The merged quorum state of all members.
    pub quorum: Memory,
    /// The latest quorate view that the configuration is from.
    pub since: ViewId,
    /// Members that have the configuration on disk.
    pub stored: BTreeSet<NodeId>,
    /// The members whose disks may have lost acknowledged changes.
    pub doubtful: BTreeSet<NodeId>,
    /// The CIB's `num_updates`.
    pub updates: u64,
    /// Members that are [at rest](FlushState::at_rest).
    #[serde(default)]
    pub at_rest: BTreeSet<NodeId>,
    /// Too few disks have the view's number.
    #[serde(default, rename = "unnoted")]
    pub awaits_disks: bool,
    /// The merged records of the agents.
    #[serde(default, skip_serializing_if = "format::is_default")]
    pub records: Table,
}

/// An entry or request that a member sends to the DC.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Submission {
    /// An entry to be sequenced.
    Entry(Entry),
    /// A client's request, as the JSON of a [`rhapsody_protocol::Request`].
    Request {
        /// The sender's id for the request, which [`Message::Answer`] repeats.
        request: u64,
        json: String,
        /// For a retried change: the configuration that an earlier DC prepared for it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        made: Option<Stamp>,
        /// It sets an attribute and is no agent's, so it may wait for one run of the scheduler.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        may_wait: bool,
    },
    /// An agent's request that consists of records.
    Records { request: u64, edits: Vec<Edit> },
}

//! The messages between nodes. [`format`](crate::format) encodes them and says what may change; API values are JSON.

use crate::capacity::Capacity;
use crate::config::CorosyncConf;
use crate::fencing::wire::{Call, End};
use crate::membership::catch_up::{Step, TransferId};
use crate::membership::exchange::Known;
use crate::membership::view::{View, ViewId};
use crate::quorum::Memory;
use crate::replica::config::{Lineage, PersistentState, Stamp};
use crate::replica::entry::Entry;
use crate::replica::status::{NodeState, Status};
use crate::{Incarnation, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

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
    /// Between a proposer and a joining node.
    CatchUp { id: TransferId, step: Box<Step> },
    /// The sender's view change, or the catching up before it, is still under way.
    ViewPending,
    /// To the DC.
    Submit { view: ViewId, submission: Submission },
    /// From the DC: a sequenced entry.
    Ordered { view: ViewId, number: u64, entry: Entry },
    /// The sender's disk has this configuration, or has failed to write it.
    Stored { view: ViewId, stamp: Stamp, ok: bool },
    /// The answer to a forwarded request (JSON of `api::core::Response`).
    Answer { request: u64, response: String },
    /// The request arrived after the sender left this view, and was not handled.
    NotTaken { view: ViewId, request: u64 },
    /// Asks for a receipt for the view's entries up to `number`.
    Have { view: ViewId, number: u64 },
    /// The receipt.
    Has { view: ViewId, number: u64 },
    /// Asks whether the receiver is still in this view. `sent` is on the sender's clock.
    Confirm { view: ViewId, sent: u64 },
    /// It is. Also whether its disk has that the asker detaches, and what it knows of absent nodes' watchdogs.
    Confirmed { view: ViewId, sent: u64, stored_detach: bool, absent: crate::replica::watchdogs::Records },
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
    pub fn read(bytes: &[u8]) -> Option<Message> {
        crate::format::read(bytes)
    }

    /// Whether it is repeated and needs no order, and something times out if it waits behind a long message.
    pub(crate) fn may_overtake(&self, view: Option<&View>) -> bool {
        match self {
            Message::ViewPending => true,
            Message::Confirm { .. } | Message::Confirmed { .. } => view.is_some_and(|view| view.version >= 3),
            _ => false,
        }
    }

    /// For people and tests; nothing where JSON has no words for it.
    pub fn to_json(&self) -> Vec<u8> {
        crate::kept::write(self)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Proposal {
    pub view: ViewId,
    pub members: BTreeMap<NodeId, Incarnation>,
    /// What the proposer has of configuration, corosync.conf and status.
    pub config: Stamp,
    #[serde(rename = "layout")]
    pub corosync: u64,
    pub known: Known,
}

/// What a member brings into a new view.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FlushState {
    pub last_view: ViewId,
    /// It was quorate in that view when it left it.
    pub was_quorate: bool,
    /// It could change the configuration until then: it was quorate, or needs no quorum.
    pub was_active: bool,
    /// It was the DC of that view.
    pub was_dc: bool,
    pub quorum: Memory,
    pub cannot_persist: bool,
    pub stamp: Stamp,
    /// The configuration is on its disk.
    pub stored: bool,
    #[serde(rename = "beside")]
    pub persistent: PersistentState,
    pub lineage: Lineage,
    /// The configuration, if it is not the one that the proposer has.
    pub xml: Option<String>,
    /// Its own state, as a difference to the proposer's copy.
    #[serde(rename = "part")]
    pub state: NodeState,
    /// Its copy of the status, likewise.
    pub others: Status,
    pub shutting_down: bool,
    /// It has no pending operation, so the DC need not search its histories.
    #[serde(default)]
    pub at_rest: bool,
    /// The last change that it prepared as DC, if it rolled that back.
    #[serde(default)]
    pub withdrawn: Option<Stamp>,
    /// Its disk does not have the number of the new view.
    #[serde(default)]
    pub owes_note: bool,
    /// `None` if it counts no quorum device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ballot: Option<Ballot>,
}

/// A member's state with the witness.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Ballot {
    /// What it has reported, and the vote that it holds for that.
    pub partition: Option<rhapsody_witness::Partition>,
    pub grant: Option<rhapsody_witness::Grant>,
    /// How much longer it may hold its resources without quorum.
    pub hold_ms: u64,
    /// Nodes that it knows at first hand to have gone down.
    pub seen_down: BTreeSet<NodeId>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Install {
    pub view: View,
    pub stamp: Stamp,
    pub lineage: Lineage,
    /// Missing where the receiver has this configuration.
    pub xml: Option<String>,
    /// As a difference to what the receiver flushed.
    pub status: Status,
    /// Members whose configuration lost, and which it was.
    pub losers: Vec<(NodeId, Stamp)>,
    pub quorum: Memory,
    /// The latest quorate view that the configuration is from.
    pub since: ViewId,
    /// Members that have the configuration on disk.
    pub stored: BTreeSet<NodeId>,
    /// Members whose disks have lost something.
    pub doubtful: BTreeSet<NodeId>,
    /// num_updates.
    pub updates: u64,
    /// Members that are [at rest](FlushState::at_rest).
    #[serde(default)]
    pub at_rest: BTreeSet<NodeId>,
    /// Too few disks have its number.
    #[serde(default, rename = "unnoted")]
    pub awaits_disks: bool,
}

/// What a member asks of the DC.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Submission {
    Entry(Entry),
    /// A client's request (JSON of `api::core::Request`).
    Request {
        request: u64,
        json: String,
        /// A change that is asked for again: what an earlier DC has prepared of it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        made: Option<Stamp>,
    },
}

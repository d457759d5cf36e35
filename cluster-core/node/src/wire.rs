//! What nodes say to each other over their channels.
//!
//! Written by [`format`](crate::format), which says what may change here. API values travel as JSON text.

use crate::capacity::Capacity;
use crate::config::CorosyncConf;
use crate::fencing::wire::{Call, End};
use crate::membership::exchange::Known;
use crate::membership::view::{View, ViewId};
use crate::quorum::Memory;
use crate::replica::config::{Beside, Lineage, Stamp};
use crate::replica::entry::Entry;
use crate::replica::status::{Part, Status};
use crate::{Incarnation, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Message {
    /// A coordinator wants this view. Whoever promises it leaves the one it is in.
    Propose(Box<Proposal>),
    /// No: a higher view was promised already, or I do not reach one of the members.
    Refuse { view: ViewId, promised: ViewId, unreachable: Vec<NodeId> },
    /// Yes, and this is what I have.
    Flush { view: ViewId, state: Box<FlushState> },
    /// This is the view, and what is true in it.
    Install(Box<Install>),
    /// To the coordinator of the view: please order this.
    Submit { view: ViewId, submission: Submission },
    /// From the coordinator: number `number` of the view.
    Ordered { view: ViewId, number: u64, entry: Entry },
    /// This configuration is on my disk, or cannot be put there.
    Stored { view: ViewId, stamp: Stamp, ok: bool },
    /// The answer to a forwarded request (JSON of `api::core::Response`).
    Answer { request: u64, response: String },
    /// That request came when I had left this view, and nothing was done with it.
    NotTaken { view: ViewId, request: u64 },
    /// Say it when you have the entries of this view up to that one.
    Have { view: ViewId, number: u64 },
    /// I have them.
    Has { view: ViewId, number: u64 },
    /// I leave in order, or leave my resources running and have your word to wait.
    Leave,
    /// The cluster holds this life of yours for fenced.
    YouWereFenced { incarnation: Incarnation },
    /// Your corosync.conf is older than this one.
    #[serde(rename = "Layout")]
    CorosyncConf(Box<CorosyncConf>),
    /// While this life of yours is away, what it left running is not touched.
    WillWait { view: ViewId, incarnation: Incarnation },
    /// To the coordinator: what my machine has to work with.
    Capacity(Capacity),
    /// Use this fence device.
    FenceCall(Box<Call>),
    /// What came of a call.
    FenceEnd { id: u64, end: End },
    /// For the journal only: it begins with so many actions, or has ended and left so many.
    Transition { number: u32, actions: usize, ended: bool },
}

impl Message {
    pub fn read(bytes: &[u8]) -> Option<Message> {
        crate::format::read(bytes)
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
    /// It was the coordinator of that view.
    pub was_dc: bool,
    pub quorum: Memory,
    pub cannot_persist: bool,
    pub stamp: Stamp,
    /// The configuration is on its disk.
    pub stored: bool,
    pub beside: Beside,
    pub lineage: Lineage,
    /// The configuration, if it is not the one that the proposer has.
    pub xml: Option<String>,
    /// My own part of the status, of which I am the authority, as what the proposer does not have.
    pub part: Part,
    /// What I last knew of the others, likewise.
    pub others: Status,
    pub shutting_down: bool,
    /// No operation of its part is under way: the coordinator need not search all histories for one.
    #[serde(default)]
    pub at_rest: bool,
    /// The last change that it has coordinated, if it has told somebody that this is not made.
    #[serde(default)]
    pub withdrawn: Option<Stamp>,
    /// Its disk does not have the number of the new view.
    #[serde(default)]
    pub owes_note: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Install {
    pub view: View,
    pub stamp: Stamp,
    pub lineage: Lineage,
    /// Missing where the receiver has this configuration.
    pub xml: Option<String>,
    /// As what the receiver does not have.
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
    #[serde(default)]
    pub unnoted: bool,
}

/// What a member asks of the coordinator.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Submission {
    Entry(Entry),
    /// A client's request (JSON of `api::core::Request`).
    Request {
        request: u64,
        json: String,
        /// A change that is asked for again: what an earlier coordinator has prepared of it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        made: Option<Stamp>,
    },
}

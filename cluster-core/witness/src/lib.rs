//! The witness of a cluster (a quorum device): corosync-qnetd's protocol, and both of its ends as state machines.
//!
//! There are no sockets, clocks or files here. `rhapsody-core` and the simulation pass in bytes and the time, and
//! carry out the outputs. `docs/internals/protocol.md` explains the leases, and the extension by which the witness
//! persists the latest change. Start reading at [`client::Client`] or [`server::Server`]; [`message`] has the wire
//! format.

pub mod client;
pub mod message;
pub mod server;

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The `nodeid` of a node in corosync.conf.
pub type NodeId = u32;

/// A view of the cluster: its number, and the node that proposed it.
pub type Ring = (u64, NodeId);

/// The section `quorum.device` of corosync.conf.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The name or address of the witness.
    pub host: String,
    pub port: u16,
    /// 4 or 6; `None` for either.
    pub ip_version: Option<u8>,
    pub tls: Tls,
    /// The number of votes that the witness adds to a partition.
    pub votes: u32,
    pub algorithm: Algorithm,
    pub tie_breaker: TieBreaker,
    /// corosync.conf sets `tie_breaker`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_explicit_tie_breaker: bool,
    /// `keep_active_partition_tie_breaker`: between two equal partitions, the one that had the vote keeps it.
    pub keep_active: bool,
    /// The witness drops a client that is silent for 1.5 times this.
    pub heartbeat_ms: u64,
    /// The longest that a node counts a vote after it is cut off. Shorter than 1.5 heartbeats.
    pub lease_ms: u64,
    /// The longest that a node keeps its resources while it waits for the vote.
    pub vote_wait_ms: u64,
    /// The time allowed for connecting and for the handshake.
    pub connect_timeout_ms: u64,
    pub heuristics: Option<Heuristics>,
}

impl Settings {
    /// Whether the side with more promoted instances should win an even split, because no tie breaker was chosen.
    pub fn favours_primaries(&self) -> bool {
        !self.has_explicit_tie_breaker && self.tie_breaker == TieBreaker::Lowest
    }

    /// Whether clients with these settings compete for the same vote.
    pub fn is_same_witness(&self, other: &Settings) -> bool {
        // The witness keeps clusters with TLS apart from those without, even under the same name.
        self.host == other.host
            && self.port == other.port
            && (self.tls == Tls::Off) == (other.tls == Tls::Off)
    }
}

/// Commands that test a node's health. The witness prefers a partition in which they pass.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Heuristics {
    pub commands: Vec<String>,
    /// The timeout of the run after a change of members.
    pub sync_timeout_ms: u64,
    /// The timeout of regular runs.
    pub timeout_ms: u64,
    /// The time between regular runs, or `None` if there are none.
    pub interval_ms: Option<u64>,
}

/// Whether one end of the connection uses TLS.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Tls {
    Off,
    /// Use TLS if the other end supports it.
    #[default]
    On,
    /// Refuse a connection without TLS.
    Required,
}

/// The rule by which the witness chooses a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Algorithm {
    /// `ffsplit`: the vote decides between two halves of the cluster.
    #[default]
    FiftyFiftySplit,
    /// `lms`: even a single node can have quorum with the vote.
    LastManStanding,
}

/// The node whose partition wins between otherwise equal ones, by its id.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TieBreaker {
    #[default]
    Lowest,
    Highest,
    Node(NodeId),
}

/// A version of the cluster's configuration.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    /// The view in which the change was made.
    pub made_in: Ring,
    /// (admin_epoch, epoch); zero on a node that has no configuration.
    pub version: (u64, u64),
    /// A hash of the configuration, which tells apart changes with the same version.
    pub digest: u64,
}

impl Revision {
    /// Whether this stands for the absence of a configuration.
    pub(crate) fn is_unset(&self) -> bool {
        self.version == (0, 0)
    }
}

/// How recent a node's configuration is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Position {
    /// The latest quorate view in which the configuration was in force.
    pub since: Ring,
    pub revision: Revision,
}

impl Position {
    /// Whether this configuration contains `change`. It does in three cases:
    ///
    /// - It is that very revision.
    /// - It was in force in a later quorate view, because such a view starts with all changes of earlier ones.
    /// - It has a higher version in the view of the change. An equal version is not enough, because a different
    ///   change that was rolled back may have had the same version.
    pub fn includes(&self, change: &Revision) -> bool {
        self.revision == *change || (self.since, self.revision.version) > (change.made_in, change.version)
    }
}

/// The effect of the vote on a partition's quorum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Need {
    /// The partition has no quorum even with the vote.
    #[default]
    Insufficient,
    /// The partition has quorum only with the vote.
    Decisive,
    /// The partition has quorum without the vote.
    Redundant,
}

/// A partition, as its members describe it to the witness.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    pub ring: Ring,
    pub members: BTreeSet<NodeId>,
    pub need: Need,
}

/// The vote for one partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// The first and last view number that may use it; later grants have higher ones. `None` from a witness without
    /// persistent state.
    pub views: Option<(u64, u64)>,
}

impl Grant {
    /// Whether the view with this number may count the vote.
    pub fn covers(&self, view: u64) -> bool {
        self.views.is_none_or(|(first, last)| (first..=last).contains(&view))
    }
}

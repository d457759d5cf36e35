//! The content of heartbeats, and the connectivity matrix built from them.

use crate::coverage::cover;
use crate::format::{self, Versions};
use crate::{Config, Incarnation, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state that a node advertises about itself in each heartbeat.
///
/// The fields have names of one letter on the wire, and default values are left out, so that many rows fit a datagram.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beacon {
    #[serde(rename = "i")]
    pub incarnation: Incarnation,
    /// The installed view as (counter, proposer), or (0, 0) if there is none.
    #[serde(rename = "v", default, skip_serializing_if = "format::is_default")]
    pub view: (u64, NodeId),
    /// The view that the node has left, while it is in none.
    #[serde(rename = "p", default, skip_serializing_if = "format::is_default")]
    pub left: (u64, NodeId),
    /// The node needs a new view, even one of the same members.
    #[serde(rename = "b", default, skip_serializing_if = "format::is_default")]
    pub broken: bool,
    /// The DC of its view.
    #[serde(rename = "d", default, skip_serializing_if = "format::is_default")]
    pub dc: NodeId,
    /// Its view has quorum.
    #[serde(rename = "q", default, skip_serializing_if = "format::is_default")]
    pub quorate: bool,
    /// Version of its corosync.conf.
    #[serde(rename = "l", default, skip_serializing_if = "format::is_default")]
    pub corosync: u64,
    /// The [mark](crate::config::CorosyncConf::mark) of its corosync.conf; 0 if the node advertises none.
    #[serde(rename = "m", default, skip_serializing_if = "format::is_default")]
    pub mark: u16,
    /// The node has had quorum in this incarnation.
    #[serde(rename = "c", default, skip_serializing_if = "format::is_default")]
    pub counted: bool,
    /// As far as the node knows, no quorum has accepted its corosync.conf.
    #[serde(rename = "u", default, skip_serializing_if = "format::is_default")]
    pub unagreed: bool,
    /// Its protocol versions.
    #[serde(rename = "w", default, skip_serializing_if = "format::is_default")]
    pub speaks: Versions,
    /// The node is in no view, and runs no resource or operation.
    #[serde(rename = "e", default, skip_serializing_if = "format::is_default")]
    pub empty: bool,
    /// Peers that advertise an outdated incarnation, with the highest known one.
    #[serde(rename = "o", default, skip_serializing_if = "format::is_default")]
    pub later_lives: BTreeMap<NodeId, Incarnation>,
    /// The node has yet to persist the view's number, or the view's change of the tie breaker or of the
    /// `last_man_standing` set.
    #[serde(rename = "n", default, skip_serializing_if = "format::is_default")]
    pub owes_note: bool,
    /// The node knows that it is declared fenced, and joins no view until it has stopped everything.
    #[serde(rename = "f", default, skip_serializing_if = "format::is_default")]
    pub condemned: bool,
    /// How long the node can wait for a silent peer beyond `token`. The failure detector fills it in.
    #[serde(rename = "t", default, skip_serializing_if = "format::is_default")]
    pub consensus_ms: u64,
    /// The silent members that the node's power check has found off, each with its incarnation.
    #[serde(rename = "x", default, skip_serializing_if = "format::is_default")]
    pub powered_off: BTreeMap<NodeId, Incarnation>,
}

impl Beacon {
    /// Heartbeats start before the disk is read, so the first ones claim nothing that depends on it.
    pub(crate) fn first(config: &Config) -> Beacon {
        cover!(FirstHeartbeatIsUnagreed, !config.corosync.found);
        Beacon {
            incarnation: config.incarnation,
            corosync: config.corosync.version,
            mark: config.corosync.advertised_mark(),
            unagreed: !config.corosync.found,
            speaks: config.speaks,
            ..Beacon::default()
        }
    }
}

/// A node, and the peers whose heartbeats it receives.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    pub beacon: Beacon,
    /// The peers whose heartbeats the node receives.
    pub hears: BTreeSet<NodeId>,
}

/// The matrix as this node sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Connectivity {
    /// This node's own row, and every row that was received recently, directly or relayed.
    pub rows: BTreeMap<NodeId, Arc<Row>>,
    /// When each peer's last packet arrived, on the monotonic clock. A link that is not trusted yet does not count: the
    /// peer must be able to derive this time, and has only the echoes of its heartbeats.
    pub last_heard: BTreeMap<NodeId, u64>,
    /// Until when heartbeats went both ways, which the peer can derive too. It is known only in small clusters.
    pub in_touch: BTreeMap<NodeId, u64>,
    /// Peers whose last heartbeat had an outdated incarnation, with the highest known one.
    pub later_lives: BTreeMap<NodeId, Incarnation>,
    /// The longest stall of this machine since the last report; 0 if there was none.
    pub late_ms: u64,
    /// Connected peers that have missed a few heartbeats, with the time of each one's last packet.
    pub silent: BTreeMap<NodeId, u64>,
    /// Peers that were lost before the timeout, each with the node whose power check found it off.
    pub powered_off: BTreeMap<NodeId, NodeId>,
    /// The `consensus` in force: the shortest that this node or a recently connected one advertises.
    pub consensus_ms: u64,
}

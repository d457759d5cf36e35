//! What beats carry, and what a node makes of them: the matrix of who hears whom.

use crate::format::{self, Versions};
use crate::membership::corosync_conf::CorosyncConfs;
use crate::{Bug, Config, Incarnation, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What a node tells about itself with each beat.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beacon {
    #[serde(rename = "i")]
    pub incarnation: Incarnation,
    /// The installed view (counter, coordinator), (0, 0) if none.
    #[serde(rename = "v", default, skip_serializing_if = "format::is_default")]
    pub view: (u64, NodeId),
    /// The view that it has left, while it is in none.
    #[serde(rename = "p", default, skip_serializing_if = "format::is_default")]
    pub left: (u64, NodeId),
    /// It needs a new view, even one of the same members.
    #[serde(rename = "b", default, skip_serializing_if = "format::is_default")]
    pub broken: bool,
    /// The coordinator of its view.
    #[serde(rename = "d", default, skip_serializing_if = "format::is_default")]
    pub dc: NodeId,
    #[serde(rename = "q", default, skip_serializing_if = "format::is_default")]
    pub quorate: bool,
    /// Version of its corosync.conf.
    #[serde(rename = "l", default, skip_serializing_if = "format::is_default")]
    pub corosync: u64,
    /// And its [mark](crate::config::CorosyncConf::mark); 0 where the version of a program does not show it.
    #[serde(rename = "m", default, skip_serializing_if = "format::is_default")]
    pub mark: u16,
    /// A quorate view has counted by it in this life, be it the present one or not.
    #[serde(rename = "c", default, skip_serializing_if = "format::is_default")]
    pub counted: bool,
    /// No quorum has ever agreed on it, as far as the node knows.
    #[serde(rename = "u", default, skip_serializing_if = "format::is_default")]
    pub unagreed: bool,
    /// What it understands.
    #[serde(rename = "w", default, skip_serializing_if = "format::is_default")]
    pub speaks: Versions,
    /// It is in no view, and nothing of the cluster's runs there.
    #[serde(rename = "e", default, skip_serializing_if = "format::is_default")]
    pub empty: bool,
    /// Nodes that beat in an earlier life than it knows of them, with that later one.
    #[serde(rename = "o", default, skip_serializing_if = "format::is_default")]
    pub later_lives: BTreeMap<NodeId, Incarnation>,
    /// Its disk does not have the number of its view yet, or that the tie breaker or those who stand change in it.
    #[serde(rename = "n", default, skip_serializing_if = "format::is_default")]
    pub owes_note: bool,
    /// It knows that it was fenced, and is in no view before it has stopped everything.
    #[serde(rename = "f", default, skip_serializing_if = "format::is_default")]
    pub condemned: bool,
}

impl Beacon {
    /// Beats begin before the node has looked at its disk: these claim nothing that only the disk knows.
    pub(crate) fn first(config: &Config) -> Beacon {
        Beacon {
            incarnation: config.incarnation,
            corosync: config.corosync.version,
            mark: CorosyncConfs::of(config).mark,
            unagreed: !config.corosync.found && !config.has_bug(Bug::VouchesAtOnce),
            speaks: config.speaks,
            ..Beacon::default()
        }
    }
}

/// One row of the matrix: a node and whom it hears.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    pub beacon: Beacon,
    pub hears: BTreeSet<NodeId>,
}

/// The matrix as this node sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Connectivity {
    /// This node's own row and every row heard within `token`, directly or through others.
    pub rows: BTreeMap<NodeId, Arc<Row>>,
    /// When each peer was last heard directly, monotonic. Not over a link that has yet to prove itself: the peer
    /// must be able to know this time, and has only the echo of its beats.
    pub last_heard: BTreeMap<NodeId, u64>,
    /// Until when beats went both ways, as the peer can know it too; with few peers only.
    pub in_touch: BTreeMap<NodeId, u64>,
    /// Peers whose last beat was of an earlier life than has been heard, with that later one.
    pub later_lives: BTreeMap<NodeId, Incarnation>,
    /// The longest time this machine did not run since the last report; 0 if it was on time.
    pub late_ms: u64,
}

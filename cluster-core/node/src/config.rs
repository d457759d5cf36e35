//! The settings that a node is started with.

mod from_file;

use crate::format::Versions;
use crate::{Incarnation, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The identity and the settings of this node. Only the [`CorosyncConf`] changes while the node runs.
#[derive(Debug, Clone)]
pub struct Config {
    pub id: NodeId,
    pub cluster_name: String,
    /// Must be greater at every start of the node process, also across power cuts. The driver uses the wall clock in
    /// milliseconds, or the previous incarnation plus one if that is greater.
    pub incarnation: Incarnation,
    pub corosync: CorosyncConf,
    /// The program's version, for `dc-version`.
    pub version: String,
    /// Sets `have-watchdog` even if no member has announced one.
    pub have_watchdog: bool,
    /// The supported protocol versions: [`SPEAKS`](crate::format::SPEAKS), except where the simulation has nodes of
    /// other versions.
    pub speaks: Versions,
    /// The number of processors.
    pub cores: u32,
    /// The name of a planted bug, for the simulation only.
    pub bug: Option<&'static str>,
}

/// The settings that may change at run time; see [`crate::membership::corosync_conf`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CorosyncConf {
    /// `config_version`. Only a file with a greater version replaces this one.
    pub version: u64,
    /// All nodes of the nodelist, including this one, in any order.
    pub nodes: Vec<Peer>,
    /// `token`. Together with `consensus`, it is the silence after which a peer is
    /// [lost](crate::heartbeat::lost_after_ms).
    pub token_ms: u64,
    pub quorum: QuorumConfig,
    /// The nodelist was discovered on the network, and may be incomplete. The daemon merges different lists of one
    /// version.
    pub found: bool,
    /// The whole file, to be sent to nodes that lack it. It is not parsed here.
    pub text: String,
}

/// One entry of the nodelist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    pub id: NodeId,
    pub name: String,
    /// `quorum_votes`, 1 if not given.
    pub votes: u32,
}

/// The `quorum` section of corosync.conf, meanings as in votequorum(5).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct QuorumConfig {
    /// There is no quorum provider, so one vote is enough.
    pub unasked: bool,
    /// 0: the sum of the nodelist's votes.
    pub expected_votes: u32,
    pub two_node: bool,
    /// `None` enables it exactly if `two_node` is set.
    pub wait_for_all: Option<bool>,
    pub last_man_standing: bool,
    /// 0 selects the default of 10 s.
    pub last_man_standing_window_ms: u64,
    pub auto_tie_breaker: bool,
    /// `auto_tie_breaker_node: lowest | highest | list`.
    pub auto_tie_breaker_node: TieBreaker,
    /// The quorum device. It is not in the [mark](CorosyncConf::mark), which all releases must compute alike.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub device: Option<rhapsody_witness::Settings>,
}

/// Which node decides an even split.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TieBreaker {
    #[default]
    Lowest,
    Highest,
    /// The first listed node that was a member of the last quorate view.
    List(Vec<NodeId>),
}

impl CorosyncConf {
    /// A hash of the quorum settings, never 0. Manually edited files may differ in it and share a `config_version`.
    /// Nodes of other versions compare it, so a new setting may enter the hash only where it is set.
    pub fn mark(&self) -> u16 {
        let mut nodes: Vec<(NodeId, u32)> = self.nodes.iter().map(|peer| (peer.id, peer.votes)).collect();
        nodes.sort_unstable();
        let quorum = &self.quorum;
        let split_rules = (quorum.last_man_standing, quorum.auto_tie_breaker, &quorum.auto_tie_breaker_node);
        let settings = format!(
            "{nodes:?} {} {} {} {split_rules:?}",
            quorum.expected_votes,
            quorum.two_node,
            quorum.waits_for_all()
        );
        let digest = rhapsody_cib::digest::md5_hex(settings.as_bytes());
        // Four hexadecimal digits are 16 bits.
        u16::from_str_radix(&digest[..4], 16).unwrap_or(0).max(1)
    }

    /// The mark for heartbeats; 0 for a discovered nodelist, which may differ between nodes.
    pub(crate) fn advertised_mark(&self) -> u16 {
        if self.found { 0 } else { self.mark() }
    }

    /// Whether both files have the same votes and quorum settings, and so make the same partitions quorate.
    pub fn counts_as(&self, other: &CorosyncConf) -> bool {
        let votes = |corosync: &CorosyncConf| -> BTreeMap<NodeId, u32> {
            corosync.nodes.iter().map(|peer| (peer.id, peer.votes)).collect()
        };
        // Whether a tie breaker is explicit changes no count, and a copy that an older node has written does not say.
        let rules = |corosync: &CorosyncConf| {
            let mut quorum = corosync.quorum.clone();
            quorum.device.iter_mut().for_each(|device| device.has_explicit_tie_breaker = false);
            quorum
        };
        rules(self) == rules(other) && votes(self) == votes(other)
    }
}

impl Config {
    /// The nodelist's entry with this id.
    pub fn peer(&self, id: NodeId) -> Option<&Peer> {
        self.corosync.nodes.iter().find(|peer| peer.id == id)
    }

    /// The name of a node, or its id if it is not in the nodelist.
    pub fn name_of(&self, id: NodeId) -> String {
        self.peer(id).map_or_else(|| id.to_string(), |peer| peer.name.clone())
    }

    /// The id of the node with this name in the nodelist.
    pub fn id_of(&self, name: &str) -> Option<NodeId> {
        self.corosync.nodes.iter().find(|peer| peer.name == name).map(|peer| peer.id)
    }
}

//! Applies the quorum rules of the node crate to sets of node names.

use crate::Site;
use crate::services::Names;
use rhapsody_api::readiness::{LossCause, WitnessState};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::quorum::{DeviceVote, Memory, Verdict, judge_with};
use rhapsody_node::{Config, NodeId, Peer, QuorumConfig, format, heartbeat};
use rhapsody_scheduler::Cluster;
use rhapsody_witness::{Settings, TieBreaker};
use std::collections::{BTreeMap, BTreeSet};

/// The quorum configuration, and the state that the quorum rules keep between memberships.
pub struct Votes {
    config: Config,
    memory: Memory,
    consensus_ms: u64,
    /// The members that the witness does not vote for, with the reason.
    witness_problems: BTreeMap<String, String>,
}

impl Votes {
    pub fn new(site: &Site, cluster: &Cluster, members: &Names) -> Votes {
        // Only `corosync` matters for counting votes.
        let config = Config {
            id: 0,
            cluster_name: String::new(),
            incarnation: 0,
            corosync: site.corosync.clone().unwrap_or_else(|| assumed_corosync_conf(cluster)),
            version: String::new(),
            have_watchdog: false,
            speaks: format::SPEAKS,
            cores: 1,
            bug: None,
        };
        let problem = |name: &String| {
            let reported =
                cluster.observed[cluster.config.node(name)?].attr(rhapsody_options::WITNESS_ATTRIBUTE);
            let probed = site.probed(name).filter(|node| node.has_witness_vote == Some(false));
            Some((name.clone(), reported.or(probed.map(|_| "it is not connected"))?.to_owned()))
        };
        let witness_problems = members.iter().filter_map(problem).collect();
        let mut votes =
            Votes { config, memory: Memory::default(), consensus_ms: site.consensus_ms, witness_problems };
        let ids = votes.ids(members);
        votes.memory = Memory {
            waited: cluster.observed.quorate,
            last_quorate: ids.clone(),
            met: ids.clone(),
            ..votes.memory
        };
        let counted = votes.count(members, false);
        // Corosync does not expect the votes of a device that is not registered.
        let is_configured = |expected: &u32| {
            [counted.expected, counted.expected.saturating_sub(counted.device)].contains(expected)
        };
        match site.expected_votes.filter(|expected| !is_configured(expected)) {
            Some(_) if votes.options().last_man_standing => votes.memory.standing = ids,
            Some(expected) => votes.memory.ordered = expected,
            None => {}
        }
        votes
    }

    pub fn corosync(&self) -> &CorosyncConf {
        &self.config.corosync
    }

    pub fn options(&self) -> &QuorumConfig {
        &self.config.corosync.quorum
    }

    pub fn witness(&self) -> Option<&Settings> {
        self.options().device.as_ref()
    }

    pub fn witness_state(&self) -> Option<WitnessState> {
        Some(WitnessState { host: self.witness()?.host.clone(), problems: self.witness_problems.clone() })
    }

    fn ids(&self, names: &Names) -> BTreeSet<NodeId> {
        let peers = self.corosync().nodes.iter();
        let is_named = |peer: &&Peer| names.iter().any(|name| name.eq_ignore_ascii_case(&peer.name));
        peers.filter(is_named).map(|peer| peer.id).collect()
    }

    /// Counts the votes of a partition. Every node in it must reach the witness for the witness's vote to count.
    pub fn count(&self, members: &Names, has_witness: bool) -> Verdict {
        let is_cast = has_witness && !members.iter().any(|name| self.witness_problems.contains_key(name));
        let vote = if is_cast { DeviceVote::Cast } else { DeviceVote::Withheld };
        judge_with(&self.config, &self.memory, &self.ids(members), vote)
    }

    /// Whether `side` keeps quorum in a split, and `other` does not.
    pub fn wins_split(&self, side: &Names, other: &Names, has_witness: bool) -> bool {
        let is_quorate = |names, has_witness| self.count(names, has_witness).quorate;
        if !is_quorate(side, has_witness) || is_quorate(other, false) {
            return false;
        }
        let Some(witness) = self.witness().filter(|_| is_quorate(other, has_witness)) else { return true };
        let both = self.ids(&(side | other));
        let preferred = match witness.tie_breaker {
            TieBreaker::Node(id) if both.contains(&id) => Some(id),
            TieBreaker::Highest => both.last().copied(),
            _ => both.first().copied(),
        };
        side.len() > other.len()
            || (side.len() == other.len() && preferred.is_some_and(|id| self.ids(side).contains(&id)))
    }

    /// The time from a node's failure until the others have detected it.
    pub fn detection_ms(&self, watchdog: Option<&rhapsody_watchdog::Announcement>) -> u64 {
        let consensus_ms = heartbeat::usable_consensus_ms(self.consensus_ms, self.corosync(), watchdog);
        heartbeat::lost_after_ms(self.corosync().token_ms, consensus_ms)
    }

    /// Explains why `members` have no quorum. `failed` are the nodes that the failure has taken down.
    pub fn causes(&self, members: &Names, failed: &Names, has_witness: bool) -> Vec<LossCause> {
        let cause = |code: &str, node: Option<&String>, text: String, fix: Option<String>| LossCause {
            resource: None,
            node: node.cloned(),
            code: code.to_owned(),
            text,
            fix,
        };
        if members.is_empty() {
            return vec![cause(
                "quorum",
                None,
                "no node is left".to_owned(),
                self.quorum_fix(members, failed),
            )];
        }
        let Verdict { total, expected, quorum, .. } = self.count(members, has_witness);
        let text = format!("quorum is lost: {total} of {expected} votes remain, and {quorum} are needed");
        let mut causes = vec![cause("quorum", None, text, self.quorum_fix(members, failed))];
        for (node, problem) in self.witness_problems.iter().filter(|(node, _)| members.contains(*node)) {
            let text = format!("the witness (quorum device) gives it no vote: {problem}");
            causes.push(cause("witness", Some(node), text, Some("rhapsody quorum device status".to_owned())));
        }
        causes
    }

    fn quorum_fix(&self, members: &Names, failed: &Names) -> Option<String> {
        let accounted_for = self.ids(&(members | failed));
        let absent = self.corosync().nodes.iter().filter(|peer| !accounted_for.contains(&peer.id));
        let absent: Vec<&str> = absent.map(|peer| peer.name.as_str()).collect();
        if !absent.is_empty() {
            Some(format!("rhapsody cluster start {}", absent.join(" ")))
        } else if self.witness().is_none() && failed.len() == 1 {
            Some(match members.is_empty() {
                true => "rhapsody cluster node add NODE".to_owned(),
                false => "rhapsody quorum device add model net host=HOST algorithm=ffsplit".to_owned(),
            })
        } else {
            None
        }
    }
}

/// The settings to use without a corosync.conf: one vote for each node, as after `cluster setup`.
fn assumed_corosync_conf(cluster: &Cluster) -> CorosyncConf {
    let members = cluster.config.nodes.iter().filter(|node| !node.is_remote());
    let nodes: Vec<Peer> =
        (1..).zip(members).map(|(id, node)| Peer { id, name: node.name.to_string(), votes: 1 }).collect();
    CorosyncConf {
        quorum: QuorumConfig { two_node: nodes.len() == 2, ..QuorumConfig::default() },
        nodes,
        token_ms: rhapsody_conf::defaults::TOKEN_MS,
        ..CorosyncConf::default()
    }
}

//! Chooses the partition of a cluster that should have the vote.

use super::Memory;
use super::cluster::Client;
use crate::message::Health;
use crate::{Algorithm, Need, NodeId, Partition, Revision, TieBreaker};
use std::collections::BTreeMap;

/// A partition that asks for the vote.
pub struct Candidate {
    pub partition: Partition,
    pub heartbeat_ms: u64,
    /// It shares a node with the last winner.
    pub is_active: bool,
    /// It needs the vote on every member, and not all are connected.
    pub awaits_members: bool,
    /// It needs the vote, but lacks the persisted change or has an older corosync.conf.
    pub is_stale: bool,
    /// It lacks the change that the witness has persisted, but has all nodes or an administrator's consent. A cluster
    /// that was set up again under its old name is such a case.
    pub overrides_memory: bool,
    /// Its configuration and the version of its corosync.conf; `None` from clients without the extension.
    pub latest: Option<(Revision, u64)>,
    /// `None` if the vote is of no use to it.
    rank: Option<Rank>,
}

/// The higher rank wins. The fields are compared in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_majority: bool,
    /// With `lms` a newcomer never takes the vote from an active partition.
    is_incumbent: bool,
    /// The connected members, plus those whose heuristics pass, minus those whose heuristics fail.
    score: usize,
    clients: usize,
    /// It had the vote last, and all members have `keep_active_partition_tie_breaker`.
    keeps_vote: bool,
    /// Whether it has the configured tie-breaker node; then a node id, negated if the lowest one wins.
    tie_breaker: (bool, i64),
}

/// One candidate for each reported partition. `None` while the clients contradict each other, because some have yet to
/// notice a change.
pub fn candidates(clients: &BTreeMap<NodeId, Client>, memory: &Memory) -> Option<Vec<Candidate>> {
    let mut candidates: Vec<Candidate> = Vec::new();
    for (node, client) in clients {
        match &client.partition {
            // A holder has reconnected, and is still running its heuristics.
            None if memory.holders.contains(node) => return None,
            Some(partition) if candidates.iter().all(|candidate| candidate.partition != *partition) => {
                let members: Vec<&Client> =
                    partition.members.iter().filter_map(|id| clients.get(id)).collect();
                if members.iter().any(|member| member.partition != client.partition) {
                    return None;
                }
                candidates.push(assess(partition, client, &members, memory));
            }
            _ => {}
        }
    }
    Some(candidates)
}

pub fn winner(candidates: &[Candidate]) -> Option<&Candidate> {
    let eligible = candidates
        .iter()
        .filter(|candidate| candidate.rank.is_some() && !candidate.is_stale && !candidate.awaits_members);
    eligible.max_by_key(|candidate| candidate.rank)
}

/// Ranks a partition. `members` are its connected clients, and `first` is the one whose settings apply.
fn assess(partition: &Partition, first: &Client, members: &[&Client], memory: &Memory) -> Candidate {
    let nodes = &partition.members;
    let is_complete = members.len() == nodes.len();
    let is_active = !nodes.is_disjoint(&memory.holders);
    let is_lms = first.algorithm == Algorithm::LastManStanding;
    let positions = || members.iter().filter_map(|member| member.position);
    let latest = positions().max_by_key(|position| (position.since, position.revision.version));
    let lacks_change =
        memory.revision.version != (0, 0) && !positions().any(|position| position.includes(&memory.revision));
    let is_behind =
        is_complete && latest.is_some() && (lacks_change || first.config_version < memory.config_version);
    let overrides_memory =
        is_behind && (members.iter().any(|member| member.forced) || nodes.is_superset(&first.configured));
    let is_decisive = first.extended && partition.need == Need::Decisive;
    // Without the extension, only the number of nodes is known, and not their votes.
    let (is_usable, is_majority) = if first.extended {
        (partition.need != Need::Insufficient, partition.need == Need::Redundant)
    } else if is_lms {
        (true, false)
    } else {
        (2 * nodes.len() >= first.configured.len(), 2 * nodes.len() > first.configured.len())
    };
    let count = |health| members.iter().filter(|member| member.health == health).count();
    let [lowest, highest] = [nodes.first(), nodes.last()].map(|id| id.copied().map_or(0, i64::from));
    let rank = Rank {
        is_majority,
        is_incumbent: is_lms && is_active,
        score: members.len() + count(Health::Pass) - count(Health::Fail),
        clients: members.len(),
        keeps_vote: is_active && members.iter().all(|member| member.keep_active),
        tie_breaker: match first.tie_breaker {
            TieBreaker::Lowest => (false, -lowest),
            TieBreaker::Highest => (false, highest),
            TieBreaker::Node(node) => (nodes.contains(&node), -lowest),
        },
    };
    Candidate {
        partition: partition.clone(),
        heartbeat_ms: first.heartbeat_ms,
        is_active,
        awaits_members: is_decisive && !is_complete,
        is_stale: is_decisive && is_behind && !overrides_memory,
        overrides_memory,
        latest: latest.map(|position| (position.revision, first.config_version)),
        rank: is_usable.then_some(rank),
    }
}

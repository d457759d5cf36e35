//! Derives a new view's configuration and quorum from its members' flushes, and the state that each member then
//! persists.
//!
//! These are pure functions, so that `exhaustive` can run them over every sequence of repairs.

#[cfg(test)]
mod exhaustive;

use super::arbitration;
use super::view::{Arbitration, View, ViewId};
use crate::coverage::cover;
use crate::quorum::{self, DeviceVote, Memory, Verdict, standing};
use crate::replica::config::{Configuration, PersistentState};
use crate::replica::merge::{self, Rule, Winner};
use crate::replica::records;
use crate::wire::{FlushState, Install};
use crate::{Config, NodeId, QuorumConfig};
use std::collections::{BTreeMap, BTreeSet};

/// The configuration and the quorum of a new view.
pub(super) struct Agreement {
    /// The configuration that has won the merge.
    pub winner: Winner,
    pub records: records::Table,
    /// The members' joint quorum memory from before this view.
    pub memory: Memory,
    /// The members whose disks may have lost acknowledged changes.
    pub doubtful: BTreeSet<NodeId>,
    pub verdict: Verdict,
    pub witness: Option<Arbitration>,
}

/// Merges the configurations and counts the votes. `config` and `offered` are the proposer's. `all_ignore_quorum`
/// returns whether every member's configuration ignores quorum, and is called only in a two-node cluster.
///
/// Fails, with a text for the log, if the configurations cannot be merged.
pub(super) fn agree(
    config: &Config,
    view: ViewId,
    offered: &Configuration,
    flushes: &BTreeMap<NodeId, FlushState>,
    all_ignore_quorum: impl Fn() -> bool,
) -> Result<Agreement, String> {
    let rule = merge_rule(config, flushes, all_ignore_quorum);
    let mut winner = merge::configuration(view, rule, offered, flushes)?;
    let ids: BTreeSet<NodeId> = flushes.keys().copied().collect();
    let (memory, doubtful) = (joint_memory(config, flushes), merge::doubtful(flushes));
    let (verdict, witness) =
        arbitration::arbitrate(view, flushes, |vote| judge_members(config, &memory, &ids, &doubtful, vote));
    // The first quorum of a cluster becomes its origin. View numbers are compared only within one origin.
    let lineage = &mut winner.held.lineage;
    if verdict.quorate && winner.since == ViewId::default() && lineage.origin().is_none() {
        lineage.set_origin((config.id, config.incarnation));
    }
    Ok(Agreement {
        records: records::merge::tables(view, rule, &winner.held, flushes),
        winner,
        memory,
        doubtful,
        verdict,
        witness,
    })
}

/// Chooses how the members' configurations are ranked.
///
/// Normally each quorate view shares a member with the one before, so the configuration from the highest view has every
/// acknowledged change. That does not hold after a vote of a stateless witness, or if each of two nodes can work alone.
/// Then the member that was active last wins.
fn merge_rule(
    config: &Config,
    flushes: &BTreeMap<NodeId, FlushState>,
    all_ignore_quorum: impl Fn() -> bool,
) -> Rule {
    if arbitration::is_unordered(flushes) {
        cover!(UnorderedViewsMerged, flushes.len() > 1);
        Rule::LastActive
    } else if config.corosync.nodes.len() != 2 {
        Rule::LatestQuorum
    } else if all_ignore_quorum() {
        Rule::LastActiveWithoutQuorum
    } else if config.corosync.quorum.is_two_node() {
        Rule::LastActive
    } else {
        cover!(UnequalPairMergesByQuorum);
        Rule::LatestQuorum
    }
}

/// Merges the members' quorum memories.
///
/// A reboot erases a node's memory, but its disk still shows in which view the `last_man_standing` set or the tie
/// breaker last changed. If that view is later than any that a member remembers, the merged value is outdated and is
/// not used.
fn joint_memory(config: &Config, flushes: &BTreeMap<NodeId, FlushState>) -> Memory {
    let memories = flushes.values().map(|flush| (flush.last_view, &flush.quorum));
    let mut memory = quorum::together(memories, config.corosync.version);
    // A member has rebooted, and no other remembers the current `last_man_standing` set. A quorum may exist elsewhere.
    memory.standing_unknown =
        flushes.values().any(|flush| flush.persistent.standing_changed_in > memory.latest);
    cover!(UnknownStandingWaitsForAll, memory.standing_unknown);
    memory.waited &= !memory.standing_unknown;
    // If no member remembers the last move of the tie breaker, no node counts as the tie breaker.
    if flushes.values().any(|flush| flush.persistent.tie_moved_in > memory.latest) {
        cover!(UnknownTieBreakerIgnored);
        memory.last_quorate.clear();
    }
    // Expected votes that an administrator has set (`ordered`) do not include the quorum device. They are reset once
    // all nodes are back, so that the device counts again.
    if config.corosync.quorum.device.is_some() && flushes.len() == config.corosync.nodes.len() {
        memory.ordered = 0;
    }
    memory
}

/// Computes the quorum of the members `ids`. Unless all nodes are present, they must also have quorum without the
/// `doubtful` ones, whose disks may have lost acknowledged changes.
fn judge_members(
    config: &Config,
    memory: &Memory,
    ids: &BTreeSet<NodeId>,
    doubtful: &BTreeSet<NodeId>,
    vote: DeviceVote,
) -> Verdict {
    let mut verdict = quorum::judge_with(config, memory, ids, vote);
    let intact: BTreeSet<NodeId> = ids.difference(doubtful).copied().collect();
    let are_all_present = config.corosync.nodes.iter().all(|peer| ids.contains(&peer.id));
    if verdict.quorate && !are_all_present && !quorum::judge_with(config, memory, &intact, vote).quorate {
        cover!(DataLossWithholdsVote);
        verdict.wait();
    }
    verdict
}

/// The state that a member writes with the configuration of a new view. `last` is its previous view.
pub(super) fn persistent_state(
    config: &Config,
    mut persistent: PersistentState,
    last: Option<&View>,
    install: &Install,
) -> PersistentState {
    let view = &install.view;
    persistent.lost |= install.doubtful.contains(&config.id);
    // The configuration counts as being from this view only once a quorum of disks has the view's number.
    persistent.since = if view.quorum.quorate && !install.awaits_disks { view.id } else { install.since };
    persistent.unordered = view.witness.is_some_and(|arbitration| arbitration.unordered);
    if !view.quorum.quorate {
        return persistent;
    }
    persistent.added = false;
    if has_new_member(view, last) {
        persistent.came_in = view.id;
    }
    let corosync = config.corosync.as_counted_in(view);
    record_quorum_changes(config, &corosync.quorum, install, &mut persistent);
    persistent.holders.extend(view.members.keys());
    persistent.holders.retain(|id| corosync.has_node(*id));
    persistent.corosync = Some(corosync);
    persistent
}

/// Whether an incarnation has joined since the last view. After a view without quorum, all members count as new.
fn has_new_member(view: &View, last: Option<&View>) -> bool {
    let Some(last) = last.filter(|last| last.quorum.quorate) else { return true };
    view.members.iter().any(|(id, incarnation)| last.members.get(id) != Some(incarnation))
}

/// Records a quorate view as the one that has moved the tie breaker, or changed the `last_man_standing` set. After a
/// reboot, [`joint_memory`] sees from that whether any member still remembers the change.
fn record_quorum_changes(
    config: &Config,
    options: &QuorumConfig,
    install: &Install,
    persistent: &mut PersistentState,
) {
    let (view, before, members) = (&install.view, &install.quorum, install.view.ids());
    if quorum::moves_tie(options, before, &members) || before.tie_unnoted {
        persistent.tie_moved_in = view.id;
    }
    let change = standing::change(config, before, &view.quorum, &members);
    cover!(RestoredVotesPersisted, matches!(change, Some(standing::Change::TakeBack(_))));
    if change.is_some() {
        persistent.standing_changed_in = view.id;
    } else if standing::do_all_stand(config, before, &members) {
        persistent.standing_changed_in = ViewId::default();
    }
}

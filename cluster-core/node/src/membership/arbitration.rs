//! Counts the witness's vote for a new view, from the ballots in its members' flushes.

use super::Reads;
use super::view::{Arbitration, ViewId};
use crate::NodeId;
use crate::quorum::{DeviceVote, Verdict};
use crate::wire::{Ballot, FlushState};
use rhapsody_witness::{Need, Partition};
use std::collections::{BTreeMap, BTreeSet};

/// The quorum of a new view, and how it depends on the witness. `count_votes` counts its members' votes.
pub(super) fn arbitrate(
    view: ViewId,
    flushes: &BTreeMap<NodeId, FlushState>,
    count_votes: impl Fn(DeviceVote) -> Verdict,
) -> (Verdict, Option<Arbitration>) {
    let ballots: Option<Vec<&Ballot>> = flushes.values().map(|flush| flush.ballot.as_ref()).collect();
    let Some(ballots) = ballots else { return (count_votes(DeviceVote::Ignored), None) };
    let (without_vote, with_vote) = (count_votes(DeviceVote::Withheld), count_votes(DeviceVote::Cast));
    let need = match (without_vote.quorate, with_vote.quorate) {
        (true, _) => Need::Redundant,
        (false, true) => Need::Decisive,
        (false, false) => Need::Insufficient,
    };
    // A report of the same members stays valid, so that the vote for it can be used.
    let reported = common_report(view, &ballots)
        .filter(|partition| partition.need == need && partition.members.iter().eq(flushes.keys()));
    let has_vote = reported.is_some()
        && ballots.iter().all(|ballot| ballot.grant.is_some_and(|grant| grant.covers(view.counter)));
    let awaits_vote = need == Need::Decisive && !has_vote;
    let verdict = if awaits_vote { without_vote } else { with_vote };
    let ring = match reported {
        Some(&Partition { ring: (counter, proposer), .. }) => ViewId { counter, proposer },
        None => view,
    };
    let hold_ms =
        if awaits_vote { ballots.iter().map(|ballot| ballot.hold_ms).max().unwrap_or(0) } else { 0 };
    let unordered = if verdict.quorate {
        need == Need::Decisive && is_witness_stateless(&ballots)
    } else {
        is_unordered(flushes)
    };
    (verdict, Some(Arbitration { ring, need, hold_ms, unordered }))
}

/// The partition that all members have reported to the witness, unless `view` is beyond the numbers of its vote.
fn common_report<'a>(view: ViewId, ballots: &[&'a Ballot]) -> Option<&'a Partition> {
    let first: &'a Ballot = ballots.first().copied()?;
    let reported = first.partition.as_ref()?;
    let all_agree = ballots.iter().all(|ballot| {
        let granted_views = ballot.grant.and_then(|grant| grant.views);
        ballot.partition.as_ref() == Some(reported)
            && granted_views.is_none_or(|(_, last)| view.counter <= last)
    });
    all_agree.then_some(reported)
}

/// Whether a vote came without view numbers, as one from corosync-qnetd does.
fn is_witness_stateless(ballots: &[&Ballot]) -> bool {
    ballots.iter().any(|ballot| ballot.grant.is_some_and(|grant| grant.views.is_none()))
}

/// Whether the highest quorate view that any member has persisted need not be the latest.
pub(super) fn is_unordered(flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let views = flushes.values().map(|flush| (flush.persistent.since, flush.persistent.unordered));
    views.max().is_some_and(|(_, unordered)| unordered)
}

impl Reads<'_> {
    /// The absent nodes that may have had the vote since they were reported as down. Such nodes would have fenced a
    /// member that saw them all go down, so that member's presence rules them out. In a two-node cluster, every report
    /// is first-hand.
    ///
    /// A watchdog does not reset a member that runs nothing, so such a member may have been fenced and still have its
    /// memory.
    pub(super) fn possible_holders(&self, flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
        let configured = self.config.corosync.nodes.iter().map(|peer| peer.id);
        let absent: BTreeSet<NodeId> = configured.filter(|id| !flushes.contains_key(id)).collect();
        let has_watchdogs = self.replica.watchdogs().values().any(|record| record.armed.is_some());
        let rules_out = |flush: &FlushState| {
            let saw_all_down = self.two_node_peer().is_some()
                || flush.ballot.as_ref().is_some_and(|ballot| ballot.seen_down.is_superset(&absent));
            flush.was_active || (saw_all_down && (!has_watchdogs || flush.state.has_active_service()))
        };
        if flushes.values().any(rules_out) { BTreeSet::new() } else { absent }
    }
}

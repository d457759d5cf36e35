//! Counts the witness's vote for a new view, from the ballots in its members' flushes.
//!
//! A [`Ballot`] has the partition that a member has reported to the witness, and the vote (the grant) that the member
//! has received for it, if any. Our own witness limits each grant to a range of view numbers, which is above the ranges
//! of earlier grants. corosync-qnetd keeps no state, and sets no such limit. See [`witness`](super::witness) for the
//! sequence of views.

use super::Reads;
use super::view::{Arbitration, ViewId};
use crate::NodeId;
use crate::quorum::{DeviceVote, Verdict};
use crate::wire::{Ballot, FlushState};
use rhapsody_witness::{Need, Partition};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the quorum of a new view, and how that depends on the witness. `count_votes` computes the members' quorum
/// with or without the witness's vote.
///
/// If any member has no quorum device configured, the witness is ignored and there is no [`Arbitration`]. If the members
/// have quorum only with the vote, the view is quorate only if every member already holds that vote.
pub(super) fn arbitrate(
    view: ViewId,
    flushes: &BTreeMap<NodeId, FlushState>,
    count_votes: impl Fn(DeviceVote) -> Verdict,
) -> (Verdict, Option<Arbitration>) {
    let ballots: Option<Vec<&Ballot>> = flushes.values().map(|flush| flush.ballot.as_ref()).collect();
    let Some(ballots) = ballots else { return (count_votes(DeviceVote::Ignored), None) };
    let (without_vote, with_vote) = (count_votes(DeviceVote::Withheld), count_votes(DeviceVote::Cast));
    let need = need_for_vote(&without_vote, &with_vote);

    // A vote belongs to the partition that was reported. If the last report still describes this view, the view keeps
    // that report's ring, and so can use its vote. Otherwise the members report again, under the view's own id.
    let reported = reusable_report(view, &ballots)
        .filter(|partition| partition.need == need && partition.members.iter().eq(flushes.keys()));
    let ring = match reported {
        Some(&Partition { ring: (counter, proposer), .. }) => ViewId { counter, proposer },
        None => view,
    };

    let has_vote = reported.is_some() && all_hold_vote_for(view, &ballots);
    let awaits_vote = need == Need::Decisive && !has_vote;
    let (verdict, hold_ms) =
        if awaits_vote { (without_vote, longest_hold_ms(&ballots)) } else { (with_vote, 0) };

    // A view without quorum passes on the flag of the latest quorate one.
    let unordered = if verdict.quorate {
        need == Need::Decisive && is_witness_stateless(&ballots)
    } else {
        is_unordered(flushes)
    };
    (verdict, Some(Arbitration { ring, need, hold_ms, unordered }))
}

/// Whether the witness's vote makes the difference between quorum and none.
fn need_for_vote(without_vote: &Verdict, with_vote: &Verdict) -> Need {
    match (without_vote.quorate, with_vote.quorate) {
        (true, _) => Need::Redundant,
        (false, true) => Need::Decisive,
        (false, false) => Need::Insufficient,
    }
}

/// The partition that the members have reported to the witness, if all have reported the same one.
///
/// Also `None` if a member's grant is limited to view numbers below that of `view`. Neither this view nor a later one
/// could use that grant, so a new report is needed.
fn reusable_report<'a>(view: ViewId, ballots: &[&'a Ballot]) -> Option<&'a Partition> {
    let first: &'a Ballot = ballots.first().copied()?;
    let reported = first.partition.as_ref()?;
    let is_reusable = ballots.iter().all(|ballot| {
        let granted_views = ballot.grant.and_then(|grant| grant.views);
        ballot.partition.as_ref() == Some(reported)
            && granted_views.is_none_or(|(_, last)| view.counter <= last)
    });
    is_reusable.then_some(reported)
}

/// Whether every member has a grant that is valid for the number of this view.
fn all_hold_vote_for(view: ViewId, ballots: &[&Ballot]) -> bool {
    ballots.iter().all(|ballot| ballot.grant.is_some_and(|grant| grant.covers(view.counter)))
}

/// The longest time for which any member may still keep its resources running without quorum.
fn longest_hold_ms(ballots: &[&Ballot]) -> u64 {
    ballots.iter().map(|ballot| ballot.hold_ms).max().unwrap_or(0)
}

/// Whether a grant has no range of view numbers, as one from corosync-qnetd does.
fn is_witness_stateless(ballots: &[&Ballot]) -> bool {
    ballots.iter().any(|ballot| ballot.grant.is_some_and(|grant| grant.views.is_none()))
}

/// Whether view numbers cannot show which member has the newest configuration.
///
/// That is so if the highest quorate view on the members' disks had its quorum from a stateless witness. Such a witness
/// may since have given its vote to other nodes, for a view with a lower number. If several members have that highest
/// view, it is enough that one of them has flagged it.
pub(super) fn is_unordered(flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let highest = flushes.values().map(|flush| flush.persistent.since).max();
    flushes.values().any(|flush| Some(flush.persistent.since) == highest && flush.persistent.unordered)
}

impl Reads<'_> {
    /// The absent nodes that may be running resources with the witness's vote, even if the status shows them as down.
    ///
    /// Two partitions that get the vote one after the other need not share a member. So the absent nodes may have
    /// restarted and had quorum without any member of this view knowing. The result is all absent nodes, or none if one
    /// member rules that out in either of these ways:
    ///
    /// - The member was [active](FlushState::was_active) until this view change, so no other partition has taken over.
    /// - The member's process has itself seen all absent nodes go down, which is taken as given in a two-node cluster.
    ///   Had they gained quorum afterwards, they would have fenced the member, and it would have lost that memory.
    ///
    /// The second way has an exception where watchdogs are armed. A watchdog does not reset a node that runs no
    /// service, so such a member may count as fenced elsewhere and still have its memory.
    pub(super) fn possible_holders(&self, flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
        let configured = self.config.corosync.nodes.iter().map(|peer| peer.id);
        let absent: BTreeSet<NodeId> = configured.filter(|id| !flushes.contains_key(id)).collect();
        let has_watchdogs = self.replica.watchdogs().values().any(|record| record.armed.is_some());
        let rules_out = |flush: &FlushState| {
            let saw_all_down = self.two_node_peer().is_some()
                || flush.ballot.as_ref().is_some_and(|ballot| ballot.seen_down.is_superset(&absent));
            let fencing_would_reset_it = || !has_watchdogs || flush.state.has_active_service();
            flush.was_active || (saw_all_down && fencing_would_reset_it())
        };
        if flushes.values().any(rules_out) { BTreeSet::new() } else { absent }
    }
}

//! Decides whether a view is needed, which node proposes it, and when.

use super::target::SETTLE_MS;
use super::{Context, Membership, Phase, Reads};
use crate::NodeId;
use std::cmp::Reverse;

/// The attempts to get a view that is needed.
#[derive(Default)]
pub(super) struct Demand {
    pub needed_since: Option<u64>,
    /// The number of this node's proposals that were refused or timed out.
    pub attempts: u32,
    /// The number of attempts that a member did not answer.
    pub timeouts: u32,
    /// This node is due to propose, but joining nodes are still catching up.
    awaits_joiners: bool,
    /// The last proposal's number was too low. This node proposes again, because the others wait for it.
    pub must_repropose: bool,
}

/// A node's claim to propose the next view. The fields are compared in order, and the greatest claim wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ProposerRank {
    is_quorate_dc: bool,
    is_dc: bool,
    /// The node has had quorum, and so has the status for the others to catch up on.
    has_status: bool,
    lowest_id: Reverse<NodeId>,
}

impl Membership {
    /// Follows the matrix with the target, and advances the view change.
    pub fn tick(&mut self, cx: &mut Context) {
        if cx.declared_fenced {
            return;
        }
        if self.is_refused(cx) {
            return self.stay_out(cx);
        }
        if cx.now.mono_ms >= self.target.valid_until {
            self.retarget(cx);
        }
        self.tick_catch_up(cx);
        self.extend_deadline(cx);
        self.demand.awaits_joiners = false;
        self.end_failed_view_change(cx);
        let is_changing_view = self.phase.deadline().is_some();
        if !is_changing_view {
            self.propose_if_due(cx);
        }
        self.announce_pending(cx);
    }

    /// When [`tick`](Self::tick) has to run next.
    pub fn deadline(&self, cx: &Reads) -> Option<u64> {
        let announce_at = self.pending.announce_at;
        if let Some(deadline) = self.phase.deadline() {
            return Some(announce_at.map_or(deadline, |at| at.min(deadline)));
        }
        let now = cx.now.mono_ms;
        let needed_since = self.demand.needed_since.filter(|_| !self.demand.awaits_joiners);
        let propose_at = needed_since.map(|since| self.propose_at(cx, since).max(self.target.ready_at()));
        // Wake up when the members' time to install the view ends, to notice one that has missed it.
        let installed_by = matches!(self.phase, Phase::Installed { .. }).then(|| self.install_deadline(cx));
        let installed_by = installed_by.filter(|at| *at > now);
        [propose_at, installed_by, self.peers.next_readmission(now), announce_at].into_iter().flatten().min()
    }

    /// Ends a view change that has timed out, whose members are no longer the target, or whose proposer is lost.
    fn end_failed_view_change(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        match &self.phase {
            Phase::Proposing { members, deadline, flushes, .. } => {
                let admitted =
                    self.target.members.iter().filter(|(id, _)| !self.catch_up.left_out.contains(id));
                if members.iter().ne(admitted) {
                    self.phase = Phase::Out;
                    self.target.next_try = now;
                } else if now >= *deadline {
                    let silent: Vec<NodeId> =
                        members.keys().copied().filter(|id| !flushes.contains_key(id)).collect();
                    self.handle_silent(cx, &silent);
                    self.retarget(cx);
                    self.phase = Phase::Out;
                }
            }
            Phase::Flushed { deadline, proposer, .. } => {
                let is_failed = now >= *deadline || !self.connected_peers(cx).contains(proposer);
                if is_failed {
                    self.phase = Phase::Out;
                }
            }
            Phase::Out | Phase::Installed { .. } => {}
        }
    }

    fn propose_if_due(&mut self, cx: &mut Context) {
        if !self.needs_view(cx, &self.target.members) {
            self.demand = Demand::default();
            return;
        }
        let now = cx.now.mono_ms;
        let needed_since = *self.demand.needed_since.get_or_insert(now);
        self.target.hold_until = self.delayed_until(cx, needed_since);
        if now < self.target.ready_at() {
            return;
        }
        if self.demand.must_repropose || now >= self.propose_at(cx, needed_since) {
            let target = self.target.members.clone();
            match self.admit_joiners(cx, target) {
                Some(members) => self.propose(cx, members),
                None => self.demand.awaits_joiners = true,
            }
        }
    }

    /// When it is this node's turn to propose a view that has been needed from the time `needed_since`.
    fn propose_at(&self, cx: &Reads, needed_since: u64) -> u64 {
        if self.catch_up.is_led_by(cx.me()) || self.preferred_proposer(cx) == cx.me() {
            return 0;
        }
        (needed_since + self.proposal_delay_ms(cx)).max(self.pending_until(cx))
    }

    fn preferred_proposer(&self, cx: &Reads) -> NodeId {
        let own_beacon = self.own_beacon(cx);
        let rank = |&id: &NodeId| {
            let beacon = if id == cx.me() { Some(&own_beacon) } else { self.beacon_of(id) };
            ProposerRank {
                is_quorate_dc: beacon.is_some_and(|beacon| beacon.dc == id && beacon.quorate),
                is_dc: beacon.is_some_and(|beacon| beacon.dc == id),
                has_status: beacon.is_some_and(|beacon| beacon.counted),
                lowest_id: Reverse(id),
            }
        };
        self.target.members.keys().copied().max_by_key(rank).unwrap_or(cx.me())
    }

    /// How long this node waits for the preferred proposer: half a `token` beyond the collecting of joins. The other
    /// nodes then take turns in the order of their ids, an eighth of a `token` apart.
    fn proposal_delay_ms(&self, cx: &Reads) -> u64 {
        let position = self.target.members.keys().position(|id| *id == cx.me()).unwrap_or(0) as u64;
        SETTLE_MS + cx.token_ms() / 2 + position * (cx.token_ms() / 8)
    }
}

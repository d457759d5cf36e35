//! Proposes a view, and promises or refuses the proposals of other nodes.

use super::view::ViewId;
use super::{Context, Demand, EarlyMessages, Members, Membership, Phase, Reads};
use crate::bugs::planted;
use crate::wire::{FlushState, Message, Proposal};
use crate::{NodeId, quorum};
use std::collections::BTreeMap;

/// The least time between two proposals of this node.
const PROPOSAL_INTERVAL_MS: u64 = 20;
/// The basic delay after a refusal that is not caused by missing links.
const REFUSAL_RETRY_MS: u64 = 10;
/// After more failed attempts than this, a refusing peer is excluded.
const REFUSALS_MAX: u32 = 20;

impl Membership {
    fn propose(&mut self, cx: &mut Context, members: Members) {
        let now = cx.now.mono_ms;
        self.leave_view(cx);
        let highest = self.net.rows.values().map(|r| r.beacon.view.0).max().unwrap_or(0);
        let highest = highest.max(self.catch_up.promised_by(cx.me(), &members));
        let counter = (self.promised.counter.max(highest) + 1).max(self.witness.lowest_view());
        let view = ViewId { counter, proposer: cx.me() };
        self.promised = view;
        self.promises.add(view, &members);
        self.proposals += 1;
        let me = cx.me();
        let own_flush = self.flush_state(cx, view, None);
        let message = Message::Propose(Box::new(Proposal {
            view,
            members: members.clone(),
            config: own_flush.stamp.clone(),
            corosync: cx.config.corosync.version,
            known: own_flush.others.known(),
        }));
        for id in members.keys().filter(|id| **id != me) {
            self.catch_up.forget_unfinished(me, *id);
            self.send_encoded(cx, me, *id, message.clone());
        }
        let deadline = now + self.flush_timeout_ms(cx, &members);
        self.target.next_try = now + PROPOSAL_INTERVAL_MS;
        self.phase = Phase::Proposing { view, members, flushes: BTreeMap::from([(me, own_flush)]), deadline };
        self.try_install(cx);
    }

    pub fn handle_propose(&mut self, cx: &mut Context, from: NodeId, proposal: Proposal) {
        self.catch_up.forget(from, cx.me());
        self.consider_proposal(cx, from, proposal);
    }

    pub(super) fn consider_proposal(&mut self, cx: &mut Context, from: NodeId, proposal: Proposal) {
        let Proposal { view, members, config, corosync, known } = proposal;
        if members.get(&cx.me()) != Some(&cx.config.incarnation)
            || cx.declared_fenced
            || self.is_declared_fenced(cx, from)
        {
            return;
        }
        let connected = self.connected_peers(cx);
        let unreachable: Vec<NodeId> =
            members.keys().copied().filter(|id| *id != cx.me() && !connected.contains(id)).collect();
        let is_old = view <= self.promised && !planted!(cx.config, AcceptsOldView);
        let same_corosync_conf = corosync == cx.config.corosync.version && !self.contradicts(cx, from);
        if is_old || !unreachable.is_empty() || !same_corosync_conf {
            let promised = self.promised;
            cx.send(from, Message::Refuse { view, promised, unreachable });
            return;
        }
        self.leave_view(cx);
        self.promised = view;
        self.promises.add(view, &members);
        self.catch_up.proposed.clone_from(&members);
        let mut state = Box::new(self.flush_state(cx, view, Some(&config)));
        let flushed = Box::new(state.flushed_status(cx.me()));
        state.shorten(&known, cx.me());
        if let Some(next) = quorum::promise(&cx.config, &self.quorum, view, &members.into_keys().collect()) {
            self.quorum = next;
            self.remember_boot(cx);
        }
        self.send_encoded(cx, from, from, Message::Flush { view, state });
        let deadline = cx.now.mono_ms + cx.token_ms();
        self.phase =
            Phase::Flushed { view, proposer: from, deadline, flushed, early: EarlyMessages::default() };
    }

    pub fn handle_refuse(
        &mut self,
        cx: &Reads,
        from: NodeId,
        view: ViewId,
        promised: ViewId,
        unreachable: &[NodeId],
    ) {
        let Phase::Proposing { view: proposed, .. } = &self.phase else { return };
        if *proposed != view {
            return;
        }
        self.phase = Phase::Out;
        // Continue above the highest promise. The delay differs by node, to avoid another collision.
        self.promised.counter = self.promised.counter.max(promised.counter);
        self.demand.must_repropose = promised > view;
        self.demand.attempts += 1;
        let wait = if unreachable.is_empty() { REFUSAL_RETRY_MS } else { cx.token_ms() / 10 };
        let stagger = u64::from(cx.me() % 16) * 7;
        let tries = u64::from(self.demand.attempts.min(8));
        // A gap this large comes from numbers reserved on disk, not from a competing proposal.
        let is_only_low = tries == 1 && unreachable.is_empty() && promised.counter > view.counter + 1;
        self.target.next_try = cx.now.mono_ms + if is_only_low { 0 } else { wait + stagger + tries * 5 };
        if self.demand.attempts > REFUSALS_MAX {
            // The peer keeps refusing although the matrix shows it as connected, so it is excluded for a while.
            let incarnation = self.incarnation_of(cx, from);
            self.peers.excluded.insert(from, (cx.now.mono_ms + cx.token_ms(), incarnation));
            self.peers.unresponsive.insert(from);
            self.demand.attempts = 0;
            self.invalidate_target();
        }
    }

    pub fn handle_flush(&mut self, cx: &mut Context, from: NodeId, view: ViewId, mut state: FlushState) {
        let me = cx.me();
        if let Phase::Proposing { view: proposed, members, flushes, .. } = &mut self.phase {
            let is_decoded = flushes.get(&me).is_some_and(|own| state.complete(from, own));
            if *proposed == view && members.contains_key(&from) && is_decoded {
                flushes.insert(from, state);
                self.try_install(cx);
            }
        }
    }

    pub fn tick(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        if cx.declared_fenced {
            return;
        }
        if self.is_refused(cx) {
            return self.stay_out(cx);
        }
        if now >= self.target.valid_until {
            self.retarget(cx);
        }
        self.tick_catch_up(cx);
        self.extend_deadline(cx);
        self.seek_view(cx);
        self.announce_pending(cx);
    }

    /// Ends a view change that is outdated or has timed out, and proposes a view if one is needed and due.
    fn seek_view(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        self.demand.awaits_joiners = false;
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
                } else {
                    return;
                }
            }
            Phase::Flushed { deadline, proposer, .. } => {
                if now < *deadline && self.connected_peers(cx).contains(proposer) {
                    return;
                }
                self.phase = Phase::Out;
            }
            Phase::Out | Phase::Installed { .. } => {}
        }
        if !self.needs_view(cx, &self.target.members) {
            self.demand = Demand::default();
            return;
        }
        let target = self.target.members.clone();
        let since = *self.demand.needed_since.get_or_insert(now);
        let hold = self.await_restarted(cx, &target).max(self.await_matrix(cx, &target));
        let hold = hold.max(self.await_corosync_conf(cx, &target, since)).max(self.target.awake_from);
        let hold = hold.max(self.await_members(cx, &target)).max(self.await_paused(cx, &target));
        self.target.hold_until = hold;
        if now < hold || now < self.target.settle_until || now < self.target.next_try {
            return;
        }
        if self.demand.must_repropose || now >= self.propose_at(cx, since) {
            match self.admit_joiners(cx, target) {
                Some(members) => self.propose(cx, members),
                None => self.demand.awaits_joiners = true,
            }
        }
    }

    /// When this node proposes a view that has been needed from the time `since`.
    fn propose_at(&self, cx: &Reads, since: u64) -> u64 {
        let target = &self.target.members;
        if self.catch_up.is_led_by(cx.me()) || self.preferred_proposer(cx, target) == cx.me() {
            return 0;
        }
        (since + self.proposal_delay_ms(cx, target)).max(self.pending_until(cx))
    }

    pub fn deadline(&self, cx: &Reads) -> Option<u64> {
        let phase = match &self.phase {
            Phase::Proposing { deadline, .. } | Phase::Flushed { deadline, .. } => Some(*deadline),
            _ => None,
        };
        let needed = self.demand.needed_since.filter(|_| !self.demand.awaits_joiners).map(|since| {
            let earliest = self.propose_at(cx, since);
            earliest.max(self.target.settle_until).max(self.target.hold_until).max(self.target.next_try)
        });
        // Wake up when the members' time to install the view ends, to notice one that has missed it.
        let grace = matches!(self.phase, Phase::Installed { .. }).then(|| self.install_deadline(cx));
        let grace = grace.filter(|at| *at > cx.now.mono_ms);
        let excluded =
            self.peers.excluded.values().map(|(until, _)| *until).filter(|at| *at > cx.now.mono_ms).min();
        if matches!(self.phase, Phase::Proposing { .. } | Phase::Flushed { .. }) {
            return phase.into_iter().chain(self.pending.announce_at).min();
        }
        [needed, grace, excluded, self.pending.announce_at].into_iter().flatten().min()
    }
}

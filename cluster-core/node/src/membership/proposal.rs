//! A view is proposed, and each member promises it or refuses.

use super::view::ViewId;
use super::{Members, Phase};
use crate::wire::{FlushState, Message, Proposal};
use crate::{Bug, Node, NodeId, quorum};
use std::collections::BTreeMap;

impl Node {
    pub(super) fn propose(&mut self, members: Members) {
        let now = self.now.mono_ms;
        self.leave_view();
        let highest = self.net.rows.values().map(|r| r.beacon.view.0).max().unwrap_or(0);
        let counter = self.membership.promised.counter.max(highest) + 1;
        let view = ViewId { counter, proposer: self.me() };
        self.membership.promised = view;
        self.counters.proposals += 1;
        let me = self.me();
        let mine = self.flush_state(view, None);
        let message = Message::Propose(Box::new(Proposal {
            view,
            members: members.clone(),
            config: mine.stamp.clone(),
            corosync: self.config.corosync.version,
            known: mine.others.known(),
        }));
        for id in members.keys().filter(|id| **id != me) {
            self.send(*id, &message);
        }
        let deadline = now + self.config.corosync.token_ms / 2;
        self.membership.next_try = now + 20;
        self.membership.phase =
            Phase::Proposing { view, members, states: BTreeMap::from([(me, mine)]), deadline };
        self.try_install();
    }

    pub(crate) fn take_propose(&mut self, from: NodeId, proposal: Proposal) {
        let Proposal { view, members, config, corosync, known } = proposal;
        if members.get(&self.me()) != Some(&self.config.incarnation)
            || self.is_condemned()
            || self.is_fenced_life(from)
        {
            return;
        }
        let heard = self.heard();
        let unreachable: Vec<NodeId> =
            members.keys().copied().filter(|id| *id != self.me() && !heard.contains(id)).collect();
        let same_corosync_conf = corosync == self.config.corosync.version && !self.contradicts(from);
        if !self.may_promise(view) || !unreachable.is_empty() || !same_corosync_conf {
            let promised = self.membership.promised;
            self.send(from, &Message::Refuse { view, promised, unreachable });
            return;
        }
        self.leave_view();
        self.membership.promised = view;
        let mut state = Box::new(self.flush_state(view, Some(&config)));
        let shown = Box::new(state.shown(self.me()));
        state.shorten(&known, self.me());
        if let Some(next) = quorum::promise(&self.config, &self.quorum, view, &members.into_keys().collect())
        {
            self.quorum = next;
            self.remember_boot();
        }
        self.send(from, &Message::Flush { view, state });
        let deadline = self.now.mono_ms + self.config.corosync.token_ms;
        self.membership.phase = Phase::Flushed { view, proposer: from, deadline, shown };
    }

    fn may_promise(&self, view: ViewId) -> bool {
        if self.has_bug(Bug::AcceptsOldView) {
            return true;
        }
        view > self.membership.promised
    }

    pub(crate) fn take_refuse(
        &mut self,
        from: NodeId,
        view: ViewId,
        promised: ViewId,
        unreachable: &[NodeId],
    ) {
        let Phase::Proposing { view: mine, .. } = &self.membership.phase else { return };
        if *mine != view {
            return;
        }
        self.membership.phase = Phase::Out;
        // The counter goes on from the highest that anybody promised; different nodes come back
        // after different times.
        self.membership.promised.counter = self.membership.promised.counter.max(promised.counter);
        self.membership.insists = promised > view;
        self.membership.attempts += 1;
        let wait = if unreachable.is_empty() { 10 } else { self.config.corosync.token_ms / 10 };
        let spread = u64::from(self.me() % 16) * 7;
        let tries = u64::from(self.membership.attempts.min(8));
        // No rival of this proposal is so far ahead: these are the numbers that its disk had set aside.
        let is_only_low = tries == 1 && unreachable.is_empty() && promised.counter > view.counter + 1;
        self.membership.next_try = self.now.mono_ms + if is_only_low { 0 } else { wait + spread + tries * 5 };
        if self.membership.attempts > 20 {
            // It keeps refusing although the matrix says otherwise: leave it out for a while.
            let life = self.incarnation_of(from);
            self.membership.excluded.insert(from, (self.now.mono_ms + self.config.corosync.token_ms, life));
            self.membership.unwilling.insert(from);
            self.membership.attempts = 0;
            self.target_changes();
        }
    }

    pub(crate) fn take_flush(&mut self, from: NodeId, view: ViewId, mut state: FlushState) {
        let me = self.me();
        if let Phase::Proposing { view: mine, members, states, .. } = &mut self.membership.phase {
            let whole = states.get(&me).is_some_and(|own| state.complete(from, own));
            if *mine == view && members.contains_key(&from) && whole {
                states.insert(from, state);
                self.try_install();
            }
        }
    }
}

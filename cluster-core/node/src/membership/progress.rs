//! The timeouts of a view change, which run only while it makes no progress.
//!
//! Only the proposer sees all transfers. It announces to the other nodes that the view is still pending, so that they
//! do not interrupt it with proposals of their own.

use super::catch_up::VERSION;
use super::{Context, Members, Membership, Phase, Reads};
use crate::NodeId;
use crate::coverage::cover;
use crate::wire::Message;
use rhapsody_protocol::EventData;

/// A node that leaves this many proposals unanswered is excluded.
const ATTEMPTS_MAX: u32 = 3;

#[derive(Default)]
pub(super) struct Pending {
    /// When this node next sends [`Message::ViewPending`].
    pub announce_at: Option<u64>,
    /// The node that last sent that message, and until when it is valid.
    announced: Option<(NodeId, u64)>,
}

impl Membership {
    pub fn handle_view_pending(&mut self, cx: &Reads, from: NodeId) {
        let until = cx.now.mono_ms + cx.token_ms();
        self.pending.announced = Some((from, until));
        if let Phase::Flushed { proposer, deadline, .. } = &mut self.phase
            && *proposer == from
        {
            *deadline = until;
        }
    }

    /// Until when the next view is left to another node.
    pub(super) fn pending_until(&self, cx: &Reads) -> u64 {
        let is_relevant =
            |from: &NodeId| self.target.members.contains_key(from) && !self.catch_up.is_led_by(cx.me());
        self.pending.announced.filter(|(from, _)| is_relevant(from)).map_or(0, |(_, until)| until)
    }

    pub(super) fn announce_pending(&mut self, cx: &mut Context) {
        let (now, me) = (cx.now.mono_ms, cx.me());
        let is_pending = self.catch_up.is_led_by(me)
            || matches!(self.phase, Phase::Proposing { .. })
            || now < self.install_advances_until(cx);
        let is_due = is_pending && self.pending.announce_at.is_some_and(|at| now >= at);
        let next = self.pending.announce_at.filter(|_| !is_due).unwrap_or(now + cx.token_ms() / 8);
        self.pending.announce_at = is_pending.then_some(next);
        if is_due && self.version_of(cx, &self.target.members) >= VERSION {
            self.target
                .members
                .keys()
                .filter(|id| **id != me)
                .for_each(|id| cx.send(*id, Message::ViewPending));
        }
    }

    /// For the proposer of the view: until when a member that has not installed it counts as still receiving it.
    fn install_advances_until(&self, cx: &Reads) -> u64 {
        let Some(view) = self.view().filter(|view| view.id.proposer == cx.me()) else { return 0 };
        let id = (view.id.counter, view.id.proposer);
        let lacking = self.net.rows.iter().filter(|(_, row)| row.beacon.view < id && row.beacon.left < id);
        let members = lacking.filter(|(peer, _)| view.members.contains_key(peer));
        members.map(|(peer, _)| cx.transport.progress_at(*peer) + cx.token_ms() / 2).max().unwrap_or(0)
    }

    /// Until when a member's heartbeats need not show the installed view.
    pub(super) fn install_deadline(&self, cx: &Reads) -> u64 {
        let least = self.view_state.installed_at + cx.token_ms() / 2;
        least.max(self.install_advances_until(cx)).max(self.pending_until(cx))
    }

    /// How long a proposal waits for silent members. All attempts together outlast the tolerated silence. A node that
    /// was too slow for its first join gets the longest wait.
    pub(super) fn flush_timeout_ms(&self, cx: &Reads, members: &Members) -> u64 {
        let is_last = self.demand.timeouts + 1 >= ATTEMPTS_MAX
            || members.keys().any(|id| self.catch_up.has_failed(*id));
        let rest_ms = if is_last { self.lost_after_ms(cx).saturating_sub(cx.token_ms()) } else { 0 };
        rest_ms.max(cx.token_ms() / 2)
    }

    /// Moves the deadline of the current phase while data flows to or from the nodes that it waits for.
    pub(super) fn extend_deadline(&mut self, cx: &Reads) {
        let until = match &self.phase {
            Phase::Proposing { members, flushes, .. } => {
                let awaited = members.keys().filter(|id| !flushes.contains_key(id));
                awaited.map(|id| cx.transport.progress_at(*id)).max().unwrap_or(0)
                    + self.flush_timeout_ms(cx, members)
            }
            Phase::Flushed { proposer, .. } => cx.transport.progress_at(*proposer) + cx.token_ms(),
            Phase::Out | Phase::Installed { .. } => return,
        };
        if let Phase::Proposing { deadline, .. } | Phase::Flushed { deadline, .. } = &mut self.phase
            && cx.now.mono_ms >= *deadline
        {
            cover!(ProgressExtendsViewChange, until > cx.now.mono_ms);
            *deadline = until;
        }
    }

    /// Handles the members that have not answered this node's proposal.
    pub(super) fn handle_silent(&mut self, cx: &mut Context, silent: &[NodeId]) {
        self.demand.attempts += 1;
        self.demand.timeouts += 1;
        for &id in silent {
            // The node has to catch up again, and the next proposal does not wait for that.
            if self.catch_up.forget(cx.me(), id) {
                self.fail_join(
                    cx,
                    id,
                    "it has the cluster's state, but did not answer the proposal of a view in time",
                );
            }
            if self.demand.timeouts >= ATTEMPTS_MAX {
                let text = format!("{} is left out: it did not answer the proposals of a view", cx.name(id));
                cx.event(text, EventData::JoinRefused { node: cx.name(id), speaks: None, own: None });
                let until = cx.now.mono_ms + 2 * cx.token_ms();
                self.peers.excluded.insert(id, (until, self.incarnation_of(cx, id)));
                self.peers.unresponsive.insert(id);
                self.invalidate_target();
            }
        }
    }
}

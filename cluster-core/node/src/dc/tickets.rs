//! Whoever is told that a ticket is revoked here grants it to another site. So he is told only when all members
//! know: a coordinator that has just been cut off would take the change with it.

use crate::membership::view::ViewId;
use crate::replica::entry::Entry;
use crate::requests::Origin;
use crate::wire::Message;
use crate::{Bug, Node, NodeId};
use rhapsody_api::core::{CoreError, Response};
use std::collections::BTreeSet;

pub(super) struct Unanswered {
    origin: Origin,
    entry: Entry,
    number: u64,
    awaited: BTreeSet<NodeId>,
    /// A view that still stands then has carried it, also to members of a version that does not say so.
    until: u64,
}

impl Node {
    pub(crate) fn set_ticket(&mut self, origin: Origin, entry: Entry) {
        // Who would grant what the others take away at the same time must not win.
        let Some((view, mut awaited)) = self.view().filter(|_| self.may_decide()).map(|v| (v.id, v.ids()))
        else {
            return self.answer(origin, Response::Error(CoreError::NoQuorum));
        };
        if let Some(text) = self.duel_forbids(&self.replica.held.cib) {
            return self.answer(origin, Response::Error(CoreError::Refused { text }));
        }
        awaited.retain(|id| *id != self.me() && !self.has_bug(Bug::AnswersForTicketsAtOnce));
        self.order(entry.clone());
        let Some(dc) = &mut self.dc else { return };
        let (number, until) = (dc.number, self.now.mono_ms + 3 * self.config.corosync.token_ms);
        dc.tickets.push(Unanswered { origin, entry, number, awaited: awaited.clone(), until });
        for member in awaited {
            self.send(member, &Message::Have { view, number });
        }
    }

    /// In a new view.
    pub(super) fn set_tickets_again(&mut self) {
        for unanswered in self.dc.as_mut().map(|dc| std::mem::take(&mut dc.tickets)).unwrap_or_default() {
            self.set_ticket(unanswered.origin, unanswered.entry);
        }
    }

    pub(crate) fn take_have(&mut self, from: NodeId, view: ViewId, number: u64) {
        if self.view_id() == Some(view) && self.membership.next_number > number {
            self.send(from, &Message::Has { view, number });
        }
    }

    pub(crate) fn take_has(&mut self, from: NodeId, view: ViewId, number: u64) {
        if self.view_id() == Some(view) {
            let all = self.dc.iter_mut().flat_map(|dc| &mut dc.tickets);
            all.filter(|one| one.number <= number).for_each(|one| _ = one.awaited.remove(&from));
            let first = self.dc.iter_mut().flat_map(|dc| &mut dc.standing);
            first.filter(|one| one.number <= number).for_each(|one| _ = one.awaited.remove(&from));
        }
    }

    pub(super) fn tick_tickets(&mut self) {
        let (now, stands) = (self.now.mono_ms, self.membership.broken.is_none());
        let Some(dc) = &mut self.dc else { return };
        let is_known = |one: &Unanswered| one.awaited.is_empty() || (stands && now >= one.until);
        let known: Vec<Unanswered>;
        (known, dc.tickets) = std::mem::take(&mut dc.tickets).into_iter().partition(is_known);
        for known in known {
            self.answer(known.origin, Response::Done);
        }
    }

    pub(super) fn tickets_deadline(&self) -> Option<u64> {
        self.dc.as_ref()?.tickets.iter().map(|one| one.until).find(|at| *at > self.now.mono_ms)
    }
}

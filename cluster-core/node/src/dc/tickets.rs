//! Whoever is told that a ticket is revoked here grants it to another site. So he is told only when all members
//! know: a coordinator that has just been cut off would take the change with it.

use crate::replica::entry::Entry;
use crate::requests::Origin;
use crate::{Bug, Node};
use rhapsody_protocol::{CoreError, Response};

pub(super) struct Unanswered {
    origin: Origin,
    entry: Entry,
    number: u64,
    /// A view that still stands then has carried it, also to members of a version that does not say so.
    until: u64,
}

impl Node {
    pub(crate) fn set_ticket(&mut self, origin: Origin, entry: Entry) {
        // Who would grant what the others take away at the same time must not win.
        if self.view().is_none() || !self.may_decide() {
            return self.answer(origin, Response::Error(CoreError::NoQuorum));
        }
        if let Some(text) = self.duel_forbids(&self.replica.held.cib) {
            return self.answer(origin, Response::Error(CoreError::Refused { text }));
        }
        self.order(entry.clone());
        let (number, until) = (self.ask_for_receipts(), self.now.mono_ms + 3 * self.config.corosync.token_ms);
        if let Some(dc) = &mut self.dc {
            dc.tickets.push(Unanswered { origin, entry, number, until });
        }
    }

    /// In a new view.
    pub(super) fn set_tickets_again(&mut self) {
        for unanswered in self.dc.as_mut().map(|dc| std::mem::take(&mut dc.tickets)).unwrap_or_default() {
            self.set_ticket(unanswered.origin, unanswered.entry);
        }
    }

    pub(super) fn tick_tickets(&mut self) {
        let (now, stands) = (self.now.mono_ms, self.membership.broken.is_none());
        let Some(tickets) = self.dc.as_mut().map(|dc| std::mem::take(&mut dc.tickets)) else { return };
        let at_once = self.has_bug(Bug::AnswersForTicketsAtOnce);
        let is_known =
            |one: &Unanswered| at_once || self.all_have(one.number) || (stands && now >= one.until);
        let (known, open): (Vec<Unanswered>, _) = tickets.into_iter().partition(is_known);
        if let Some(dc) = &mut self.dc {
            dc.tickets = open;
        }
        for known in known {
            self.answer(known.origin, Response::Done);
        }
    }

    pub(super) fn tickets_deadline(&self) -> Option<u64> {
        self.dc.as_ref()?.tickets.iter().map(|one| one.until).find(|at| *at > self.now.mono_ms)
    }
}

//! What an ordered entry does, at every member alike, and to the node that it is about.

use super::config::{Held, Stamp};
use super::entry::{Change, Entry};
use super::migration::ARRIVING;
use super::status::{OpRecord, PENDING, RC_PENDING};
use super::tickets;
use crate::dc::dampening::HELD;
use crate::local::started;
use crate::{Bug, Cib, Node};
use rhapsody_cib::{Version, patch};
use rhapsody_protocol::{FenceState, REPORT_FAILURE};
use serde_json::json;

impl Node {
    pub(crate) fn apply(&mut self, number: u64, entry: Entry) {
        let Some(view) = self.view() else { return };
        let (touched, dc) = ((view.id, number), view.dc);
        self.overhear(&entry);
        self.counters.entries += 1;
        self.replica.updates += 1;
        let me = self.me();
        match &entry {
            Entry::Intent(intent) => {
                let keeps_order = !self.has_bug(Bug::OrdersTheFenced);
                let part = self.replica.status.parts.entry(intent.node).or_default();
                // Of a life that is over nothing is under way: nobody would ever tell its end.
                if intent.recorded && !(part.fenced && keeps_order) {
                    part.change(touched, |part| {
                        part.record(&intent.resource, pending_record(intent), false);
                    });
                }
                if intent.node == me {
                    self.begin_intent(intent);
                }
                self.expect_arrival(intent);
            }
            Entry::Outcome(outcome) => {
                if let Some(part) = self.replica.status.parts.get_mut(&outcome.node)
                    && part.incarnation == outcome.incarnation
                    && !part.fenced
                {
                    part.change(touched, |part| {
                        if outcome.recorded {
                            crate::local::record_outcome(part, outcome);
                        }
                    });
                }
                if outcome.node == me {
                    self.forget_what_crossed(outcome);
                    self.share_history(&outcome.resource.id);
                }
            }
            Entry::Forget { node, resource, slot, .. } => {
                if let Some(part) = self.replica.status.parts.get_mut(node) {
                    part.change(touched, |part| part.forget(resource, slot.as_deref()));
                }
                if *node == me && slot.as_deref() == Some(started::SLOT) {
                    self.give_up_started(resource);
                } else if *node == me {
                    self.forget_local(resource, slot.as_deref());
                }
            }
            Entry::Attribute { node, name, value } => {
                let part = self.replica.status.parts.entry(*node).or_default();
                let is_news = part.attributes.get(name) != value.as_ref();
                part.change(touched, |part| part.set_attribute(name, value.as_deref()));
                if is_news && ![ARRIVING, HELD, REPORT_FAILURE].iter().any(|prefix| name.starts_with(prefix))
                {
                    let node = self.name(*node);
                    let text = format!("{name} of {node} is {} now", value.as_deref().unwrap_or("not set"));
                    self.event_of(dc, "attribute", text, json!({"node": node, "name": name, "value": value}));
                }
                // Of an arrival this node may know more by now than it has said.
                if *node == me && !name.starts_with(ARRIVING) {
                    self.set_local_attribute(name, value.as_deref());
                }
                if let Some(resource) = name.strip_prefix(REPORT_FAILURE)
                    && *node == me
                    && value.is_some()
                {
                    self.record_reported_failure(resource);
                }
                if let Some(resource) = name.strip_prefix(ARRIVING) {
                    self.run_queue(resource.to_owned());
                }
            }
            Entry::Ticket { ticket, values } => {
                self.replica.status.tickets.set(ticket, values.as_ref(), touched);
                self.keep_tickets();
                let text = format!("ticket {ticket} {}", tickets::told(values.as_ref()));
                self.event_of(dc, "ticket", text, json!({"ticket": ticket, "values": values}));
            }
            Entry::Fenced { node, incarnation } => {
                let before = self.replica.status.clone();
                for (former, life) in self.former_numbers(*node) {
                    self.replica.status.fence(former, life, touched);
                }
                if self.replica.status.fence(*node, *incarnation, touched) {
                    self.replica.spent.take(before, &self.replica.status);
                    let text = format!("{} is fenced", self.name(*node));
                    self.event("fenced", text, json!({"node": self.name(*node)}));
                    self.note_shut_out(*node);
                }
                self.target_changes();
                self.fencing_applied(*node, *incarnation);
                self.clients_hear_of_fencing(*node, None);
                self.ask_for_corosync_confs_again();
                if *node == me && *incarnation == self.config.incarnation {
                    self.condemn("the cluster has declared this node fenced".to_owned());
                }
            }
            Entry::FenceEvent { key, event } => {
                self.replica.status.fencings.set(*key, event.as_deref());
                self.fencing_told(*key, event.as_deref());
                if let Some(event) = event.as_deref().filter(|event| event.state != FenceState::Pending)
                    && let Some(node) = self.id_of(&event.target)
                {
                    let failure = (event.state == FenceState::Failed).then_some(event.reason.as_deref());
                    self.clients_hear_of_fencing(node, failure.map(Option::unwrap_or_default));
                }
            }
            Entry::FenceHistoryCleaned { target } => {
                // The daemon removes imported entries from its disk when it sees this event.
                if self.replica.status.fencings.has_imported() {
                    let of = target.as_deref().unwrap_or("all nodes");
                    let text = format!("the fencing history of {of} was cleaned up");
                    self.event("fence_history_cleaned", text, json!({"node": target}));
                }
                self.replica.status.fencings.clean(target.as_deref());
            }
            Entry::Dismiss { node } => {
                if let Some(part) = self.replica.status.parts.get_mut(node) {
                    part.touched = touched;
                    part.expected = false;
                }
                if *node == me {
                    self.dismissed();
                }
            }
            Entry::Away { node, incarnation, away } => self.apply_away(*node, *incarnation, *away, touched),
            Entry::Left { node, incarnation } => {
                let part = self.replica.status.parts.entry(*node).or_default();
                if part.incarnation <= *incarnation {
                    part.change(touched, |part| part.forget_attributes());
                    (part.expected, part.away) = (false, false);
                }
            }
            Entry::Prepare { stamp, change, origin } => {
                self.clients_see_prepared(*origin, stamp);
                self.prepare(stamp, change);
            }
            Entry::Commit { stamp } => {
                self.commit(stamp);
                self.fencing_configured();
            }
            Entry::Withdraw { stamp } => {
                self.replica.staged.take_if(|s| s.stamp == *stamp);
                self.keep_withdrawal(stamp);
                // Where it is on disk already it has to go from there too.
                self.persist_newest();
            }
            Entry::CorosyncConf(corosync) => self.apply_corosync_conf(corosync),
            Entry::ExpectedVotes { votes } => {
                self.quorum.ordered = *votes;
                self.break_view(format!("{votes} votes are expected, as set by an administrator"));
            }
            Entry::Standing { nodes } => self.count_standing(nodes),
            Entry::StopWaiting => {
                let members = self.view().map(|view| view.ids()).unwrap_or_default();
                crate::quorum::stop_waiting(&self.config, &mut self.quorum, &members);
                self.replica.disk.beside.lost = false;
                self.replica.disk.beside.added = false;
                self.replica.disk.beside.standing_changed_in = Default::default();
                self.break_view("wait_for_all is cancelled".to_owned());
            }
            Entry::Persisting { node, ok } => {
                if let Some(view) = &mut self.membership.view {
                    if *ok {
                        view.cannot_persist.remove(node);
                    } else {
                        view.cannot_persist.insert(*node);
                    }
                }
            }
        }
        self.dc_applied(number, &entry);
    }

    /// One copy where this node and the view know the same: the next view has nothing to compare, and nothing to free.
    fn share_history(&mut self, resource: &str) {
        let known = self.replica.status.parts.get(&self.me()).and_then(|part| part.resources.get(resource));
        if let Some(known) = known.filter(|known| self.local.part.resources.get(resource) == Some(known)) {
            self.local.part.resources.insert(resource.to_owned(), known.clone());
        }
    }

    fn prepare(&mut self, stamp: &Stamp, change: &Change) {
        self.rely_on_view();
        // The coordinator made it and has it already.
        if self.replica.staged.as_ref().is_none_or(|s| s.stamp != *stamp) {
            let made = match change {
                Change::Whole(xml) => Cib::parse(xml).map_err(|e| e.to_string()),
                Change::Patch(text) => {
                    let mut cib = self.replica.held.cib.clone();
                    patch::apply(&mut cib, text).map_err(|e| e.to_string()).map(|_| {
                        cib.set_version(Version::new(stamp.admin_epoch, stamp.epoch, 0));
                        cib
                    })
                }
            };
            match made {
                Ok(cib) => {
                    let held = Held::new(cib, stamp.made_in, Some(&self.replica.held.lineage));
                    if held.stamp != *stamp {
                        // Never seen; if it happens, a new view brings the whole document.
                        self.break_view("a change made another configuration here".to_owned());
                        return;
                    }
                    self.replica.staged = Some(held);
                }
                Err(text) => {
                    self.break_view(format!("a change does not apply here: {text}"));
                    return;
                }
            }
        }
        self.persist_newest();
        self.tell_that_disk_lags();
    }

    fn commit(&mut self, stamp: &Stamp) {
        let Some(staged) = self.replica.staged.take_if(|s| s.stamp == *stamp) else { return };
        self.note_stop_timeouts();
        self.replica.held = staged;
        self.replica.updates = 0;
        self.keep_unstored();
        self.look_for_removed();
        self.forget_removed();
        self.forget_who_left();
        let text = format!("configuration {}.{}", stamp.admin_epoch, stamp.epoch);
        self.event(
            "config",
            text,
            json!({"admin_epoch": stamp.admin_epoch, "epoch": stamp.epoch, "digest": stamp.digest}),
        );
    }
}

/// What stands in the history while an operation runs.
pub(crate) fn pending_record(intent: &super::entry::Intent) -> OpRecord {
    OpRecord {
        key: intent.key.clone(),
        task: intent.task.clone(),
        interval_ms: intent.interval_ms,
        transition_key: intent.transition_key.clone(),
        call_id: 0,
        rc: RC_PENDING,
        status: PENDING,
        last_rc_change: intent.ordered_at,
        exec_ms: 0,
        queue_ms: 0,
        digest: intent.digest.clone(),
        restart: None,
        secure: None,
        migration: intent.migration(),
        exit_reason: String::new(),
        stderr: String::new(),
        shutdown_lock: intent.shutdown_lock(),
        previous: None,
    }
}

//! Applies sequenced entries to the replica, identically on all members.

use super::attributes::DAMPENED;
use super::config::{Configuration, Stamp};
use super::entry::{Change, Entry, Intent, Outcome};
use super::facts::{self, Mark};
use super::migration::ARRIVING;
use super::provisional::PROVISIONAL;
use super::status::{NodeState, OpRecord};
use super::{Context, Effect, Replica, Replicated};
use crate::coverage::cover;
use crate::ocf::{ExecStatus, LAST_FAILURE_SLOT, OcfCode, Task};
use crate::{Cib, Incarnation, NodeId};
use rhapsody_cib::{Version, patch};
use rhapsody_protocol::{EventData, REPORT_FAILURE};

impl Replica {
    /// Ties the marks that the entry at `position` has made to the DC's incarnation; see [`facts::of_incarnation`].
    pub fn tie_marks_to(&mut self, dc_incarnation: Incarnation, position: Mark) {
        let mark = facts::of_incarnation(position, dc_incarnation);
        self.status.nodes.values_mut().for_each(|state| state.replace_mark(position, mark));
    }

    pub fn on_entry(&mut self, cx: &mut Context, touched: Mark, dc: NodeId, entry: &Entry) {
        self.updates += 1;
        match entry {
            Entry::Intent(intent) => {
                let state = self.status.nodes.entry(intent.node).or_default();
                // On a fenced node the operation would stay pending forever.
                if intent.recorded && !state.fenced {
                    state.change(touched, |state| {
                        state.record(&intent.resource, pending_record(intent), false);
                    });
                }
            }
            Entry::Outcome(outcome) => {
                if let Some(state) = self.status.nodes.get_mut(&outcome.node)
                    && state.incarnation == outcome.incarnation
                    && !state.fenced
                {
                    state.change(touched, |state| {
                        if outcome.recorded {
                            record_outcome(state, outcome);
                        }
                    });
                }
            }
            Entry::Forget { node, resource, slot, .. } => {
                if let Some(state) = self.status.nodes.get_mut(node) {
                    state.change(touched, |state| state.forget(resource, slot.as_deref()));
                }
            }
            Entry::Attribute { node, name, value } => {
                let state = self.status.nodes.entry(*node).or_default();
                let has_changed = state.attributes.get(name) != value.as_ref();
                state.change(touched, |state| state.set_attribute(name, value.as_deref()));
                if has_changed
                    && ![ARRIVING, DAMPENED, PROVISIONAL, REPORT_FAILURE]
                        .iter()
                        .any(|prefix| name.starts_with(prefix))
                {
                    let node = cx.name(*node);
                    let text = format!("{name} of {node} is {} now", value.as_deref().unwrap_or("not set"));
                    cx.output(cx.event_of(
                        dc,
                        text,
                        EventData::Attribute {
                            node,
                            name: name.clone(),
                            value: value.clone(),
                            threshold: None,
                        },
                    ));
                }
            }
            Entry::Ticket { ticket, values } => {
                self.log_ticket(cx, dc, ticket, values.as_ref());
                self.status.tickets.set(ticket, values.as_ref(), touched);
                self.save_tickets(cx);
            }
            Entry::TicketRestricted { ticket, values } => {
                self.log_ticket(cx, dc, ticket, Some(values));
                self.status.tickets.restrict(ticket, values, touched);
                self.save_tickets(cx);
            }
            Entry::Fenced { node, incarnation } => self.apply_fenced(cx, *node, *incarnation, touched),
            Entry::FenceEvent { key, event } => self.status.fencings.set(*key, event.as_deref()),
            Entry::FenceHistoryCleaned { target } => {
                // The daemon removes imported entries from its disk when it sees this event.
                if self.status.fencings.has_imported() {
                    let targets = target.as_deref().unwrap_or("all nodes");
                    let text = format!("the fencing history of {targets} was cleaned up");
                    cx.event(text, EventData::FenceHistoryCleaned { node: target.clone() });
                }
                self.status.fencings.clean(target.as_deref());
            }
            Entry::Dismiss { node } => {
                if let Some(state) = self.status.nodes.get_mut(node) {
                    state.touched = touched;
                    state.expected = false;
                }
            }
            Entry::Away { node, incarnation, detached } => {
                self.apply_detach(cx, *node, *incarnation, *detached, touched)
            }
            Entry::Left { node, incarnation } => {
                let state = self.status.nodes.entry(*node).or_default();
                if state.incarnation <= *incarnation {
                    state.change(touched, |state| state.forget_attributes());
                    (state.expected, state.detached) = (false, false);
                }
            }
            Entry::Prepare { stamp, change, .. } => self.prepare(cx, stamp, change),
            Entry::Commit { stamp } => self.commit(cx, stamp),
            Entry::Withdraw { stamp } => {
                self.staged.take_if(|s| s.stamp == *stamp);
                self.save_rollback(cx, stamp);
                // If the change is already on disk, it has to be overwritten there too.
                self.persist_newest(cx);
            }
            Entry::StopWaiting => {
                self.disk.persistent.lost = false;
                self.disk.persistent.added = false;
                // An erased node would otherwise be without a vote in the next view again.
                self.disk.persistent.holders.insert(cx.me());
                self.disk.persistent.standing_changed_in = Default::default();
            }
            Entry::CorosyncConf(_)
            | Entry::ExpectedVotes { .. }
            | Entry::Standing { .. }
            | Entry::Persisting { .. } => {}
        }
    }

    fn prepare(&mut self, cx: &mut Context, stamp: &Stamp, change: &Change) {
        // The DC has built the configuration, so it is already staged there.
        if self.staged.as_ref().is_none_or(|s| s.stamp != *stamp) {
            let built = match change {
                Change::Whole(xml) => Cib::parse(xml).ok(),
                Change::Patch(text) => {
                    let mut cib = self.committed.cib.clone();
                    patch::apply(&mut cib, text).ok().map(|_| {
                        cib.set_version(Version::new(stamp.admin_epoch, stamp.epoch, 0));
                        cib
                    })
                }
            };
            let next = built.map(|cib| Configuration::new(cib, stamp.made_in, Some(&self.committed.lineage)));
            let Some(next) = next.filter(|next| next.stamp == *stamp) else {
                return cx.emit(Effect::Diverged);
            };
            self.staged = Some(next);
        }
        self.persist_newest(cx);
        self.report_slow_disk(cx);
    }

    fn commit(&mut self, cx: &mut Context, stamp: &Stamp) {
        let Some(staged) = self.staged.take_if(|s| s.stamp == *stamp) else { return };
        self.replace_committed(cx, staged);
        self.updates = 0;
        self.save_unstored(cx);
        cx.emit(Effect::Committed);
        self.prune_removed_nodes(cx);
        let text = format!("configuration {}.{}", stamp.admin_epoch, stamp.epoch);
        cx.event(
            text,
            EventData::ConfigVersion {
                admin_epoch: stamp.admin_epoch,
                epoch: stamp.epoch,
                digest: Some(stamp.digest.clone()),
                num_updates: None,
            },
        );
    }

    fn apply_fenced(&mut self, cx: &mut Context, node: NodeId, incarnation: Incarnation, touched: Mark) {
        let before = self.status.clone();
        for (former, last) in (Replicated { env: cx.env, replica: self }).former_ids(node) {
            self.status.fence(former, last, touched);
        }
        if self.status.fence(node, incarnation, touched) {
            self.spent.defer(before, &self.status);
            let name = cx.name(node);
            cx.event(format!("{name} is fenced"), EventData::Fenced { node: name });
            // A fabric-fenced node keeps running, and may outlast every process that knows of its fencing.
            if (Replicated { env: cx.env, replica: self }).own_devices().iter().any(|device| device.unfences)
            {
                cover!(FabricFencingPersisted);
                self.disk.persistent.fabric_fenced.insert(node, touched.0.counter);
                self.persist_newest(cx);
            }
        }
        self.save_peer_down(cx);
    }
}

/// The history entry of an operation that is still running.
pub(crate) fn pending_record(intent: &Intent) -> OpRecord {
    OpRecord {
        key: intent.key.clone(),
        task: intent.task.clone(),
        interval_ms: intent.interval_ms,
        transition_key: intent.transition_key.clone(),
        rc: OcfCode::Pending,
        status: ExecStatus::Pending,
        last_rc_change: intent.ordered_at,
        digest: intent.digest.clone(),
        migration: intent.migration(),
        shutdown_lock: intent.shutdown_lock(),
        ..OpRecord::default()
    }
}

/// Records a result. As with Pacemaker, a failed recurring operation is kept only as the last failure.
pub(crate) fn record_outcome(state: &mut NodeState, outcome: &Outcome) {
    let record = &outcome.record;
    if outcome.failed && (record.interval_ms > 0 || record.task == Task::ReportedFailure) {
        let name = record.task.slot(record.interval_ms);
        if let Some(history) = state.resources.get_mut(&outcome.resource.id)
            && record.interval_ms > 0
            && history.ops.get(&name).is_some_and(OpRecord::is_pending)
        {
            history.ops.remove(&name);
        }
        let history = state
            .resources
            .entry(outcome.resource.id.clone())
            .or_insert_with(|| crate::replica::status::History::of(&outcome.resource).into());
        history.ops.insert(LAST_FAILURE_SLOT.to_owned(), record.clone());
    } else {
        state.record(&outcome.resource, record.clone(), outcome.failed);
    }
}

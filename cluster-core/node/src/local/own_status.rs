//! Maintains this node's own status, for which it is the authority, and keeps the view's copy equal to it.

use super::{Context, Job, LocalOperations, Purpose, Reads};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::ocf::{ExecStatus, LAST_FAILURE_SLOT, LAST_SLOT, Task};
use crate::replica::apply::pending_record;
use crate::replica::entry::{Entry, Outcome};
use crate::replica::facts::Facts;
use crate::replica::shared::Shared;
use crate::replica::status::{History, NodeState, OpRecord};
use rhapsody_transition::ActionResource;

impl LocalOperations {
    /// Sets an attribute here and saves it, without informing the other members.
    pub fn set_attribute(&mut self, cx: &mut Context, name: &str, value: Option<&str>) {
        self.state.set_attribute(name, value);
        self.uncounted.remove(name);
        self.remember_attribute(cx, name, value);
    }

    /// Sets an attribute here, and has it sequenced if there is a view.
    pub(crate) fn publish_attribute(&mut self, cx: &mut Context, name: &str, value: Option<&str>) {
        self.set_attribute(cx, name, value);
        cx.submit(Entry::Attribute { node: cx.me(), name: name.to_owned(), value: value.map(str::to_owned) });
    }

    /// Adopts the `facts` that this node has flushed into a view change. They include the fail counts that no DC has
    /// sequenced, so those are no longer pending.
    pub(crate) fn on_flush(&mut self, facts: Shared<Facts>) {
        cover!(FailCountFlushed, !self.uncounted.is_empty());
        self.uncounted.clear();
        self.state.facts = facts;
    }

    /// Erases one slot of a resource's history. Without a slot it erases all, and ends the resource's monitors.
    pub(super) fn forget_history(&mut self, cx: &mut Context, resource: &str, slot: Option<&str>) {
        self.state.forget(resource, slot);
        self.remember_history(cx, resource);
        if slot.is_none() {
            self.drop_recurring_of(cx, resource);
            self.probe_removed(cx);
            if !self.state.resources.contains_key(resource) {
                self.stopped.remove(resource);
            }
        }
    }

    /// Erases the resource's history from the view's copy again, if this result was sequenced after a refresh that had
    /// already erased the history here.
    ///
    /// Such a result was submitted before the refresh arrived. It puts an entry back into the view's copy, and the
    /// other members would rely on a monitor that no longer runs.
    pub(super) fn forget_crossed_result(&mut self, cx: &mut Context, outcome: &Outcome) {
        let (node, resource, record) = (outcome.node, &outcome.resource.id, &outcome.record);
        let outcome_slot = record.task.slot(record.interval_ms);
        // A refresh leaves a pending operation, and the probes that follow it may have begun a new history.
        let may_follow_refresh = |slot: &str, op: &OpRecord| {
            slot != outcome_slot && op.interval_ms == 0 && (op.is_pending() || op.task == Task::Monitor)
        };
        let history = self.state.resources.get(resource);
        let is_forgotten =
            history.is_none_or(|history| history.ops.iter().all(|(slot, op)| may_follow_refresh(slot, op)));
        // After such an operation has ended, only the missing failure shows the refresh.
        let is_failure_forgotten = outcome.failed
            && !record.task.is_migration()
            && record_in(&self.state, resource, LAST_FAILURE_SLOT).is_none();
        if (is_forgotten || is_failure_forgotten)
            && outcome.recorded
            && outcome.incarnation == cx.config.incarnation
            && !planted!(KeepsCrossedResults)
        {
            cx.submit(Entry::Forget { node, resource: resource.clone(), slot: None, transition_key: None });
        }
    }

    /// Records a job as pending again, if the result of the operation ahead of it has taken its slot. A DC that has not
    /// ordered the job knows of it only from that record.
    pub(super) fn restore_pending_record(&mut self, cx: &mut Context, job: &mut Job) {
        let intent = &job.intent;
        let changes_state =
            job.purpose == Purpose::Ordered && intent.recorded && intent.task != Task::Monitor;
        let result = self.record_in_slot_of(intent).filter(|record| changes_state && !record.is_pending());
        let Some(result) = result.cloned() else { return };
        cover!(PendingRecordRestored);
        job.before = Some(result);
        // Saved first, because the next process would put the older `before` back, which is pending too.
        self.remember_job(cx, job);
        let record = pending_record(intent);
        self.state.record(&intent.resource, record.clone(), false);
        self.remember_history(cx, &intent.resource.id);
        submit_pending(cx, &intent.resource, record);
    }

    /// Submits the pending operation again, if the outcome of an earlier one was sequenced after its intent, and so has
    /// taken its slot in the view's copy.
    pub(super) fn resend_crossed_intent(&mut self, cx: &mut Context, outcome: &Outcome) {
        let resource = &outcome.resource;
        let Some(own) = record_in(&self.state, &resource.id, LAST_SLOT).filter(|own| own.is_pending()) else {
            return;
        };
        let copy = cx.state_of(cx.me()).and_then(|state| record_in(state, &resource.id, LAST_SLOT));
        if copy.is_some_and(|copy| copy.transition_key != own.transition_key) {
            cover!(CrossedIntentResent);
            submit_pending(cx, resource, OpRecord { previous: None, ..own.clone() });
        }
    }

    /// If the view's copy of the resource's history equals the local one, makes both use one allocation. The next view
    /// change then need not compare their contents, or free a duplicate.
    pub(super) fn share_history(&mut self, cx: &Reads, resource: &str) {
        let replicated = cx.status().nodes.get(&cx.me()).and_then(|state| state.resources.get(resource));
        if let Some(replicated) = replicated
            && self.state.resources.get(resource) == Some(replicated)
        {
            self.state.resources.insert(resource.to_owned(), replicated.clone());
        }
    }

    /// Submits the [unsent entries](Self::unsent_entries).
    pub(crate) fn resend_own_status(&mut self, cx: &mut Context) {
        for entry in self.unsent_entries(cx) {
            if planted!(cx.config, KeepsAttributes) && matches!(entry, Entry::Attribute { .. }) {
                continue;
            }
            cx.submit(entry);
        }
    }

    /// The entries that bring the view's copy up to date with this node's changes during the view change.
    pub(crate) fn unsent_entries(&self, cx: &Reads) -> Vec<Entry> {
        let Some(replicated) = cx.state_of(cx.me()) else { return Vec::new() };
        if replicated.facts == self.state.facts {
            return Vec::new();
        }
        let mut entries = self.unsent_attributes(cx, replicated);
        for (resource, history) in &self.state.resources {
            entries.extend(unsent_results(cx, resource, history, replicated));
        }
        entries.extend(self.unsent_erasures(cx, replicated));
        entries
    }

    /// The entries that erase the slots which only the view's copy has.
    fn unsent_erasures(&self, cx: &Reads, replicated: &NodeState) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (resource, history) in &replicated.resources {
            for slot in history.ops.keys().filter(|slot| record_in(&self.state, resource, slot).is_none()) {
                let (resource, slot) = (resource.clone(), Some(slot.clone()));
                entries.push(Entry::Forget { node: cx.me(), resource, slot, transition_key: None });
            }
        }
        entries
    }

    fn unsent_attributes(&self, cx: &Reads, replicated: &NodeState) -> Vec<Entry> {
        let (local, remote) = (&self.state.attributes, &replicated.attributes);
        let changed = local.iter().filter(|(name, value)| remote.get(*name) != Some(*value));
        let changed = changed.map(|(name, value)| (name, Some(value.clone())));
        let removed = remote.keys().filter(|name| !local.contains_key(*name)).map(|name| (name, None));
        let node = cx.me();
        changed
            .chain(removed)
            .map(|(name, value)| Entry::Attribute { node, name: name.clone(), value })
            .collect()
    }
}

fn submit_pending(cx: &mut Context, resource: &ActionResource, record: OpRecord) {
    let (node, incarnation, resource) = (cx.me(), cx.config.incarnation, resource.clone());
    let outcome =
        Outcome { node, incarnation, resource, record, failed: false, recorded: true, answers: false };
    cx.submit(Entry::Outcome(Box::new(outcome)));
}

/// The outcomes for those records of a local history that the view's copy lacks.
fn unsent_results(cx: &Reads, resource: &str, history: &History, replicated: &NodeState) -> Vec<Entry> {
    let outcome = |record: &OpRecord, is_last_failure: bool| {
        let is_unexpected = record.rc != record.expected() || record.status != ExecStatus::Done;
        Entry::Outcome(Box::new(Outcome {
            node: cx.me(),
            incarnation: cx.config.incarnation,
            resource: history.resource(resource),
            record: record.clone(),
            failed: is_last_failure || (is_unexpected && !record.is_pending()),
            recorded: true,
            answers: !record.is_pending(),
        }))
    };
    // It takes the slot of the last operation too, so it goes first, and that slot is resent.
    let hidden = hidden_failure(history)
        .filter(|failure| record_in(replicated, resource, LAST_FAILURE_SLOT) != Some(*failure));
    cover!(HiddenFailureResent, hidden.is_some());
    let mut entries = Vec::from_iter(hidden.map(|failure| outcome(failure, true)));
    let mut has_ended_monitors = hidden.is_some_and(OpRecord::ends_monitors);
    for (slot, record) in &history.ops {
        let copy = record_in(replicated, resource, slot).filter(|_| hidden.is_none() || slot != LAST_SLOT);
        if record.is_pending() {
            let is_known =
                copy.is_some_and(|copy| copy.is_pending() && copy.transition_key == record.transition_key);
            // The operation before it may have ended during the view change too, as a demote before a stop.
            let known =
                copy.and_then(|copy| if copy.is_pending() { copy.previous.as_deref() } else { Some(copy) });
            let previous = record
                .previous
                .as_deref()
                .filter(|previous| !previous.is_pending() && known != Some(previous));
            if (!is_known || previous.is_some()) && !planted!(StartsBeforeReceipts) {
                cover!(
                    SecondStopResentAlone,
                    known.is_some() && previous.is_none() && copy.is_some_and(OpRecord::is_pending)
                );
                has_ended_monitors |= previous.is_some_and(OpRecord::ends_monitors);
                entries.extend(previous.into_iter().chain([record]).map(|record| outcome(record, false)));
            }
            continue;
        }
        // Resending a record that ends the monitors also erases their successful results from the view's copy. That
        // happens for a reload of a promoted resource, which is recorded as a promotion. The monitors still run, so
        // their results are resent too, although the copy has them now.
        if copy == Some(record) {
            let is_erased = has_ended_monitors && record.interval_ms > 0 && !record.has_failed();
            if !is_erased || planted!(ForgetsErasedMonitors) {
                continue;
            }
        }
        has_ended_monitors |= record.ends_monitors();
        let is_last_failure = slot == LAST_FAILURE_SLOT;
        // Such a failure was resent above, as the last operation or as a hidden one.
        if is_last_failure && record.task.slot(record.interval_ms) == LAST_SLOT {
            continue;
        }
        entries.push(outcome(record, is_last_failure));
    }
    entries
}

/// The last failure, if a later operation has replaced it in the slot of the last operation.
fn hidden_failure(history: &History) -> Option<&OpRecord> {
    let (failure, last) = (history.ops.get(LAST_FAILURE_SLOT)?, history.ops.get(LAST_SLOT)?);
    let last_result = if last.is_pending() { last.previous.as_deref()? } else { last };
    (failure.task.slot(failure.interval_ms) == LAST_SLOT && last_result.call_id != failure.call_id)
        .then_some(failure)
}

fn record_in<'a>(state: &'a NodeState, resource: &str, slot: &str) -> Option<&'a OpRecord> {
    state.resources.get(resource)?.ops.get(slot)
}

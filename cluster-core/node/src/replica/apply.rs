//! Applies sequenced entries to the replica, identically on all members.

use super::attributes::DAMPENED;
use super::config::{Configuration, Stamp};
use super::entry::{Change, Entry, Intent, Outcome};
use super::facts::{self, Mark};
use super::migration::ARRIVING;
use super::status::{History, NodeState, OpRecord};
use super::{Context, Effect, Replica, Replicated};
use crate::coverage::cover;
use crate::ocf::{ExecStatus, LAST_FAILURE_SLOT, OcfCode, Task};
use crate::{Cib, Incarnation, NodeId};
use rhapsody_cib::{Version, patch};
use rhapsody_protocol::{CRASHED, EventData, REPORT_FAILURE, RESTORED};
use rhapsody_transition::LAST_PROMOTED;

/// The prefixes of attributes that the core uses for its own bookkeeping. Their changes are not logged.
const UNLOGGED_PREFIXES: [&str; 6] = [ARRIVING, CRASHED, DAMPENED, LAST_PROMOTED, REPORT_FAILURE, RESTORED];

impl Replica {
    /// Ties the marks that the entry at `position` has made to the DC's incarnation; see [`facts::of_incarnation`].
    pub(crate) fn tie_marks_to(&mut self, dc_incarnation: Incarnation, position: Mark) {
        let mark = facts::of_incarnation(position, dc_incarnation);
        self.status.nodes.values_mut().for_each(|state| state.replace_mark(position, mark));
    }

    /// Applies the entry that `dc` has sequenced at `position`.
    pub(crate) fn on_entry(&mut self, cx: &mut Context, position: Mark, dc: NodeId, entry: &Entry) {
        self.updates += 1;
        match entry {
            Entry::Intent(intent) => self.apply_intent(intent, position),
            Entry::Outcome(outcome) => {
                self.crash_loops.record(outcome, cx.now.mono_ms);
                self.apply_outcome(outcome, position)
            }
            Entry::Forget { node, resource, slot, .. } => {
                if let Some(state) = self.status.nodes.get_mut(node) {
                    state.change(position, |state| state.forget(resource, slot.as_deref()));
                }
            }
            Entry::Attribute { node, name, value } => {
                self.apply_attribute(cx, dc, *node, name, value.as_deref(), position)
            }
            Entry::Ticket { ticket, values } => {
                self.log_ticket(cx, dc, ticket, values.as_ref());
                self.status.tickets.set(ticket, values.as_ref(), position);
                self.save_tickets(cx);
            }
            Entry::TicketRestricted { ticket, values } => {
                self.log_ticket(cx, dc, ticket, Some(values));
                self.status.tickets.restrict(ticket, values, position);
                self.save_tickets(cx);
            }
            // See `on_records`.
            Entry::Records(_) => {}
            Entry::Fenced { node, incarnation } => self.apply_fenced(cx, *node, *incarnation, position),
            Entry::FenceEvent { key, event } => self.status.fencings.set(*key, event.as_deref()),
            Entry::FenceHistoryCleaned { target } => self.clean_fence_history(cx, target.as_deref()),
            Entry::Dismiss { node } => self.apply_dismiss(*node, position),
            Entry::Away { node, incarnation, detached } => {
                self.apply_detach(cx, *node, *incarnation, *detached, position)
            }
            Entry::Left { node, incarnation } => self.apply_left(*node, *incarnation, position),
            Entry::Prepare { stamp, change, origin } => {
                self.prepare(cx, stamp, change, origin.map(|_| position))
            }
            Entry::Commit { stamp } => self.commit(cx, stamp),
            Entry::Withdraw { stamp } => self.roll_back(cx, stamp),
            Entry::StopWaiting => self.apply_stop_waiting(cx.me()),
            // Other components apply these.
            Entry::CorosyncConf(_)
            | Entry::ExpectedVotes { .. }
            | Entry::Standing { .. }
            | Entry::Persisting { .. } => {}
        }
    }

    fn apply_intent(&mut self, intent: &Intent, position: Mark) {
        let state = self.status.nodes.entry(intent.node).or_default();
        // On a fenced node the operation would stay pending forever.
        if intent.recorded && !state.fenced {
            state.change(position, |state| state.record(&intent.resource, pending_record(intent), false));
        }
    }

    fn apply_outcome(&mut self, outcome: &Outcome, position: Mark) {
        if let Some(state) = self.status.nodes.get_mut(&outcome.node)
            && state.incarnation == outcome.incarnation
            && !state.fenced
        {
            state.change(position, |state| {
                if outcome.recorded {
                    record_outcome(state, outcome);
                }
            });
        }
    }

    fn apply_attribute(
        &mut self,
        cx: &mut Context,
        dc: NodeId,
        node: NodeId,
        name: &str,
        value: Option<&str>,
        position: Mark,
    ) {
        let state = self.status.nodes.entry(node).or_default();
        let has_changed = state.attributes.get(name).map(String::as_str) != value;
        state.change(position, |state| state.set_attribute(name, value));
        if has_changed && !UNLOGGED_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            let node = cx.name(node);
            let text = format!("{name} of {node} is {} now", value.unwrap_or("not set"));
            let (name, value) = (name.to_owned(), value.map(str::to_owned));
            cx.output(cx.event_of(dc, text, EventData::Attribute { node, name, value, threshold: None }));
        }
    }

    fn apply_fenced(&mut self, cx: &mut Context, node: NodeId, incarnation: Incarnation, position: Mark) {
        let before = self.status.clone();
        let former_ids = Replicated { env: cx.env, replica: self }.former_ids(node);
        for (former_id, last_incarnation) in former_ids {
            self.status.fence(former_id, last_incarnation, position);
        }
        if self.status.fence(node, incarnation, position) {
            self.spent.defer(before, &self.status);
            let name = cx.name(node);
            cx.event(format!("{name} is fenced"), EventData::Fenced { node: name });
            self.record_peer_fenced(cx, node, position);
            // A fabric-fenced node keeps running, and may outlast every process that knows of its fencing.
            let devices = Replicated { env: cx.env, replica: self }.own_devices();
            if devices.iter().any(|device| device.unfences) {
                cover!(FabricFencingPersisted);
                let (view, _) = position;
                self.disk.persistent.fabric_fenced.insert(node, view.counter);
                self.persist_newest(cx);
            }
        }
        self.save_peer_down(cx);
    }

    fn clean_fence_history(&mut self, cx: &mut Context, target: Option<&str>) {
        // The daemon removes imported entries from its disk when it sees this event.
        if self.status.fencings.has_imported() {
            let text = format!("the fencing history of {} was cleaned up", target.unwrap_or("all nodes"));
            cx.event(text, EventData::FenceHistoryCleaned { node: target.map(str::to_owned) });
        }
        self.status.fencings.clean(target);
    }

    fn apply_dismiss(&mut self, node: NodeId, position: Mark) {
        if let Some(state) = self.status.nodes.get_mut(&node) {
            state.touched = position;
            state.expected = false;
        }
    }

    fn apply_left(&mut self, node: NodeId, incarnation: Incarnation, position: Mark) {
        let state = self.status.nodes.entry(node).or_default();
        if state.incarnation <= incarnation {
            state.change(position, NodeState::forget_attributes);
            state.expected = false;
            state.detached = false;
        }
    }

    fn apply_stop_waiting(&mut self, me: NodeId) {
        let persistent = &mut self.disk.persistent;
        persistent.lost = false;
        persistent.added = false;
        // An erased node would otherwise be without a vote in the next view again.
        persistent.holders.insert(me);
        persistent.standing_changed_in = Default::default();
    }

    /// Stages a change, and writes it to disk. `requested_at` is its position, if it is a client's.
    fn prepare(&mut self, cx: &mut Context, stamp: &Stamp, change: &Change, requested_at: Option<Mark>) {
        // The DC has built the configuration, so it is already staged there.
        if self.staged.as_ref().is_none_or(|staged| staged.stamp != *stamp) {
            let Some(next) = self.changed_configuration(stamp, change) else {
                return cx.emit(Effect::Diverged);
            };
            self.staged = Some(next);
        }
        self.include_records(requested_at);
        self.persist_newest(cx);
        self.report_slow_disk(cx);
    }

    /// The committed configuration with this change; `None` if that does not result in `stamp`, as it did on the DC.
    fn changed_configuration(&self, stamp: &Stamp, change: &Change) -> Option<Configuration> {
        let cib = match change {
            Change::Whole(xml) => Cib::parse(xml).ok()?,
            Change::Patch(text) => {
                let mut cib = self.committed.cib.clone();
                patch::apply(&mut cib, text).ok()?;
                cib.set_version(Version::new(stamp.admin_epoch, stamp.epoch, 0));
                cib
            }
        };
        let next = Configuration::new(cib, stamp.made_in, Some(&self.committed.lineage));
        (next.stamp == *stamp).then_some(next)
    }

    fn commit(&mut self, cx: &mut Context, stamp: &Stamp) {
        let Some(staged) = self.staged.take_if(|staged| staged.stamp == *stamp) else { return };
        self.replace_committed(cx, staged);
        self.rebase_records(cx);
        self.crash_loops.retain(|id| self.committed.cib.primitive(id).is_some());
        self.updates = 0;
        self.save_unstored(cx);
        cx.emit(Effect::Committed);
        self.prune_removed_nodes(cx);
        let text = format!("configuration {}.{}", stamp.admin_epoch, stamp.epoch);
        let data = EventData::ConfigVersion {
            admin_epoch: stamp.admin_epoch,
            epoch: stamp.epoch,
            digest: Some(stamp.digest.clone()),
            num_updates: None,
        };
        cx.event(text, data);
    }

    fn roll_back(&mut self, cx: &mut Context, stamp: &Stamp) {
        self.staged.take_if(|staged| staged.stamp == *stamp);
        self.save_rollback(cx, stamp);
        // If the change is already on disk, it has to be overwritten there too.
        self.persist_newest(cx);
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
        let slot = record.task.slot(record.interval_ms);
        if let Some(history) = state.resources.get_mut(&outcome.resource.id)
            && record.interval_ms > 0
            && history.ops.get(&slot).is_some_and(OpRecord::is_pending)
        {
            history.ops.remove(&slot);
        }
        let history = state
            .resources
            .entry(outcome.resource.id.clone())
            .or_insert_with(|| History::of(&outcome.resource).into());
        history.ops.insert(LAST_FAILURE_SLOT.to_owned(), record.clone());
    } else {
        state.record(&outcome.resource, record.clone(), outcome.failed);
    }
}

//! How applied entries advance or abort the transition.

use super::{Context, Controller, Derived, InFlightOp, Reads};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::ocf::Task;
use crate::replica::attributes::DAMPENED;
use crate::replica::entry::{Entry, Outcome, digest_of};
use crate::replica::migration::ARRIVING;
use crate::resources::attribute_readers::Concern;
use crate::resources::{base, is_configured};
use crate::transition::op_key;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::CRASHED;
use rhapsody_transition::{Action, ActionId, LAST_PROMOTED};

impl Controller {
    /// Handles the applied entry with this sequence number.
    pub(crate) fn on_entry(&mut self, cx: &mut Context, number: u64, entry: &Entry) {
        if !cx.is_dc() {
            return;
        }
        if self.term.expected_entries.remove(&number) {
            self.invalidate_schedule();
            self.schedule_if_freed(cx, entry);
            return;
        }
        let overlooks_refresh = planted!(cx.config, OverlooksRefreshes)
            && matches!(entry, Entry::Forget { slot: None, .. })
            && self.phase.runner().is_some();
        if !overlooks_refresh {
            self.on_unexpected_entry(cx, entry);
        }
    }

    /// Handles an entry that was not sequenced on behalf of the running transition.
    fn on_unexpected_entry(&mut self, cx: &mut Context, entry: &Entry) {
        match entry {
            Entry::Outcome(outcome) if outcome.record.is_pending() => {
                let (node, record) = (outcome.node, &outcome.record);
                cover!(LateOperationAdopted);
                self.adopt_operation(cx, node, &outcome.resource.id, record);
                self.abort_transition(cx, &format!("{} is pending on {}", record.key, cx.name(node)));
            }
            Entry::Outcome(outcome) => {
                self.operation_ended(cx, outcome);
                self.promote_after_start(cx, outcome);
            }
            Entry::Forget { node, transition_key: Some(key), .. } => self.cancel_ended(cx, *node, key),
            Entry::Forget { node, resource, slot, transition_key: None } => {
                if slot.is_none() {
                    self.term.backoff.reset(*node, resource);
                }
                self.abort_for(
                    cx,
                    &Concern::of_state(resource),
                    &format!("the history of {resource} was changed"),
                );
            }
            Entry::Attribute { node, name, value: Some(_) } if name.starts_with(ARRIVING) => {
                self.on_arrival(cx, *node, &name[ARRIVING.len()..]);
            }
            Entry::Attribute { name, value: None, .. } if name.starts_with(ARRIVING) => {
                self.invalidate_schedule()
            }
            Entry::Attribute { name, value, .. } if name.starts_with(DAMPENED) => {
                if let Some(encoded) = value {
                    self.dampen(cx, &name[DAMPENED.len()..], encoded);
                }
            }
            Entry::Attribute { name, value, .. } if name.starts_with(LAST_PROMOTED) => {
                self.on_claim_changed(cx, &name[LAST_PROMOTED.len()..], value.is_none());
            }
            // The mark of a crash only informs.
            Entry::Attribute { name, .. } if name.starts_with(CRASHED) => {}
            Entry::Attribute { name, .. } => {
                let concern = self.concern_of_attribute(cx, name);
                if !concern.is_empty() && !planted!(OverlooksAttributes) {
                    self.abort_for(cx, &concern, &format!("attribute {name} was changed"));
                }
            }
            Entry::Ticket { ticket, .. } | Entry::TicketRestricted { ticket, .. } => {
                self.abort_transition(cx, &format!("ticket {ticket} was changed"));
            }
            Entry::Fenced { node, incarnation } => self.fencing_confirmed(cx, *node, *incarnation),
            // See `on_records`.
            Entry::Records(_) => {}
            Entry::Left { .. } => self.abort_transition(cx, "a node left"),
            Entry::Away { .. } => self.abort_transition(cx, "a node has detached, or has not returned"),
            Entry::Commit { .. } => {
                self.term.derived = Derived::default();
                self.abort_transition(cx, "the configuration was changed");
                cx.probe_after_maintenance();
            }
            Entry::Intent(_)
            | Entry::FenceEvent { .. }
            | Entry::FenceHistoryCleaned { .. }
            | Entry::Dismiss { .. }
            | Entry::Prepare { .. }
            | Entry::Withdraw { .. }
            | Entry::CorosyncConf(_)
            | Entry::ExpectedVotes { .. }
            | Entry::Standing { .. }
            | Entry::StopWaiting
            | Entry::Persisting { .. } => {}
        }
    }

    /// An arrival aborts the transition only if its migration is no longer in flight.
    fn on_arrival(&mut self, cx: &mut Context, node: NodeId, resource: &str) {
        let migrates = |op: &InFlightOp| op.resource == resource && op.task.is_migration();
        if !self.term.in_flight.values().any(migrates) {
            self.abort_transition(cx, &format!("{resource} may have arrived on {}", cx.name(node)));
        }
        self.invalidate_schedule();
    }

    /// A deleted history or fail count may allow resources to start that were blocked by it.
    fn schedule_if_freed(&mut self, cx: &Reads, entry: &Entry) {
        let is_free = match entry {
            Entry::Forget { node, resource, slot: None, .. } => {
                let state = cx.state_of(*node);
                state.is_none_or(|state| !state.resources.contains_key(resource))
            }
            Entry::Attribute { value: None, .. } => true,
            _ => false,
        };
        if is_free {
            self.schedule_again(cx);
        }
    }

    /// Confirms or fails the operation's action, and aborts the transition if it did not expect this result.
    fn operation_ended(&mut self, cx: &mut Context, outcome: &Outcome) {
        self.primaries.on_outcome(outcome);
        let (record, concern) = (&outcome.record, Concern::of_state(&outcome.resource.id));
        let failed =
            outcome.blocks_dependents() || (outcome.failed && planted!(cx.config, RetriesNotifications));
        self.term.announcements.on_outcome(outcome, failed);
        let action_id = self.take_completed_action(cx, outcome, failed);
        // A migrated resource keeps its old parameters, and the following monitor would use the new ones.
        let has_old_params = matches!(record.task, Task::Start | Task::MigrateFrom)
            && action_id
                .and_then(|id| self.phase.runner()?.action(id))
                .is_some_and(|action| digest_of(&action.params, 0) != record.digest);
        if let (Some(id), Some(runner)) = (action_id, self.phase.runner_mut()) {
            if failed {
                runner.fail(id);
            } else {
                runner.confirm(id);
            }
        }
        if failed {
            self.count_failure(cx, outcome);
            self.abort_for(cx, &concern, &format!("{} failed on {}", record.key, cx.name(outcome.node)));
        } else if has_old_params {
            cover!(StaleParametersAbort);
            self.abort_for(cx, &concern, &format!("{} runs with earlier parameters", outcome.resource.id));
        } else if action_id.is_none() {
            self.invalidate_for(&concern);
            self.schedule_again(cx);
            // A family that is still owed a notification would have to wait in the next transition too.
            if !self.owed.resources().contains(base(&outcome.resource.id)) {
                self.replace_transition(cx, &format!("{} ended on {}", record.key, cx.name(outcome.node)));
            }
        } else {
            if cx.needs_follow_up(outcome) {
                self.schedule_again(cx);
            }
        }
    }

    /// Ends the request whose result `outcome` is, if any, and returns its action if the running transition awaits it.
    fn take_completed_action(&mut self, cx: &Reads, outcome: &Outcome, has_failed: bool) -> Option<ActionId> {
        if !outcome.answers {
            return None;
        }
        self.term.backoff.record(outcome, cx.now.mono_ms);
        if !self.remove_in_flight(outcome) {
            return None;
        }
        let is_answered = |action: &Action| {
            action.key == outcome.record.key
                && Task::of(action) == outcome.record.task
                && cx.is_performed_on(action, outcome.node)
        };
        self.owed.on_result(cx.now.mono_ms, !has_failed, is_answered);
        self.phase.runner()?.find_in_flight(is_answered)
    }

    /// Confirms the action that cancelled a recurring operation.
    fn cancel_ended(&mut self, cx: &mut Context, node: NodeId, transition_key: &str) {
        let mut in_flight = self.term.in_flight.iter();
        let cancel =
            in_flight.find(|((op_node, _), op)| *op_node == node && op.transition_key == transition_key);
        let Some(key) = cancel.map(|(key, _)| key.clone()) else { return };
        let Some(op) = self.term.in_flight.remove(&key) else { return };
        let (_, operation) = key;
        let is_this_cancel = |action: &Action| {
            op_key(&Task::of(action), &action.key) == operation && cx.is_performed_on(action, node)
        };
        self.owed.on_result(cx.now.mono_ms, true, is_this_cancel);
        if let Some(runner) = self.phase.runner_mut()
            && let Some(id) = runner.find_in_flight(is_this_cancel)
        {
            runner.confirm(id);
        } else {
            self.invalidate_for(&Concern::of_state(&op.resource));
            self.replace_transition(cx, &format!("{operation} ended on {}", cx.name(node)));
        }
    }

    /// Confirms the transition's fencing of this node, or aborts a transition that did not expect it.
    fn fencing_confirmed(&mut self, cx: &mut Context, node: NodeId, incarnation: Incarnation) {
        // A late report about an earlier incarnation does not apply to the current one.
        if cx.state_of(node).is_some_and(|state| state.incarnation > incarnation) {
            return;
        }
        let name = cx.name(node);
        // The node's operations have ended with it.
        self.term.in_flight.retain(|(op_node, _), _| *op_node != node);
        let fences_node =
            |action: &Action| is_fencing_of(action, &name) && FenceAction::of(action).is_off_or_reboot();
        self.owed.on_result(cx.now.mono_ms, true, fences_node);
        if let Some(runner) = self.phase.runner_mut()
            && let Some(id) = runner.find_in_flight(fences_node)
        {
            if planted!(cx.config, OverlooksFencing) {
                return self.invalidate_schedule();
            }
            runner.confirm(id);
            self.invalidate_schedule();
            cover!(ScheduledAfterFencing);
            // Resources that were unmanaged there may now start elsewhere.
            self.schedule_again(cx);
        } else {
            self.abort_transition(cx, &format!("{name} was fenced"));
        }
        // The transition may be waiting for an unplanned operation, whose result never comes if it ran there.
        if self.phase.running().is_some_and(|running| !running.unplanned.is_empty()) {
            self.abort_transition(cx, &format!("{name} was fenced"));
        }
        // This node has won a fence race, so a waiting change can be committed.
        self.decide_change(cx);
    }

    fn count_failure(&mut self, cx: &mut Context, outcome: &Outcome) {
        let node = outcome.node;
        let state = cx.state_of(node);
        for (name, value) in
            cx.fail_count_updates(outcome, self.start_failure_is_fatal, |name| state?.attributes.get(name))
        {
            cx.sequence(Entry::Attribute { node, name, value: Some(value) });
        }
    }

    /// A fencing operation has ended without an [`Entry::Fenced`].
    pub(crate) fn on_fencing_finished(
        &mut self,
        cx: &mut Context,
        target: &str,
        action: FenceAction,
        ok: bool,
    ) {
        let is_finished = |fencing: &Action| {
            is_fencing_of(fencing, target)
                && FenceAction::of(fencing).is_off_or_reboot() == action.is_off_or_reboot()
        };
        self.owed.on_result(cx.now.mono_ms, ok, is_finished);
        if let Some(runner) = self.phase.runner_mut() {
            match runner.find_in_flight(is_finished) {
                Some(id) if ok => runner.confirm(id),
                Some(id) => runner.fail(id),
                None => return,
            }
        }
        if !ok && cx.is_dc() {
            self.abort_transition(cx, &format!("fencing of {target} failed"));
        }
    }
}

/// Whether the action fences or unfences this node.
fn is_fencing_of(action: &Action, target: &str) -> bool {
    Task::of(action) == Task::Fence && action.node.as_deref() == Some(target)
}

impl Reads<'_> {
    /// Whether this member performs the action, for itself or for a remote node.
    fn is_performed_on(&self, action: &Action, node: NodeId) -> bool {
        action.router_node.as_ref().or(action.node.as_ref()) == self.names.get(&node)
    }

    /// Whether an expected result leaves work that only another transition can contain.
    fn needs_follow_up(&self, outcome: &Outcome) -> bool {
        let resource = &outcome.resource.id;
        match outcome.record.task {
            // The scheduler ignores a migration until its target is probed.
            Task::Monitor if outcome.record.interval_ms == 0 => {
                self.status().nodes.keys().any(|node| self.is_between_halves(*node, resource))
            }
            // The transition that stops the source of a migration has no reload for its target, and the one that stops a
            // deleted resource does not erase its history.
            Task::Stop => {
                self.has_migrated_from(outcome.node, resource) || !is_configured(self.cib(), resource)
            }
            // A reload that this transition has taken over may have had older parameters.
            ref task => task.is_reload(),
        }
    }
}

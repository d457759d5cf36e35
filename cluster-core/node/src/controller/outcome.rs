//! How applied entries advance or abort the transition.

use super::fire::GRACE_MS;
use super::{Context, Controller, InFlightOp, Phase, Reads};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::ocf::Task;
use crate::replica::attributes::DAMPENED;
use crate::replica::entry::{Entry, Outcome, digest_of};
use crate::replica::migration::ARRIVING;
use crate::replica::provisional::PROVISIONAL;
use crate::resources::is_configured;
use crate::transition::op_key;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::EventData;

impl Controller {
    pub fn on_entry(&mut self, cx: &mut Context, number: u64, entry: &Entry) {
        if !cx.is_dc() {
            return;
        }
        let overlooks_refresh =
            planted!(cx.config, OverlooksRefreshes) && matches!(entry, Entry::Forget { slot: None, .. });
        if overlooks_refresh && self.phase.runner().is_some() && !self.term.expected_entries.contains(&number)
        {
            return;
        }
        if self.term.expected_entries.remove(&number) {
            self.invalidate_schedule();
            self.schedule_if_freed(cx, entry);
            return;
        }
        match entry {
            Entry::Outcome(outcome) => self.operation_ended(cx, outcome),
            Entry::Forget { node, transition_key: Some(key), .. } => self.cancel_ended(cx, *node, key),
            Entry::Forget { node, resource, slot, transition_key: None } => {
                if slot.is_none() {
                    self.term.backoff.reset(*node, resource);
                }
                self.abort_transition(cx, &format!("the history of {resource} was changed"));
            }
            Entry::Attribute { node, name, value } if name.starts_with(ARRIVING) => {
                self.on_arrival(cx, *node, &name[ARRIVING.len()..], value.is_some());
            }
            Entry::Attribute { name, value, .. } if name.starts_with(DAMPENED) => {
                value.iter().for_each(|encoded| self.dampen(cx, &name[DAMPENED.len()..], encoded));
            }
            Entry::Attribute { name, .. } if name.starts_with(PROVISIONAL) => {}
            Entry::Attribute { name, .. } => {
                self.abort_transition(cx, &format!("attribute {name} was changed"));
            }
            Entry::Ticket { ticket, .. } | Entry::TicketRestricted { ticket, .. } => {
                self.abort_transition(cx, &format!("ticket {ticket} was changed"));
            }
            Entry::Fenced { node, incarnation } => self.fencing_confirmed(cx, *node, *incarnation),
            Entry::Left { .. } => self.abort_transition(cx, "a node left"),
            Entry::Away { .. } => self.abort_transition(cx, "a node has detached, or has not returned"),
            Entry::Commit { .. } => {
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
    fn on_arrival(&mut self, cx: &mut Context, node: NodeId, resource: &str, arrives: bool) {
        let migrates = |op: &InFlightOp| op.resource == resource && op.task.is_migration();
        if arrives && !self.term.in_flight.values().any(migrates) {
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
        let record = &outcome.record;
        let key = (outcome.node, op_key(&record.task, &record.key));
        let mut awaited = false;
        let failed =
            outcome.blocks_dependents() || (outcome.failed && planted!(cx.config, RetriesNotifications));
        if outcome.answers {
            self.term.backoff.record(outcome, cx.now.mono_ms);
            let is_same_request =
                self.term.in_flight.get(&key).is_some_and(|op| op.transition_key == record.transition_key);
            if is_same_request {
                self.term.in_flight.remove(&key);
                awaited = true;
            } else {
                // The result was resent from the history, where a reload is recorded under another key.
                self.term
                    .in_flight
                    .retain(|key, op| key.0 != outcome.node || op.transition_key != record.transition_key);
            }
        }
        let names = &cx.names;
        let in_flight = self.phase.runner().filter(|_| awaited).and_then(|r| {
            r.find_in_flight(|a| {
                a.key == record.key
                    && Task::of(a) == record.task
                    && a.router_node.as_ref().or(a.node.as_ref()) == names.get(&outcome.node)
            })
        });
        // A migrated resource keeps its old parameters, and the following monitor would use the new ones.
        let has_old_params = matches!(record.task, Task::Start | Task::MigrateFrom)
            && in_flight
                .and_then(|id| self.phase.runner()?.action(id))
                .is_some_and(|action| digest_of(&action.params, 0) != record.digest);
        if let (Some(id), Some(runner)) = (in_flight, self.phase.runner_mut()) {
            if failed {
                runner.fail(id);
            } else {
                runner.confirm(id);
            }
        }
        if failed {
            self.count_failure(cx, outcome);
            self.abort_transition(cx, &format!("{} failed on {}", record.key, cx.name(outcome.node)));
        } else if has_old_params {
            cover!(StaleParametersAbort);
            self.abort_transition(cx, &format!("{} runs with earlier parameters", outcome.resource.id));
        } else if in_flight.is_none() {
            self.abort_transition(cx, &format!("{} ended on {}", record.key, cx.name(outcome.node)));
        } else {
            self.invalidate_schedule();
            // The scheduler ignores a migration until its target is probed.
            let mut nodes = cx.status().nodes.keys();
            if record.task == Task::Monitor
                && record.interval_ms == 0
                && nodes.any(|node| cx.is_between_halves(*node, &outcome.resource.id))
            {
                self.schedule_again(cx);
            }
            // The transition that stops the source of a migration has no reload for its target.
            if record.task == Task::Stop && cx.has_migrated_from(outcome.node, &outcome.resource.id) {
                self.schedule_again(cx);
            }
            // The next transition erases the history of a deleted resource.
            if record.task == Task::Stop && !is_configured(cx.cib(), &outcome.resource.id) {
                self.schedule_again(cx);
            }
        }
    }

    /// Confirms the action that cancelled a recurring operation.
    fn cancel_ended(&mut self, cx: &Reads, node: NodeId, transition_key: &str) {
        let op = self.term.in_flight.iter().find(|(k, f)| k.0 == node && f.transition_key == transition_key);
        let Some(key) = op.map(|(k, _)| k.clone()) else { return };
        self.term.in_flight.remove(&key);
        let names = &cx.names;
        if let Some(runner) = self.phase.runner_mut() {
            let id = runner.find_in_flight(|a| {
                op_key(&Task::of(a), &a.key) == key.1
                    && a.router_node.as_ref().or(a.node.as_ref()) == names.get(&node)
            });
            if let Some(id) = id {
                runner.confirm(id);
            }
        }
        self.invalidate_schedule();
    }

    /// Ends each [provisional](crate::replica::provisional) recovery once the DC is idle.
    pub(super) fn end_provisional(&self, cx: &mut Context) {
        if !self.is_idle(cx) {
            return;
        }
        for (node, state) in cx.status().nodes.iter().filter(|(_, state)| state.member) {
            for (resource, _) in state.provisional() {
                cx.sequence(Entry::Attribute {
                    node: *node,
                    name: format!("{PROVISIONAL}{resource}"),
                    value: None,
                });
            }
        }
    }

    /// Declares overdue operations lost, unless they are still pending on their node. A node enforces the timeout
    /// itself and replaces a stalled executor, so a second request would only run the operation twice.
    pub(super) fn expire_operations(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let overdue: Vec<_> =
            self.term.in_flight.iter().filter(|(_, op)| now >= op.deadline).map(|(k, _)| k.clone()).collect();
        for key in overdue {
            let mut pending = cx.state_of(key.0).into_iter().flat_map(|state| state.pending());
            if let Some(op) = self.term.in_flight.get_mut(&key)
                && pending.any(|(_, record)| record.key == key.1)
            {
                op.deadline = now + GRACE_MS;
                continue;
            }
            self.term.in_flight.remove(&key);
            let text = format!("{} does not answer for {}", cx.name(key.0), key.1);
            cx.event(text.clone(), EventData::OperationLost { node: cx.name(key.0) });
            self.abort_transition(cx, &text);
        }
    }

    fn fencing_confirmed(&mut self, cx: &mut Context, node: NodeId, incarnation: Incarnation) {
        // A late report about an earlier incarnation does not apply to the current one.
        if cx.state_of(node).is_some_and(|state| state.incarnation > incarnation) {
            return;
        }
        let name = cx.name(node);
        // The node's operations have ended with it.
        self.term.in_flight.retain(|key, _| key.0 != node);
        let waits = matches!(&self.phase, Phase::Running { unplanned, .. } if !unplanned.is_empty());
        let id = self.phase.runner().and_then(|r| {
            r.find_in_flight(|a| {
                Task::of(a) == Task::Fence
                    && a.node.as_deref() == Some(name.as_str())
                    && FenceAction::of(a).is_off_or_reboot()
            })
        });
        match (id, self.phase.runner_mut()) {
            (Some(id), Some(runner)) => {
                runner.confirm(id);
                self.invalidate_schedule();
                cover!(ScheduledAfterFencing);
                // Resources that were unmanaged there may now start elsewhere.
                self.schedule_again(cx);
            }
            _ => self.abort_transition(cx, &format!("{name} was fenced")),
        }
        if waits {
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
    pub fn on_fencing_finished(&mut self, cx: &mut Context, target: &str, action: FenceAction, ok: bool) {
        if let Some(runner) = self.phase.runner_mut() {
            let id = runner.find_in_flight(|a| {
                let same = FenceAction::of(a).is_off_or_reboot() == action.is_off_or_reboot();
                Task::of(a) == Task::Fence && a.node.as_deref() == Some(target) && same
            });
            match id {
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

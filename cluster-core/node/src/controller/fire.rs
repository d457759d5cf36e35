//! Initiates the actions of the running transition.

use super::in_flight::GRACE_MS;
use super::owed::NOTIFY_DRAIN_MS;
use super::{Context, Controller, Effect, InFlightOp, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::context::Emitted;
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::ocf::{LAST_FAILURE_SLOT, Task};
use crate::replica::entry::{Entry, Intent};
use crate::resources::primitive;
use crate::resources::settings::requires_fencing;
use crate::transition::op_key;
use crate::transition::runner::{Occupancy, Runner};
use crate::transition::slots::Slot;
use rhapsody_protocol::EventData;
use rhapsody_transition::{Action, ActionId, ActionKind};

/// How long a shutdown waits for other members' operations.
const SHUTDOWN_WAIT_MS: u64 = 5_000;
/// Each action is sent to each member. After this many messages the rest waits for the next step, which is due at once,
/// so that a large transition does not starve other inputs.
pub(super) const MESSAGES_PER_STEP: usize = 256;

impl Controller {
    /// Initiates the ready actions, and those that become ready by that, until all have to wait. An action that is held
    /// back is set aside until the next call, so that it takes no slot.
    pub(super) fn fire_ready(&mut self, cx: &mut Context) {
        let Some(runner) = self.phase.runner_mut().filter(|_| cx.may_act()) else { return };
        runner.resume(cx.now.mono_ms);
        if runner.next_ready(&Occupancy::default()).is_none() {
            return;
        }
        let (mut occupancy, mut counted) = (self.occupancy(), self.term.in_flight.len());
        while let Some(id) = self.phase.runner_mut().and_then(|runner| runner.next_ready(&occupancy))
            && !cx.is_message_budget_spent()
        {
            let action = self.unless_held_back(cx, id).cloned();
            let Some(action) = action.filter(|it| self.defer_for_peer(cx, it) || self.try_fire(cx, it))
            else {
                self.with_runner(|runner| runner.defer(id, 0));
                continue;
            };
            if self.term.in_flight.len() > counted
                && let Some(node) = cx.action_node(&action)
                && let Some(op) = self.term.in_flight.get(&(node, op_key(&Task::of(&action), &action.key)))
            {
                op.occupy(node, &mut occupancy);
                counted += 1;
            }
        }
    }

    fn unless_held_back(&self, cx: &Reads, id: ActionId) -> Option<&Action> {
        let running = self.phase.running()?;
        let (action, slot) = (running.runner.action(id)?, running.runner.slot(id));
        let is_stale =
            running.usable.as_ref().is_some_and(|it| !it.includes(cx, self.families(cx), action, slot));
        let is_operation = action.kind == ActionKind::Resource
            && !matches!(Task::of(action), Task::LrmDelete | Task::Delete);
        let operation = cx.action_node(action).zip(action.resource.as_ref()).filter(|_| is_operation);
        let waits =
            is_stale || operation.is_some_and(|(node, it)| self.is_held_back(cx, action, node, &it.id));
        (!waits).then_some(action)
    }

    fn with_runner(&mut self, update: impl FnOnce(&mut Runner)) {
        if let Some(runner) = self.phase.runner_mut() {
            update(runner);
        }
    }

    fn confirm_action(&mut self, action: &Action) {
        self.with_runner(|runner| runner.confirm(action.id));
    }

    fn fail_action(&mut self, action: &Action) {
        self.with_runner(|runner| runner.fail(action.id));
    }

    /// Initiates one action. Returns false if it has to wait, as do the `try_` methods below.
    fn try_fire(&mut self, cx: &mut Context, action: &Action) -> bool {
        match (action.kind, Task::of(action)) {
            (ActionKind::Cluster, Task::Fence) => return self.try_fence(cx, action),
            (ActionKind::Cluster, Task::Shutdown) => return self.try_shutdown(cx, action),
            (_, Task::ClearFailcount) => self.clear_fail_count(cx, action),
            (_, Task::LrmDelete | Task::Delete) => self.erase_history(cx, action),
            (ActionKind::Resource, _) => self.request_operation(cx, action),
            (_, task) => {
                // An unknown cluster action must not be skipped silently.
                let data = EventData::UnknownAction { key: action.key.to_string() };
                cx.event(format!("{task} is not known here"), data);
                self.fail_action(action);
            }
        }
        true
    }

    /// Passes the action to the fencer. It waits while the retry delay of a failed fencing lasts, and never runs
    /// without a target.
    fn try_fence(&mut self, cx: &mut Context, action: &Action) -> bool {
        if action.node.as_ref().is_none_or(|target| cx.fencer.must_wait(cx, target, FenceAction::of(action)))
        {
            return false;
        }
        self.with_runner(|runner| runner.mark_in_flight(action.id));
        if planted!(cx.config, StartsBeforeFenced) {
            self.confirm_action(action);
        }
        cx.emit(Effect::Fence(Box::new(action.clone())));
        true
    }

    fn try_shutdown(&mut self, cx: &mut Context, action: &Action) -> bool {
        let node = cx.action_node(action);
        if node.is_some_and(|node| self.is_busy(cx, node)) || self.keep_shutdown_waiting(cx) {
            return false;
        }
        self.confirm_action(action);
        if let Some(node) = node {
            let text = format!("{} may leave", cx.name(node));
            cx.event(text, EventData::Shutdown { node: cx.name(node) });
            cx.sequence(Entry::Dismiss { node });
        }
        true
    }

    /// Starts or continues a shutdown's wait for the other members' operations. Returns false when the wait is over.
    ///
    /// It keeps notifications from being repeated or lost. It has no limit if the shutdown would take quorum from the
    /// remaining members, whose watchdogs would fire during their operations.
    fn keep_shutdown_waiting(&mut self, cx: &Reads) -> bool {
        let now = cx.now.mono_ms;
        let is_busy = self.phase.runner().is_some_and(|runner| runner.in_flight() > 0)
            || !self.term.in_flight.is_empty()
            || !self.owed.is_empty();
        if is_busy && cx.shutdown_starves_watchdogs() {
            return true;
        }
        self.term.leaving_since.get_or_insert(now);
        if is_busy && self.shutdown_waits_until().is_some_and(|until| now < until) {
            cover!(ShutdownAwaitsOthers);
            return true;
        }
        self.term.leaving_since = None;
        false
    }

    pub(super) fn shutdown_waits_until(&self) -> Option<u64> {
        let owed_ms = if self.owed.is_empty() { 0 } else { NOTIFY_DRAIN_MS };
        Some(self.term.leaving_since? + SHUTDOWN_WAIT_MS + owed_ms)
    }

    fn clear_fail_count(&mut self, cx: &mut Context, action: &Action) {
        self.confirm_action(action);
        let (Some(node), Some(resource)) = (cx.action_node(action), &action.resource) else { return };
        for entry in cx.clear_failures(node, &resource.id, None) {
            cx.emit(Effect::SequenceForTransition(entry));
        }
        let history = cx.state_of(node).and_then(|state| state.resources.get(&resource.id));
        // A failed probe has no fail count whose removal would trigger the scheduler.
        if history.is_some_and(|history| history.ops.contains_key(LAST_FAILURE_SLOT)) {
            cover!(FailedProbeRetried);
            self.schedule_again(cx);
        }
        let (resource, slot) = (resource.id.clone(), Some(LAST_FAILURE_SLOT.to_owned()));
        cx.emit(Effect::SequenceForTransition(Entry::Forget { node, resource, slot, transition_key: None }));
    }

    fn erase_history(&mut self, cx: &mut Context, action: &Action) {
        self.confirm_action(action);
        let (Some(node), Some(resource)) = (cx.action_node(action), &action.resource) else { return };
        let entry = Entry::Forget { node, resource: resource.id.clone(), slot: None, transition_key: None };
        cx.emit(Effect::SequenceForTransition(entry));
    }

    /// Requests an operation of a resource's agent, or defers it if a delay applies.
    fn request_operation(&mut self, cx: &mut Context, action: &Action) {
        let (Some(node), Some(resource)) = (cx.action_node(action), &action.resource) else {
            self.fail_action(action);
            return self.abort_transition(cx, &format!("no member can perform {}", action.key));
        };
        if self.term.announcements.is_delivered(node, action) {
            return self.confirm_action(action);
        }
        // Without quorum, nothing may delay the end of a service (invariant S2 in protocol.md).
        let is_urgent = !cx.may_decide() && matches!(Task::of(action), Task::Stop | Task::Demote);
        let retry_at = self.term.backoff.retry_at(node, &resource.id, &action.key);
        match retry_at.max(cx.earliest_activation(action)) {
            Some(at) if cx.now.mono_ms < at && !is_urgent => {
                self.with_runner(|runner| runner.defer(action.id, at));
            }
            _ => self.fire_operation(cx, action, node),
        }
    }

    fn fire_operation(&mut self, cx: &mut Context, action: &Action, node: NodeId) {
        if cx.is_skipped_operation(action, node) || (Task::of(action) == Task::Stop && planted!(SkipsStops)) {
            return self.confirm_action(action);
        }
        let incarnation = cx.view().and_then(|view| view.members.get(&node).copied());
        let number = self.phase.runner().map_or(0, |runner| runner.number);
        let Some(mut intent) =
            incarnation.and_then(|incarnation| Intent::of(cx, number, action, node, incarnation))
        else {
            self.fail_action(action);
            return self.abort_transition(cx, &format!("{} is not a member", cx.name(node)));
        };
        if matches!(intent.task, Task::Start | Task::Promote)
            && self.phase.running().is_some_and(|running| running.frozen.contains(&intent.resource.id))
        {
            cover!(FrozenStartRefused);
            return self.fail_action(action);
        }
        // The scheduler sets no `name` for an operation that is not configured. The resource may have been deleted, so
        // its stop gets at least the timeout that it had before.
        if intent.task == Task::Stop && action.meta("name").is_none() {
            intent.timeout_ms =
                intent.timeout_ms.max(cx.replica.deleted().stop_timeout_ms(&intent.resource.id));
        }
        let slot = self.phase.runner().map_or(Slot::None, |runner| runner.slot(action.id));
        self.with_runner(|runner| runner.mark_in_flight(action.id));
        self.sequence_intent(cx, intent, slot);
    }

    /// Sends the operation to its node, and records it as in flight. If an aborted transition or an earlier DC has
    /// started the same operation, its result is awaited instead.
    pub(super) fn sequence_intent(&mut self, cx: &mut Context, intent: Intent, slot: Slot) {
        let key = (intent.node, op_key(&intent.task, &intent.key));
        if self.term.in_flight.contains_key(&key) {
            return;
        }
        self.term.announcements.on_intent(&intent);
        // A notification may have to queue behind a start of its resource, and no stop must wait for that.
        let is_queued =
            || self.in_flight_on(intent.node).any(|op| op.resource == intent.resource.id && !op.is_release);
        let op = InFlightOp {
            transition_key: intent.transition_key.clone(),
            deadline: cx.now.mono_ms + intent.timeout_ms + intent.delay_ms() + GRACE_MS,
            resource: intent.resource.id.clone(),
            task: intent.task.clone(),
            adopted: false,
            requested_at: cx.now.mono_ms,
            is_release: matches!(intent.task, Task::Stop | Task::Demote)
                || (slot == Slot::Release && !is_queued()),
            drains_until: None,
        };
        self.term.in_flight.insert(key, op);
        cx.sequence(Entry::Intent(Box::new(intent)));
    }

    /// Whether an operation whose inputs are confirmed must still wait, for something outside its transition.
    fn is_held_back(&self, cx: &Reads, action: &Action, node: NodeId, resource: &str) -> bool {
        let task = Task::of(action);
        // A stop on the target of a migration waits for the source, because the resource could arrive after the stop.
        let awaits_migration = task == Task::Stop
            && cx.state_of(node).is_some_and(|state| cx.may_yet_arrive(state, resource) && cx.may_decide());
        let awaits_other_values = self.term.announcements.differs(node, action)
            && self.term.in_flight.contains_key(&(node, action.key.clone()));
        awaits_migration
            || awaits_other_values
            || self.awaits_barrier(action)
            || cx.is_fenced_or_dismissed(node)
            || self.moves_to_fencing_target(cx, resource)
            || self.awaits_related(cx, action, node, resource)
            || self.awaits_unplanned(cx, action, resource)
            || self.awaits_state_change(cx, node, resource, &task, &action.key)
    }

    /// Whether the resource is to start on a node that is being fenced. It is not moved until that fencing has ended.
    fn moves_to_fencing_target(&self, cx: &Reads, resource: &str) -> bool {
        let waiting = || self.phase.runner().into_iter().flat_map(|runner| runner.waiting());
        cx.fencer.members_being_fenced(cx).any(|node| {
            waiting().any(|action| {
                matches!(Task::of(action), Task::Start | Task::Promote | Task::MigrateFrom)
                    && action.node.as_deref() == Some(node)
                    && action.resource.as_ref().is_some_and(|started| started.id == resource)
            })
        })
    }

    /// Whether an unfinished operation, of any transition, may still change what is active on the node. That is any
    /// operation there except a notification or cancellation, and any operation on a resource that is migrating to it.
    pub(super) fn is_busy(&self, cx: &Reads, node: NodeId) -> bool {
        let state = cx.state_of(node);
        let arrives = |op: &InFlightOp| state.is_some_and(|state| state.arrives_from(&op.resource).is_some());
        let mut in_flight = self.term.in_flight.iter();
        in_flight.any(|((op_node, _), op)| (*op_node == node && op.task.is_recorded()) || arrives(op))
            || state.is_some_and(|state| state.pending().next().is_some())
    }

    /// Whether this operation must wait because another one is changing the state of the resource on the node. A
    /// monitor during a stop, for example, would report a failure. The other operation's result triggers the scheduler.
    /// Notifications, cancellations, and an operation that is itself in flight do not wait.
    fn awaits_state_change(&self, cx: &Reads, node: NodeId, resource: &str, task: &Task, key: &str) -> bool {
        if planted!(cx.config, IgnoresInFlight) || !task.is_recorded() {
            return false;
        }
        let same_operation = (node, op_key(task, key));
        !self.term.in_flight.contains_key(&same_operation)
            && self.in_flight_on(node).any(|op| op.changes_state() && op.resource == resource)
    }
}

impl Context<'_> {
    /// Whether this step has reached [`MESSAGES_PER_STEP`], counting the messages that its effects will cause.
    fn is_message_budget_spent(&self) -> bool {
        let peers = self.other_members().count();
        let pending = self.emitted().iter().map(|emitted| match emitted {
            Emitted::Send(..) => 1,
            Emitted::Effect(Effect::Sequence(_) | Effect::SequenceForTransition(_) | Effect::Fence(_)) => {
                peers
            }
            _ => 0,
        });
        peers > 0 && self.messages_sent + pending.sum::<usize>() >= MESSAGES_PER_STEP
    }
}

impl Reads<'_> {
    /// Whether an operation is confirmed without being run.
    pub(super) fn is_skipped_operation(&self, action: &Action, node: NodeId) -> bool {
        // Nothing runs on a detached node; the action can only be the cancellation of a monitor.
        if self.state_of(node).is_some_and(|state| state.detached) {
            return true;
        }
        // A monitor in the middle of a migration would report a failure on both nodes.
        let monitors_migration = Task::of(action) == Task::Monitor
            && action.interval_ms() > 0
            && action.resource.as_ref().is_some_and(|resource| self.is_between_halves(node, &resource.id));
        cover!(MonitorSkippedDuringMigration, monitors_migration);
        monitors_migration
    }

    /// Whether a member is fenced or dismissed. It will not be in the next view, which gets a new transition.
    pub(super) fn is_fenced_or_dismissed(&self, node: NodeId) -> bool {
        let Some(incarnation) = self.view().and_then(|view| view.members.get(&node)) else { return false };
        let is_fenced = self.fencer.has_fenced(node, *incarnation);
        cover!(FencedMemberSkipped, is_fenced);
        let is_dismissed = self.state_of(node).is_some_and(|state| !state.expected);
        is_fenced || is_dismissed
    }

    /// The member that performs an action (the router for a remote node).
    pub(super) fn action_node(&self, action: &Action) -> Option<NodeId> {
        let name = action.router_node.as_ref().or(action.node.as_ref())?;
        self.id_of(name).or_else(|| action.node_id.as_ref().and_then(|id| id.parse().ok()))
    }

    /// The earliest time for the start or promotion of a resource that does not require fencing; `None` if no limit
    /// applies.
    ///
    /// The power check lets a silent node count as lost before the usual timeout, but a device may be wrong. Resources
    /// that require fencing are safe, because they wait for it. The others could run twice, so they wait until the node
    /// is fenced or the usual timeout has passed. Fence devices are exempt.
    fn earliest_activation(&self, action: &Action) -> Option<u64> {
        let is_unclean = |node: &&NodeId| {
            self.state_of(**node).is_some_and(|state| state.expected && !state.member && !state.fenced)
        };
        let found_off = self.net().powered_off.keys().filter(is_unclean);
        let until = found_off.filter_map(|node| self.full_wait_until(*node)).max()?;
        let resource = action.resource.as_ref().filter(|resource| resource.class != "stonith")?;
        let waits = matches!(Task::of(action), Task::Start | Task::Promote)
            && primitive(self.cib(), &resource.id)
                .is_some_and(|e| !requires_fencing(self.cib(), e, self.wall_s()));
        cover!(UnfencedStartAwaitsFullSilence, waits);
        waits.then_some(until)
    }
}

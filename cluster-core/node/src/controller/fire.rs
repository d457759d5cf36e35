//! Initiates the actions of the running transition.

use super::{Context, Controller, Effect, InFlightOp, Phase, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::context::Emitted;
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::ocf::Task;
use crate::replica::entry::{Entry, Intent};
use crate::resources::primitive;
use crate::resources::settings::requires_fencing;
use crate::transition::op_key;
use crate::transition::runner::Runner;
use rhapsody_protocol::EventData;
use rhapsody_transition::{Action, ActionKind};

/// Added to an operation's timeout, for the network and the node's queue.
pub(super) const GRACE_MS: u64 = 10_000;
/// How long a shutdown waits for other members' operations.
const SHUTDOWN_WAIT_MS: u64 = 5_000;
/// Each action is sent to each member. After this many messages the rest waits for the next step, which is due at once,
/// so that a large transition does not starve other inputs.
pub(super) const MESSAGES_PER_STEP: usize = 256;
/// A safeguard for the loop in which each confirmed action may make others ready.
const ROUNDS_MAX: usize = 100_000;

impl Controller {
    pub(super) fn fire_ready(&mut self, cx: &mut Context) {
        self.with_runner(|r| r.resume(cx.now.mono_ms));
        for _ in 0..ROUNDS_MAX {
            if !cx.may_act() || cx.is_message_budget_spent() {
                return;
            }
            let Some(runner) = self.phase.runner_mut() else { return };
            let mut ready = runner.ready_ids();
            // A shutdown ends the view and the transition, so it goes last.
            ready.sort_by_cached_key(|id| {
                runner.action(*id).is_some_and(|action| Task::of(action) == Task::Shutdown)
            });
            let mut progress = false;
            for id in ready {
                let action = self.phase.runner().and_then(|runner| runner.action(id));
                let Some(action) = action.filter(|_| !cx.is_message_budget_spent()).cloned() else { return };
                progress |= self.fire(cx, &action);
            }
            if !progress {
                return;
            }
        }
    }

    fn with_runner(&mut self, update: impl FnOnce(&mut Runner)) {
        if let Some(runner) = self.phase.runner_mut() {
            update(runner);
        }
    }

    /// Initiates one action. Returns false if it has to wait.
    fn fire(&mut self, cx: &mut Context, action: &Action) -> bool {
        let id = action.id;
        let node = cx.action_node(action);
        match (action.kind, Task::of(action)) {
            (ActionKind::Cluster, Task::Fence) => return self.fire_stonith(cx, action),
            (ActionKind::Cluster, Task::Shutdown) => {
                if node.is_some_and(|node| self.is_busy(cx, node)) || self.must_delay_shutdown(cx) {
                    return false;
                }
                self.with_runner(|r| r.confirm(id));
                if let Some(node) = node {
                    let text = format!("{} may leave", cx.name(node));
                    cx.event(text, EventData::Shutdown { node: cx.name(node) });
                    cx.sequence(Entry::Dismiss { node });
                }
            }
            (_, Task::ClearFailcount) => {
                self.with_runner(|r| r.confirm(id));
                if let (Some(node), Some(resource)) = (node, &action.resource) {
                    for entry in cx.clear_failures(node, &resource.id, None) {
                        cx.emit(Effect::SequenceForTransition(entry));
                    }
                    let history = cx.state_of(node).and_then(|state| state.resources.get(&resource.id));
                    // A failed probe has no fail count whose removal would trigger the scheduler.
                    if history.is_some_and(|history| history.ops.contains_key("last_failure_0")) {
                        cover!(FailedProbeRetried);
                        self.schedule_again(cx);
                    }
                    let (resource, slot) = (resource.id.clone(), Some("last_failure_0".to_owned()));
                    cx.emit(Effect::SequenceForTransition(Entry::Forget {
                        node,
                        resource,
                        slot,
                        transition_key: None,
                    }));
                }
            }
            (_, Task::LrmDelete | Task::Delete) => {
                self.with_runner(|r| r.confirm(id));
                if let (Some(node), Some(resource)) = (node, &action.resource) {
                    let resource = resource.id.clone();
                    cx.emit(Effect::SequenceForTransition(Entry::Forget {
                        node,
                        resource,
                        slot: None,
                        transition_key: None,
                    }));
                }
            }
            (ActionKind::Resource, _) => match (node, &action.resource) {
                (Some(node), Some(resource)) => {
                    let state = cx.state_of(node).filter(|_| Task::of(action) == Task::Stop);
                    let awaits_migration =
                        state.is_some_and(|state| cx.may_yet_arrive(state, &resource.id) && cx.may_decide());
                    if awaits_migration
                        || cx.is_fenced_or_dismissed(node)
                        || self.moves_to_fencing_target(cx, &resource.id)
                        || self.awaits_related(action, node, &resource.id)
                        || self.awaits_unplanned(cx, action, &resource.id)
                        || self.is_changing(cx, node, &resource.id, &Task::of(action), &action.key)
                    {
                        return false;
                    }
                    // Without quorum, nothing may delay the end of a service (invariant S2 in protocol.md).
                    let is_urgent = !cx.may_decide() && matches!(Task::of(action), Task::Stop | Task::Demote);
                    let retry_at = self.term.backoff.retry_at(node, &resource.id, &action.key);
                    match retry_at.max(cx.earliest_activation(action)) {
                        Some(at) if cx.now.mono_ms < at && !is_urgent => {
                            self.with_runner(|r| r.defer(id, at))
                        }
                        _ => self.fire_operation(cx, action, node),
                    }
                }
                _ => {
                    self.with_runner(|r| r.fail(id));
                    self.abort_transition(cx, &format!("no member can perform {}", action.key));
                }
            },
            _ => {
                // An unknown cluster action must not be skipped silently.
                cx.event(
                    format!("{} is not known here", Task::of(action)),
                    EventData::UnknownAction { key: action.key.to_string() },
                );
                self.with_runner(|r| r.fail(id));
            }
        }
        true
    }

    /// Whether the resource is to start on a node that is being fenced. It is not moved until that fencing has ended.
    fn moves_to_fencing_target(&self, cx: &Reads, resource: &str) -> bool {
        let waiting = || self.phase.runner().into_iter().flat_map(|runner| runner.waiting());
        cx.fencer.members_being_fenced(cx).any(|node| {
            waiting().any(|action| {
                matches!(Task::of(action), Task::Start | Task::Promote | Task::MigrateFrom)
                    && action.node.as_deref() == Some(node)
                    && action.resource.as_ref().is_some_and(|r| r.id == resource)
            })
        })
    }

    /// Whether any transition's operation may leave a resource active on the node: a stop, a probe or an incoming
    /// migration.
    pub(super) fn is_busy(&self, cx: &Reads, node: NodeId) -> bool {
        let state = cx.state_of(node);
        let arrives = |op: &InFlightOp| state.is_some_and(|state| state.arrives_from(&op.resource).is_some());
        let mut in_flight = self.term.in_flight.iter();
        in_flight.any(|(key, op)| (key.0 == node && op.task.is_recorded()) || arrives(op))
            || state.is_some_and(|state| state.pending().next().is_some())
    }

    /// Whether an earlier transition's operation is changing the resource. A monitor during a stop, for example, would
    /// report a failure. The operation's result triggers the scheduler.
    fn is_changing(&self, cx: &Reads, node: NodeId, resource: &str, task: &Task, key: &str) -> bool {
        if planted!(cx.config, IgnoresInFlight) || !task.is_recorded() {
            return false;
        }
        let same_operation = (node, op_key(task, key));
        let mut on_node =
            self.term.in_flight.range((node, String::new())..).take_while(|(key, _)| key.0 == node);
        !self.term.in_flight.contains_key(&same_operation) && on_node.any(|(_, op)| op.changes(resource))
    }

    /// A shutdown waits briefly for the other members' operations. Otherwise their notifications would be repeated or
    /// lost.
    fn must_delay_shutdown(&mut self, cx: &Reads) -> bool {
        let now = cx.now.mono_ms;
        let busy = self.phase.runner().is_some_and(|runner| runner.in_flight() > 0);
        if (busy || !self.term.in_flight.is_empty()) && cx.shutdown_starves_watchdogs() {
            return true;
        }
        let until = *self.term.leave_at.get_or_insert(now + SHUTDOWN_WAIT_MS);
        if busy && now < until {
            cover!(ShutdownAwaitsOthers);
            return true;
        }
        self.term.leave_at = None;
        false
    }

    fn fire_operation(&mut self, cx: &mut Context, action: &Action, node: NodeId) {
        let id = action.id;
        let now = cx.now.mono_ms;
        if cx.state_of(node).is_some_and(|state| state.detached) {
            // Nothing runs on a detached node; the action can only be the cancellation of a monitor.
            self.with_runner(|r| r.confirm(id));
            return;
        }
        let monitored = action
            .resource
            .as_ref()
            .filter(|_| Task::of(action) == Task::Monitor && action.interval_ms() > 0);
        if monitored.is_some_and(|resource| cx.is_between_halves(node, &resource.id)) {
            cover!(MonitorSkippedDuringMigration);
            // A monitor in the middle of a migration would report a failure on both nodes.
            self.with_runner(|r| r.confirm(id));
            return;
        }
        let incarnation = cx.view().and_then(|v| v.members.get(&node).copied());
        let number = self.phase.runner().map_or(0, |runner| runner.number);
        let Some(mut intent) =
            incarnation.and_then(|incarnation| Intent::of(cx, number, action, node, incarnation))
        else {
            self.with_runner(|r| r.fail(id));
            self.abort_transition(cx, &format!("{} is not a member", cx.name(node)));
            return;
        };
        let activates = matches!(Task::of(action), Task::Start | Task::Promote);
        if activates
            && matches!(&self.phase, Phase::Running { frozen, .. } if frozen.contains(&intent.resource.id))
        {
            cover!(FrozenStartRefused);
            self.with_runner(|r| r.fail(id));
            return;
        }
        let op_key = (node, op_key(&Task::of(action), &action.key));
        // The scheduler sets no `name` for an operation that is not configured, as for a deleted resource.
        if Task::of(action) == Task::Stop && action.meta("name").is_none() {
            intent.timeout_ms =
                intent.timeout_ms.max(cx.replica.deleted().stop_timeout_ms(&intent.resource.id));
        }
        let op = InFlightOp {
            transition_key: intent.transition_key.clone(),
            deadline: now + intent.timeout_ms + intent.delay_ms() + GRACE_MS,
            resource: intent.resource.id.clone(),
            task: intent.task.clone(),
            adopted: false,
        };
        self.with_runner(|r| r.mark_in_flight(id));
        // An aborted transition or an earlier DC has started the same operation; its result is used.
        if self.term.in_flight.contains_key(&op_key) {
            if Task::of(action).is_reload() {
                // The running reload may have older parameters, which the scheduler will then notice.
                self.schedule_again(cx);
            }
            return;
        }
        self.term.in_flight.insert(op_key, op);
        cx.sequence(Entry::Intent(Box::new(intent)));
    }

    fn fire_stonith(&mut self, cx: &mut Context, action: &Action) -> bool {
        if action.node.as_ref().is_none_or(|target| cx.fencer.must_wait(cx, target, FenceAction::of(action)))
        {
            return false;
        }
        self.with_runner(|r| r.mark_in_flight(action.id));
        if planted!(cx.config, StartsBeforeFenced) {
            self.with_runner(|r| r.confirm(action.id));
        }
        cx.emit(Effect::Fence(Box::new(action.clone())));
        true
    }
}

impl Context<'_> {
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
    /// Whether a member is fenced or dismissed. It will not be in the next view, which gets a new transition.
    fn is_fenced_or_dismissed(&self, node: NodeId) -> bool {
        let Some(incarnation) = self.view().and_then(|view| view.members.get(&node)) else { return false };
        let is_over = self.fencer.has_fenced(node, *incarnation);
        cover!(FencedMemberSkipped, is_over);
        let is_dismissed = self.state_of(node).is_some_and(|state| !state.expected);
        is_over || is_dismissed
    }

    /// The member that performs an action (the router for a remote node).
    pub(super) fn action_node(&self, action: &Action) -> Option<NodeId> {
        let name = action.router_node.as_ref().or(action.node.as_ref())?;
        self.id_of(name).or_else(|| action.node_id.as_ref().and_then(|id| id.parse().ok()))
    }

    /// The earliest time for an action that the power check would otherwise bring forward. Only a fencing shows that
    /// the check was right, so a resource that does not require fencing is activated no sooner than without it.
    fn earliest_activation(&self, action: &Action) -> Option<u64> {
        let is_unclean =
            |node: &&NodeId| self.state_of(**node).is_some_and(|s| s.expected && !s.member && !s.fenced);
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

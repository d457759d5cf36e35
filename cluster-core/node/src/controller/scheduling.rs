//! Decides when the scheduler is called, and whether its result is still valid.

use super::outpaced::Usable;
use super::{Context, Controller, Effect, Phase, Reads, Running};
use crate::Output;
use crate::coverage::cover;
use crate::replica::render::Reader;
use crate::replica::snapshot::CibSnapshot;
use crate::resources::attribute_readers::Concern;
use crate::transition::basis::Basis;
use crate::transition::runner::Runner;
use crate::transition::slots::Forfeited;
use crate::wire::Message;
use rhapsody_protocol::EventData;
use rhapsody_transition::Transition;

/// After an abort, the scheduler waits until each operation has ended or is this old. A quick one so costs no run.
const QUICK_OPERATION_MS: u64 = 50;
/// A timer, or work that the running transition lacks, waits this long for the end of that transition.
const FOLLOW_UP_MS: u64 = 1000;
/// After this time without a result, the scheduler is called again.
const SCHEDULER_TIMEOUT_MS: u64 = 120_000;
/// Limits the calls of the scheduler while the CIB keeps changing.
const SCHEDULES_PER_SECOND: usize = 20;
/// The period to which [`SCHEDULES_PER_SECOND`] applies.
const RATE_WINDOW_MS: u64 = 1000;
/// The delay after the scheduler has failed.
const SCHEDULER_RETRY_MS: u64 = 10_000;

/// The points of a transition that all members log.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Milestone {
    Began,
    Ended,
}

impl Controller {
    /// Advances the running transition, and calls the scheduler when the CIB has changed and no delay applies.
    pub(crate) fn tick_transition(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        self.expire_operations(cx);
        self.tick_owed(cx);
        self.fire_ready(cx);
        self.end_transition_if_over(cx);
        if self.recheck_at.is_some_and(|at| now >= at) {
            self.recheck_at = None;
            self.term.dirty_since.get_or_insert(now);
        }
        if matches!(self.phase, Phase::Scheduling { since, .. } if now >= since + SCHEDULER_TIMEOUT_MS) {
            self.phase = Phase::Idle;
            self.term.dirty_since.get_or_insert(now);
        }
        // An entry that is sequenced already would make the result stale.
        if cx.log.is_applied() && self.schedule_due_at(cx).is_some_and(|at| now >= at) {
            self.replace_transition(cx, "the cluster is checked again");
            self.call_scheduler(cx);
        }
    }

    /// When the scheduler is to be called, if the CIB has changed.
    fn schedule_due_at(&self, cx: &Reads) -> Option<u64> {
        let since = self.term.dirty_since?;
        let waits_until = match &self.phase {
            Phase::Scheduling { .. } => return None,
            Phase::Idle => {
                let youngest = self.term.in_flight.values().map(|op| op.requested_at).max();
                youngest.map_or(0, |at| at.min(since) + QUICK_OPERATION_MS)
            }
            Phase::Running(running) => since.max(running.since) + FOLLOW_UP_MS,
        };
        Some(waits_until.max(self.schedule_not_before()).max(since + cx.transition_delay_ms()))
    }

    fn call_scheduler(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        self.recent_schedules.retain(|at| now < at + RATE_WINDOW_MS);
        self.recent_schedules.push(now);
        self.term.dirty_since = None;
        self.outpaced.on_call(now);
        let request = cx.next_schedule;
        self.phase = Phase::Scheduling { request, since: now, changed: Concern::default() };
        let snapshot = Box::new(cx.scheduler_input(Some(self)));
        let mut basis = Basis::new(cx, self.term.in_flight.keys().cloned().collect());
        basis.primaries = self.primaries.by_probe(cx);
        basis.last_promoted = self.promotion_waits.last_promoted(cx);
        if cx.may_decide() {
            basis.forfeited = Forfeited::by_tickets(cx.cib(), &cx.status().tickets);
        }
        cx.output(Output::Schedule { request, picture: snapshot, basis, now: cx.wall_s() });
    }

    /// The earliest call of the scheduler that [`SCHEDULES_PER_SECOND`] allows. Beyond that number the calls are
    /// spread evenly, so that none waits for the rest of the second.
    fn schedule_not_before(&self) -> u64 {
        match self.recent_schedules.last() {
            Some(last) if self.recent_schedules.len() >= SCHEDULES_PER_SECOND => {
                last + RATE_WINDOW_MS / SCHEDULES_PER_SECOND as u64
            }
            _ => 0,
        }
    }

    pub(super) fn schedule_deadline(&self, cx: &Reads) -> Option<u64> {
        match self.phase {
            _ if cx.quorum_lost() => None,
            Phase::Scheduling { since, .. } => Some(since + SCHEDULER_TIMEOUT_MS),
            _ => self.schedule_due_at(cx),
        }
    }

    fn begin_transition(&mut self, cx: &mut Context, runner: Box<Runner>) {
        self.promotion_waits.on_transition(cx, &runner.awaited_starts);
        self.owed.drop_overdue(cx);
        let transition = runner.transition();
        self.recheck_at = cx.next_recheck_at(transition);
        self.start_failure_is_fatal = Some(transition.start_failure_is_fatal);
        if transition.actions.is_empty() {
            return self.give_up_unprobed_primaries(cx);
        }
        self.run_transition(cx, runner, None);
        self.follow_probes_of_primaries(cx);
        self.end_transition_if_over(cx);
    }

    /// Makes this the running transition, and begins its first actions.
    pub(super) fn run_transition(
        &mut self,
        cx: &mut Context,
        mut runner: Box<Runner>,
        usable: Option<Usable>,
    ) {
        let (number, actions) = (runner.number, runner.transition().actions.len());
        let announcements = &self.term.announcements;
        if !announcements.is_empty() {
            runner.waive_slots(|it| {
                cx.action_node(it).is_some_and(|node| announcements.is_delivered(node, it))
            });
        }
        self.phase = Phase::Running(Box::new(Running {
            since: cx.now.mono_ms,
            frozen: cx.frozen_resources(),
            related: self.related(cx),
            unplanned: self.unplanned_operations(cx, runner.transition()),
            usable,
            runner,
        }));
        cx.emit(Effect::TransitionStarted);
        self.limit_actions(cx);
        self.announce_transition(cx, Milestone::Began, number, actions);
        self.fire_ready(cx);
    }

    /// Ends the running transition if it has nothing left to do.
    fn end_transition_if_over(&mut self, cx: &mut Context) {
        let Some(runner) = self.phase.runner_mut() else { return };
        if !runner.is_over() {
            return;
        }
        let (number, left_over) = (runner.number, runner.left_over());
        if let Phase::Running(running) = std::mem::take(&mut self.phase) {
            cx.output(Output::Spent(running.runner));
        }
        self.announce_transition(cx, Milestone::Ended, number, left_over);
    }

    /// Handles the scheduler's result for this request.
    pub(crate) fn handle_schedule(
        &mut self,
        cx: &mut Context,
        request: u64,
        transition: Result<Box<Runner>, String>,
    ) {
        let changed = match std::mem::take(&mut self.phase) {
            Phase::Scheduling { request: awaited, changed, .. } if awaited == request => {
                if let Ok(runner) = &transition {
                    self.term.announcements.on_transition(cx, runner.transition());
                }
                if changed.is_empty() {
                    self.outpaced.on_current_result();
                } else {
                    self.schedule_again(cx);
                    cx.emit(Effect::ScheduleWasStale);
                }
                changed
            }
            phase => {
                self.phase = phase;
                Concern::GENERAL
            }
        };
        let is_outpaced = self.outpaced.is_so_at(cx.now.mono_ms) && cx.may_act();
        match transition {
            Ok(runner) if changed.is_empty() => self.begin_transition(cx, runner),
            Ok(runner) if is_outpaced && !runner.transition().actions.is_empty() => {
                self.use_stale_result(cx, runner, &changed);
            }
            Ok(runner) => cx.output(Output::Spent(runner)),
            Err(text) if changed.is_empty() => {
                self.recheck_at = Some(cx.now.mono_ms + SCHEDULER_RETRY_MS);
                cx.event(format!("no transition: {text}"), EventData::SchedulerFailed {});
            }
            Err(_) => {}
        }
    }

    /// Drops all transitions, and the request for one, because their view has ended.
    pub(crate) fn end_phase(&mut self, cx: &mut Context) {
        if let Phase::Running(running) = std::mem::take(&mut self.phase) {
            cx.output(Output::Spent(running.runner));
        }
        self.owed.drop_all(cx);
    }

    /// Applies the nodes' current [capacities](crate::capacity) to the running transition.
    pub(crate) fn limit_actions(&mut self, cx: &Reads) {
        let Some(runner) = self.phase.runner_mut() else { return };
        let options = cx.options();
        runner.set_nodes(|node| (cx.id_of(node), Some(cx.capacities.limit(&cx.config, node, &options))));
    }

    /// `actions` is the number of actions that have not been carried out.
    fn announce_transition(&self, cx: &mut Context, milestone: Milestone, number: u32, actions: usize) {
        let ended = milestone == Milestone::Ended;
        for member in cx.other_members() {
            cx.send(member, Message::Transition { number, actions, ended });
        }
        let event = if ended {
            cx.transition_end_event(cx.me(), number, actions)
        } else {
            cx.transition_start_event(cx.me(), number, actions)
        };
        cx.output(event);
    }
}

impl Reads<'_> {
    /// The CIB with the adjustments that only the scheduler sees.
    pub(crate) fn scheduler_input(&self, controller: Option<&Controller>) -> CibSnapshot {
        let mut snapshot = self.snapshot_for(Reader::Scheduler);
        self.list_nodes_for_scheduler(&mut snapshot.configuration);
        if let Some(controller) = controller {
            controller.apply_stop_leases(&mut snapshot.configuration);
            controller.primaries.show_promoted(self, &mut snapshot.status);
        }
        self.allow_self_fencing(&mut snapshot.configuration);
        self.standby_newcomers(&mut snapshot.status);
        self.standby_for_watchdogs(&mut snapshot.status);
        self.standby_if_unfencing_failed(&mut snapshot.status);
        snapshot
    }

    /// When the scheduler has to run again: at the time that `transition` names, or after `cluster-recheck-interval`.
    fn next_recheck_at(&self, transition: &Transition) -> Option<u64> {
        let now = self.now.mono_ms;
        let requested_at = transition.recheck_at.map(|at_s| {
            let ahead_s = u64::try_from(at_s - self.wall_s()).unwrap_or(0).max(1);
            now + ahead_s.saturating_mul(1000)
        });
        cover!(RecheckScheduled, requested_at.is_some());
        let interval_ms = self.options().duration_ms("cluster-recheck-interval");
        let regular_at = (interval_ms > 0).then_some(now + interval_ms);
        [requested_at, regular_at].into_iter().flatten().min()
    }

    /// `transition-delay`, capped so that adding it to a time cannot overflow.
    fn transition_delay_ms(&self) -> u64 {
        self.options().duration_ms("transition-delay").min(u32::MAX.into())
    }
}

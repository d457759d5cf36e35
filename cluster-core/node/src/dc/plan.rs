//! When a plan is asked for, and which plan is still worth something.

use super::Requested;
use super::runner::Runner;
use crate::replica::picture::Picture;
use crate::replica::render::Reader;
use crate::{Bug, Node, Output};
use serde_json::json;

/// An aborted transition's running operations are awaited so long before the rest is planned
/// around them.
const LANDING_MS: u64 = 1000;
/// And so long where agents were told that something begins, and must be told how it ended.
const OWED_MS: u64 = 20_000;
/// No more plans than this within a second; then the next one waits.
const PLANS_PER_SECOND: usize = 20;
/// A scheduler that does not answer for so long is asked again.
const PLAN_TIMEOUT_MS: u64 = 120_000;

impl Node {
    /// Something changed that the plan does not know.
    pub(crate) fn abort_transition(&mut self, why: &str) {
        let now = self.now.mono_ms;
        let Some(dc) = &mut self.dc else { return };
        dc.generation += 1;
        dc.dirty_since.get_or_insert(now);
        let Some(runner) = &mut dc.runner else { return };
        if runner.aborted.is_none() {
            runner.abort(why);
            let number = runner.number;
            self.event(
                "transition",
                format!("transition {number} aborted: {why}"),
                json!({"transition": number, "phase": "aborted", "reason": why}),
            );
        }
    }

    pub(crate) fn tick_plan(&mut self) {
        let now = self.now.mono_ms;
        self.overdue_flights();
        self.fire_ready();
        self.end_transition();
        let wall = self.now.wall_ms;
        let Some(dc) = &mut self.dc else { return };
        if dc.recheck_at.is_some_and(|at| now >= at) {
            dc.recheck_at = None;
            dc.dirty_since.get_or_insert(now);
        }
        if dc.requested.as_ref().is_some_and(|r| now >= r.at + PLAN_TIMEOUT_MS) {
            dc.requested = None;
            dc.dirty_since.get_or_insert(now);
        }
        let Some(since) = dc.dirty_since else { return };
        if dc.requested.is_some()
            || (dc.runner.is_none() && now < self.plan_not_before())
            || now < since + self.transition_delay_ms()
        {
            return;
        }
        let Some(dc) = &mut self.dc else { return };
        if let Some(runner) = &dc.runner {
            let landed = runner.flying() == 0;
            let patience = if runner.owes() { OWED_MS } else { LANDING_MS };
            if runner.aborted.is_none() || !(landed || now >= since + patience) {
                return;
            }
        } else if !dc.flights.is_empty() && now < since + LANDING_MS {
            return;
        }
        dc.recent.retain(|at| now < at + 1000);
        dc.recent.push(now);
        dc.dirty_since = None;
        self.clients.next_schedule += 1;
        let request = self.clients.next_schedule;
        dc.requested = Some(Requested { request, generation: dc.generation, at: now });
        self.drop_transition();
        self.counters.schedules += 1;
        let picture = Box::new(self.to_plan_for());
        self.put(Output::Schedule {
            request,
            picture,
            basis: self.basis(),
            now: i64::try_from(wall / 1000).unwrap_or(i64::MAX),
        });
    }

    /// What a plan is made for, now.
    pub fn to_plan_for(&self) -> Picture {
        let mut picture = self.picture_for(Reader::Scheduler);
        self.show_members(&mut picture.configuration);
        self.stop_removals(&mut picture.configuration);
        self.allow_panic(&mut picture.configuration);
        self.spare_newcomers(&mut picture.status);
        self.spare_the_kept_out(&mut picture.status);
        picture.bug = self.config.bug;
        picture
    }

    fn plan_not_before(&self) -> u64 {
        let Some(dc) = &self.dc else { return 0 };
        if dc.recent.len() < PLANS_PER_SECOND { 0 } else { dc.recent[0] + 1000 }
    }

    /// So long a plan waits for more that may happen.
    fn transition_delay_ms(&self) -> u64 {
        self.options().duration_ms("transition-delay").min(u32::MAX.into())
    }

    pub(crate) fn plan_deadline(&self) -> Option<u64> {
        if self.membership.quorum_lost {
            return None;
        }
        let dc = self.dc.as_ref()?;
        if let Some(requested) = &dc.requested {
            return Some(requested.at + PLAN_TIMEOUT_MS);
        }
        let since = dc.dirty_since?;
        let delayed = since + self.transition_delay_ms();
        if self.now.mono_ms < delayed {
            return Some(delayed);
        }
        if dc.runner.is_some() || !dc.flights.is_empty() {
            let until = [since + LANDING_MS, since + OWED_MS];
            return until.into_iter().find(|at| *at > self.now.mono_ms);
        }
        Some(self.plan_not_before())
    }

    pub(crate) fn take_schedule(&mut self, request: u64, transition: Result<Box<Runner>, String>) {
        if self.stopping_alone_plan(request, &transition) {
            return;
        }
        let (now, is_wanted) = (self.now.mono_ms, self.plan_has_come(request));
        let Some(dc) = self.dc.as_mut().filter(|_| is_wanted) else {
            return transition.into_iter().for_each(|stale| self.put(Output::Spent(stale)));
        };
        match transition {
            Ok(runner) => self.begin_transition(runner),
            Err(text) => {
                let dc_recheck = now + 10_000;
                dc.recheck_at = Some(dc_recheck);
                self.event("transition", format!("no transition: {text}"), json!({"phase": "failed"}));
            }
        }
    }

    /// Whether it is still worth something.
    fn plan_has_come(&mut self, request: u64) -> bool {
        let Some(dc) = &mut self.dc else { return false };
        let Some(requested) = dc.requested.take_if(|r| r.request == request) else { return false };
        if requested.generation != dc.generation {
            dc.dirty_since.get_or_insert(self.now.mono_ms);
            self.counters.schedules_stale += 1;
        }
        requested.generation == dc.generation
    }

    pub(super) fn drop_transition(&mut self) {
        if let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.take()) {
            self.put(Output::Spent(runner));
        }
    }

    fn begin_transition(&mut self, mut runner: Box<Runner>) {
        let now = self.now.mono_ms;
        let wall_s = self.wall_s();
        let recheck = self.recheck_interval_ms();
        let frozen = self.frozen_resources();
        let related = self.related();
        let number = self.transitions + 1;
        runner.number = number;
        let transition = runner.transition();
        let unplanned = self.unplanned_flights(transition);
        let Some(dc) = &mut self.dc else { return };
        dc.frozen = frozen;
        dc.related = related;
        dc.unplanned = unplanned;
        let at = transition.recheck_at.filter(|_| !self.config.has_bug(Bug::SleepsThroughExpiry)).map(|at| {
            let ahead = u64::try_from(at - wall_s).unwrap_or(0).max(1).saturating_mul(1000);
            now + ahead
        });
        let regular = (recheck > 0).then_some(now + recheck);
        dc.recheck_at = [at, regular].into_iter().flatten().min();
        dc.start_failure_is_fatal = Some(transition.start_failure_is_fatal);
        if transition.actions.is_empty() {
            return;
        }
        self.transitions = number;
        let actions = transition.actions.len();
        dc.runner = Some(runner);
        self.limit_actions();
        self.tell_of_transition(number, actions, false);
        self.fire_ready();
        self.end_transition();
    }

    fn recheck_interval_ms(&self) -> u64 {
        self.options().duration_ms("cluster-recheck-interval")
    }

    fn end_transition(&mut self) {
        let Some(dc) = &mut self.dc else { return };
        let Some(runner) = &mut dc.runner else { return };
        if !runner.is_over() {
            return;
        }
        let (number, left, aborted) = (runner.number, runner.left_over(), runner.aborted.is_some());
        self.drop_transition();
        if !aborted {
            self.tell_of_transition(number, left, true);
        }
    }
}

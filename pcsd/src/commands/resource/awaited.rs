//! Decides whether a change has taken effect, and if not, why. Every wait, move and restart uses it.

mod explanation;
mod placement;
mod shortfall;
#[cfg(test)]
mod tests;
mod units;

use super::{Roles, Step, simulate};
use crate::commands::cib::current;
use crate::commands::wait;
use crate::run::{Ctx, Done, Expectation};
use placement::Placement;
use rhapsody_cib::Cib;
use rhapsody_ops::awaited::{Awaited, Wish};
use rhapsody_reports::{Message, messages};
use rhapsody_requests::wait::Wait;
use shortfall::Shortfall;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often the roles are read while a promotion may still come.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The most shortfalls that are explained, because each explanation takes a run of the scheduler.
const EXPLAINED_MAX: usize = 5;

/// The outcome for one resource.
struct Finding {
    /// The message that says where the resource runs.
    location: Message,
    /// The reason why the resource is not in the requested state, if it is not.
    reason: Option<String>,
}

/// The outcome for all resources, in one version of the CIB.
struct Evaluation {
    /// One for each awaited resource, in the same order.
    findings: Vec<Finding>,
    /// How long it is worth waiting for the shortfalls to end by themselves. It is zero if one of them will not.
    grace: Duration,
    running_units: Vec<units::RunningUnit>,
    warnings: Vec<Message>,
}

impl Expectation {
    /// The expectation of a command that turns `old` into `new`.
    pub fn of_command(step: &Step, old: &Cib, new: &Cib) -> Expectation {
        if rhapsody_requests::declaration(&step.command).is_some_and(|command| command.replaces_cib) {
            return Expectation::of_difference(old, new);
        }
        let resources = rhapsody_ops::awaited(&step.command, step.params.clone(), new);
        Expectation { old: old.clone(), resources, are_named: true, restarted: None }
    }

    /// The expectation of a restart. `wish` applies to the members of `id` that ran in `old`, and the other enabled
    /// ones must run now.
    pub fn of_restart(id: &str, wish: Wish, old: &Cib) -> Expectation {
        let before = Placement::new(old);
        let awaited = |resource: String| {
            let wish = match before.active(&resource, Roles::Any).is_empty() {
                false => wish.clone(),
                true if before.should_run(&resource) => Wish::Running,
                true => return None,
            };
            Some(Awaited { resource, wish })
        };
        let resources = before.primitives(id).into_iter().filter_map(awaited).collect();
        Expectation { old: old.clone(), resources, are_named: true, restarted: Some(id.to_owned()) }
    }

    /// Waits for an idle cluster and reports where the resources are. Fails if one is not in its requested state.
    pub async fn wait(self, ctx: &Ctx, wait: Wait) -> Done {
        if wait == Wait::No {
            return Ok(());
        }
        let deadline = Instant::now() + wait::at_most(wait);
        wait::idle(ctx, wait).await?;
        self.report(ctx, deadline).await
    }

    /// Like [`Expectation::wait`], for a caller that has already waited for an idle cluster.
    pub async fn report(self, ctx: &Ctx, deadline: Instant) -> Done {
        let are_named = self.are_named;
        let mut done = Ok(());
        for Finding { location, reason } in self.findings(ctx, deadline).await? {
            match reason {
                Some(reason) => done = Err(ctx.stop(messages::with_reason(location, &reason))),
                None if are_named => ctx.info(location),
                None => {}
            }
        }
        done
    }

    /// Returns the first reason for a failure, for a command that has already waited and has its own message.
    pub async fn first_failure(self, ctx: &Ctx, wait: Wait) -> Done<Option<String>> {
        let findings = self.findings(ctx, Instant::now() + wait::at_most(wait)).await?;
        Ok(findings.into_iter().find_map(|finding| finding.reason))
    }

    /// Evaluates the resources. It waits for a missing promotion, because an agent may set its promotion score only in
    /// a later monitor.
    async fn findings(self, ctx: &Ctx, deadline: Instant) -> Done<Vec<Finding>> {
        if self.resources.is_empty() {
            return Ok(Vec::new());
        }
        let idle_since = Instant::now();
        let shared = Arc::new(self);
        loop {
            let (expectation, cib) = (shared.clone(), current(ctx).await?);
            let Evaluation { mut findings, grace, running_units, warnings } =
                simulate(ctx, move || Ok(expectation.evaluate(&cib))).await?;
            if Instant::now() + POLL_INTERVAL > deadline.min(idle_since + grace) {
                warnings.into_iter().for_each(|warning| ctx.warning(warning));
                units::watch(ctx, running_units, &mut findings).await;
                return Ok(findings);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Compares the CIB with the expectation. This may run the scheduler.
    fn evaluate(&self, cib: &Cib) -> Evaluation {
        let (before, after) = (Placement::new(&self.old), Placement::new(cib));
        let mut findings = Vec::new();
        let mut graces = Vec::new();
        for awaited in &self.resources {
            let resource = &awaited.resource;
            let Some(shortfall) = Shortfall::find(awaited, &before, &after) else {
                findings.push(Finding { location: after.location(resource), reason: None });
                continue;
            };
            graces.push(shortfall.grace(&after));
            // An error must not report a group as running when it is about a member that is not.
            let subject = match &shortfall {
                Shortfall::Stopped(member) if after.runs(resource) => member,
                _ => resource,
            };
            let may_schedule = graces.len() <= EXPLAINED_MAX;
            let reason = explanation::reason(&after, &shortfall, resource, may_schedule);
            findings.push(Finding { location: after.location(subject), reason: Some(reason) });
        }
        let to_run = self
            .resources
            .iter()
            .filter(|awaited| matches!(awaited.wish, Wish::Running | Wish::Moved { .. }));
        let warnings = match &self.restarted {
            Some(id) => after.idle_parts(id),
            None => to_run.flat_map(|awaited| after.idle_parts(&awaited.resource)).collect(),
        };
        Evaluation {
            findings,
            warnings,
            grace: graces.into_iter().min().unwrap_or_default(),
            running_units: units::running(&self.resources, cib),
        }
    }
}

/// The failures that may keep a resource stopped, with the command that clears them.
pub fn recorded_failures(cib: &Cib, id: &str) -> Option<String> {
    explanation::recorded_failures(&Placement::new(cib), id)
}

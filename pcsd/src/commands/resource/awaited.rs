//! Decides whether a change has taken effect, and if not, why. Every wait, move and restart uses it.

mod placement;
#[cfg(test)]
mod tests;
mod units;

use super::Step;
use crate::commands::cib::current;
use crate::commands::{Ctx, Done, Stop, wait};
use placement::{Nodes, Placement};
use rhapsody_api::{Message, Report, messages};
use rhapsody_cib::Cib;
use rhapsody_ops::awaited::{Awaited, Wish};
use rhapsody_ops::resource::tree;
use rhapsody_rest::wait::Wait;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// How often the roles are read while a promotion may still come.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The most shortfalls that are explained, because each explanation takes a run of the scheduler.
const EXPLAINED_MAX: usize = 5;

/// The state that a change requests for some resources.
pub struct Expectation {
    /// The CIB before the change.
    old: Cib,
    resources: Vec<Awaited>,
    /// True if the command names the resources. Their location is then reported on success too.
    are_named: bool,
}

/// How a resource differs from the requested state.
#[derive(Debug, PartialEq, Eq)]
enum Shortfall {
    /// This primitive does not run, or not on a node where it should.
    Stopped(String),
    /// This primitive is still active where it should not be.
    Active(String),
    /// No instance of this primitive is promoted, or the wrong one is.
    Unpromoted(String),
}

/// The outcome for one resource.
struct Finding {
    /// The message that says where the resource runs.
    location: Message,
    /// The reason why the resource is not in the requested state, if it is not.
    reason: Option<String>,
}

impl Expectation {
    /// Expects only an idle cluster.
    pub fn nothing() -> Expectation {
        Expectation { old: Cib::empty(), resources: Vec::new(), are_named: false }
    }

    /// The expectation of a command that turns `old` into `new`.
    pub fn of_command(step: &Step, old: &Cib, new: &Cib) -> Expectation {
        if rhapsody_rest::declaration(&step.command).is_some_and(|command| command.replaces_cib) {
            return Expectation::of_difference(old, new);
        }
        let resources = rhapsody_ops::awaited(&step.command, step.params.clone(), new);
        Expectation { old: old.clone(), resources, are_named: true }
    }

    pub fn of_resource(id: &str, wish: Wish, old: &Cib) -> Expectation {
        Expectation {
            old: old.clone(),
            resources: vec![Awaited { resource: id.to_owned(), wish }],
            are_named: true,
        }
    }

    /// The expectation of a restart. It covers only the members of `id` that ran in `old`.
    pub fn of_restart(id: &str, wish: Wish, old: &Cib) -> Expectation {
        let before = Placement::new(old);
        let running = before.primitives(id).into_iter().filter(|id| !before.active(id, false).is_empty());
        let resources = running.map(|resource| Awaited { resource, wish: wish.clone() }).collect();
        Expectation { old: old.clone(), resources, are_named: true }
    }

    /// The expectation for the resources that `new` adds or changes.
    pub fn of_difference(old: &Cib, new: &Cib) -> Expectation {
        let definitions = |cib: &Cib| -> Vec<(String, String)> {
            let all = cib.resources().into_iter().flat_map(|section| cib.children(section));
            all.map(|resource| (tree::id(cib, resource), cib.compact(resource))).collect()
        };
        let before: HashMap<String, String> = definitions(old).into_iter().collect();
        let changed = definitions(new).into_iter().filter(|(id, text)| before.get(id) != Some(text));
        let resources = changed.map(|(resource, _)| Awaited { resource, wish: Wish::Any }).collect();
        Expectation { old: old.clone(), resources, are_named: false }
    }

    /// The expectation of a file that describes the whole configuration. A failure of an unchanged resource counts too.
    pub fn of_configuration(old: &Cib, new: &Cib) -> Expectation {
        let all = new.resources().into_iter().flat_map(|section| new.children(section));
        let resources = all.map(|resource| Awaited { resource: tree::id(new, resource), wish: Wish::Any });
        Expectation { old: old.clone(), resources: resources.collect(), are_named: false }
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
        let (are_named, mut done) = (self.are_named, Ok(()));
        for Finding { location, reason } in self.findings(ctx, deadline).await? {
            match reason {
                Some(reason) => done = Err(ctx.stop(messages::with_reason(location, &reason))),
                None if are_named => ctx.report(Report::info(location)),
                None => {}
            }
        }
        done
    }

    /// Returns the first reason for a failure, for a command that has already waited and has its own message.
    pub async fn unmet(self, ctx: &Ctx, wait: Wait) -> Done<Option<String>> {
        let findings = self.findings(ctx, Instant::now() + wait::at_most(wait)).await?;
        Ok(findings.into_iter().find_map(|finding| finding.reason))
    }

    /// Evaluates the resources. It waits for a missing promotion, because an agent may set its promotion score only in
    /// a later monitor.
    async fn findings(mut self, ctx: &Ctx, deadline: Instant) -> Result<Vec<Finding>, Stop> {
        if self.resources.is_empty() {
            return Ok(Vec::new());
        }
        let idle_since = Instant::now();
        loop {
            let cib = current(ctx).await?;
            let (mut findings, grace, running);
            let evaluate = move || Ok((self.evaluate(&cib), units::running(&self.resources, &cib), self));
            ((findings, grace), running, self) = super::simulate(ctx, evaluate).await?;
            if Instant::now() + POLL_INTERVAL > deadline.min(idle_since + grace) {
                units::watch(ctx, running, &mut findings).await;
                return Ok(findings);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The findings, and how long the cluster may need to correct all of them by itself.
    fn evaluate(&self, cib: &Cib) -> (Vec<Finding>, Duration) {
        let (before, after) = (Placement::new(&self.old), Placement::new(cib));
        let mut graces = Vec::new();
        let finding = |awaited: &Awaited| {
            let shortfall = shortfall(awaited, &before, &after);
            // An error must not report a group as running when it is about a member that is not.
            let subject = match &shortfall {
                Some(Shortfall::Stopped(member)) if after.runs(&awaited.resource) => member,
                _ => &awaited.resource,
            };
            let location = after.message(subject);
            let reason = shortfall.map(|shortfall| {
                graces.push(match &shortfall {
                    Shortfall::Unpromoted(id) if !after.has_failed(id) => after.promotion_time(id),
                    _ => Duration::ZERO,
                });
                after.reason(&shortfall, &awaited.resource, graces.len() <= EXPLAINED_MAX)
            });
            Finding { location, reason }
        };
        let findings = self.resources.iter().map(finding).collect();
        (findings, graces.into_iter().min().unwrap_or_default())
    }
}

/// Returns how the first primitive of the resource that misses the requested state differs from it.
fn shortfall(awaited: &Awaited, before: &Placement, after: &Placement) -> Option<Shortfall> {
    after.primitives(&awaited.resource).into_iter().find_map(|id| match &awaited.wish {
        Wish::Stopped => (!after.active(&id, false).is_empty()).then_some(Shortfall::Active(id)),
        // A disabled member may stay stopped, unless nothing that was requested runs.
        Wish::Running if after.is_disabled(&id) && after.runs(&awaited.resource) => None,
        Wish::Running => not_running(id, after, true),
        Wish::Any => after_update(id, before, after),
        Wish::Moved { to, promoted } => {
            let previous = before.active(&id, *promoted);
            after_move(id, after, *promoted, &previous, |nodes| {
                to.as_ref().map_or(*nodes != previous, |to| nodes.contains(to))
            })
        }
        Wish::Banned { from, promoted } => {
            let previous = before.active(&id, *promoted);
            let has_left =
                |nodes: &Nodes| from.as_ref().map_or(*nodes != previous, |from| !nodes.contains(from));
            after_move(id, after, *promoted, &previous, has_left)
        }
    })
}

fn not_running(id: String, after: &Placement, needs_promotion: bool) -> Option<Shortfall> {
    if after.healthy(&id, false).is_empty() || after.lacks_failed_instance(&id) {
        return Some(Shortfall::Stopped(id));
    }
    let lacks_promotion = needs_promotion && after.is_promotable(&id) && after.healthy(&id, true).is_empty();
    lacks_promotion.then_some(Shortfall::Unpromoted(id))
}

/// The shortfall after an update. A resource that stays stopped for a reason other than a failure, such as a ticket,
/// does not count.
fn after_update(id: String, before: &Placement, after: &Placement) -> Option<Shortfall> {
    let is_new = !before.exists(&id);
    if after.is_disabled(&id) {
        let must_stop = !before.is_disabled(&id) && after.is_managed(&id);
        return (must_stop && !after.active(&id, false).is_empty()).then_some(Shortfall::Active(id));
    }
    if !is_new && !after.is_managed(&id) {
        return None;
    }
    let must_run = is_new || before.is_disabled(&id) || after.has_failed(&id);
    let must_be_promoted = must_run || !before.is_promotable(&id) || !before.healthy(&id, true).is_empty();
    (must_run || before.runs(&id)).then(|| not_running(id, after, must_be_promoted))?
}

/// The shortfall after a move. A resource that did not run before has none.
fn after_move(
    id: String,
    after: &Placement,
    promoted: bool,
    previous: &Nodes,
    has_moved: impl Fn(&Nodes) -> bool,
) -> Option<Shortfall> {
    let nodes = after.healthy(&id, promoted);
    if previous.is_empty()
        || (!nodes.is_empty() && has_moved(&nodes) && has_moved(&after.active(&id, promoted)))
    {
        return None;
    }
    Some(match promoted {
        true => Shortfall::Unpromoted(id),
        false if nodes.is_empty() || after.has_failed(&id) => Shortfall::Stopped(id),
        false => Shortfall::Active(id),
    })
}

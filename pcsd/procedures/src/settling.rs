//! Decides when the cluster has done a command's work. Beside a service in a crash loop it is never idle, so the
//! scheduler is asked which services still have actions.

use crate::view::View;
use crate::{Ctx, Done};
use rhapsody_cib::ties::{self, Tie, Ties};
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::{Cluster, Options, schedule};
use rhapsody_transition::{Action, ActionId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// A failure within this many seconds is recent.
const RECENT_S: i64 = 10 * 60;
/// A service is in a crash loop once it has failed this often during a wait. A recent failure before it counts as one.
const LOOP_FAILURES: i32 = 2;

/// The primitives that a command waits for.
#[derive(Clone)]
pub enum Awaited {
    /// These, and those that depend on them.
    Only(BTreeSet<String>),
    /// Those that run on this node, or have an action there.
    On(String),
    AllBut(BTreeSet<String>),
}

/// One wait.
#[derive(Clone)]
pub struct Settling {
    awaited: Awaited,
    /// The fail count from which each primitive's failures during the wait are counted; `None` before the first look.
    earlier_failures: Option<BTreeMap<String, i32>>,
    /// The primitives in a crash loop, and those that start after them. They are no longer awaited.
    pub looping: BTreeSet<String>,
}

/// The work that one view shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    Awaited,
    OnlyOthers,
    /// The cluster may still be busy with notifications, which the CIB does not show.
    None,
}

impl Settling {
    pub fn new(awaited: Awaited) -> Settling {
        Settling { awaited, earlier_failures: None, looping: BTreeSet::new() }
    }

    /// Whether the awaited work is done in this view. It waits up to `timeout` for an idle cluster.
    pub(crate) async fn is_over(&mut self, ctx: &Ctx, view: &Arc<View>, timeout: Duration) -> Done<bool> {
        let is_idle = ctx.await_idle(timeout).await;
        if is_idle && view.is_current(ctx).await {
            return Ok(true);
        }
        Ok(match self.look(ctx, view).await? {
            Work::Awaited => false,
            Work::OnlyOthers => true,
            Work::None => is_idle,
        })
    }

    /// Runs [`examine`](Self::examine) on a blocking thread.
    pub async fn look(&mut self, ctx: &Ctx, view: &Arc<View>) -> Done<Work> {
        let (mut settling, view) = (self.clone(), view.clone());
        let work;
        (work, *self) = ctx.compute(move || (settling.examine(&view), settling)).await?;
        Ok(work)
    }

    pub(crate) fn examine(&mut self, view: &View) -> Work {
        let actions =
            schedule(&view.cib, &Options { now: view.now, ..Options::default() }).transition.actions;
        // A start that is running or done has left the graph, so only the configuration still shows its followers.
        if let (Awaited::Only(ids), None) = (&mut self.awaited, &self.earlier_failures) {
            add_dependents(&view.cib, ids);
        }
        self.note_failures(view);
        self.looping = with_followers(&actions, &self.looping);
        if let Awaited::Only(ids) = &mut self.awaited {
            *ids = with_followers(&actions, ids);
        }
        let Cluster { config, observed, .. } = &view.cluster;
        let planned = actions.iter().filter_map(|it| Some((primitive_of(it)?, it.node.as_deref()?)));
        let pending = config.units().filter_map(|primitive| {
            Some((config[primitive].name.as_str(), config[observed[primitive].pending?.node].name.as_str()))
        });
        let work: BTreeSet<(&str, &str)> = planned.chain(pending).collect();
        let is_awaited = |(id, at): &(&str, &str)| match &self.awaited {
            _ if self.looping.contains(*id) => false,
            Awaited::Only(ids) => ids.contains(*id),
            Awaited::On(node) => at == node || view.is_active_on(id, node),
            Awaited::AllBut(ids) => !ids.contains(*id),
        };
        if work.iter().any(is_awaited) {
            Work::Awaited
        } else if work.is_empty() {
            Work::None
        } else {
            Work::OnlyOthers
        }
    }

    fn note_failures(&mut self, view: &View) {
        let counts = repeatable_failures(view);
        let earlier = self.earlier_failures.get_or_insert_with(|| {
            let recent = recently_failed(view);
            counts.iter().map(|(id, count)| (id.clone(), count - i32::from(recent.contains(id)))).collect()
        });
        let has_risen = |(id, count): &(String, i32)| count - earlier.get(id).unwrap_or(&0) >= LOOP_FAILURES;
        self.looping.extend(counts.into_iter().filter(has_risen).map(|(id, _)| id));
    }
}

/// The primitives that have failed recently, on any node.
pub(crate) fn recently_failed(view: &View) -> BTreeSet<String> {
    view.failures()
        .into_iter()
        .filter(|failure| failure.time + RECENT_S >= view.now)
        .map(|it| it.id)
        .collect()
}

/// The highest fail count of each primitive on one node. After a fatal failure, the next node gets its try.
fn repeatable_failures(view: &View) -> BTreeMap<String, i32> {
    let mut counts = BTreeMap::new();
    for failure in view.failures() {
        let count = view.fail_count(&failure.id, &failure.node);
        if count < Score::INFINITY.0 {
            let highest = counts.entry(failure.id).or_default();
            *highest = count.max(*highest);
        }
    }
    counts
}

fn add_dependents(cib: &Cib, ids: &mut BTreeSet<String>) {
    let (ties, id_of) =
        (Ties::new(cib, Tie::Loose), |primitive| cib.attr(primitive, "id").unwrap_or_default());
    let own = Vec::from_iter(ties::primitives(cib).filter(|primitive| ids.contains(id_of(*primitive))));
    for primitive in own {
        ids.extend(
            ties.dependents((primitive, false), |_| true).into_iter().map(|(it, _)| id_of(it).to_owned()),
        );
    }
}

fn primitive_of(action: &Action) -> Option<&str> {
    action.resource.as_ref()?.id.split(':').next()
}

/// These primitives, and those with a start or a promotion that follows one of theirs.
fn with_followers(actions: &[Action], ids: &BTreeSet<String>) -> BTreeSet<String> {
    let activates = |action: &&Action| matches!(action.task.as_str(), "start" | "promote");
    let mut followers = BTreeMap::<ActionId, Vec<&Action>>::new();
    for action in actions.iter().filter(|_| !ids.is_empty()) {
        action.inputs.iter().for_each(|input| followers.entry(*input).or_default().push(action));
    }
    let is_own = |action: &&Action| primitive_of(action).is_some_and(|id| ids.contains(id));
    let (mut found, mut open) =
        (ids.clone(), Vec::from_iter(actions.iter().filter(activates).filter(is_own)));
    while let Some(action) = open.pop() {
        found.extend(Some(action).filter(activates).and_then(primitive_of).map(str::to_owned));
        open.extend(followers.remove(&action.id).unwrap_or_default());
    }
    found
}

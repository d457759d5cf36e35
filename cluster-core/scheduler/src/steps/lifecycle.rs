//! The demotes, stops, start and promote of one primitive, or its migration.

use super::drift::{Finding, Remedy};
use super::{Fencing, Need, Obstacle, Step, Task, Verb};
use crate::config::{MultipleActive, NoQuorum, NodeIdx, OnFail, ResourceIdx, Role};
use crate::plan::PlanContext;

/// How a primitive gets from where it is to where it is placed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Route {
    /// It is not managed.
    Untouched,
    /// It is where it belongs; at most its role changes.
    Stay,
    /// Stop wherever it is active, then start if it is placed.
    Restart,
    /// A restart that is needed only because the parameters have changed.
    Redefine,
    /// `multiple-active=stop_unexpected`: stop everywhere but where it belongs.
    Prune,
    Migrate {
        source: NodeIdx,
    },
    /// The source has done its half.
    FinishMigration,
}

fn route(ctx: PlanContext, primitive: ResourceIdx, findings: &[Finding]) -> Route {
    let (resource, state) = (&ctx.config[primitive], &ctx.observed[primitive]);
    if !state.managed {
        return Route::Untouched;
    }
    let Some(target) = ctx.target(primitive) else { return Route::Restart };
    let has_remedy = |remedy| findings.iter().any(|finding| finding.remedy == remedy);
    let redefined = has_remedy(Remedy::Restart);
    let can_migrate = resource.allow_migrate
        && !state.failed
        && !state.must_stop
        && !state.migration_failed
        && state.dangling.is_empty()
        && !state.is_starting()
        && state.role != Role::Promoted
        && state.active.iter().all(|&node| ctx.is_up(node));
    if let Some(migration) = state.migration {
        let can_finish = can_migrate && migration.target == target && state.active.len() == 2;
        return if can_finish { Route::FinishMigration } else { Route::Restart };
    }
    // A copy on a lost node does not count for a primitive that may start without fencing.
    let copies = state.active.iter().filter(|&&node| resource.needs_fencing() || ctx.is_up(node)).count();
    let is_on_target = state.active.contains(&target);
    match state.active[..] {
        [source] if !is_on_target && can_migrate && !(redefined && ctx.input.live) => {
            Route::Migrate { source }
        }
        _ if copies > 1 && is_on_target && resource.multiple_active == MultipleActive::StopUnexpected => {
            Route::Prune
        }
        _ if state.must_stop => Route::Restart,
        _ if redefined => Route::Redefine,
        _ if copies > 1 || !is_on_target || has_remedy(Remedy::Replace) => Route::Restart,
        _ => Route::Stay,
    }
}

pub(super) fn steps(
    ctx: PlanContext,
    primitive: ResourceIdx,
    findings: &[Finding],
    fencings: &[Option<Fencing>],
) -> Vec<Step> {
    let (state, placed) = (&ctx.observed[primitive], &ctx.placement[primitive]);
    let route = route(ctx, primitive, findings);
    let (stop, start) = match route {
        Route::Untouched => (Need::Never, Need::Never),
        Route::Stay if state.is_starting() => (Need::Optional, Need::Seamless),
        Route::Stay => (Need::Optional, Need::Optional),
        Route::Restart if placed.node.is_none() => (Need::Required, Need::Optional),
        Route::Restart | Route::Prune => (Need::Required, Need::Required),
        Route::Redefine => (Need::Redefined, Need::Redefined),
        Route::Migrate { .. } | Route::FinishMigration => (Need::Seamless, Need::Seamless),
    };
    let (was_promoted, promoted) = (state.role == Role::Promoted, placed.role == Role::Promoted);
    let role_changes = was_promoted != promoted || (was_promoted && state.on_fail == Some(OnFail::Demote));
    let role_change = match route {
        Route::Untouched => Need::Never,
        Route::Prune => Need::required_if(role_changes),
        _ => Need::required_if(role_changes || stop.is_required()),
    };

    let step_down = |verb, node: NodeIdx, need: Need| {
        let implied = fencings[node.index()].is_some();
        let obstacle = if state.blocked {
            Some(Obstacle::Frozen)
        } else if !implied && !can_act_on(ctx, node) && need != Need::Never {
            Some(Obstacle::Unreachable)
        } else {
            None
        };
        Step { implied, obstacle, ..Step::of(primitive, Task::Change(verb), Some(node), need) }
    };
    let step_up = |verb, is_wanted: bool, need| {
        let obstacle = if !is_wanted {
            Some(Obstacle::Unwanted)
        } else if state.blocked && (state.failed || !state.frozen) {
            // A primitive that a lost ticket has frozen still satisfies the orders of its dependents.
            Some(Obstacle::Frozen)
        } else {
            quorum_obstacle(ctx, primitive)
        };
        let implied = route == Route::Prune && verb == Verb::Start;
        Step { implied, obstacle, ..Step::of(primitive, Task::Change(verb), placed.node, need) }
    };
    let is_vacated = |&node: &NodeIdx| match route {
        Route::Prune | Route::FinishMigration => Some(node) != placed.node,
        _ => true,
    };

    let mut steps = Vec::new();
    for node in state.active.iter().copied().filter(|_| was_promoted) {
        if route != Route::Prune || !is_vacated(&node) {
            steps.push(step_down(Verb::Demote, node, role_change));
        } else {
            steps.push(step_down(Verb::Demote, node, Need::Required));
        }
    }
    steps.extend(
        state.active.iter().copied().filter(is_vacated).map(|node| step_down(Verb::Stop, node, stop)),
    );
    let leftover = if state.managed { Need::Seamless } else { Need::Never };
    steps.extend(
        state
            .dangling
            .iter()
            .filter(|node| !state.active.contains(node))
            .map(|&node| step_down(Verb::Stop, node, leftover)),
    );
    if let Route::Migrate { source } = route {
        steps.push(Step::of(primitive, Task::MigrateTo, Some(source), Need::Required));
    }
    if matches!(route, Route::Migrate { .. } | Route::FinishMigration) {
        steps.push(Step::of(primitive, Task::MigrateFrom, placed.node, Need::Required));
    }
    steps.push(step_up(Verb::Start, placed.node.is_some(), start));
    if promoted {
        steps.push(step_up(Verb::Promote, true, role_change));
    } else if ctx.config.is_promotable(primitive) {
        steps.push(step_up(Verb::Promote, false, Need::Optional));
    }
    steps
}

/// A remote node that is offline may be reached later in the transition; its connection's start decides.
pub(super) fn can_act_on(ctx: PlanContext, node: NodeIdx) -> bool {
    let state = &ctx.observed[node];
    let host_is_lost =
        |container: ResourceIdx| ctx.observed[container].active.iter().any(|&host| !ctx.is_up(host));
    !ctx.is_unclean(node)
        && !state.pending
        && (state.online || ctx.config[node].is_remote())
        && !ctx.config[node].container.is_some_and(host_is_lost)
}

/// The obstacle, if any, that a lack of quorum puts before the start of a placed primitive (Pacemaker Explained,
/// `no-quorum-policy` and `requires`).
fn quorum_obstacle(ctx: PlanContext, primitive: ResourceIdx) -> Option<Obstacle> {
    let (state, placed) = (&ctx.observed[primitive], &ctx.placement[primitive]);
    if ctx.observed.quorate || !state.managed || !ctx.config[primitive].needs_quorum() {
        return None;
    }
    match ctx.config.settings.no_quorum {
        NoQuorum::Ignore => None,
        NoQuorum::Demote if state.role >= Role::Unpromoted => None,
        NoQuorum::Freeze => {
            (!ctx.is_active(primitive) || placed.role > state.role).then_some(Obstacle::QuorumFreeze)
        }
        NoQuorum::Stop | NoQuorum::Demote | NoQuorum::Fence => Some(Obstacle::NoQuorum),
    }
}

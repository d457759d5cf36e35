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
    /// A live migration.
    Migrate { source: NodeIdx },
    /// A live migration whose `migrate_to` has succeeded already.
    FinishMigration,
}

/// The steps that change the node or role of a primitive, in the order of a restart.
pub(super) fn steps(
    ctx: PlanContext,
    primitive: ResourceIdx,
    findings: &[Finding],
    fencings: &[Option<Fencing>],
) -> Vec<Step> {
    let route = choose_route(ctx, primitive, findings);
    let needs = needs_on_route(ctx, primitive, route);
    let mut lifecycle = Lifecycle { ctx, primitive, route, fencings, steps: Vec::new() };
    lifecycle.add_demotes(needs.role_change);
    lifecycle.add_stops(needs.stop);
    lifecycle.add_migration();
    lifecycle.add_start(needs.start);
    lifecycle.add_promote(needs.role_change);
    lifecycle.steps
}

/// Decides how the primitive gets to its placement. The first case that applies wins: it is unmanaged, it has no
/// node, a migration is half done, it can migrate, it is active on several nodes, it needs a restart, or it stays.
fn choose_route(ctx: PlanContext, primitive: ResourceIdx, findings: &[Finding]) -> Route {
    let (resource, state) = (&ctx.config[primitive], &ctx.observed[primitive]);
    if !state.managed {
        return Route::Untouched;
    }
    let Some(target) = ctx.target(primitive) else { return Route::Restart };
    if let Some(migration) = state.migration {
        // The primitive must be active on the source and the target, and nowhere else.
        let can_finish = can_migrate(ctx, primitive) && migration.target == target && state.active.len() == 2;
        return if can_finish { Route::FinishMigration } else { Route::Restart };
    }
    let has_remedy = |remedy| findings.iter().any(|finding| finding.remedy == remedy);
    let is_redefined = has_remedy(Remedy::Restart);
    // A live migration would keep the old parameters in effect, so a Rhapsody cluster restarts the primitive instead.
    // A simulation migrates it, as Pacemaker does.
    let migrates = can_migrate(ctx, primitive) && !(is_redefined && ctx.input.live);
    if let [source] = state.active[..]
        && source != target
        && migrates
    {
        return Route::Migrate { source };
    }
    // A copy on a lost node does not count for a primitive that may start without fencing.
    let is_multiply_active =
        state.active.iter().filter(|&&node| resource.needs_fencing() || ctx.is_up(node)).count() > 1;
    let is_on_target = state.active.contains(&target);
    if is_multiply_active && is_on_target && resource.multiple_active == MultipleActive::StopUnexpected {
        Route::Prune
    } else if is_redefined && !state.must_stop {
        Route::Redefine
    } else if state.must_stop || is_multiply_active || !is_on_target || has_remedy(Remedy::Replace) {
        Route::Restart
    } else {
        Route::Stay
    }
}

/// Whether a live migration is allowed and safe: the primitive is healthy, fully started and not promoted, has
/// nothing left over from an earlier migration, and all its nodes are up.
fn can_migrate(ctx: PlanContext, primitive: ResourceIdx) -> bool {
    let state = &ctx.observed[primitive];
    ctx.config[primitive].allow_migrate
        && !state.failed
        && !state.must_stop
        && !state.migration_failed
        && state.dangling.is_empty()
        && !state.is_starting()
        && state.role != Role::Promoted
        && state.active.iter().all(|&node| ctx.is_up(node))
}

/// How much each kind of step of a primitive is needed in itself.
struct Needs {
    stop: Need,
    start: Need,
    /// Applies to both the demote and the promote.
    role_change: Need,
}

fn needs_on_route(ctx: PlanContext, primitive: ResourceIdx, route: Route) -> Needs {
    let (state, placed) = (&ctx.observed[primitive], &ctx.placement[primitive]);
    let (stop, start) = match route {
        Route::Untouched => (Need::Never, Need::Never),
        Route::Stay if state.is_starting() => (Need::Optional, Need::Seamless),
        Route::Stay => (Need::Optional, Need::Optional),
        Route::Restart if placed.node.is_none() => (Need::Required, Need::Optional),
        Route::Restart | Route::Prune => (Need::Required, Need::Required),
        Route::Redefine => (Need::Redefined, Need::Redefined),
        Route::Migrate { .. } | Route::FinishMigration => (Need::Seamless, Need::Seamless),
    };
    let (is_promoted, will_be_promoted) = (state.role == Role::Promoted, placed.role == Role::Promoted);
    let role_changes =
        is_promoted != will_be_promoted || (is_promoted && state.on_fail == Some(OnFail::Demote));
    let role_change = match route {
        Route::Untouched => Need::Never,
        // The copy that stays is not stopped, so it need not be demoted for that.
        Route::Prune => Need::required_if(role_changes),
        _ => Need::required_if(role_changes || stop.is_required()),
    };
    Needs { stop, start, role_change }
}

/// Collects the steps of one primitive.
struct Lifecycle<'a> {
    ctx: PlanContext<'a>,
    primitive: ResourceIdx,
    route: Route,
    fencings: &'a [Option<Fencing>],
    steps: Vec<Step>,
}

impl Lifecycle<'_> {
    fn add_demotes(&mut self, need: Need) {
        let ctx = self.ctx;
        let state = &ctx.observed[self.primitive];
        if state.role != Role::Promoted {
            return;
        }
        for &node in &state.active {
            let is_pruned = self.route == Route::Prune && Some(node) != self.target();
            self.add_deactivation(Verb::Demote, node, if is_pruned { Need::Required } else { need });
        }
    }

    fn add_stops(&mut self, need: Need) {
        let ctx = self.ctx;
        let state = &ctx.observed[self.primitive];
        let keeps_copy_on_target = matches!(self.route, Route::Prune | Route::FinishMigration);
        for &node in &state.active {
            if !keeps_copy_on_target || Some(node) != self.target() {
                self.add_deactivation(Verb::Stop, node, need);
            }
        }
        // The stop that an earlier migration has left to do interrupts nothing.
        let dangling_need = if state.managed { Need::Seamless } else { Need::Never };
        for &node in state.dangling.iter().filter(|node| !state.active.contains(node)) {
            self.add_deactivation(Verb::Stop, node, dangling_need);
        }
    }

    fn add_migration(&mut self) {
        let (primitive, target) = (self.primitive, self.target());
        if let Route::Migrate { source } = self.route {
            self.steps.push(Step::for_resource(primitive, Task::MigrateTo, Some(source), Need::Required));
        }
        if matches!(self.route, Route::Migrate { .. } | Route::FinishMigration) {
            self.steps.push(Step::for_resource(primitive, Task::MigrateFrom, target, Need::Required));
        }
    }

    fn add_start(&mut self, need: Need) {
        let obstacle =
            if self.target().is_some() { self.activation_obstacle() } else { Some(Obstacle::Unwanted) };
        // The copy that stays is running already, so no agent is called.
        let implied = self.route == Route::Prune;
        let start = self.change_on_target(Verb::Start, need);
        self.steps.push(Step { implied, obstacle, ..start });
    }

    /// An instance that is not chosen gets a promote too. It is blocked, and so is whatever depends on it.
    fn add_promote(&mut self, need: Need) {
        let promote = if self.ctx.placement[self.primitive].role == Role::Promoted {
            Step { obstacle: self.activation_obstacle(), ..self.change_on_target(Verb::Promote, need) }
        } else if self.ctx.config.is_promotable(self.primitive) {
            Step {
                obstacle: Some(Obstacle::Unwanted),
                ..self.change_on_target(Verb::Promote, Need::Optional)
            }
        } else {
            return;
        };
        self.steps.push(promote);
    }

    /// Adds a stop or a demote. If the node is fenced, the fencing implies the step.
    fn add_deactivation(&mut self, verb: Verb, node: NodeIdx, need: Need) {
        let implied = self.fencings[node.index()].is_some();
        let obstacle = if self.ctx.observed[self.primitive].blocked {
            Some(Obstacle::Frozen)
        } else if !implied && !can_act_on(self.ctx, node) && need != Need::Never {
            Some(Obstacle::Unreachable)
        } else {
            None
        };
        let step = Step::for_resource(self.primitive, Task::Change(verb), Some(node), need);
        self.steps.push(Step { implied, obstacle, ..step });
    }

    fn target(&self) -> Option<NodeIdx> {
        self.ctx.placement[self.primitive].node
    }

    fn change_on_target(&self, verb: Verb, need: Need) -> Step {
        Step::for_resource(self.primitive, Task::Change(verb), self.target(), need)
    }

    /// The obstacle, if any, to a start or promote that placement has chosen.
    fn activation_obstacle(&self) -> Option<Obstacle> {
        let state = &self.ctx.observed[self.primitive];
        // A blocked primitive cannot start. The exception is a healthy one that only a lost ticket has frozen: it
        // keeps running, and an obstacle here would stop the resources that are ordered after it.
        if state.blocked && (state.failed || !state.frozen) {
            return Some(Obstacle::Frozen);
        }
        quorum_obstacle(self.ctx, self.primitive)
    }
}

/// Whether operations can be run on the node. A remote node that is offline counts, because it may be reached later
/// in the transition; the start of its connection decides that.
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

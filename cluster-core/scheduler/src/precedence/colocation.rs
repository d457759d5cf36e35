//! The order and the blocking that mandatory colocations imply (Pacemaker Explained, "Mandatory Placement").

use super::Fact::Blocked;
use super::limits::holds;
use super::order::host;
use super::{AfterProbes, Cause, Kind, Precedence, Precedences};
use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Source};
use crate::plan::PlanContext;
use crate::steps::{StepIdx, Steps, Task, Verb};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    let stated =
        ctx.facts.affinities.iter().filter(|affinity| matches!(affinity.source, Source::Colocation(_)));
    for affinity in stated.filter(|affinity| affinity.is_mandatory()) {
        if affinity.binds() {
            only_with_primary(ctx, steps, affinity, out);
            only_with_promoted(ctx, steps, affinity, out);
        } else {
            never_together(steps, affinity, out);
            block_until_vacated(ctx, steps, affinity, out);
        }
    }
}

/// A primary that is placed may still be unable to start. Then the dependent cannot either.
fn only_with_primary(ctx: PlanContext, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let config = ctx.config;
    // A plain clone has no role that could be blocked.
    if affinity.primary_role.is_some() && config[affinity.primary].as_clone().is_some_and(|c| !c.promotable) {
        return;
    }
    let replicas = config[affinity.primary].as_bundle().map(|bundle| &bundle.replicas);
    let primitives: Vec<ResourceIdx> = match replicas {
        Some(replicas) => replicas.iter().map(|replica| replica.container).collect(),
        None => config.primitives_of(affinity.primary).collect(),
    };
    // If the primary is unplaced, placement has already stopped the dependent, except in a cycle and inside a bundle.
    let in_bundle = config.bundle_of(affinity.dependent).is_some();
    let is_placed =
        |primitive: ResourceIdx| ctx.observed[primitive].managed && ctx.target(primitive).is_some();
    let goes_ahead =
        affinity.dependent_role.is_none() && config.primitives_of(affinity.dependent).any(is_placed);
    if !in_bundle && !goes_ahead && primitives.iter().all(|&primitive| ctx.target(primitive).is_none()) {
        return;
    }
    let with = replicas.and(primitives.first().copied()).unwrap_or(affinity.primary);
    let verb = if affinity.dependent_role == Some(Role::Promoted) { Verb::Promote } else { Verb::Start };
    // A primitive that a lost ticket has frozen counts as unable to start.
    let is_frozen = |primitive: &ResourceIdx| ctx.observed[*primitive].frozen;
    let needed = config[affinity.primary].as_group().map(|_| u32::from(!primitives.iter().any(is_frozen)));
    for rsc in config.subtree(affinity.dependent) {
        let is_leading = config[rsc].instance.is_none()
            && config[rsc].parent.is_none_or(|group| config[group].children[0] == rsc);
        let prevails = if in_bundle { !config.is_promotable(rsc) } else { is_leading };
        for step in steps.begin(rsc, verb) {
            let starts = primitives
                .iter()
                .filter(|primitive| !is_frozen(primitive))
                .filter_map(|&primitive| steps.start(primitive));
            out.add(starts.map(Blocked), needed, Blocked(step), Some(Cause::Colocation { with, prevails }));
        }
    }
}

/// Orders each of two anti-colocated resources to leave the node, or the role, before the other arrives.
fn never_together(steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let sides = [(affinity.dependent, affinity.dependent_role), (affinity.primary, affinity.primary_role)];
    for ((leaver, vacated_role), (arriver, acquired_role)) in [(sides[0], sides[1]), (sides[1], sides[0])] {
        let leaving: &[Verb] = match vacated_role {
            Some(Role::Promoted) => &[Verb::Demote],
            Some(_) => &[Verb::Stop, Verb::Promote],
            None => &[Verb::Stop],
        };
        let coming: &[Verb] = match acquired_role {
            Some(Role::Promoted) => &[Verb::Promote],
            Some(_) => &[Verb::Start, Verb::Demote],
            None => &[Verb::Start],
        };
        for after in coming.iter().flat_map(|&verb| steps.begin(arriver, verb)) {
            let node = steps[after].node;
            let ends = leaving.iter().flat_map(|&verb| steps.end(leaver, verb));
            let meeting =
                ends.filter(|&end| node.is_none() || steps[end].node.is_none() || steps[end].node == node);
            out.link_all(meeting, Kind::Sequence, [after]);
            if leaving.contains(&Verb::Stop) {
                out.after_probes.push(AfterProbes { primitive: leaver, node, after });
            }
        }
    }
}

/// A step of a primitive, with the site at which it is done.
#[derive(Clone, Copy)]
struct Change {
    primitive: ResourceIdx,
    step: StepIdx,
    site: NodeIdx,
}

fn changes(
    ctx: PlanContext,
    steps: &Steps,
    affinity: &Affinity,
    rsc: ResourceIdx,
    verb: Verb,
) -> Vec<Change> {
    let config = ctx.config;
    // The connection to a bundle's container may be anywhere.
    let is_relevant = |&primitive: &ResourceIdx| {
        config[primitive].connects.is_none() || config.bundle_of(primitive).is_none()
    };
    let locate = |primitive, step: StepIdx| {
        let node = steps[step].node?;
        let node = if config[node].reserved_for.is_some() { host(ctx, primitive, verb)? } else { node };
        Some(Change { primitive, step, site: affinity.site(node) })
    };
    let primitives = config.primitives_of(rsc).filter(is_relevant);
    primitives
        .flat_map(|primitive| steps.begin(primitive, verb).filter_map(move |step| locate(primitive, step)))
        .collect()
}

/// The starts, or promotes, that bring a resource into the role where it does not have it yet.
fn arrivals(
    ctx: PlanContext,
    steps: &Steps,
    affinity: &Affinity,
    rsc: ResourceIdx,
    role: Option<Role>,
) -> Vec<Change> {
    let verb = if role == Some(Role::Promoted) { Verb::Promote } else { Verb::Start };
    let mut arriving = changes(ctx, steps, affinity, rsc, verb);
    arriving.retain(|change| {
        role.is_none_or(|role| ctx.placement[change.primitive].role == role)
            && !holds(ctx, change.primitive, verb, steps[change.step].node)
    });
    arriving
}

/// Nothing follows the promoted role to a node on which the promote is blocked.
fn only_with_promoted(ctx: PlanContext, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    if affinity.primary_role != Some(Role::Promoted) {
        return;
    }
    let promotes = arrivals(ctx, steps, affinity, affinity.primary, affinity.primary_role);
    let cause = Cause::Colocation { with: affinity.primary, prevails: false };
    for arrival in arrivals(ctx, steps, affinity, affinity.dependent, affinity.dependent_role) {
        let promotes_at_site = || promotes.iter().filter(|promote| promote.site == arrival.site);
        if promotes_at_site().next().is_some() {
            out.imply_with_cause(
                cause,
                promotes_at_site().map(|promote| Blocked(promote.step)),
                Blocked(arrival.step),
            );
        }
    }
}

/// Blocks the arrival of one anti-colocated resource if the other cannot leave the site or the role.
fn block_until_vacated(ctx: PlanContext, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let sides = [(affinity.dependent, affinity.dependent_role), (affinity.primary, affinity.primary_role)];
    for ((leaver, vacated_role), (arriver, acquired_role)) in [(sides[0], sides[1]), (sides[1], sides[0])] {
        let verb = if vacated_role == Some(Role::Promoted) { Verb::Demote } else { Verb::Stop };
        let mut departures = changes(ctx, steps, affinity, leaver, verb);
        if vacated_role == Some(Role::Unpromoted) {
            departures.retain(|stop| ctx.observed[stop.primitive].role == Role::Unpromoted);
            departures.extend(arrivals(ctx, steps, affinity, leaver, Some(Role::Promoted)));
        }
        for arrival in arrivals(ctx, steps, affinity, arriver, acquired_role) {
            let migration = steps.find(arrival.primitive, Task::MigrateTo);
            for departure in departures.iter().filter(|departure| departure.site == arrival.site) {
                out.imply_by_kind(departure.step, Kind::Enables, arrival.step);
                // The wait is weak, because two resources that swap nodes cannot both wait.
                out.weak_waits.extend(migration.map(|after| Precedence { before: departure.step, after }));
            }
        }
    }
}

//! What mandatory colocations mean for steps (Pacemaker Explained, "Mandatory Placement").

use super::Fact::Blocked;
use super::limits::holds;
use super::order::host;
use super::{AfterProbes, Cause, Kind, Precedence, Precedences};
use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Source};
use crate::plan::Scene;
use crate::steps::{StepIdx, Steps, Task, Verb};

pub(super) fn lower(scene: Scene, steps: &Steps, out: &mut Precedences) {
    let stated =
        scene.facts.affinities.iter().filter(|affinity| matches!(affinity.source, Source::Colocation(_)));
    for affinity in stated.filter(|affinity| affinity.is_mandatory()) {
        if affinity.binds() {
            only_with_primary(scene, steps, affinity, out);
            only_with_promoted(scene, steps, affinity, out);
        } else {
            never_together(steps, affinity, out);
            not_before_it_has_left(scene, steps, affinity, out);
        }
    }
}

/// A primary that is placed may still be unable to start. Then the dependent cannot either.
fn only_with_primary(scene: Scene, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let config = scene.config;
    // A plain clone has no role that could be blocked.
    if affinity.primary_role.is_some() && config[affinity.primary].as_clone().is_some_and(|c| !c.promotable) {
        return;
    }
    let replicas = config[affinity.primary].as_bundle().map(|bundle| &bundle.replicas);
    let units: Vec<ResourceIdx> = match replicas {
        Some(replicas) => replicas.iter().map(|replica| replica.container).collect(),
        None => config.units_of(affinity.primary).collect(),
    };
    // Placement has seen to that, except in a cycle and for the inside of a bundle, which keeps its nodes.
    let in_bundle = config.bundle_of(affinity.dependent).is_some();
    let is_placed = |unit: ResourceIdx| scene.observed[unit].managed && scene.target(unit).is_some();
    let goes_ahead = affinity.dependent_role.is_none() && config.units_of(affinity.dependent).any(is_placed);
    if !in_bundle && !goes_ahead && units.iter().all(|&unit| scene.target(unit).is_none()) {
        return;
    }
    let with = replicas.and(units.first().copied()).unwrap_or(affinity.primary);
    let verb = if affinity.dependent_role == Some(Role::Promoted) { Verb::Promote } else { Verb::Start };
    // What a lost ticket has frozen counts as unable to start.
    let is_frozen = |unit: &ResourceIdx| scene.observed[*unit].frozen;
    let needed = config[affinity.primary].as_group().map(|_| u32::from(!units.iter().any(is_frozen)));
    for rsc in config.subtree(affinity.dependent) {
        let is_leading = config[rsc].instance.is_none()
            && config[rsc].parent.is_none_or(|group| config[group].children[0] == rsc);
        let prevails = if in_bundle { !config.is_promotable(rsc) } else { is_leading };
        for step in steps.begin(rsc, verb) {
            let starts = units.iter().filter(|unit| !is_frozen(unit)).filter_map(|&unit| steps.start(unit));
            out.add(starts.map(Blocked), needed, Blocked(step), Some(Cause::Colocation { with, prevails }));
        }
    }
}

/// One has left the node, or the role, before the other arrives.
fn never_together(steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let sides = [(affinity.dependent, affinity.dependent_role), (affinity.primary, affinity.primary_role)];
    for ((leaver, left), (comer, taken)) in [(sides[0], sides[1]), (sides[1], sides[0])] {
        let leaving: &[Verb] = match left {
            Some(Role::Promoted) => &[Verb::Demote],
            Some(_) => &[Verb::Stop, Verb::Promote],
            None => &[Verb::Stop],
        };
        let coming: &[Verb] = match taken {
            Some(Role::Promoted) => &[Verb::Promote],
            Some(_) => &[Verb::Start, Verb::Demote],
            None => &[Verb::Start],
        };
        for after in coming.iter().flat_map(|&verb| steps.begin(comer, verb)) {
            let node = steps[after].node;
            let ends = leaving.iter().flat_map(|&verb| steps.end(leaver, verb));
            let meeting =
                ends.filter(|&end| node.is_none() || steps[end].node.is_none() || steps[end].node == node);
            out.link_all(meeting, Kind::Sequence, [after]);
            if leaving.contains(&Verb::Stop) {
                out.after_probes.push(AfterProbes { unit: leaver, node, after });
            }
        }
    }
}

/// A step of a unit, with the site at which it is done.
#[derive(Clone, Copy)]
struct Change {
    unit: ResourceIdx,
    step: StepIdx,
    site: NodeIdx,
}

fn changes(scene: Scene, steps: &Steps, affinity: &Affinity, rsc: ResourceIdx, verb: Verb) -> Vec<Change> {
    let config = scene.config;
    // The connection to a bundle's container may be anywhere.
    let counts = |&unit: &ResourceIdx| config[unit].connects.is_none() || config.bundle_of(unit).is_none();
    let locate = |unit, step: StepIdx| {
        let node = steps[step].node?;
        let node = if config[node].reserved_for.is_some() { host(scene, unit, verb)? } else { node };
        Some(Change { unit, step, site: affinity.site(node) })
    };
    let units = config.units_of(rsc).filter(counts);
    units.flat_map(|unit| steps.begin(unit, verb).filter_map(move |step| locate(unit, step))).collect()
}

/// The starts, or promotes, that bring a resource into the role where it does not have it yet.
fn arrivals(
    scene: Scene,
    steps: &Steps,
    affinity: &Affinity,
    rsc: ResourceIdx,
    role: Option<Role>,
) -> Vec<Change> {
    let verb = if role == Some(Role::Promoted) { Verb::Promote } else { Verb::Start };
    let mut all = changes(scene, steps, affinity, rsc, verb);
    all.retain(|change| {
        role.is_none_or(|role| scene.placement[change.unit].role == role)
            && !holds(scene, change.unit, verb, steps[change.step].node)
    });
    all
}

/// Nothing follows the promoted role to a node on which the promote is blocked.
fn only_with_promoted(scene: Scene, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    if affinity.primary_role != Some(Role::Promoted) {
        return;
    }
    let promotes = arrivals(scene, steps, affinity, affinity.primary, affinity.primary_role);
    let cause = Cause::Colocation { with: affinity.primary, prevails: false };
    for arrival in arrivals(scene, steps, affinity, affinity.dependent, affinity.dependent_role) {
        let there = || promotes.iter().filter(|promote| promote.site == arrival.site);
        if there().next().is_some() {
            out.because(cause, there().map(|promote| Blocked(promote.step)), Blocked(arrival.step));
        }
    }
}

/// If one cannot leave the site, or the role, the other does not arrive.
fn not_before_it_has_left(scene: Scene, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let sides = [(affinity.dependent, affinity.dependent_role), (affinity.primary, affinity.primary_role)];
    for ((leaver, left), (comer, taken)) in [(sides[0], sides[1]), (sides[1], sides[0])] {
        let verb = if left == Some(Role::Promoted) { Verb::Demote } else { Verb::Stop };
        let mut departures = changes(scene, steps, affinity, leaver, verb);
        if left == Some(Role::Unpromoted) {
            departures.retain(|stop| scene.observed[stop.unit].role == Role::Unpromoted);
            departures.extend(arrivals(scene, steps, affinity, leaver, Some(Role::Promoted)));
        }
        for arrival in arrivals(scene, steps, affinity, comer, taken) {
            let migration = steps.find(arrival.unit, Task::MigrateTo);
            for departure in departures.iter().filter(|departure| departure.site == arrival.site) {
                out.couple(departure.step, Kind::Enables, arrival.step);
                // Two that change places cannot both wait.
                out.weak_waits.extend(migration.map(|after| Precedence { before: departure.step, after }));
            }
        }
    }
}

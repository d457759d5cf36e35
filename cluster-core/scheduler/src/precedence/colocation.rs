//! What mandatory colocations mean for steps (Pacemaker Explained, "Mandatory Placement").

use super::Fact::Blocked;
use super::{AfterProbes, Cause, Kind, Precedences};
use crate::config::{ResourceIdx, Role};
use crate::lower::{Affinity, Source};
use crate::plan::Scene;
use crate::steps::{Steps, Verb};

pub(super) fn lower(scene: Scene, steps: &Steps, out: &mut Precedences) {
    let stated =
        scene.facts.affinities.iter().filter(|affinity| matches!(affinity.source, Source::Colocation(_)));
    for affinity in stated.filter(|affinity| affinity.is_mandatory()) {
        if affinity.binds() {
            only_with_primary(scene, steps, affinity, out);
        } else {
            never_together(steps, affinity, out);
        }
    }
}

/// A primary that is placed may still be unable to start. Then the dependent cannot either.
fn only_with_primary(scene: Scene, steps: &Steps, affinity: &Affinity, out: &mut Precedences) {
    let config = scene.config;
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
    let needed = config[affinity.primary].as_group().map(|_| 1);
    for rsc in config.subtree(affinity.dependent) {
        let is_leading = config[rsc].instance.is_none()
            && config[rsc].parent.is_none_or(|group| config[group].children[0] == rsc);
        let prevails = if in_bundle { !config.is_promotable(rsc) } else { is_leading };
        for step in steps.begin(rsc, verb) {
            let starts = units.iter().filter_map(|&unit| steps.start(unit));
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

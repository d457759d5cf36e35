//! What mandatory colocations mean for steps (Pacemaker Explained, "Mandatory Placement").

use super::Fact::Blocked;
use super::{AfterProbes, Cause, Kind, Precedences};
use crate::config::Role;
use crate::lower::{Affinity, Source};
use crate::plan::Scene;
use crate::steps::{Obstacle, StepIdx, Steps, Verb};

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
    let starts: Vec<StepIdx> =
        scene.config.units_of(affinity.primary).filter_map(|unit| steps.start(unit)).collect();
    if starts.iter().all(|&start| steps[start].obstacle == Some(Obstacle::Unwanted)) {
        return;
    }
    let verb = if affinity.dependent_role == Some(Role::Promoted) { Verb::Promote } else { Verb::Start };
    let needed = scene.config[affinity.primary].as_group().map(|_| 1);
    for step in scene.config.subtree(affinity.dependent).flat_map(|rsc| steps.begin(rsc, verb)) {
        let prevails = steps[step].resource.is_some_and(|rsc| {
            let config = scene.config;
            config[rsc].instance.is_none()
                && config[rsc].parent.is_none_or(|group| config[group].children[0] == rsc)
        });
        let cause = Cause::Colocation { with: affinity.primary, prevails };
        out.add(starts.iter().copied().map(Blocked), needed, Blocked(step), Some(cause));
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

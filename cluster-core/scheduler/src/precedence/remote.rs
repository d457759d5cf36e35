//! What is done on a remote or guest node needs its connection (Pacemaker Remote).

use super::{Kind, Precedences};
use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::Scene;
use crate::steps::{Reach, StepIdx, Steps, Task, Verb, may_probe};

pub(super) fn lower(scene: Scene, steps: &Steps, out: &mut Precedences) {
    if !scene.config.nodes.iter().any(|node| node.is_remote()) {
        return;
    }
    for node in scene.config.node_indices() {
        instead_of_probes(scene, steps, node, out);
    }
    for (at, step) in steps.iter() {
        let Some((unit, node)) = step.resource.zip(step.node) else { continue };
        let Some(connection) = scene.config[node].connection else { continue };
        match (step.task, scene.config[node].container) {
            (Task::ClearFailures | Task::ClearHistory, _) => {}
            (_, Some(container)) => in_guest(scene, steps, at, (connection, container), out),
            (_, None) => on_remote(scene, steps, at, connection, out),
        }
        if step.task == Task::Change(Verb::Start) {
            moves_there(scene, steps, unit, node, connection, out);
        }
    }
}

/// A guest that goes down, or may not be up, is not probed. What may be in it starts elsewhere only once
/// its container has stopped, or has been looked for.
fn instead_of_probes(scene: Scene, steps: &Steps, node: NodeIdx, out: &mut Precedences) {
    let Some(container) = scene.config[node].container else { return };
    let is_unseen = scene.config.node_indices().all(|host| !scene.observed[container].is_known_on(host));
    let probes =
        steps.doing(container, Task::Probe).filter(|_| is_unseen && scene.target(container).is_some());
    let tells = steps.stops(container).filter(|&stop| steps[stop].need.is_required()).chain(probes);
    if tells.clone().next().is_none() {
        return;
    }
    let is_unknown = |unit| {
        may_probe(scene, unit, node)
            && !scene.is_known_on(unit, node)
            && scene.config.bundle_of(unit).is_none()
    };
    let is_probed_there = |top| {
        let mut probes = scene.config.units_of(top).flat_map(|unit| steps.doing(unit, Task::Probe));
        probes.any(|probe| steps[probe].node == Some(node))
    };
    for &top in scene.config.top.iter().filter(|&&top| top != scene.config.outermost(container)) {
        let goes_there = scene.config[top].as_clone().is_none() && scene.target(top) == Some(node);
        if !goes_there && scene.config.units_of(top).any(is_unknown) && !is_probed_there(top) {
            out.link_all(tells.clone(), Kind::Sequence, steps.begin(top, Verb::Start));
        }
    }
}

fn in_guest(
    scene: Scene,
    steps: &Steps,
    at: StepIdx,
    (connection, container): (ResourceIdx, ResourceIdx),
    out: &mut Precedences,
) {
    let step = &steps[at];
    match step.task {
        Task::Change(Verb::Start | Verb::Promote) => {
            // A connection that is not placed is the nearer reason.
            let kind = if scene.target(connection).is_some() { Kind::Mandatory } else { Kind::Sequence };
            out.link_all(steps.start(container), kind, [at]);
            out.link_all(steps.start(connection), Kind::Enables, [at]);
        }
        Task::Change(Verb::Stop | Verb::Demote) if step.implied || scene.observed[container].failed => {}
        Task::Change(verb) => before_disconnect(steps, at, verb, connection, out),
        Task::Monitor(_) => out.link_all(steps.start(connection), Kind::Mandatory, [at]),
        Task::Cancel(_) => out.link_all(steps.start(connection), Kind::Sequence, [at]),
        _ => out.link_all(steps.start(connection), Kind::Enables, [at]),
    }
}

fn on_remote(scene: Scene, steps: &Steps, at: StepIdx, connection: ResourceIdx, out: &mut Precedences) {
    let connect = steps.start(connection);
    match (steps[at].task, Reach::of(scene, connection)) {
        (Task::Change(Verb::Start | Verb::Promote), _) => out.link_all(connect, Kind::Enables, [at]),
        (Task::Change(_), Reach::Never) => {}
        (Task::Change(_), Reach::Later) if !steps[at].implied => out.link_all(connect, Kind::Enables, [at]),
        (Task::Change(Verb::Stop), _) => before_disconnect(steps, at, Verb::Stop, connection, out),
        (Task::Change(Verb::Demote), _) => {}
        (Task::Monitor(_), _) => out.link_all(connect, Kind::Mandatory, [at]),
        _ if scene.target(connection).is_none() && scene.is_active(connection) => {
            out.link_all([at], Kind::Sequence, steps.stops(connection));
        }
        _ => out.link_all(connect, Kind::Enables, [at]),
    }
}

fn before_disconnect(steps: &Steps, at: StepIdx, verb: Verb, connection: ResourceIdx, out: &mut Precedences) {
    out.link_all([at], Kind::Sequence, steps.stops(connection));
    if let Some(unit) = steps[at].resource.filter(|_| verb == Verb::Stop) {
        out.after_probes_of(unit, steps.stops(connection));
    }
}

/// A unit stays where it is until the node that it moves to is known to be reachable.
fn moves_there(
    scene: Scene,
    steps: &Steps,
    unit: ResourceIdx,
    node: NodeIdx,
    connection: ResourceIdx,
    out: &mut Precedences,
) {
    if !scene.observed[unit].active.contains(&node) {
        out.link_all(steps.start(connection), Kind::Sequence, steps.stops(unit));
    }
}

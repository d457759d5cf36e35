//! The order that fencing, unfencing, shutdown and the capacity of nodes ask for.

use super::{Kind, Precedence, Precedences};
use crate::config::{NodeIdx, Requires, ResourceIdx};
use crate::observe::ChoreKind;
use crate::plan::Scene;
use crate::steps::{Need, Step, StepIdx, Steps, Task, Verb, needs_unfencing};

pub(super) fn lower(scene: Scene, steps: &Steps, out: &mut Precedences) {
    let with =
        |task| scene.config.node_indices().filter_map(move |node| Some((node, steps.of_node(node, task)?)));
    let fences: Vec<(NodeIdx, StepIdx)> = with(Task::Fence).collect();
    for &(node, fence) in &fences {
        after_fencing(scene, steps, node, fence, out);
    }
    migrations_await_capacity(scene, steps, out);
    among_nodes(scene, steps, &fences, &with(Task::Shutdown).collect::<Vec<_>>(), out);
    if [Task::Unfence, Task::Shutdown, Task::Vacated].into_iter().any(|task| with(task).next().is_some()) {
        for (at, step) in steps.iter() {
            if let Some((unit, node)) = step.resource.zip(step.node) {
                on_node(scene, steps, at, unit, node, out);
            }
        }
    }
}

/// Two units that change places cannot both wait for the other to leave: the one placed last goes ahead.
fn migrations_await_capacity(scene: Scene, steps: &Steps, out: &mut Precedences) {
    let units = scene.placement.order.iter().rev().copied();
    for unit in units.filter(|unit| steps.takes_capacity[unit.index()]) {
        let vacated = scene.target(unit).and_then(|node| steps.of_node(node, Task::Vacated));
        let waits = vacated.zip(steps.find(unit, Task::MigrateTo));
        out.weak_waits.extend(waits.map(|(before, after)| Precedence { before, after }));
    }
}

/// Pacemaker Explained, "Resource Meta-Attributes": `requires`.
fn after_fencing(scene: Scene, steps: &Steps, node: NodeIdx, fence: StepIdx, out: &mut Precedences) {
    let config = scene.config;
    for unit in config.units().filter(|&unit| scene.observed[unit].managed) {
        let (resource, state) = (&config[unit], &scene.observed[unit]);
        // Even what needs no fencing must not start while it may be active on the node unnoticed.
        let is_instance = resource.parent.is_some_and(|parent| config[parent].as_clone().is_some());
        let is_known = || if is_instance { scene.is_known_on(unit, node) } else { state.is_known_on(node) };
        let may_be_there =
            || !scene.starts_unconditionally(unit) && scene.is_candidate(unit, node) && !is_known();
        if resource.needs_fencing() {
            let raises = steps.begin(unit, Verb::Start).chain(steps.begin(unit, Verb::Promote));
            out.link_all([fence], Kind::Sequence, raises.chain(steps.find(unit, Task::MigrateTo)));
        } else if may_be_there() {
            out.link_all([fence], Kind::Sequence, steps.start(unit));
        }
        if !state.active.contains(&node) && !state.dangling.contains(&node) {
            continue;
        }
        let is_bundled = config[node].reserved_for.is_some();
        let there = |verb| steps.begin(unit, verb).filter(|&step| steps[step].node == Some(node));
        if resource.needs_fencing() || config[node].container.is_some() {
            let parent = resource.parent.filter(|&parent| config[parent].as_bundle().is_none());
            let top = parent.map(|parent| config.clone_of(parent).map_or(parent, |(clone, _)| clone));
            out.link_all(
                [fence],
                Kind::Sequence,
                top.into_iter().flat_map(|top| steps.begin(top, Verb::Stop)),
            );
            // A guest is not fenced if its container cannot be stopped, and what is in it runs on.
            for step in there(Verb::Stop).chain(there(Verb::Demote)) {
                out.couple(fence, Kind::Enables, step);
            }
            if !is_bundled {
                out.link_all([fence], Kind::Sequence, there(Verb::Stop).chain(there(Verb::Demote)));
            }
            // Further copies stop after the first one is fenced (fencing/second-copy-waits).
            if state.active.first() == Some(&node) {
                let is_copy =
                    |stop: &Step| !stop.implied && stop.node.is_some_and(|at| state.active.contains(&at));
                out.link_all(
                    [fence],
                    Kind::Sequence,
                    steps.stops(unit).filter(|&stop| is_copy(&steps[stop])),
                );
            }
        }
    }
    let mut chores =
        scene.observed.chores.iter().filter(|chore| chore.kind == ChoreKind::ClearFailuresAfterFencing);
    if let Some(chore) = chores.find(|chore| config[chore.unit].connects == Some(node)) {
        out.link_all([fence], Kind::Sequence, steps.doing(chore.unit, Task::ClearFailures));
    }
    if let Some(container) = config[node].container {
        // Fencing the host takes the guest along.
        let host = scene.current(container).filter(|&host| host < node);
        match host.and_then(|host| steps.of_node(host, Task::Fence)) {
            Some(of_host) => out.link(of_host, Kind::Sequence, fence),
            None if scene.is_active(container) => {
                out.link_all(steps.stops(container), Kind::Enables, [fence])
            }
            None => {
                let stops =
                    config[node].connection.into_iter().flat_map(|connection| steps.stops(connection));
                out.link_all(stops, Kind::Sequence, [fence]);
            }
        }
    }
}

/// The DC goes last, since it carries the transition out; and `concurrent-fencing`.
fn among_nodes(
    scene: Scene,
    steps: &Steps,
    fences: &[(NodeIdx, StepIdx)],
    shutdowns: &[(NodeIdx, StepIdx)],
    out: &mut Precedences,
) {
    let is_dc = |node| scene.observed.dc == Some(node);
    let others = |all: &[(NodeIdx, StepIdx)]| -> Vec<StepIdx> {
        all.iter()
            .filter(|&&(node, step)| !is_dc(node) && !steps[step].implied)
            .map(|&(_, step)| step)
            .collect()
    };
    let of_dc = |all: &[(NodeIdx, StepIdx)]| all.iter().find(|(node, _)| is_dc(*node)).map(|&(_, step)| step);
    let mut fenced = others(fences);
    if !scene.config.settings.concurrent_fencing {
        fenced.windows(2).for_each(|pair| out.link(pair[0], Kind::Sequence, pair[1]));
        fenced.drain(..fenced.len().saturating_sub(1));
    }
    out.link_all(fenced, Kind::Sequence, of_dc(fences).or(of_dc(shutdowns)));
    out.link_all(others(shutdowns), Kind::Sequence, of_dc(shutdowns));
}

fn on_node(
    scene: Scene,
    steps: &Steps,
    at: StepIdx,
    unit: ResourceIdx,
    node: NodeIdx,
    out: &mut Precedences,
) {
    let resource = &scene.config[unit];
    let unfence = || steps.of_node(node, Task::Unfence).filter(|_| needs_unfencing(scene, unit));
    let vacated = |node| steps.of_node(node, Task::Vacated).filter(|_| steps.takes_capacity[unit.index()]);
    match steps[at].task {
        Task::Probe => out.link_all(unfence(), Kind::Sequence, [at]),
        Task::Change(Verb::Start) => {
            out.link_all(unfence(), Kind::Triggers, [at]);
            out.link_all(vacated(node), Kind::Sequence, [at]);
        }
        Task::Change(Verb::Stop) => {
            if resource.requires == Requires::Unfencing && !resource.is_fence_device() {
                out.link_all([at], Kind::Sequence, unfence());
            }
            if scene.observed[unit].active.contains(&node) {
                out.link_all([at], Kind::Sequence, vacated(node));
            }
            let state = &scene.observed[unit];
            let is_left_running = steps[at].need == Need::Never && (!state.blocked || state.maintenance);
            if !is_left_running {
                out.link_all([at], Kind::Enables, steps.of_node(node, Task::Shutdown));
            }
        }
        _ => {}
    }
}

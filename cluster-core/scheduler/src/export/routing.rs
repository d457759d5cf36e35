//! Which member acts for a remote or guest node, and on which host a guest is at that time.

use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::Scene;
use crate::steps::{Step, Task, Verb};

/// The member that holds the connection of the step's node.
pub(super) fn router(scene: Scene, step: &Step) -> Option<NodeIdx> {
    let connection = scene.config[step.node?].connection?;
    if scene.observed[connection].migration.is_some() {
        return scene.target(connection);
    }
    place_during(scene, step, connection)
}

/// The node that runs the container of the step's node.
pub(super) fn host(scene: Scene, step: &Step) -> Option<NodeIdx> {
    let container = scene.config[step.node?].container?;
    match step.task {
        Task::Change(Verb::Stop | Verb::Demote) => scene.current(container),
        _ => place_during(scene, step, container),
    }
}

/// What winds things down is done before a connection or container moves, the rest afterwards.
fn place_during(scene: Scene, step: &Step, unit: ResourceIdx) -> Option<NodeIdx> {
    let (from, to) = (scene.current(unit), scene.target(unit));
    let is_early = match step.task {
        Task::Change(verb) | Task::Notify(verb, _) => matches!(verb, Verb::Stop | Verb::Demote),
        Task::Cancel(_) | Task::MigrateTo | Task::MigrateFrom => true,
        _ => false,
    };
    let is_lost = from.is_some_and(|node| !scene.is_up(node));
    if is_early && (!is_lost || step.implied) { from.or(to) } else { to.or(from) }
}

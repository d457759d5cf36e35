//! Finds the member that acts for a remote or guest node, and the host of a guest during a step.

use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Step, Task, Verb};

/// The member that holds the connection of the step's node.
pub(super) fn router(ctx: PlanContext, step: &Step) -> Option<NodeIdx> {
    let connection = ctx.config[step.node?].connection?;
    // A connection whose migration is half done has already left its source.
    if ctx.observed[connection].migration.is_some() {
        return ctx.target(connection);
    }
    node_during(ctx, step, connection)
}

/// The node that runs the container of the step's node.
pub(super) fn host(ctx: PlanContext, step: &Step) -> Option<NodeIdx> {
    let container = ctx.config[step.node?].container?;
    match step.task {
        Task::Change(Verb::Stop | Verb::Demote) => ctx.current(container),
        _ => node_during(ctx, step, container),
    }
}

/// The node of a connection or container while the step runs. Stops, demotes, cancels and migrations are done before
/// it moves, and other steps afterwards.
fn node_during(ctx: PlanContext, step: &Step, primitive: ResourceIdx) -> Option<NodeIdx> {
    let (source, target) = (ctx.current(primitive), ctx.target(primitive));
    let precedes_move = match step.task {
        Task::Change(verb) | Task::Notify(verb, _) => matches!(verb, Verb::Stop | Verb::Demote),
        Task::Cancel(_) | Task::MigrateTo | Task::MigrateFrom => true,
        _ => false,
    };
    // Nothing can be executed through a lost node, but an implied step is not executed.
    let source_is_lost = source.is_some_and(|node| !ctx.is_up(node));
    if precedes_move && (!source_is_lost || step.implied) { source.or(target) } else { target.or(source) }
}

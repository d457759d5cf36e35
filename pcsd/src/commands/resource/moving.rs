//! `resource.move_autoclean`: moves a resource with a temporary constraint, if it would stay there once that is
//! removed.

use super::awaited::Expectation;
use super::undo_log::UndoEntry;
use super::{Consequences, Roles, Step, Trial, constraint_ids, effects_of, nodes_in_roles, primitives_of};
use crate::commands::cib::current;
use crate::commands::preview::Scenario;
use crate::commands::rolling::advice;
use crate::commands::{Ctx, Done, Stop, commit, wait};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_ops::awaited::Wish;
use rhapsody_ops::resource::moving::Request;
use rhapsody_ops::table;
use rhapsody_rest::resource::Move;
use rhapsody_rest::wait::Wait;
use std::collections::BTreeSet;

pub async fn autoclean(ctx: &Ctx, params: Move) -> Done {
    let wait = Wait::seconds(params.wait_timeout);
    let id = &params.resource_id;
    let wish = Wish::Moved { to: params.node.clone(), promoted: params.master };
    let expectation = Expectation::of_resource(id, wish, &current(ctx).await?);

    advice::warn(ctx, &move_step(&params)).await;
    let undo = add_constraint(ctx, &params).await?;
    ctx.info(messages::resource_move_constraint_created_for_now(id));
    let arrived = wait::idle(ctx, wait).await;
    // The constraint is temporary, so it is removed after a failure too.
    undo.roll_back(ctx).await?;
    ctx.info(messages::resource_move_constraint_removed(id));
    arrived?;

    wait::idle(ctx, wait).await?;
    let failure = expectation.first_failure(ctx, wait).await?;
    let nodes = nodes_of_moved_role(&current(ctx).await?, &params);
    if let Some(reason) = failure {
        let message = messages::resource_move_did_not_succeed(id, &nodes);
        return Err(ctx.stop(messages::with_reason(message, &reason)));
    }
    ctx.info(messages::resource_running_on_nodes(id, &[("Started", nodes)]));
    Ok(())
}

/// The CIB with the temporary constraint, if the move would succeed.
pub async fn preview(ctx: &Ctx, _: &Cib, params: Move) -> Done<Scenario> {
    let trial = Trial::run(ctx, &move_step(&params)).await?;
    check(ctx, &params, &trial).await?;
    Ok(Scenario::new(trial.new))
}

/// Checks the move and adds its temporary constraint.
async fn add_constraint(ctx: &Ctx, params: &Move) -> Done<UndoEntry> {
    let step = move_step(params);
    for attempt in commit::attempts() {
        let trial = Trial::run(ctx, &step).await?;
        let constraint_id = check(ctx, params, &trial).await?;
        if let Some(undo) = UndoEntry::apply_trial(ctx, trial, &constraint_id, attempt).await? {
            return Ok(undo);
        }
    }
    Err(Stop)
}

fn move_step(params: &Move) -> Step {
    let (resource_id, node) = (params.resource_id.clone(), params.node.clone());
    Step::new(table::RESOURCE_MOVE, &Request { resource_id, node, master: params.master, lifetime: None })
}

/// The nodes on which the resource is active, or for a move of the promoted role those where it is promoted.
fn nodes_of_moved_role(cib: &Cib, params: &Move) -> BTreeSet<String> {
    nodes_in_roles(cib, &params.resource_id, Roles::of_move(params.master))
}

/// Refuses unless the resource would move and stay. Returns the id of the temporary constraint.
async fn check(ctx: &Ctx, params: &Move, trial: &Trial) -> Done<String> {
    let id = &params.resource_id;
    let current_nodes = nodes_of_moved_role(&trial.old, params);
    if current_nodes.is_empty() {
        return Err(ctx.stop(messages::cannot_move_resource_not_running(id)));
    }
    if params.node.as_ref().is_some_and(|node| current_nodes.contains(node)) {
        return Err(ctx.stop(messages::resource_already_running_on_node(id, &current_nodes)));
    }
    let Some(constraint_id) = new_constraint(&trial.old, &trial.new) else {
        return Err(ctx.stop(messages::resource_move_not_affecting_resource_again(id)));
    };
    let requested = primitives_of(&trial.old, std::slice::from_ref(id));
    let mut after_move = simulate_move(ctx, params, trial, &current_nodes, &requested).await?;

    if let Some(constraint) = rhapsody_ops::ids::find(&after_move, &constraint_id) {
        after_move.remove(constraint);
    }
    let affected_by_removal = effects_of(ctx, &after_move).await?.touched;
    if affected_by_removal.keys().any(|primitive| params.strict || requested.contains(primitive)) {
        return Err(ctx.stop(messages::resource_move_autoclean_simulation_failure(id)));
    }
    Ok(constraint_id)
}

/// Returns the predicted CIB after the move. Refuses if the resource would not move, or with `strict` if other
/// primitives than the `requested` ones would be affected.
async fn simulate_move(
    ctx: &Ctx,
    params: &Move,
    trial: &Trial,
    current_nodes: &BTreeSet<String>,
    requested: &BTreeSet<String>,
) -> Done<Cib> {
    let id = &params.resource_id;
    let Consequences { affected, effects } = trial.simulate(ctx).await?;
    let after_move =
        Cib::parse(&effects.after.to_xml()).map_err(|error| ctx.stop(messages::cib_simulate_error(error)))?;
    let predicted_nodes = nodes_of_moved_role(&after_move, params);
    let moves = match &params.node {
        Some(node) => predicted_nodes.contains(node),
        None => predicted_nodes != *current_nodes && !predicted_nodes.is_empty(),
    };
    if !moves {
        return Err(ctx.stop(messages::resource_move_not_affecting_resource(id)));
    }
    let others: BTreeSet<String> = affected.into_keys().filter(|other| !requested.contains(other)).collect();
    if params.strict && !others.is_empty() {
        return Err(ctx.stop(messages::resource_move_affects_other_resources(id, &others)));
    }
    Ok(after_move)
}

/// The id of the location constraint that only `new` has.
fn new_constraint(old: &Cib, new: &Cib) -> Option<String> {
    let existing: BTreeSet<String> = constraint_ids(old).into_iter().collect();
    constraint_ids(new).into_iter().filter(|id| !existing.contains(id)).min()
}

//! `resource.move_autoclean`: moves a resource with a temporary constraint, if it would stay there once that is
//! removed.

use super::awaited::Expectation;
use super::undo_log::UndoEntry;
use super::{Step, Trial, attempt, effects, nodes_of, primitives_of, touched_by};
use crate::commands::cib::current;
use crate::commands::live::ATTEMPTS_MAX;
use crate::commands::preview::Scenario;
use crate::commands::wait;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_ops::awaited::Wish;
use rhapsody_ops::resource::moving::Request;
use rhapsody_ops::table;
use rhapsody_rest::resource::Move;
use rhapsody_rest::wait::Wait;
use rhapsody_xml::Element;
use std::collections::BTreeSet;

pub async fn autoclean(ctx: &Ctx, params: Move) -> Done {
    let wait = Wait::seconds(params.wait_timeout);
    let id = &params.resource_id;
    let step = step(&params);
    let wish = Wish::Moved { to: params.node.clone(), promoted: params.master };
    let expectation = Expectation::of_resource(id, wish, &current(ctx).await?);
    let mut undo = None;
    for try_number in 1..=ATTEMPTS_MAX {
        let trial = attempt(ctx, &step).await?;
        let constraint_id = check(ctx, &params, &trial).await?;
        undo = UndoEntry::constraint(ctx, trial, &constraint_id, try_number < ATTEMPTS_MAX).await?;
        if undo.is_some() {
            break;
        }
    }
    ctx.info(messages::resource_move_constraint_created_for_now(id));
    let arrived = wait::idle(ctx, wait).await;
    // The constraint is temporary, so it is removed after a failure too.
    if let Some(undo) = undo {
        undo.roll_back(ctx).await?;
    }
    ctx.info(messages::resource_move_constraint_removed(id));
    arrived?;
    wait::idle(ctx, wait).await?;
    let unmet = expectation.unmet(ctx, wait).await?;
    let nodes = nodes_of(&current(ctx).await?, id, params.master);
    if let Some(reason) = unmet {
        return Err(
            ctx.stop(messages::with_reason(messages::resource_move_did_not_succeed(id, &nodes), &reason))
        );
    }
    ctx.info(messages::resource_running_on_nodes(id, &[("Started", nodes)]));
    Ok(())
}

/// The CIB with the temporary constraint, if the move would succeed.
pub async fn preview(ctx: &Ctx, _: &Cib, params: Move) -> Done<Scenario> {
    let trial = attempt(ctx, &step(&params)).await?;
    check(ctx, &params, &trial).await?;
    Ok(Scenario::new(trial.new))
}

fn step(params: &Move) -> Step {
    let (resource_id, node) = (params.resource_id.clone(), params.node.clone());
    Step::new(table::RESOURCE_MOVE, &Request { resource_id, node, master: params.master, lifetime: None })
}

/// Refuses unless the resource would move and stay. Returns the id of the temporary constraint.
async fn check(ctx: &Ctx, params: &Move, trial: &Trial) -> Result<String, Stop> {
    let id = &params.resource_id;
    let current_nodes = nodes_of(&trial.old, id, params.master);
    if current_nodes.is_empty() {
        return Err(ctx.stop(messages::cannot_move_resource_not_running(id)));
    }
    if params.node.as_ref().is_some_and(|node| current_nodes.contains(node)) {
        return Err(ctx.stop(messages::resource_already_running_on_node(id, &current_nodes)));
    }
    let Some(constraint_id) = new_constraint(&trial.old, &trial.new) else {
        return Err(ctx.stop(messages::resource_move_not_affecting_resource_again(id)));
    };
    let (touched, planned) = touched_by(ctx, &trial.old, &trial.new).await?;
    let moved = parse(ctx, &planned.after.to_xml())?;
    let predicted_nodes = nodes_of(&moved, id, params.master);
    let moves = match &params.node {
        Some(node) => predicted_nodes.contains(node),
        None => predicted_nodes != current_nodes && !predicted_nodes.is_empty(),
    };
    if !moves {
        return Err(ctx.stop(messages::resource_move_not_affecting_resource(id)));
    }
    let requested = primitives_of(&trial.old, std::slice::from_ref(id));
    let others: BTreeSet<String> = touched.into_keys().filter(|other| !requested.contains(other)).collect();
    if params.strict && !others.is_empty() {
        return Err(ctx.stop(messages::resource_move_affects_other_resources(id, &others)));
    }
    let mut unconstrained = moved;
    if let Some(constraint) = rhapsody_ops::ids::find(&unconstrained, &constraint_id) {
        unconstrained.remove(constraint);
    }
    let touched_by_removal = effects(ctx, &unconstrained).await?.touched;
    if touched_by_removal.keys().any(|other| requested.contains(other) || params.strict) {
        return Err(ctx.stop(messages::resource_move_autoclean_simulation_failure(id)));
    }
    Ok(constraint_id)
}

fn parse(ctx: &Ctx, text: &str) -> Result<Cib, Stop> {
    Cib::parse(text).map_err(|error| ctx.stop(messages::cib_simulate_error(error)))
}

/// The id of the location constraint that only `new` has.
fn new_constraint(old: &Cib, new: &Cib) -> Option<String> {
    let ids = |cib: &Cib| -> BTreeSet<String> {
        let all = cib.constraints().map(|section| cib.children(section).collect::<Vec<Element>>());
        all.unwrap_or_default()
            .into_iter()
            .filter_map(|constraint| cib.attr(constraint, "id"))
            .map(str::to_owned)
            .collect()
    };
    ids(new).difference(&ids(old)).next().cloned()
}

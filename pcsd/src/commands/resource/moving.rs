//! `resource.move_autoclean`: moves a resource with a temporary constraint, if it would stay there once that is
//! removed.

mod promotion;
mod switchover;

use super::undo_log::UndoEntry;
use super::{
    Consequences, Roles, Step, Trial, budget, constraint_ids, describe_crash_loop, effects_of,
    nodes_in_roles, primitives_of, retry, simulate,
};
use crate::commands::cib::current;
use crate::commands::cluster::respell;
use crate::commands::preview::Scenario;
use crate::commands::rolling::{advice, stale};
use crate::commands::wait;
use crate::local::cluster_files::own_name;
use crate::run::Expectation;
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_cib::{Cib, ids};
use rhapsody_engine::node_state;
use rhapsody_host::unix_seconds;
use rhapsody_ops::awaited::Wish;
use rhapsody_ops::resource::moving::Request;
use rhapsody_ops::resource::tree;
use rhapsody_ops::table;
use rhapsody_procedures::View;
use rhapsody_procedures::failures::forget_failures;
use rhapsody_reports::{Message, messages};
use rhapsody_requests::resource::{Cleanup, Move};
use rhapsody_requests::wait::Wait;
use rhapsody_status::effects;
use std::collections::BTreeSet;
use tokio::time::Instant;

/// Stronger than an ordinary preference, and too weak to keep the resource from its target.
const WAY_BACK_SCORE: &str = "10000";

pub async fn autoclean(ctx: &Ctx, mut params: Move) -> Done {
    params.node.iter_mut().for_each(|node| respell(ctx, node));
    let wait = Wait::seconds(params.wait_timeout);
    let id = &params.resource_id;
    let wish = Wish::Moved { to: params.node.clone(), promoted: params.master };
    let cib = Box::pin(super::planned_start::cib_after(ctx, id, wait)).await?;
    let expectation = Expectation::of_resource(id, wish, &cib);
    // A repetition is still judged by the result, because the first move may have left a member stopped.
    let (mut moved, mut looping) = (primitives_of(&cib, std::slice::from_ref(id)), BTreeSet::new());
    if !(ctx.reports.may_be_repeated && is_on_target(&cib, &params)) {
        let prepared = Box::pin(prepare_switchover(ctx, &cib, params.clone())).await?;
        (moved, looping) = move_with_constraint(ctx, &prepared, wait).await?;
    }

    wait::announce(ctx, wait);
    looping.extend(wait::settled(ctx, &moved - &looping, wait).await?);
    let failure = expectation.first_failure(ctx, wait).await?.or(describe_crash_loop(&cib, id, &looping));
    let nodes = nodes_of_moved_role(&current(ctx).await?, &params);
    if let Some(reason) = failure {
        let message = messages::resource_move_did_not_succeed(id, &nodes);
        return Err(ctx.stop(messages::with_reason(message, &reason)));
    }
    ctx.info(messages::resource_running_on_nodes(id, &[("Started", nodes)]));
    Ok(())
}

/// Gives a switchover its target, and refuses it if the replica there lacks data. Other moves stay as they are.
///
/// Without a target, the constraint would be a ban. A switchover may have to keep its constraint, and a ban would
/// then forbid a failover to the old primary.
async fn prepare_switchover(ctx: &Ctx, cib: &Cib, mut params: Move) -> Done<Move> {
    if !tree::has_promotable(cib) {
        return Ok(params);
    }
    let mut trial = without_bans(&Trial::run(ctx, &move_step(&params)).await?, &params);
    let Checked { switched, arrival, .. } = check(ctx, &params, &trial).await?;
    if switched.is_empty() {
        return Ok(params);
    }
    if params.node.is_none() {
        params.node = arrival;
        trial = without_bans(&Trial::run(ctx, &move_step(&params)).await?, &params);
    }
    stale::check_move(ctx, &trial.old, &trial.new, params.force_flags.force()).await?;
    Ok(params)
}

/// Returns the primitives that have moved, and those that keep failing.
async fn move_with_constraint(
    ctx: &Ctx,
    params: &Move,
    wait: Wait,
) -> Done<(BTreeSet<String>, BTreeSet<String>)> {
    advice::warn_of_copies(ctx, &move_step(params)).await;
    let id = &params.resource_id;
    let (undo, old, Checked { constraint_id, switched, moved, .. }) = add_constraint(ctx, params).await?;
    ctx.info(messages::resource_move_constraint_created_for_now(id));
    let deadline = Instant::now() + wait::at_most(wait);
    let arrived = tokio::select! {
        arrived = arrive(ctx, params, &old, moved.clone(), wait) => arrived,
        failure = promotion::failure(ctx, params, &old, &switched) => {
            let stop = failure.map_or_else(|stop| stop, |message| ctx.stop(message));
            undo.roll_back_rest(ctx).await?;
            ctx.info(messages::resource_move_constraint_removed(id));
            return Err(stop);
        }
    };
    match switchover::held_by_constraint(ctx, params, &old, &undo, deadline).await? {
        Some(nodes) => {
            if undo.keep(ctx, &constraint_id).await? {
                return Err(ctx.stop(messages::resource_move_constraint_kept(id, &nodes, &constraint_id)));
            }
        }
        // The constraint is temporary, so it is removed after a failure too.
        None => undo.roll_back_rest(ctx).await?,
    }
    ctx.info(messages::resource_move_constraint_removed(id));
    Ok((moved, arrived?))
}

/// An administrator's move overrides what the resource's checks have found so far. Returns the primitives that keep
/// failing.
async fn arrive(
    ctx: &Ctx,
    params: &Move,
    old: &Cib,
    moved: BTreeSet<String>,
    wait: Wait,
) -> Done<BTreeSet<String>> {
    if !budget::checks_of(old, &params.resource_id).is_empty() {
        budget::refill(ctx, Some(&params.resource_id)).await;
    }
    if let Some(node) = &params.node {
        retry::lift_bans(ctx, old, &params.resource_id, node).await?;
    }
    wait::announce(ctx, wait);
    wait::settled(ctx, moved, wait).await
}

/// The trial of a move, as it is after [`arrive`] has lifted the bans.
fn without_bans(trial: &Trial, params: &Move) -> Trial {
    let lifted = params.node.as_ref().map(|node| retry::without_bans(&trial.new, &params.resource_id, node));
    Trial { old: trial.old.clone(), new: lifted.unwrap_or_else(|| trial.new.clone()), reports: Vec::new() }
}

/// Makes a resource with a check prefer its present node to all but the target, so that it returns there if it does
/// not start or pass. Returns the id of that temporary constraint.
fn add_way_back(trial: &mut Trial, params: &Move, here: &str) -> Option<String> {
    let (Trial { old, new, .. }, id) = (trial, &params.resource_id);
    params.node.as_ref().filter(|_| !budget::checks_of(old, id).is_empty())?;
    let node = nodes_of_moved_role(old, params).pop_first()?;
    let constraint_id = ids::for_now(&format!("cli-return-{id}"), old.version().epoch, here);
    let section = new.constraints()?;
    let location = new.append(section, "rsc_location");
    for (name, value) in
        [("id", constraint_id.as_str()), ("rsc", id), ("node", &node), ("score", WAY_BACK_SCORE)]
    {
        new.set_attr(location, name, value);
    }
    Some(constraint_id)
}

/// Whether the request names a node, and the resource is there already.
pub fn is_on_target(cib: &Cib, params: &Move) -> bool {
    params.node.as_ref().is_some_and(|node| nodes_of_moved_role(cib, params).contains(node))
}

/// The CIB with the temporary constraint, if the move would succeed.
pub async fn preview(ctx: &Ctx, old: &Cib, mut params: Move) -> Done<Scenario> {
    params.node.iter_mut().for_each(|node| respell(ctx, node));
    if ctx.reports.may_be_repeated && is_on_target(old, &params) {
        return Ok(Scenario::new(old.clone()));
    }
    let params = Box::pin(prepare_switchover(ctx, old, params)).await?;
    let trial = without_bans(&Trial::run(ctx, &move_step(&params)).await?, &params);
    check(ctx, &params, &trial).await?;
    Ok(Scenario::new(trial.new))
}

/// Checks the move and adds its temporary constraints. Also returns the CIB before that.
async fn add_constraint(ctx: &Ctx, params: &Move) -> Done<(UndoEntry, Cib, Checked)> {
    let step = move_step(params);
    for attempt in commit::attempts() {
        let mut trial = Trial::run(ctx, &step).await?;
        let lifted = without_bans(&trial, params);
        let checked = check(ctx, params, &lifted).await?;
        let way_back = add_way_back(&mut trial, params, &own_name(&ctx.app));
        if let Some(undo) =
            UndoEntry::apply_trial(ctx, trial, &checked.constraint_id, way_back, attempt).await?
        {
            return Ok((undo, lifted.old, checked));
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

/// A move that is expected to succeed.
struct Checked {
    /// The usual id of the move's constraint.
    constraint_id: String,
    /// The primitives that the move promotes on another node.
    switched: BTreeSet<String>,
    /// The resource's primitives, and all others that the move affects.
    moved: BTreeSet<String>,
    /// A node that the moved role reaches.
    arrival: Option<String>,
}

/// Refuses unless the resource would move and stay.
async fn check(ctx: &Ctx, params: &Move, trial: &Trial) -> Done<Checked> {
    let id = &params.resource_id;
    let current_nodes = nodes_of_moved_role(&trial.old, params);
    if current_nodes.is_empty() {
        return Err(ctx.stop(messages::cannot_move_resource_not_running(id)));
    }
    if is_on_target(&trial.old, params) {
        return Err(ctx.stop(messages::resource_already_running_on_node(id, &current_nodes)));
    }
    let Some(constraint_id) = new_constraint(&trial.old, &trial.new) else {
        return Err(ctx.stop(messages::resource_move_not_affecting_resource_again(id)));
    };
    let requested = primitives_of(&trial.old, std::slice::from_ref(id));
    let (mut after_move, others) = simulate_move(ctx, params, trial, &current_nodes, &requested).await?;
    let arrival = (&nodes_of_moved_role(&after_move, params) - &current_nodes).pop_first();

    if let Some(constraint) = rhapsody_ops::ids::find(&after_move, &constraint_id) {
        after_move.remove(constraint);
    }
    let (old, resource) = (trial.old.clone(), id.clone());
    let (after_move, switched, refusal) = simulate(ctx, move || {
        let now = unix_seconds() as i64;
        let (before, after) = (View::new(old, now), View::new(after_move, now));
        let (switched, refusal) =
            (switchover::switched(&before, &after), why_it_returns(&resource, &before, &after));
        Ok((switchover::with_expected_scores(before.cib, after.cib), switched, refusal))
    })
    .await?;
    let affected_by_removal = effects_of(ctx, &after_move).await?.touched;
    if affected_by_removal.keys().any(|primitive| params.strict || requested.contains(primitive)) {
        return Err(ctx.stop(refusal));
    }
    Ok(Checked { constraint_id, switched, moved: &requested | &others, arrival })
}

/// The refusal of a move that would not last. It advises a lasting constraint only if that promotes no unfit replica.
fn why_it_returns(id: &str, before: &View, after: &View) -> Message {
    let general = messages::resource_move_autoclean_simulation_failure(id);
    let unfit = switchover::promotions(before, after).into_iter().find_map(|(primitive, node)| {
        promotion::unfit_refusal(&general, id, before, |it| it.id == primitive && it.node == node)
    });
    unfit.unwrap_or(general)
}

/// Returns the predicted CIB after the move, and the primitives that it affects besides the `requested` ones. Refuses if
/// the resource would not move, or with `strict` if there are such primitives.
async fn simulate_move(
    ctx: &Ctx,
    params: &Move,
    trial: &Trial,
    current_nodes: &BTreeSet<String>,
    requested: &BTreeSet<String>,
) -> Done<(Cib, BTreeSet<String>)> {
    let id = &params.resource_id;
    let Consequences { affected, effects } = trial.simulate(ctx).await?;
    let after_move =
        Cib::parse(&effects.after.to_xml()).map_err(|error| ctx.stop(messages::cib_simulate_error(error)))?;
    if !has_moved(&after_move, params, current_nodes) {
        let (cib, nodes) = (trial.new.clone(), current_nodes.clone());
        let params = params.clone();
        return Err(ctx.stop(simulate(ctx, move || Ok(why_not_moved(&cib, &params, &nodes))).await?));
    }
    let others: BTreeSet<String> = affected.into_keys().filter(|other| !requested.contains(other)).collect();
    if params.strict && !others.is_empty() {
        return Err(ctx.stop(messages::resource_move_affects_other_resources(id, &others)));
    }
    Ok((after_move, others))
}

fn has_moved(after: &Cib, params: &Move, current_nodes: &BTreeSet<String>) -> bool {
    let nodes = nodes_of_moved_role(after, params);
    match &params.node {
        Some(node) => nodes.contains(node),
        None => nodes != *current_nodes && !nodes.is_empty(),
    }
}

/// Names fail counts as the cause if the resource would move without them, or else an unfit replica.
/// `cib` has the move's constraint.
fn why_not_moved(cib: &Cib, params: &Move, current_nodes: &BTreeSet<String>) -> Message {
    let id = &params.resource_id;
    let mut cleaned = cib.clone();
    forget_failures(&mut cleaned, &Cleanup::default(), None);
    let after = effects::of(cleaned.document(), unix_seconds() as i64).ok();
    let after = after.and_then(|effects| Cib::parse(&effects.after.to_xml()).ok());
    let moved = after.filter(|after| has_moved(after, params, current_nodes));
    let targets = &moved.map(|after| nodes_of_moved_role(&after, params)).unwrap_or_default() - current_nodes;
    let states = targets.iter().filter_map(|node| cib.node_state(node));
    let failed: BTreeSet<String> = states
        .flat_map(|state| node_state::attributes(cib, state))
        .filter_map(|(name, _)| Some(name.strip_prefix("fail-count-")?.split(['#', ':']).next()?.to_owned()))
        .collect();
    if failed.is_empty() {
        let (view, own) =
            (View::new(cib.clone(), unix_seconds() as i64), primitives_of(cib, std::slice::from_ref(id)));
        let general = messages::resource_move_not_affecting_resource(id);
        let unfit = promotion::unfit_refusal(&general, id, &view, |it| {
            params.master && own.contains(it.id) && params.node.as_ref().is_none_or(|node| node == it.node)
        });
        return unfit.unwrap_or(general);
    }
    // Without failures of its own, it follows a resource that has some.
    let own = &failed & &primitives_of(cib, std::slice::from_ref(id));
    messages::resource_move_blocked_by_failures(id, &targets, if own.is_empty() { &failed } else { &own })
}

/// The id of the location constraint that only `new` has.
fn new_constraint(old: &Cib, new: &Cib) -> Option<String> {
    let existing: BTreeSet<String> = constraint_ids(old).into_iter().collect();
    constraint_ids(new).into_iter().filter(|id| !existing.contains(id)).min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::test_clusters::failed_shop as cluster;

    #[test]
    fn a_fail_count_is_blamed_only_if_it_is_the_cause() {
        let refusal = |constraints: &str, failure: &str| {
            let cib = cluster("", constraints, &[(failure, "n2"), ("db#monitor_10000", "n2")]);
            let params =
                Move { resource_id: "shop".to_owned(), node: Some("n2".to_owned()), ..Move::default() };
            why_not_moved(&cib, &params, &BTreeSet::from(["n1".to_owned()])).message
        };
        let location = |score| format!("<rsc_location id='l' rsc='shop' node='n2' score='{score}'/>");
        for id in ["unit", "check"] {
            let text = refusal(&location("INFINITY"), &format!("{id}#start_0"));
            assert!(text.contains(&format!("fail count of '{id}' on node 'n2'")), "{text}");
        }
        assert!(refusal(&location("-INFINITY"), "unit#start_0").contains("another constraint"));
    }
}

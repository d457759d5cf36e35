//! `resource relocate run`: moves resources to the nodes where they would run without stickiness.

use super::undo_log::UndoEntry;
use super::{Step, apply_step, constraint_ids, primitives_of, simulate};
use crate::commands::cib::current;
use crate::commands::rolling::stale;
use crate::commands::{live, wait};
use crate::run::{Ctx, Done, Stop};
use rhapsody_host::unix_seconds;
use rhapsody_ops::constraint::location::{Preference, Request};
use rhapsody_ops::resource::tree;
use rhapsody_ops::table;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::Nothing;
use rhapsody_requests::resource::Relocate;
use rhapsody_requests::wait::Wait;
use rhapsody_status::relocation;

/// The prefix of the constraints' ids. pcs uses the same, so that each program can remove the other's.
const PREFIX: &str = "pcs-relocate-";

pub async fn run(ctx: &Ctx, params: Relocate) -> Done {
    let cib = current(ctx).await?;
    for id in &params.resource_ids {
        if tree::find(&cib, id).is_none() {
            ctx.report(Report::error(messages::id_not_found(id, &["primitive"])));
        }
    }
    if ctx.reports.has_errors() {
        return Err(Stop);
    }
    let ids = params.resource_ids;
    let relocations = simulate(ctx, move || relocation::plan(&cib, unix_seconds() as i64, &ids)).await?;
    if relocations.is_empty() {
        ctx.info(messages::resource_relocate_nothing_to_do());
        return Ok(());
    }

    let moves =
        relocations.iter().flat_map(|it| it.to.difference(&it.from).map(move |node| (&it.resource, node)));
    let moves = Vec::from_iter(moves.map(|(resource, node)| (resource, node, preference(resource, node))));
    let old = current(ctx).await?;
    if tree::has_promotable(&old) {
        let mut new = old.clone();
        for (.., (_, step)) in &moves {
            (new, _) = live::operate(ctx, &step.command, step.params.clone(), new).await?;
        }
        Box::pin(stale::check_move(ctx, &old, &new, params.force_flags.force())).await?;
    }

    let mut undo_entries = Vec::new();
    for (resource, node, (id, step)) in &moves {
        ctx.info(messages::resource_relocate_constraint_created(resource, node));
        undo_entries.push(UndoEntry::add_constraint(ctx, step, id).await?);
    }
    ctx.info(messages::wait_for_idle_started(None));
    let moved = primitives_of(&old, &Vec::from_iter(relocations.iter().map(|it| it.resource.clone())));
    let arrived = wait::settled(ctx, moved.clone(), Wait::AsLongAsUsual).await;
    // The constraints are temporary, so they are removed after a failure too.
    for undo in undo_entries {
        undo.roll_back(ctx).await?;
    }
    wait::settled(ctx, &moved - &arrived?, Wait::AsLongAsUsual).await.map(drop)
}

/// The id of a temporary constraint that moves the resource to the node, and the step that adds it.
fn preference(resource: &str, node: &str) -> (String, Step) {
    let id = format!("{PREFIX}{resource}-{node}");
    let request = Request {
        resource: resource.to_owned(),
        preferences: vec![Preference { node: node.to_owned(), score: "INFINITY".to_owned() }],
        id: Some(id.clone()),
        ..Request::default()
    };
    (id, Step::new(table::CONSTRAINT_LOCATION_ADD, &request))
}

/// Removes the constraints left by a `run`, including an interrupted one of pcs.
pub async fn clear(ctx: &Ctx, _: Nothing) -> Done {
    let mut leftover = constraint_ids(&current(ctx).await?);
    leftover.retain(|id| id.starts_with(PREFIX));
    if leftover.is_empty() {
        return Ok(());
    }
    apply_step(ctx, &Step::remove_constraints(leftover)).await
}

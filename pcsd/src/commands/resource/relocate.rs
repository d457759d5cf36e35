//! `resource relocate run`: moves resources to the nodes where they would run without stickiness.

use super::undo_log::UndoEntry;
use super::{Step, change, simulate};
use crate::commands::cib::current;
use crate::commands::wait;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_ops::constraint::location::{Preference, Request};
use rhapsody_ops::table;
use rhapsody_rest::Nothing;
use rhapsody_rest::resource::Relocate;
use rhapsody_rest::wait::Wait;
use rhapsody_status::relocation::{self, Relocation};

/// The prefix of the constraints' ids. pcs uses the same, so that each program can remove the other's.
const PREFIX: &str = "pcs-relocate-";

pub async fn run(ctx: &Ctx, params: Relocate) -> Done {
    let cib = current(ctx).await?;
    for id in &params.resource_ids {
        if rhapsody_ops::resource::tree::find(&cib, id).is_none() {
            ctx.report(Report::error(messages::id_not_found(id, &["primitive"])));
        }
    }
    if ctx.reports.list().iter().any(Report::is_error) {
        return Err(Stop);
    }
    let plan = plan(ctx, cib, params.resource_ids).await?;
    if plan.is_empty() {
        ctx.info(messages::resource_relocate_nothing_to_do());
        return Ok(());
    }
    let mut undo_entries = Vec::new();
    for relocation in &plan {
        for node in relocation.to.difference(&relocation.from) {
            let constraint = format!("{PREFIX}{}-{node}", relocation.resource);
            ctx.info(messages::resource_relocate_constraint_created(&relocation.resource, node));
            let request = Request {
                resource: relocation.resource.clone(),
                preferences: vec![Preference { node: node.clone(), score: "INFINITY".to_owned() }],
                id: Some(constraint.clone()),
                ..Request::default()
            };
            undo_entries.push(
                UndoEntry::run_step(ctx, &Step::new(table::CONSTRAINT_LOCATION_ADD, &request), &constraint)
                    .await?,
            );
        }
    }
    ctx.info(messages::wait_for_idle_started(None));
    let arrived = wait::idle_quietly(ctx, Wait::AsLongAsUsual).await;
    for undo in undo_entries {
        undo.roll_back(ctx).await?;
    }
    arrived?;
    wait::idle_quietly(ctx, Wait::AsLongAsUsual).await?;
    Ok(())
}

/// Removes the constraints left by a `run`, including an interrupted one of pcs.
pub async fn clear(ctx: &Ctx, _: Nothing) -> Done {
    let cib = current(ctx).await?;
    let section =
        cib.constraints().map(|section| cib.children(section).collect::<Vec<_>>()).unwrap_or_default();
    let ids = section.into_iter().filter_map(|constraint| cib.attr(constraint, "id"));
    let leftover: Vec<String> = ids.filter(|id| id.starts_with(PREFIX)).map(str::to_owned).collect();
    if leftover.is_empty() { Ok(()) } else { change(ctx, &Step::remove_constraints(leftover)).await }
}

async fn plan(ctx: &Ctx, cib: Cib, ids: Vec<String>) -> Result<Vec<Relocation>, Stop> {
    simulate(ctx, move || relocation::plan(&cib, unix_seconds() as i64, &ids)).await
}

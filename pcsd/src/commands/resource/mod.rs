//! Resource commands that simulate their effect first, or that consist of several changes.
//!
//! Each runs the scheduler on a copy of the live CIB before anything is changed, and rolls back its own temporary
//! changes when a later step fails.

mod adoption;
pub mod awaited;
pub mod cleanup;
pub mod moving;
pub mod relocate;
pub mod remove;
pub mod restart;
pub mod safely;
mod stopping;
pub mod undo_log;

use super::cib::{current, whole};
use super::live::{ATTEMPTS_MAX, apply, operate};
use super::{Ctx, Stop};
use crate::acl_filter;
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_ops::resource::tree;
use rhapsody_ops::{Call, constraint, table};
use rhapsody_status::Status;
use rhapsody_status::effects::{self, Effects, Touch};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// An operation with its request, which can be tried, repeated, or stored in the undo log.
#[derive(Clone, Serialize, Deserialize)]
pub struct Step {
    pub command: String,
    pub params: Value,
}

impl Step {
    fn new<R: Serialize>(call: Call<R, ()>, request: &R) -> Step {
        Step { command: call.name.to_owned(), params: call.params(request) }
    }

    fn remove_constraints(ids: Vec<String>) -> Step {
        Step::new(table::CONSTRAINT_REMOVE, &constraint::remove::Request { ids })
    }
}

/// The live CIB, and a copy after an operation has run on it.
pub struct Trial {
    pub old: Cib,
    pub new: Cib,
    reports: Vec<Report>,
}

/// Runs an operation on a copy of the live CIB. Reports a refusal, by the operation or by the ACLs.
pub async fn attempt(ctx: &Ctx, step: &Step) -> Result<Trial, Stop> {
    let old = current(ctx).await?;
    let (new, outcome) = operate(ctx, &step.command, step.params.clone(), old.clone()).await?;
    if !outcome.done {
        outcome.reports.into_iter().for_each(|report| ctx.report(report));
        return Err(Stop);
    }
    check_change(ctx, &old, &new).await?;
    Ok(Trial { old, new, reports: outcome.reports })
}

/// Runs the checks that applying the change would run, so that a command can fail before it stops anything.
pub(super) async fn check_change(ctx: &Ctx, old: &Cib, new: &Cib) -> Result<(), Stop> {
    super::sbd::safety::check_timeout(ctx, old, new).await?;
    if ctx.user.is_superuser() {
        return Ok(());
    }
    crate::auth::changes::authorize(&ctx.app.paths, &ctx.user, old, new)
        .map_err(|denied| ctx.stop(denied))?;
    acl_filter::may_change(&ctx.app, &ctx.user, &whole(ctx).await?, old, new)
        .map_err(|denied| ctx.stop(messages::not_authorized_by_acls(denied)))
}

/// Runs an operation on the live CIB. Its reports are passed on only if it is refused.
async fn change(ctx: &Ctx, step: &Step) -> Result<(), Stop> {
    for try_number in 1..=ATTEMPTS_MAX {
        let trial = attempt(ctx, step).await?;
        if apply(ctx, &trial.old, trial.new, false, try_number < ATTEMPTS_MAX).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

/// Returns the actions that the scheduler would take for a CIB.
async fn effects(ctx: &Ctx, cib: &Cib) -> Result<Effects, Stop> {
    let cib = cib.clone();
    simulate(ctx, move || effects::of(cib.document(), unix_seconds() as i64)).await
}

/// Runs a computation of the scheduler on a blocking thread.
pub(super) async fn simulate<T: Send + 'static>(
    ctx: &Ctx,
    compute: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, Stop> {
    let failed = |_| Err("the scheduler failed; see the log of rhapsody-pcsd".to_owned());
    let planned = tokio::task::spawn_blocking(compute).await.unwrap_or_else(failed);
    planned.map_err(|reason| ctx.stop(messages::cib_simulate_error(reason)))
}

/// Returns the resources that a change would affect, without the actions that are pending anyway, and all effects of
/// the new CIB.
async fn touched_by(ctx: &Ctx, old: &Cib, new: &Cib) -> Result<(BTreeMap<String, Touch>, Effects), Stop> {
    let before = effects(ctx, old).await?.touched;
    let planned = effects(ctx, new).await?;
    let mut touched = planned.touched.clone();
    touched.retain(|id, touch| before.get(id) != Some(touch));
    Ok((touched, planned))
}

/// Returns the ids of the primitives in these resources or tags. A primitive yields itself.
fn primitives_of(cib: &Cib, ids: &[String]) -> BTreeSet<String> {
    let mut primitives = BTreeSet::new();
    for id in ids {
        let members: Vec<String> = match rhapsody_ops::ids::find(cib, id) {
            Some(tag) if cib.name(tag) == "tag" => {
                cib.children(tag).filter_map(|member| cib.attr(member, "id")).map(str::to_owned).collect()
            }
            _ => vec![id.clone()],
        };
        for resource in members.iter().filter_map(|member| tree::find(cib, member)) {
            primitives
                .extend(tree::primitives_in(cib, resource).into_iter().map(|inner| tree::id(cib, inner)));
        }
    }
    primitives
}

/// Returns the nodes where a resource is active, or with `promoted` only those where it has that role.
pub(super) fn nodes_of(cib: &Cib, id: &str, promoted: bool) -> BTreeSet<String> {
    let status = Status::new(cib, unix_seconds() as i64);
    let mut instances = status.find(id);
    if instances.is_empty()
        && let Some(group) = tree::find(cib, id)
    {
        // A group inside a clone has no entry of its own in the status.
        let members: Vec<String> =
            tree::primitives_in(cib, group).into_iter().map(|member| tree::id(cib, member)).collect();
        instances = members.iter().flat_map(|member| status.find(member)).collect();
    }
    let active = instances
        .into_iter()
        .filter(|resource| resource.active && (!promoted || resource.role == "Promoted"));
    active.flat_map(|resource| &resource.nodes).map(|node| node.name.clone()).collect()
}

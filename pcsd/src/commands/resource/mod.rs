//! Resource commands that simulate their effect first, or that consist of several changes.
//!
//! Each runs the scheduler on a copy of the live CIB before anything is changed, and rolls back its own temporary
//! changes when a later step fails.

mod adoption;
pub mod awaited;
mod bans;
mod budget;
pub mod cleanup;
mod health;
pub mod moving;
pub mod own;
mod planned_start;
pub mod release;
pub mod relocate;
pub mod remove;
pub mod replaced;
pub mod restart;
pub mod retry;
mod rolling_restart;
pub mod safely;
mod stopping;
pub mod undo_log;

use super::cib::{current, whole};
use super::live::operate;
use crate::auth::acl_filter;
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_cib::{Cib, constraints};
use rhapsody_host::unix_seconds;
use rhapsody_ops::resource::{check, tree};
use rhapsody_ops::{Call, constraint, table};
use rhapsody_reports::{Report, messages};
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
    /// The operation's reports, which are not passed on yet.
    reports: Vec<Report>,
}

impl Trial {
    /// Runs an operation on a copy of the live CIB. Reports a refusal, by the operation or by the ACLs.
    pub async fn run(ctx: &Ctx, step: &Step) -> Done<Trial> {
        let old = current(ctx).await?;
        let (new, outcome) = operate(ctx, &step.command, step.params.clone(), old.clone()).await?;
        if !outcome.done {
            ctx.report_all(outcome.reports);
            return Err(Stop);
        }
        check_change(ctx, &old, &new).await?;
        Ok(Trial { old, new, reports: outcome.reports })
    }

    /// Runs the scheduler on both CIBs.
    async fn simulate(&self, ctx: &Ctx) -> Done<Consequences> {
        let pending = effects_of(ctx, &self.old).await?.touched;
        let effects = effects_of(ctx, &self.new).await?;
        let mut affected = effects.touched.clone();
        affected.retain(|id, touch| pending.get(id) != Some(touch));
        Ok(Consequences { affected, effects })
    }
}

/// The cluster's predicted actions after a [`Trial`]'s change.
struct Consequences {
    /// The actions that the change causes, by resource. Those that are pending anyway are left out.
    affected: BTreeMap<String, Touch>,
    /// The whole transition for the new CIB.
    effects: Effects,
}

/// Selects the instances of a resource by their role.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Roles {
    Any,
    Promoted,
}

impl Roles {
    /// The roles that a move or ban concerns, given its `--promoted` option.
    fn of_move(only_promoted: bool) -> Roles {
        if only_promoted { Roles::Promoted } else { Roles::Any }
    }

    fn includes(self, role: &str) -> bool {
        self == Roles::Any || role == "Promoted"
    }
}

/// Runs the checks that applying the change would run, so that a command can fail before it stops anything.
pub(super) async fn check_change(ctx: &Ctx, old: &Cib, new: &Cib) -> Done {
    super::stonith::sbd::timeout_property::check_change(ctx, old, new).await?;
    if ctx.user.is_superuser() {
        return Ok(());
    }
    crate::auth::changes::authorize(&ctx.app.paths, &ctx.user, old, new)
        .map_err(|denied| ctx.stop(denied))?;
    acl_filter::check_change(&ctx.user, &whole(ctx).await?, old, new)
        .map_err(|denied| ctx.stop(messages::not_authorized_by_acls(denied)))
}

/// Runs an operation on the live CIB. Its reports are passed on only if it is refused.
async fn apply_step(ctx: &Ctx, step: &Step) -> Done {
    for attempt in commit::attempts() {
        let trial = Trial::run(ctx, step).await?;
        if commit::apply(ctx, &trial.old, trial.new, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

/// Returns the actions that the scheduler would take for a CIB.
async fn effects_of(ctx: &Ctx, cib: &Cib) -> Done<Effects> {
    let cib = cib.clone();
    simulate(ctx, move || effects::of(cib.document(), unix_seconds() as i64)).await
}

/// Runs a computation of the scheduler on a blocking thread.
pub(super) async fn simulate<T: Send + 'static>(
    ctx: &Ctx,
    compute: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Done<T> {
    let failed = |_| Err("the scheduler failed; see the log of rhapsody-pcsd".to_owned());
    let computed = tokio::task::spawn_blocking(compute).await.unwrap_or_else(failed);
    computed.map_err(|reason| ctx.stop(messages::cib_simulate_error(reason)))
}

fn constraint_ids(cib: &Cib) -> Vec<String> {
    constraints::all(cib).map(|constraint| constraint.id().to_owned()).collect()
}

/// Returns the ids of the primitives in these resources or tags, with their health checks. A primitive yields itself.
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
            let parts = tree::primitives_in(cib, resource).into_iter().chain(check::within(cib, resource));
            primitives.extend(parts.map(|part| tree::id(cib, part)));
        }
    }
    primitives
}

/// Why a command has failed, if one of the resource's primitives is among the `looping` ones. It may be running just now.
fn describe_crash_loop(cib: &Cib, id: &str, looping: &BTreeSet<String>) -> Option<String> {
    let member = (&primitives_of(cib, &[id.to_owned()]) & looping).pop_first()?;
    Some(format!(
        "'{member}' or a resource that it needs keeps failing; see 'rhapsody resource why {member}'"
    ))
}

/// Returns the nodes where a resource is active, in any role.
pub(super) fn active_nodes(cib: &Cib, id: &str) -> BTreeSet<String> {
    nodes_in_roles(cib, id, Roles::Any)
}

fn nodes_in_roles(cib: &Cib, id: &str, roles: Roles) -> BTreeSet<String> {
    let status = Status::new(cib, unix_seconds() as i64);
    let mut instances = status.find(id);
    if instances.is_empty()
        && let Some(group) = tree::find(cib, id)
    {
        // A group inside a clone has no entry of its own in the status.
        let members: Vec<String> =
            tree::primitives_in(cib, group).into_iter().map(|member| tree::id(cib, member)).collect();
        let by_id = status.by_id();
        instances = members.iter().flat_map(|member| by_id.find(member)).copied().collect();
    }
    let active = instances.into_iter().filter(|resource| resource.active && roles.includes(resource.role));
    active.flat_map(|resource| &resource.nodes).map(|node| node.name.clone()).collect()
}

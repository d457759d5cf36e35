//! Commands that change the node list of corosync.conf, together with the related keys, known hosts and CIB entries.

mod addition;
pub(super) mod fencing;
mod removal;
mod replacement;

pub use addition::{add, join};
pub use removal::{clear, remove};

use super::{validate, version};
use crate::commands::runner;
use crate::run::{Ctx, Done, Stop};
use rhapsody_conf::Conf;
use rhapsody_ops::cluster::rename;
use rhapsody_ops::{Call, Outcome, conf};
use rhapsody_procedures::files::Plan;
use rhapsody_requests::declared;
use serde::Serialize;

/// Runs the operation on a copy of `before`, emits its reports, and returns the changed file. Nothing is written.
pub async fn run_on_copy<R: Serialize>(
    ctx: &Ctx,
    call: Call<R, ()>,
    request: &R,
    before: &Conf,
) -> Done<Conf> {
    let (after, outcome) = super::operate(ctx, call.name, call.params(request), before.clone()).await?;
    let Outcome { done, reports, .. } = outcome;
    reports.into_iter().for_each(|report| ctx.report(report));
    if done { Ok(after) } else { Err(Stop) }
}

/// Renames a node in corosync.conf.
///
/// Before the nodes get the file, the known host of the old name is copied to the new name, so that they can still
/// reach the node. That is skipped if the new name is known already, or if this node has no readable entry for the old
/// one.
pub async fn rename(ctx: &Ctx, params: rename::Node) -> Done {
    let skip_offline = params.force_flags.skip_offline();
    let before = super::read(ctx)?;
    let declaration = &declared::CLUSTER_RENAME_NODE_COROSYNC;
    let mut command = runner::command(ctx, declaration, &[], params.force_flags.force(), skip_offline)?;
    command.details = format!("{} {}", params.old_name, params.new_name);
    let ledger = super::read_ledger(ctx, command).await;
    if ledger.resume(ctx).await? {
        return Ok(());
    }
    let after = run_on_copy(ctx, conf::CLUSTER_RENAME_NODE_COROSYNC, &params, &before).await?;
    let admitted = ledger.admit(ctx).await?;
    let nodes = runner::nodes::query(ctx, &super::names(&before), skip_offline).await?;
    validate::check_reloadable(ctx, &before, &after, &nodes.running)?;
    let after = version::with_next_version(ctx, &before, after, &nodes.reached).await?;
    let known_hosts = ctx.app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    if let Some(host) = known_hosts.get(&params.old_name)
        && !known_hosts.contains_key(&params.new_name)
        && let Ok(host) = serde_json::to_value(host)
    {
        runner::add_known_hosts(ctx, &nodes.reached, [(params.new_name.clone(), host)].into_iter().collect())
            .await?;
    }
    admitted.run(ctx, Plan::renaming(&before, &after), nodes).await
}

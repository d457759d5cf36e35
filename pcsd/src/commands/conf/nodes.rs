//! Commands that change the node list of corosync.conf, together with the related keys, known hosts and CIB entries.

mod addition;
mod removal;

pub use addition::add;
pub use removal::{clear, remove};

use super::{push, validate, version};
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done, Stop};
use crate::peers::{self, PeerRequest};
use rhapsody_conf::Conf;
use rhapsody_ops::cluster::rename;
use rhapsody_ops::{Call, Outcome, conf};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::time::Duration;

/// The timeout of `cluster_destroy`. It allows for a node to move its resources first.
const DESTROY_TIMEOUT: Duration = Duration::from_secs(180);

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
    let after = run_on_copy(ctx, conf::CLUSTER_RENAME_NODE_COROSYNC, &params, &before).await?;
    let nodes = push::query_nodes(ctx, &push::names(&before), skip_offline).await?;
    validate::check_reloadable(ctx, &before, &after, &nodes.running)?;
    let after = version::with_next_version(ctx, &before, after, &nodes.reached).await?;
    let known_hosts = ctx.app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    if let Some(host) = known_hosts.get(&params.old_name)
        && !known_hosts.contains_key(&params.new_name)
        && let Ok(host) = serde_json::to_value(host)
    {
        add_known_hosts(ctx, &nodes.reached, [(params.new_name.clone(), host)].into_iter().collect()).await?;
    }
    let previous = push::Previous::new(&nodes.reached, &before);
    push::send(ctx, &nodes.reached, Some(&previous), &after, skip_offline).await
}

/// Gives nodes the tokens and certificates of hosts, and reports each failure.
async fn add_known_hosts(ctx: &Ctx, nodes: &[String], hosts: Map<String, Value>) -> Done {
    let data = json!({"known_hosts_add": hosts, "known_hosts_remove": {}}).to_string();
    let request = PeerRequest::post("remote/known_hosts_change", &ctx.user, &[("data_json", &data)]);
    let mut outcome = Ok(());
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        if let Err(error) = response {
            outcome = Err(ctx.fail(unreachable_report(&node, &request.path, &error)));
        }
    }
    outcome
}

//! `cluster node remove` and `cluster node clear`.

use super::{DESTROY_TIMEOUT, run_on_copy};
use crate::cluster_files;
use crate::commands::conf::{self, push, reload, version};
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done, Stop, cib, cluster, lifecycle, live, sbd};
use crate::peers::{self, PeerRequest};
use rhapsody_api::{Report, messages};
use rhapsody_host::unix_seconds;
use rhapsody_ops::cluster::{node_forget, nodes};
use rhapsody_ops::conf::CLUSTER_NODE_REMOVE;
use rhapsody_ops::table;
use rhapsody_rest::cluster::ClearNode;
use rhapsody_status::Status;
use serde_json::{Value, json};
use std::time::Duration;

/// The timeout for removing the nodes' entries from the CIB.
const FORGET_TIMEOUT: Duration = Duration::from_secs(60);

/// Destroys the cluster on the nodes, and then removes them from corosync.conf and the CIB.
pub async fn remove(ctx: &Ctx, params: nodes::Remove) -> Done {
    let removed = &params.node_list;
    let (forced, skip_offline) = (params.force_flags.force(), params.force_flags.skip_offline());
    let before = conf::read(ctx)?;
    let after = run_on_copy(ctx, CLUSTER_NODE_REMOVE, &params, &before).await?;
    let (leaving, staying) =
        partition(push::query_nodes(ctx, &push::names(&before), skip_offline).await?, removed);
    check_removal(ctx, removed, &leaving, &staying, forced).await?;
    let after = sbd::safety::guard_conf_change(ctx, &before, after, &staying.running).await?;
    let after = version::with_next_version(ctx, &before, after, &staying.reached).await?;

    destroy_cluster(ctx, &leaving.reached, forced).await?;
    let previous =
        push::Previous { destroyed: leaving.reached, ..push::Previous::new(&staying.reached, &before) };
    push::send(ctx, &staying.reached, Some(&previous), &after, skip_offline).await?;
    reload::or_roll_back(ctx, &staying.running, &previous).await?;
    remove_from_cib(ctx, &staying.running, removed).await
}

/// Splits the nodes into those that are `removed` and the others.
fn partition(nodes: push::Nodes, removed: &[String]) -> (push::Nodes, push::Nodes) {
    let (reached_leaving, reached_staying) =
        nodes.reached.into_iter().partition(|name| removed.contains(name));
    let (running_leaving, running_staying) =
        nodes.running.into_iter().partition(|name| removed.contains(name));
    (
        push::Nodes { reached: reached_leaving, running: running_leaving },
        push::Nodes { reached: reached_staying, running: running_staying },
    )
}

/// Refuses a removal that would lose configuration changes or quorum, or could run a resource twice. Changes could be
/// lost if the cluster runs only on the leaving nodes, because the stopped ones may have an older CIB. These checks
/// can be forced, but at least one of the remaining nodes must always be reachable.
async fn check_removal(
    ctx: &Ctx,
    removed: &[String],
    leaving: &push::Nodes,
    staying: &push::Nodes,
    forced: bool,
) -> Done {
    if staying.running.is_empty() && !leaving.running.is_empty() && !staying.reached.is_empty() {
        ctx.report(Report::unless_forced(forced, messages::nodes_to_remove_run_alone(&leaving.running)));
        if !forced {
            return Err(Stop);
        }
    }
    if !staying.running.is_empty() && !forced {
        lifecycle::check_quorum_survives(ctx, removed).await?;
    }
    check_no_unmanaged_resources(ctx, removed, forced).await?;
    let unreachable: Vec<&String> = removed.iter().filter(|name| !leaving.reached.contains(name)).collect();
    if !unreachable.is_empty() {
        ctx.warning(messages::nodes_to_remove_unreachable(&unreachable));
    }
    if staying.reached.is_empty() {
        return Err(ctx.stop(messages::nodes_to_remove_unreachable_as_all_others()));
    }
    Ok(())
}

/// Refuses to remove a node that runs resources that are unmanaged or in maintenance. Those do not stop with the
/// cluster, and the other nodes would start a second copy once the node is removed.
async fn check_no_unmanaged_resources(ctx: &Ctx, removed: &[String], forced: bool) -> Done {
    if !ctx.app.engine().is_running() {
        return Ok(());
    }
    let cib = cib::current(ctx).await?;
    let status = Status::new(&cib, unix_seconds() as i64);
    let mut outcome = Ok(());
    for node in status.nodes.iter().filter(|node| removed.contains(&node.name)) {
        let unmanaged: Vec<&String> =
            node.resources.iter().filter(|id| runs_unmanaged(&status, id, &node.name)).collect();
        if !unmanaged.is_empty() {
            let message = messages::node_to_remove_runs_unmanaged(&node.name, &unmanaged);
            ctx.report(Report::unless_forced(forced, message));
            if !forced {
                outcome = Err(Stop);
            }
        }
    }
    outcome
}

/// Whether an instance of the resource is active on the node, and unmanaged or in maintenance.
fn runs_unmanaged(status: &Status, id: &str, node: &str) -> bool {
    status.find(id).iter().any(|resource| {
        let is_on_node = resource.nodes.iter().any(|location| location.name == node);
        is_on_node && resource.active && (resource.maintenance || !resource.managed)
    })
}

/// Destroys the cluster on the nodes. Unless `forced`, a node refuses if one of its resources does not stop.
async fn destroy_cluster(ctx: &Ctx, nodes: &[String], forced: bool) -> Done {
    if !nodes.is_empty() {
        ctx.info(messages::cluster_destroy_started(nodes));
    }
    let form: &[_] = if forced { &[] } else { &[("stop_all", "1")] };
    let destroy = PeerRequest::post("remote/cluster_destroy", &ctx.user, form)
        .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    if lifecycle::send_and_report(ctx, nodes, &destroy, "CLUSTER_DESTROY_SUCCESS").await {
        Ok(())
    } else {
        Err(Stop)
    }
}

/// Removes the nodes' entries from the CIB, by trying the `running` nodes until one succeeds. If none is running, the
/// entries stay, with a warning.
async fn remove_from_cib(ctx: &Ctx, running: &[String], removed: &[String]) -> Done {
    let data = json!({ "node_list": removed }).to_string();
    let request = PeerRequest::post("remote/remove_nodes_from_cib", &ctx.user, &[("data_json", &data)]);
    let request = request.with_timeout(ctx.timeout_at_least(FORGET_TIMEOUT));
    let mut last_error = None;
    for node in running {
        for (node, response) in peers::send_all(&ctx.app, std::slice::from_ref(node), &request).await {
            let response = match response {
                Ok(text) => serde_json::from_str::<Value>(&text).unwrap_or_default(),
                Err(error) => {
                    last_error = Some(unreachable_report(&node, &request.path, &error));
                    continue;
                }
            };
            if response["code"] == "success" {
                return Ok(());
            }
            let reason = response["message"].as_str().unwrap_or("unexpected response");
            last_error = Some(Report::error(messages::node_remove_in_pacemaker_failed(reason)).on_node(node));
        }
    }
    if let Some(last_error) = last_error {
        ctx.report(last_error);
        return Err(ctx.stop(messages::node_remove_in_pacemaker_failed_everywhere(removed)));
    }
    ctx.warning(messages::node_remove_in_pacemaker_skipped(removed));
    Ok(())
}

/// Removes the entries that the CIB still has for a former node.
pub async fn clear(ctx: &Ctx, params: ClearNode) -> Done {
    let name = &params.node_name;
    let forced = params.allow_clear_cluster_node || params.force_flags.force();
    if cluster_files::node_names(&ctx.app).contains(name) {
        let members = ctx.app.engine().members().await.map_err(|error| cluster::refused(ctx, &error))?;
        if members.members.iter().any(|member| member.name == *name && member.online) {
            return Err(ctx.stop(messages::node_to_clear_is_still_in_cluster_online(name)));
        }
        ctx.report(Report::unless_forced(forced, messages::node_to_clear_is_still_in_cluster(name)));
        if !forced {
            return Err(Stop);
        }
    }
    check_no_unmanaged_resources(ctx, std::slice::from_ref(name), params.force_flags.force()).await?;
    let operation = table::CLUSTER_NODE_FORGET;
    let request = node_forget::Request { node_list: vec![params.node_name] };
    live::forget_nodes(ctx, operation.name, operation.params(&request)).await.map(drop)
}

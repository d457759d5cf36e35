//! `cluster node add`, `remove` and `clear`, and the renaming of a node. They change the node list, and add or remove
//! the related keys, known hosts and CIB entries.

use super::super::cib::current;
use super::super::hosts::unreachable_report;
use super::super::setup::{check_hosts, put_files, unknown_hosts};
use super::super::{Ctx, Done, Stop, cluster, lifecycle, live, quorum_device, sbd};
use super::push::{self, ReloadError};
use crate::peers::{self, PeerRequest};
use crate::{cluster_files, permissions};
use base64::Engine as _;
use rhapsody_api::{Report, messages};
use rhapsody_conf::Conf;
use rhapsody_host::{files, unix_seconds};
use rhapsody_ops::cluster::{node_forget, nodes, rename};
use rhapsody_ops::{Call, Outcome, conf, table};
use rhapsody_rest::cluster::{AddNodes, ClearNode, NewNode};
use rhapsody_status::Status;
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// This timeout allows for a removed node to move its resources first.
const DESTROY_TIMEOUT: Duration = Duration::from_secs(180);
const FORGET_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the operation on a copy of `before`, and returns the changed file.
pub async fn changed<R: Serialize>(
    ctx: &Ctx,
    call: Call<R, ()>,
    request: &R,
    before: &Conf,
) -> Result<Conf, Stop> {
    let (after, outcome) = super::operate(ctx, call.name, call.params(request), before.clone()).await?;
    let Outcome { done, reports, .. } = outcome;
    reports.into_iter().for_each(|report| ctx.report(report));
    if done { Ok(after) } else { Err(Stop) }
}

/// `cluster node add`. If a step fails, the cluster's files are removed from the new hosts again.
pub async fn add(ctx: &Ctx, params: AddNodes) -> Done {
    let flags = &params.force_flags;
    let (forced, skip_offline) = (flags.force(), flags.skip_offline());
    let before = super::read(ctx)?;
    let new: Vec<String> = params.nodes.iter().map(|node| node.name.clone()).collect();
    let known = super::known_hosts(ctx)?;
    let unknown: Vec<&str> =
        new.iter().filter(|name| !known.contains_key(*name)).map(String::as_str).collect();
    if !unknown.is_empty() {
        ctx.report(unknown_hosts(&unknown));
        return Err(if unknown.len() == new.len() { ctx.stop(messages::none_host_found()) } else { Stop });
    }
    let request =
        nodes::Add { nodes: params.nodes.iter().map(NewNode::member).collect(), force_flags: flags.clone() };
    let after = changed(ctx, conf::CLUSTER_NODE_ADD, &request, &before).await?;
    let current_nodes = push::query_nodes(ctx, &push::names(&before), skip_offline).await?;
    check_hosts(ctx, &new, &after, ctx.app.engine().capabilities().engine, forced).await?;
    quorum_device::check_installed(ctx, &after, &new).await?;
    let sbd_plan = sbd::setup::plan_new_nodes(ctx, &params.nodes, !params.no_watchdog_validation).await?;
    let after = sbd::safety::keep_tie_breaker(ctx, &before, after, &current_nodes.running).await?;
    if !forced && lacks_quorum(&after, &current_nodes.running) && has_services_to_lose(ctx).await {
        return Err(ctx
            .fail(Report::error(messages::corosync_quorum_will_be_lost_by_adding(&new)).forceable("FORCE")));
    }
    let after = push::with_next_version(ctx, &before, after, &current_nodes.reached).await?;

    if prepare(ctx, &new, &push::names(&after), &current_nodes.reached, &known).await.is_err() {
        return Err(roll_back_addition(ctx, &new).await);
    }
    let previous = push::Previous::unchanged(&current_nodes.reached, &before);
    if push::send(ctx, &new, None, &after, false).await.is_err()
        || quorum_device::distribute_certificate(ctx, &after, &new).await.is_err()
        || sbd::setup::install(ctx, &sbd_plan, &Default::default()).await.is_err()
        || push::send(ctx, &current_nodes.reached, Some(&previous), &after, skip_offline).await.is_err()
    {
        return Err(roll_back_addition(ctx, &new).await);
    }
    // Reload before the new nodes start, so that the members expect their votes.
    match push::put_in_force(ctx, &current_nodes.running, &previous).await {
        Ok(()) => {}
        Err(ReloadError::Refused) => return Err(roll_back_addition(ctx, &new).await),
        Err(ReloadError::Unknown) => return Err(Stop),
    }
    ctx.unlock_cluster();
    lifecycle::enable_and_start(ctx, &new, params.enable, params.start, params.wait).await
}

/// Whether the running nodes lack quorum under `conf`. New nodes count as expected votes before they have started.
fn lacks_quorum(conf: &Conf, running: &[String]) -> bool {
    let (settings, device) = (conf.settings(), conf.witness().map_or(0, |witness| u64::from(witness.votes)));
    let votes = |only_running: bool| -> u64 {
        let counted = settings.nodes.iter().filter(|node| !only_running || running.contains(&node.name));
        counted.map(|node| u64::from(node.votes)).sum::<u64>() + device
    };
    let half_is_enough = settings.quorum.two_node || settings.quorum.auto_tie_breaker.is_some();
    2 * votes(true) + u64::from(half_is_enough) <= votes(false)
}

/// Whether a loss of quorum would stop a resource other than a fence device.
async fn has_services_to_lose(ctx: &Ctx) -> bool {
    let engine = ctx.app.engine();
    let Ok((quorum, snapshot)) = tokio::try_join!(engine.quorum(), engine.snapshot()) else { return false };
    let Ok(cib) = rhapsody_cib::Cib::parse(&snapshot.cib) else { return false };
    let options = rhapsody_cib::ClusterOptions::at(&cib, unix_seconds() as i64);
    let mut resources = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
    quorum.quorate
        && options.choice("no-quorum-policy") != "ignore"
        && resources.any(|e| cib.name(e) == "primitive" && cib.attr(e, "class") != Some("stonith"))
}

/// Clears the new hosts, and gives them all the files that a node needs except corosync.conf.
async fn prepare(
    ctx: &Ctx,
    new: &[String],
    all_nodes: &[String],
    members: &[String],
    known_hosts: &BTreeMap<String, crate::known_hosts::Host>,
) -> Result<(), Stop> {
    ctx.report(Report::info(messages::cluster_destroy_started(new)));
    let engine = ctx.app.engine().capabilities().engine.to_string();
    let destroy =
        PeerRequest::post("remote/cluster_destroy", &ctx.user, &[("added", "1"), ("engine", &engine)])
            .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    if !lifecycle::everywhere(ctx, new, &destroy, "CLUSTER_DESTROY_SUCCESS").await {
        return Err(Stop);
    }
    let known_hosts_of = |names: &[String]| -> Map<String, Value> {
        let host = |name: &String| Some((name.clone(), serde_json::to_value(known_hosts.get(name)?).ok()?));
        names.iter().filter_map(host).collect()
    };
    // Every node must be able to authenticate to every other one.
    let old: Vec<String> = members.iter().filter(|name| !new.contains(name)).cloned().collect();
    add_known_hosts(ctx, new, known_hosts_of(all_nodes)).await?;
    add_known_hosts(ctx, &old, known_hosts_of(new)).await?;
    let mut data = Map::new();
    for (label, kind, path) in [
        (
            "corosync authkey",
            "corosync_authkey",
            crate::cluster_files::Target::CorosyncAuthkey.path(&ctx.app),
        ),
        ("pacemaker authkey", "pcmk_remote_authkey", ctx.app.paths.pacemaker_authkey()),
    ] {
        let key = files::read_optional(&path).map_err(|error| {
            let path = path.display().to_string();
            ctx.fail(Report::error(messages::file_distribution_error_unreadable(&path, &error.to_string())))
        })?;
        if let Some(key) = key {
            let key = base64::engine::general_purpose::STANDARD.encode(key);
            let file = json!({"type": kind, "data": key, "rewrite_existing": true});
            data.insert(label.to_owned(), file);
        }
    }
    // Overwrite any permissions that the host has left from another cluster.
    let permissions = permissions::text(&ctx.app.paths)
        .map_err(|error| ctx.fail(Report::error(messages::permissions_unreadable(format!("{error:#}")))))?;
    let file = json!({"type": "pcs_settings_conf", "data": permissions, "rewrite_existing": true});
    data.insert("permissions".to_owned(), file);
    let files: Vec<&str> = data.keys().map(String::as_str).collect();
    ctx.report(Report::info(messages::files_distribution_started(&files, new)));
    if put_files(ctx, new, &Value::Object(data)).await { Ok(()) } else { Err(Stop) }
}

/// Gives nodes the tokens and certificates of hosts.
async fn add_known_hosts(ctx: &Ctx, nodes: &[String], hosts: Map<String, Value>) -> Result<(), Stop> {
    let data = json!({"known_hosts_add": hosts, "known_hosts_remove": {}}).to_string();
    let request = PeerRequest::post("remote/known_hosts_change", &ctx.user, &[("data_json", &data)]);
    send_to_all(ctx, nodes, &request).await
}

/// Sends the same request to all nodes, and reports each failure.
async fn send_to_all(ctx: &Ctx, nodes: &[String], request: &PeerRequest) -> Result<(), Stop> {
    let mut done = Ok(());
    for (node, response) in peers::send_all(&ctx.app, nodes, request).await {
        if let Err(error) = response {
            ctx.report(unreachable_report(&node, &request.path, &error));
            done = Err(Stop);
        }
    }
    done
}

/// Rolls back a failed addition: removes this cluster's files from the new hosts.
async fn roll_back_addition(ctx: &Ctx, new: &[String]) -> Stop {
    let destroy = PeerRequest::get("remote/cluster_destroy", &ctx.user)
        .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    let mut not_cleared = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, new, &destroy).await {
        not_cleared.extend(response.is_err().then_some(node));
    }
    ctx.fail(Report::error(messages::cluster_node_add_failed(&not_cleared)))
}

/// `cluster node remove`: destroys the cluster on the nodes, and then removes them from corosync.conf and the CIB.
pub async fn remove(ctx: &Ctx, params: nodes::Remove) -> Done {
    let removed = &params.node_list;
    let skip_offline = params.force_flags.skip_offline();
    let before = super::read(ctx)?;
    let after = changed(ctx, conf::CLUSTER_NODE_REMOVE, &params, &before).await?;
    let nodes = push::query_nodes(ctx, &push::names(&before), skip_offline).await?;
    let (leaving, staying): (Vec<String>, Vec<String>) =
        nodes.reached.into_iter().partition(|name| removed.contains(name));
    let (running_removed, running): (Vec<String>, Vec<String>) =
        nodes.running.into_iter().partition(|name| removed.contains(name));
    if running.is_empty() && !running_removed.is_empty() && !staying.is_empty() {
        let forced = params.force_flags.force();
        ctx.report(Report::unless_forced(forced, messages::nodes_to_remove_run_alone(&running_removed)));
        if !forced {
            return Err(Stop);
        }
    }
    if !running.is_empty() && !params.force_flags.force() {
        lifecycle::quorum_check(ctx, removed).await?;
    }
    check_no_unmanaged_resources(ctx, removed, params.force_flags.force()).await?;
    let unreachable: Vec<&String> = removed.iter().filter(|name| !leaving.contains(name)).collect();
    if !unreachable.is_empty() {
        ctx.report(Report::warning(messages::nodes_to_remove_unreachable(&unreachable)));
    }
    if staying.is_empty() {
        return Err(ctx.fail(Report::error(messages::nodes_to_remove_unreachable_as_all_others())));
    }
    let after = sbd::safety::keep_tie_breaker(ctx, &before, after, &running).await?;
    let after = push::with_next_version(ctx, &before, after, &staying).await?;
    if !leaving.is_empty() {
        ctx.report(Report::info(messages::cluster_destroy_started(&leaving)));
    }
    let form: &[_] = if params.force_flags.force() { &[] } else { &[("stop_all", "1")] };
    let destroy = PeerRequest::post("remote/cluster_destroy", &ctx.user, form)
        .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    if !lifecycle::everywhere(ctx, &leaving, &destroy, "CLUSTER_DESTROY_SUCCESS").await {
        return Err(Stop);
    }
    let previous = push::Previous { destroyed: leaving, ..push::Previous::unchanged(&staying, &before) };
    push::send(ctx, &staying, Some(&previous), &after, skip_offline).await?;
    push::put_in_force(ctx, &running, &previous).await?;
    remove_from_cib(ctx, &running, removed).await
}

/// Refuses to remove a node that runs resources that are unmanaged or in maintenance. Those do not stop with the
/// cluster, and the other nodes would start a second copy once the node is removed.
async fn check_no_unmanaged_resources(ctx: &Ctx, removed: &[String], forced: bool) -> Result<(), Stop> {
    if !ctx.app.engine().is_running() {
        return Ok(());
    }
    let cib = current(ctx).await?;
    let status = Status::new(&cib, unix_seconds() as i64);
    let mut done = Ok(());
    for node in status.nodes.iter().filter(|node| removed.contains(&node.name)) {
        let runs_on = |id: &&String| {
            status.find(id).iter().any(|resource| {
                let is_on_node = resource.nodes.iter().any(|place| place.name == node.name);
                is_on_node && resource.active && (resource.maintenance || !resource.managed)
            })
        };
        let unmanaged: Vec<&String> = node.resources.iter().filter(runs_on).collect();
        if !unmanaged.is_empty() {
            ctx.report(Report::unless_forced(
                forced,
                messages::node_to_remove_runs_unmanaged(&node.name, &unmanaged),
            ));
            done = if forced { done } else { Err(Stop) };
        }
    }
    done
}

/// Removes the nodes' entries from the CIB, through one of the running nodes.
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
            let reason = response["message"].as_str().unwrap_or("unexpected answer");
            last_error = Some(Report::error(messages::node_remove_in_pacemaker_failed(reason)).on_node(node));
        }
    }
    if let Some(last_error) = last_error {
        ctx.report(last_error);
        return Err(ctx.fail(Report::error(messages::node_remove_in_pacemaker_failed_everywhere(removed))));
    }
    ctx.report(Report::warning(messages::node_remove_in_pacemaker_skipped(removed)));
    Ok(())
}

/// Removes the entries that the CIB still has for a former node.
pub async fn clear(ctx: &Ctx, params: ClearNode) -> Done {
    let name = &params.node_name;
    let forced = params.allow_clear_cluster_node || params.force_flags.force();
    if cluster_files::node_names(&ctx.app).contains(name) {
        let members = ctx.app.engine().members().await.map_err(|error| cluster::refused(ctx, &error))?;
        if members.members.iter().any(|member| member.name == *name && member.online) {
            return Err(ctx.fail(Report::error(messages::node_to_clear_is_still_in_cluster_online(name))));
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

/// Renames a node in corosync.conf. The new name is added to the nodes' known hosts before they get the file.
pub async fn rename(ctx: &Ctx, params: rename::Node) -> Done {
    let skip_offline = params.force_flags.skip_offline();
    let before = super::read(ctx)?;
    let after = changed(ctx, conf::CLUSTER_RENAME_NODE_COROSYNC, &params, &before).await?;
    let nodes = push::query_nodes(ctx, &push::names(&before), skip_offline).await?;
    push::check_running(ctx, &before, &after, &nodes.running)?;
    let after = push::with_next_version(ctx, &before, after, &nodes.reached).await?;
    let known = ctx.app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    if let Some(host) = known.get(&params.old_name)
        && !known.contains_key(&params.new_name)
        && let Ok(host) = serde_json::to_value(host)
    {
        add_known_hosts(ctx, &nodes.reached, [(params.new_name.clone(), host)].into_iter().collect()).await?;
    }
    let previous = push::Previous::unchanged(&nodes.reached, &before);
    push::send(ctx, &nodes.reached, Some(&previous), &after, skip_offline).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_nodes_raise_the_quorum_before_they_vote() {
        for (nodes, running, quorum, lacks) in
            [(4, 3, "", false), (4, 2, "", true), (2, 1, "two_node: 1", false)]
        {
            let node = |id| format!("node {{\nname: n{id}\nnodeid: {id}\nring0_addr: n{id}\n}}\n");
            let nodes: Vec<String> = (1..=nodes).map(node).collect();
            let text = format!(
                "nodelist {{\n{}}}\nquorum {{\nprovider: corosync_votequorum\n{quorum}\n}}\n",
                nodes.concat()
            );
            let running: Vec<String> = (1..=running).map(|id| format!("n{id}")).collect();
            assert_eq!(lacks_quorum(&Conf::parse(&text).unwrap(), &running), lacks, "{text}");
        }
    }
}

//! The steps that make a host a node of the cluster, and take it out again.

use super::send_each;
use crate::auth::permissions;
use crate::commands::access::hosts::unreachable_report;
use crate::commands::cluster::node;
use crate::commands::cluster::setup::put_files;
use crate::commands::conf;
use crate::peers::known_hosts::Host;
use crate::peers::{self, PeerRequest};
use crate::replication::node_files::Target;
use crate::run::{Ctx, Done, Stop};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_conf::Conf;
use rhapsody_procedures::files::Outcome;
use rhapsody_reports::{Report, messages};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// It allows for a node to move its resources first.
const STOP_TIMEOUT: Duration = Duration::from_secs(180);
/// The timeout for removing the nodes' entries from the CIB.
const FORGET_TIMEOUT: Duration = Duration::from_secs(60);

/// Some routes report a failure in the body of a successful response.
fn without_error(text: &str) -> Result<&str, String> {
    if text.contains(r#""error""#) { Err(text.to_owned()) } else { Ok(text) }
}

/// Calls a route that takes no parameters, and reports only its failures.
pub async fn call(ctx: &Ctx, nodes: &[String], path: &str) -> Outcome {
    send_each(ctx, nodes, |_| PeerRequest::get(path, &ctx.user), |text| without_error(text).map(|_| None))
        .await
}

/// Unless `forced`, each node must confirm that none of its resources stays running.
pub async fn stop(ctx: &Ctx, nodes: &[String], forced: bool) -> Outcome {
    let form: &[_] = if forced { &[("force", "1")] } else { &[("force", "1"), ("stop_all", "1")] };
    let request = PeerRequest::post("remote/cluster_stop", &ctx.user, form)
        .with_timeout(ctx.timeout_at_least(STOP_TIMEOUT));
    let judge = |text: &str| {
        let is_confirmed = forced || text == node::ALL_STOPPED;
        is_confirmed
            .then_some(None)
            .ok_or_else(|| "it has not confirmed that all its resources have stopped".to_owned())
    };
    send_each(ctx, nodes, |_| request.clone(), judge).await
}

pub async fn start(ctx: &Ctx, nodes: &[String]) -> Outcome {
    // A step returns nodes that its procedure has stopped, so it must not be refused.
    let request = crate::commands::cluster::lifecycle::start_request(ctx, true)
        .with_timeout(ctx.timeout_at_least(STOP_TIMEOUT));
    send_each(
        ctx,
        nodes,
        |_| request.clone(),
        |text| Ok(Some(messages::done_by_node("CLUSTER_START_SUCCESS", text))),
    )
    .await
}

pub async fn erase(ctx: &Ctx, nodes: &[String], form: &[(&str, &str)]) -> Outcome {
    ctx.info(messages::cluster_destroy_started(nodes));
    let request = PeerRequest::post("remote/cluster_destroy", &ctx.user, form)
        .with_timeout(ctx.timeout_at_least(STOP_TIMEOUT));
    let judge =
        |text: &str| Ok(Some(messages::done_by_node("CLUSTER_DESTROY_SUCCESS", without_error(text)?)));
    send_each(ctx, nodes, |_| request.clone(), judge).await
}

/// Lets every node authenticate to every other one, and gives the `new` ones their files. A host with a join token gets
/// the members' tokens only once it is a member.
pub async fn equip(ctx: &Ctx, nodes: &[String], new: &[String], after: &Conf, is_join: bool) -> Done {
    let members: Vec<String> = nodes.iter().filter(|name| !new.contains(name)).cloned().collect();
    let introduced = if is_join { new.to_vec() } else { conf::names(after) };
    introduce(ctx, new, &introduced).await?;
    introduce(ctx, &members, new).await?;
    send_keys_and_permissions(ctx, new).await
}

/// Gives nodes this node's entries for the `hosts`.
pub async fn introduce(ctx: &Ctx, nodes: &[String], hosts: &[String]) -> Done {
    add_known_hosts(ctx, nodes, entries_for(hosts, &conf::known_hosts(ctx)?)).await
}

/// Keeps the running cluster from fencing those of the `named` hosts that `after` adds to it.
pub async fn expect(ctx: &Ctx, named: &[String], after: &Conf) {
    let engine = ctx.app.engine();
    for node in
        after.settings().nodes.into_iter().filter(|node| named.contains(&node.name) && engine.is_running())
    {
        if let Err(error) = engine.expect_node(node.id, node.name.clone()).await {
            let reason =
                format!("it may be fenced until it has started, because its state was not recorded: {error}");
            ctx.report(Report::warning(messages::cluster_request_failed(reason)).on_node(node.name));
        }
    }
}

/// Gives nodes the tokens and certificates of hosts, and reports each failure.
pub async fn add_known_hosts(ctx: &Ctx, nodes: &[String], hosts: Map<String, Value>) -> Done {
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

/// The entries of these hosts, as `known_hosts_change` takes them.
fn entries_for(names: &[String], known_hosts: &BTreeMap<String, Host>) -> Map<String, Value> {
    let entry = |name: &String| Some((name.clone(), serde_json::to_value(known_hosts.get(name)?).ok()?));
    names.iter().filter_map(entry).collect()
}

/// Gives the new hosts the files that a node needs, except corosync.conf.
async fn send_keys_and_permissions(ctx: &Ctx, new: &[String]) -> Done {
    if let Some(damage) = crate::detectors::state_files::scan::key_damage(&ctx.app) {
        let path = damage.path().display().to_string();
        return Err(ctx.stop(messages::file_distribution_error_unreadable(&path, damage.reason())));
    }
    let mut by_label = Map::new();
    for (label, file_type, target) in [
        ("corosync authkey", "corosync_authkey", Target::CorosyncAuthkey),
        ("pacemaker authkey", "pcmk_remote_authkey", Target::PacemakerAuthkey),
    ] {
        if let Some(key) = conf::read_key(ctx, target)?.map(|key| BASE64_STANDARD.encode(key)) {
            by_label
                .insert(label.to_owned(), json!({"type": file_type, "data": key, "rewrite_existing": true}));
        }
    }
    // Overwrite any permissions that the host has left from another cluster.
    let permissions = permissions::text(&ctx.app.paths)
        .map_err(|error| ctx.stop(messages::permissions_unreadable(format!("{error:#}"))))?;
    let file = json!({"type": "pcs_settings_conf", "data": permissions, "rewrite_existing": true});
    by_label.insert("permissions".to_owned(), file);
    let labels: Vec<&str> = by_label.keys().map(String::as_str).collect();
    ctx.info(messages::files_distribution_started(&labels, new));
    if put_files(ctx, new, &Value::Object(by_label)).await { Ok(()) } else { Err(Stop) }
}

/// Removes the nodes' entries from the CIB, by trying the `running` nodes until one succeeds.
pub async fn forget(ctx: &Ctx, running: &[String], removed: &[String]) -> Done {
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
    last_error.into_iter().for_each(|report| ctx.report(report));
    Err(ctx.stop(messages::node_remove_in_pacemaker_failed_everywhere(removed)))
}

//! Adds and removes remote and guest nodes in a live cluster. Besides the change of the CIB, their hosts need a key and
//! a service.

use super::conf::{self, push};
use super::resource::{self, Step};
use super::services::{self, state_in};
use super::{Ctx, Done, Sink, Stop, cib, cluster, live, setup, wait};
use crate::daemons::Daemon;
use crate::peers::{self, PeerRequest};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Report, messages};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_ops::resource::tree;
use rhapsody_rest::daemons::ServiceAction;
use rhapsody_rest::wait::Wait;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

const KEY_LABEL: &str = "pacemaker authkey";
const SERVICE: Daemon = Daemon::PacemakerRemote;
/// The reports by which the operations leave work to their caller. This module does that work, and so drops them.
const LEFT_TO_CALLER: [&str; 3] =
    ["FILES_DISTRIBUTION_SKIPPED", "FILES_REMOVE_FROM_NODES_SKIPPED", "SERVICE_COMMANDS_ON_NODES_SKIPPED"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    AddRemote,
    AddGuest,
    Remove,
}

pub async fn add_remote(ctx: &Ctx, command: &str, params: Value) -> Done<Value> {
    run(ctx, Change::AddRemote, command, params).await
}

pub async fn add_guest(ctx: &Ctx, command: &str, params: Value) -> Done<Value> {
    run(ctx, Change::AddGuest, command, params).await
}

pub async fn remove(ctx: &Ctx, command: &str, params: Value) -> Done<Value> {
    run(ctx, Change::Remove, command, params).await
}

async fn run(ctx: &Ctx, change: Change, command: &str, mut params: Value) -> Done<Value> {
    let adds = change != Change::Remove;
    let force = conf::has_flag(&params, "FORCE");
    if let Err(refusal) = SERVICE.supported(&ctx.app) {
        if adds {
            ctx.report(Report::unless_forced(force, refusal));
            if !force {
                return Err(Stop);
            }
        }
        return live::run(ctx, command, params).await;
    }
    default_address(ctx, change, &mut params)?;
    if params["dry_run"] == true {
        return change_cib(ctx, command, params, true).await;
    }
    let mut step = Step { command: command.to_owned(), params: params.clone() };
    if let Some(fields) = step.params.as_object_mut() {
        fields.retain(|name, _| name != "wait" && name != "dry_run");
    }
    let trial = resource::attempt(ctx, &step).await?;
    let nodes: Vec<String> =
        node_names(&trial.old).symmetric_difference(&node_names(&trial.new)).cloned().collect();
    let skip_offline = conf::has_flag(&params, "SKIP_OFFLINE_NODES");
    let hosts = check_hosts(ctx, &nodes, adds, skip_offline).await?;
    let all_reached = hosts == nodes;
    if adds {
        let added = match set_up(ctx, &hosts, skip_offline).await {
            Ok(()) => change_cib(ctx, command, params, all_reached).await,
            Err(Stop) => Err(Stop),
        };
        // Release the hosts only if the node is not in the CIB. It is there if only the wait timed out.
        if added.is_err() && node_names(&cib::whole(ctx).await?).iter().all(|node| !hosts.contains(node)) {
            release(ctx, &hosts).await?;
        }
        return added;
    }
    if resource::remove::stops_first(&step.params) {
        resource::remove::stop_first(ctx, &step).await?;
    }
    let result = change_cib(ctx, command, params, all_reached).await?;
    // The cluster needs the service until it has stopped the node's resources and the connection.
    wait::idle_quietly(ctx, Wait::AsLongAsUsual).await?;
    let released = release(ctx, &hosts).await;
    for node in nodes {
        ctx.app.engine().purge_node(node).await.map_err(|error| cluster::refused(ctx, &error))?;
    }
    released.map(|()| result)
}

fn node_names(cib: &Cib) -> BTreeSet<String> {
    let name = |primitive| match tree::agent_of(cib, primitive).as_str() {
        "ocf:pacemaker:remote" => Some(tree::id(cib, primitive)),
        _ => nvpair::value(cib, primitive, "meta_attributes", "remote-node").map(str::to_owned),
    };
    tree::primitives(cib).into_iter().filter_map(name).collect()
}

/// Defaults the node's address to the one at which it was authenticated.
fn default_address(ctx: &Ctx, change: Change, params: &mut Value) -> Done {
    let name = params["node_name"].as_str().unwrap_or_default().to_owned();
    let Some(address) = conf::first_addresses(ctx)?.remove(&name) else { return Ok(()) };
    let field = match params["options"] {
        _ if change == Change::AddRemote => &mut params["node_address"],
        Value::Null | Value::Object(_) => &mut params["options"]["remote-addr"],
        _ => return Ok(()),
    };
    if field.is_null() {
        ctx.info(messages::using_default_address_for_host(&name, &address));
        *field = Value::from(address);
    }
    Ok(())
}

/// Runs the operation. With `hosts_are_handled`, it drops the reports in [`LEFT_TO_CALLER`].
async fn change_cib(ctx: &Ctx, command: &str, params: Value, hosts_are_handled: bool) -> Done<Value> {
    // Only the list of reports is separate. The required and the resulting version are shared with the caller.
    let inner = Ctx { reports: Sink { reports: Default::default(), ..ctx.reports.clone() }, ..ctx.clone() };
    let done = live::run(&inner, command, params).await;
    for report in inner.reports.list() {
        if !(hosts_are_handled && LEFT_TO_CALLER.contains(&report.message.code.as_str())) {
            ctx.report(report);
        }
    }
    done
}

/// Returns the hosts that respond. A new one must have the service, and must not belong to a cluster, whose key it
/// would lose.
async fn check_hosts(ctx: &Ctx, nodes: &[String], are_new: bool, skip_offline: bool) -> Done<Vec<String>> {
    let request = PeerRequest::get("remote/check_host", &ctx.user);
    let mut reached = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let host: Value = match response {
            Ok(text) => serde_json::from_str(&text).unwrap_or_default(),
            Err(error) => {
                ctx.report(push::skippable(
                    Report::error(error.message(&request.path)).on_node(node),
                    skip_offline,
                ));
                if skip_offline { continue } else { return Err(Stop) }
            }
        };
        let mut running = vec!["corosync", "pacemaker", SERVICE.name()];
        running.retain(|service| state_in(&host, service).running);
        let problem = if !state_in(&host, SERVICE.name()).installed {
            Some(messages::service_not_installed(&[SERVICE.name()]))
        } else if !running.is_empty() {
            Some(messages::host_already_in_cluster_services(&running))
        } else {
            (host["cluster_configuration_exists"] == true).then(messages::host_already_in_cluster_config)
        };
        match problem.filter(|_| are_new) {
            Some(problem) => return Err(ctx.fail(Report::error(problem).on_node(node))),
            None => reached.push(node),
        }
    }
    Ok(reached)
}

/// Gives the hosts the key, and starts their service. If the cluster has no key yet, its nodes get the new one too.
async fn set_up(ctx: &Ctx, hosts: &[String], skip_offline: bool) -> Done {
    let path = ctx.app.paths.pacemaker_authkey();
    let existing = rhapsody_host::files::read_optional(&path).map_err(|error| {
        ctx.stop(messages::file_distribution_error_unreadable(&path.to_string_lossy(), &error.to_string()))
    })?;
    let mut receivers = hosts.to_vec();
    let key = match existing {
        Some(key) => BASE64_STANDARD.encode(key),
        None => {
            receivers.extend(push::query_nodes(ctx, &ctx.nodes()?, skip_offline).await?.reached);
            setup::new_key(ctx, KEY_LABEL)?
        }
    };
    let file = json!({KEY_LABEL: {"type": "pcmk_remote_authkey", "data": key, "rewrite_existing": true}});
    if !setup::put_files(ctx, &receivers, &file).await {
        return Err(Stop);
    }
    manage_service(ctx, hosts, [ServiceAction::Enable, ServiceAction::Start]).await
}

/// Stops the service on the hosts, and removes their key.
async fn release(ctx: &Ctx, hosts: &[String]) -> Done {
    let stopped = manage_service(ctx, hosts, [ServiceAction::Stop, ServiceAction::Disable]).await;
    let (file, success_codes) =
        (json!({KEY_LABEL: {"type": "pcmk_remote_authkey"}}), ["deleted", "not_found"]);
    let removed = setup::files(
        ctx,
        hosts,
        "remote/remove_file",
        &file,
        &success_codes,
        messages::file_remove_from_node_success,
    );
    if removed.await { stopped } else { Err(Stop) }
}

/// Runs two actions on the service. pcsd 0.12 accepts them only in pairs.
async fn manage_service(ctx: &Ctx, hosts: &[String], actions: [ServiceAction; 2]) -> Done {
    let entry = |action: ServiceAction| {
        (
            action.words().0.to_owned(),
            json!({"type": "service_command", "service": SERVICE.name(), "command": action}),
        )
    };
    let data = Value::Object(Map::from_iter(actions.map(entry))).to_string();
    let request = PeerRequest::post("remote/manage_services", &ctx.user, &[("data_json", &data)]);
    let mut done = Ok(());
    for (host, response) in services::send_all(ctx, hosts, &request).await? {
        let response: Value = serde_json::from_str(&response).unwrap_or_default();
        for action in actions {
            let verb = action.words().0;
            let outcome = &response["actions"][verb];
            if outcome["code"] == "success" {
                ctx.report(Report::info(services::succeeded(SERVICE, action)).on_node(&host));
            } else {
                let reason = outcome["message"].as_str().unwrap_or("unexpected answer");
                let failed = messages::service_action_failed(SERVICE.name(), verb, reason);
                done = Err(ctx.fail(Report::error(failed).on_node(&host)));
            }
        }
    }
    done
}

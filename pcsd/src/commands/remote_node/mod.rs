//! Adds and removes remote and guest nodes in a live cluster. Besides the change of the CIB, their hosts need a key and
//! a service. The submodules have what the members do for such a host afterwards.

pub mod delivery;
pub mod host;
pub mod reach;
pub mod secrets;

use super::cluster::setup;
use super::resource::{self, Step, Trial};
use super::services::{self, state_in};
use super::{cib, conf, live, runner, wait};
use crate::app::App;
use crate::local::daemons::Daemon;
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done, Stop, stop_unless};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_ops::resource::tree;
use rhapsody_readiness::remote::{self, RemoteNode};
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::daemons::ServiceAction;
use rhapsody_requests::wait::Wait;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The name of the key in requests and reports.
const KEY_LABEL: &str = "pacemaker authkey";
const SERVICE: Daemon = Daemon::PacemakerRemote;
/// The reports by which the operations leave work to their caller. This module does that work, and so drops them.
const LEFT_TO_CALLER: &[&str] =
    &["FILES_DISTRIBUTION_SKIPPED", "FILES_REMOVE_FROM_NODES_SKIPPED", "SERVICE_COMMANDS_ON_NODES_SKIPPED"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    AddRemote,
    AddGuest,
    Remove,
}

/// The hosts of the nodes that a command adds or removes.
struct Hosts {
    requested: Vec<String>,
    /// Those that respond. The others were skipped with `--skip-offline`.
    reached: Vec<String>,
}

impl Hosts {
    /// The codes of the operation's reports that do not apply. A skipped host still needs the work that they describe.
    fn obsolete_reports(&self) -> &'static [&'static str] {
        if self.reached == self.requested { LEFT_TO_CALLER } else { &[] }
    }
}

/// Whether this host's engine runs remote nodes.
fn are_supported(app: &App) -> bool {
    SERVICE.supported(app).is_ok()
}

/// The remote and guest nodes, also of a cluster that is stopped here.
pub async fn all(app: &App) -> Vec<RemoteNode> {
    if !are_supported(app) {
        return Vec::new();
    }
    let text = match app.engine().snapshot().await {
        Ok(snapshot) => Some(snapshot.cib),
        Err(_) => app.engine().stored_cib().ok().flatten().map(Into::into),
    };
    let read = move || Some(remote::nodes(&Cib::parse(&text?).ok()?, rhapsody_host::unix_seconds() as i64));
    tokio::task::spawn_blocking(read).await.ok().flatten().unwrap_or_default()
}

/// Warns that a command for all nodes covers only those of corosync.conf.
pub async fn name_as_left_out(ctx: &Ctx, advice: &str) {
    let names: Vec<String> = all(&ctx.app).await.into_iter().map(|node| node.name).collect();
    if !names.is_empty() {
        ctx.warning(messages::remote_nodes_left_out(&names, advice));
    }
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
    if let Err(refusal) = SERVICE.supported(&ctx.app) {
        // This engine runs no remote nodes, so only the CIB is changed.
        if change != Change::Remove {
            let force = conf::has_flag(&params, "FORCE");
            ctx.report(Report::unless_forced(force, refusal));
            stop_unless(force)?;
        }
        return live::run(ctx, command, params).await;
    }
    default_address(ctx, change, &mut params)?;
    if params["dry_run"] == true {
        return change_cib(ctx, command, params, LEFT_TO_CALLER).await;
    }
    let skip_offline = conf::has_flag(&params, "SKIP_OFFLINE_NODES");
    let nodes = changed_nodes(ctx, &bare_step(command, &params)).await?;
    let hosts = Hosts { reached: check_hosts(ctx, change, &nodes, skip_offline).await?, requested: nodes };
    match change {
        Change::AddRemote | Change::AddGuest => add_nodes(ctx, command, params, &hosts, skip_offline).await,
        Change::Remove => remove_nodes(ctx, command, params, hosts).await,
    }
}

/// Sets up the hosts, and then adds their nodes to the CIB.
async fn add_nodes(
    ctx: &Ctx,
    command: &str,
    params: Value,
    hosts: &Hosts,
    skip_offline: bool,
) -> Done<Value> {
    let added = match set_up(ctx, &hosts.reached, skip_offline).await {
        Ok(()) => change_cib(ctx, command, params, hosts.obsolete_reports()).await,
        Err(Stop) => Err(Stop),
    };
    if added.is_err() {
        // Undo the setup only if the node is not in the CIB. It is there if only the wait timed out.
        let configured = node_names(&cib::whole(ctx).await?);
        if !hosts.reached.iter().any(|host| configured.contains(host)) {
            tear_down(ctx, &hosts.reached).await?;
        }
    }
    added
}

/// Removes the nodes from the CIB, and then the service and the key from their hosts.
async fn remove_nodes(ctx: &Ctx, command: &str, params: Value, hosts: Hosts) -> Done<Value> {
    if resource::remove::stops_first(&params) {
        resource::remove::stop_first(ctx, &bare_step(command, &params)).await?;
    }
    let result = change_cib(ctx, command, params, hosts.obsolete_reports()).await?;
    // The cluster needs the service until it has stopped the node's resources and the connection.
    wait::idle_quietly(ctx, Wait::AsLongAsUsual).await?;
    let torn_down = tear_down(ctx, &hosts.reached).await;
    for node in hosts.requested {
        ctx.app.engine().purge_node(node).await.map_err(|error| ctx.refused(&error))?;
    }
    torn_down.map(|()| result)
}

/// The operation without the parameters that pcsd handles itself.
fn bare_step(command: &str, params: &Value) -> Step {
    let mut params = params.clone();
    if let Some(fields) = params.as_object_mut() {
        fields.retain(|name, _| name != "wait" && name != "dry_run");
    }
    Step { command: command.to_owned(), params }
}

/// Returns the remote and guest nodes that the operation would add or remove.
async fn changed_nodes(ctx: &Ctx, step: &Step) -> Done<Vec<String>> {
    let trial = Trial::run(ctx, step).await?;
    let (before, after) = (node_names(&trial.old), node_names(&trial.new));
    Ok(before.symmetric_difference(&after).cloned().collect())
}

/// The names of all remote and guest nodes.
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
    let field = if change == Change::AddRemote {
        &mut params["node_address"]
    } else if matches!(params["options"], Value::Null | Value::Object(_)) {
        &mut params["options"]["remote-addr"]
    } else {
        // Indexing would panic. The operation refuses these options.
        return Ok(());
    };
    if field.is_null() {
        ctx.info(messages::using_default_address_for_host(&name, &address));
        *field = Value::from(address);
    }
    Ok(())
}

/// Runs the operation, and passes on its reports except those with `dropped_codes`.
async fn change_cib(ctx: &Ctx, command: &str, params: Value, dropped_codes: &[&str]) -> Done<Value> {
    let inner = ctx.reporting_to(ctx.reports.with_separate_reports());
    let done = live::run(&inner, command, params).await;
    for report in inner.reports.list() {
        if !dropped_codes.contains(&report.message.code.as_str()) {
            ctx.report(report);
        }
    }
    done
}

/// Returns the hosts that respond, and fails if one that is added cannot become a node.
async fn check_hosts(ctx: &Ctx, change: Change, nodes: &[String], skip_offline: bool) -> Done<Vec<String>> {
    let request = PeerRequest::get("remote/check_host", &ctx.user);
    let mut reached = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        match response {
            Ok(text) => {
                if change != Change::Remove
                    && let Some(problem) = new_host_problem(&text)
                {
                    return Err(ctx.fail(Report::error(problem).on_node(node)));
                }
                reached.push(node);
            }
            Err(error) => {
                let report = Report::error(error.message(&request.path)).on_node(node);
                ctx.report(runner::nodes::skippable(report, skip_offline));
                stop_unless(skip_offline)?;
            }
        }
    }
    Ok(reached)
}

/// Evaluates a response of `remote/check_host`. A new host must have the service, and must not belong to a cluster,
/// whose key it would lose.
fn new_host_problem(response: &str) -> Option<Message> {
    let host: Value = serde_json::from_str(response).unwrap_or_default();
    if !state_in(&host, SERVICE.name()).installed {
        return Some(messages::service_not_installed(&[SERVICE.name()]));
    }
    let mut running = vec!["corosync", "pacemaker", SERVICE.name()];
    running.retain(|service| state_in(&host, service).running);
    if !running.is_empty() {
        return Some(messages::host_already_in_cluster_services(&running));
    }
    (host["cluster_configuration_exists"] == true).then(messages::host_already_in_cluster_config)
}

/// Gives the hosts the key, and starts their service. If the cluster has no key yet, its nodes get the new one too.
async fn set_up(ctx: &Ctx, hosts: &[String], skip_offline: bool) -> Done {
    // Each member sends secrets and probes, but a host that was authenticated before the setup is known only here.
    let known =
        super::access::hosts::load(ctx)?.known_hosts.into_iter().filter(|(name, _)| hosts.contains(name));
    super::access::hosts::distribute(ctx, &known.map(|(name, host)| (name, Some(host))).collect()).await?;
    let path = ctx.app.paths.pacemaker_authkey();
    let existing = rhapsody_host::files::read_optional(&path).map_err(|error| {
        ctx.stop(messages::file_distribution_error_unreadable(&path.to_string_lossy(), &error.to_string()))
    })?;
    let mut receivers = hosts.to_vec();
    let key = match existing {
        Some(key) => BASE64_STANDARD.encode(key),
        None => {
            receivers.extend(runner::nodes::query(ctx, &ctx.nodes()?, skip_offline).await?.reached);
            setup::new_key(ctx, KEY_LABEL)?
        }
    };
    let file = json!({KEY_LABEL: {"type": "pcmk_remote_authkey", "data": key, "rewrite_existing": true}});
    stop_unless(setup::put_files(ctx, &receivers, &file).await)?;
    manage_service(ctx, hosts, [ServiceAction::Enable, ServiceAction::Start]).await
}

/// Stops the service on the hosts, and removes their key and their secrets.
async fn tear_down(ctx: &Ctx, hosts: &[String]) -> Done {
    let stopped = manage_service(ctx, hosts, [ServiceAction::Stop, ServiceAction::Disable]).await;
    secrets::withdraw_all(ctx, hosts).await;
    let file = json!({KEY_LABEL: {"type": "pcmk_remote_authkey"}});
    stop_unless(setup::remove_files(ctx, hosts, &file).await)?;
    stopped
}

/// Runs two actions on the service. pcsd 0.12 accepts them only in pairs.
async fn manage_service(ctx: &Ctx, hosts: &[String], actions: [ServiceAction; 2]) -> Done {
    let entry = |action: ServiceAction| {
        let (verb, _) = action.words();
        (verb.to_owned(), json!({"type": "service_command", "service": SERVICE.name(), "command": action}))
    };
    let data = Value::Object(Map::from_iter(actions.map(entry))).to_string();
    let request = PeerRequest::post("remote/manage_services", &ctx.user, &[("data_json", &data)]);
    let mut done = Ok(());
    for (host, response) in services::send_all(ctx, hosts, &request).await? {
        let response: Value = serde_json::from_str(&response).unwrap_or_default();
        for action in actions {
            let (verb, _) = action.words();
            let outcome = &response["actions"][verb];
            if outcome["code"] == "success" {
                ctx.report(Report::info(services::succeeded(SERVICE, action)).on_node(&host));
            } else {
                let reason = outcome["message"].as_str().unwrap_or("unexpected response");
                let failed = messages::service_action_failed(SERVICE.name(), verb, reason);
                done = Err(ctx.fail(Report::error(failed).on_node(&host)));
            }
        }
    }
    done
}

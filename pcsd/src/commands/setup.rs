//! `cluster setup`: checks and cleans up every host, sends the keys, and commits by sending corosync.conf.
//!
//! A host is in no cluster until it has corosync.conf. If anything fails after the first change, the files are removed
//! from every node that responds, and the others are reported. The same command can then be repeated.

use super::hosts::{self, unreachable_report};
use super::{Ctx, Done, Stop, conf, lifecycle, stop_unless};
use crate::known_hosts::Host;
use crate::peers::{self, PeerRequest};
use base64::Engine as _;
use rhapsody_api::{Message, Report, messages};
use rhapsody_conf::Conf;
use rhapsody_conf::defaults::{SETUP_TOKEN_COEFFICIENT_MS, SETUP_TOKEN_MS};
use rhapsody_engine::{Capabilities, EngineKind};
use rhapsody_ops::cluster::setup::{self, NODES_MAX};
use rhapsody_ops::conf::Env;
use rhapsody_ops::reports::Reports;
use rhapsody_rest::cluster::Setup;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The key length that pcs uses. It is enough for Corosync's strongest cipher.
const KEY_BYTES: usize = 256;
const CHECK_TIMEOUT: Duration = Duration::from_secs(30);
/// This timeout allows for a running cluster, when it is destroyed by force, to stop its resources first.
const DESTROY_TIMEOUT: Duration = Duration::from_secs(180);

pub async fn run(ctx: &Ctx, params: Setup) -> Done {
    let forced = params.force_flags.force();
    let known_hosts = hosts::load(ctx)?.known_hosts;
    let plan = plan(ctx, &params, &known_hosts).await?;
    let nodes: Vec<String> = plan.nodes.iter().map(|node| node.name.clone()).collect();

    let mut conf = plan.build();
    conf.set("logging", "logfile", &ctx.app.paths.corosync_logfile());
    check_hosts(ctx, &nodes, &conf, params.engine.unwrap_or_default(), forced).await?;
    if prepare(ctx, &nodes, &known_hosts, &params, &conf.to_text()).await.is_err() {
        roll_back(ctx, &nodes).await;
        return Err(Stop);
    }
    ctx.info(messages::cluster_setup_success());
    ctx.unlock_cluster();
    lifecycle::enable_and_start(ctx, &nodes, params.enable, params.start, params.wait).await
}

/// Validates the request as far as possible without contacting a host, by the rules for corosync.conf.
async fn plan(
    ctx: &Ctx,
    params: &Setup,
    known: &BTreeMap<String, Host>,
) -> Result<rhapsody_conf::Setup, Stop> {
    let names: BTreeSet<&str> = params.nodes.iter().map(|node| node.name.as_str()).collect();
    let mut failed = false;
    let mut error = |message: Message| {
        ctx.report(Report::error(message));
        failed = true;
    };
    if params.no_keys_sync {
        error(messages::not_there_yet_setup_without_keys());
    }
    if params.nodes.len() > NODES_MAX {
        error(messages::corosync_nodes_missing_or_too_many(NODES_MAX));
    }
    let unknown: Vec<&str> = names.iter().copied().filter(|name| !known.contains_key(*name)).collect();
    if !unknown.is_empty() {
        error(messages::host_not_found(&unknown));
        if unknown.len() == names.len() {
            error(messages::none_host_found());
        }
    }
    let mut request = params.file();
    let totem_options = &mut request.totem_options;
    let short_token = !Capabilities::of(params.engine.unwrap_or_default()).token_ring;
    if short_token && !totem_options.contains_key("token") {
        let token_ms = u64::from(ctx.app.settings.setup.token_ms);
        // A token timeout from the host's settings does not grow with the number of nodes.
        let growth_ms = if token_ms == SETUP_TOKEN_MS { SETUP_TOKEN_COEFFICIENT_MS } else { 0 };
        totem_options.insert("token".to_owned(), token_ms.to_string());
        totem_options.entry("token_coefficient".to_owned()).or_insert_with(|| growth_ms.to_string());
    }
    let known_hosts = conf::first_addresses(ctx)?;
    let planning = tokio::task::spawn_blocking(move || {
        let env = Env { known_hosts, resolves: &conf::resolves, uuid: conf::new_uuid() };
        let mut reports = Reports::default();
        (setup::plan(request, &env, &mut reports), reports)
    });
    let Ok((plan, reports)) = planning.await else {
        return Err(ctx.stop(messages::internal_error()));
    };
    reports.into_list().into_iter().for_each(|report| ctx.report(report));
    let Ok(plan) = plan else { return Err(Stop) };
    if failed { Err(Stop) } else { Ok(rhapsody_conf::Setup { short_token, ..plan }) }
}

pub fn unknown_hosts(unknown: &[&str]) -> Report {
    Report::error(messages::host_not_found(unknown))
}

/// Checks that all hosts respond, have the required software and their addresses in `conf`, and are in no cluster.
pub async fn check_hosts(
    ctx: &Ctx,
    nodes: &[String],
    conf: &Conf,
    engine: EngineKind,
    forced: bool,
) -> Result<(), Stop> {
    let settings = conf.settings();
    let addresses_of = |name: &str| {
        let node = settings.nodes.iter().find(|node| node.name == name);
        node.into_iter().flat_map(|node| &node.addresses).map(|(_, address)| address.as_str())
    };
    let addresses: Vec<&str> = settings.nodes.iter().flat_map(|node| addresses_of(&node.name)).collect();
    let request = PeerRequest::post("remote/check_host", &ctx.user, &[("addresses", &addresses.join(" "))]);
    let request = request.with_timeout(ctx.request_timeout(CHECK_TIMEOUT));
    let mut any_in_cluster = false;
    let mut failed = false;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let response = match response {
            Ok(text) => serde_json::from_str::<Value>(&text).unwrap_or_default(),
            Err(error) => {
                ctx.report(unreachable_report(&node, &request.path, &error));
                failed = true;
                continue;
            }
        };
        let services = &response["services"];
        let Some(has_configuration) = response["cluster_configuration_exists"].as_bool() else {
            ctx.report(Report::error(messages::invalid_response_format("check_host")).on_node(&*node));
            failed = true;
            continue;
        };
        let is_elsewhere = |address: &&str| {
            let list = response["addresses_elsewhere"].as_array();
            list.is_some_and(|list| list.iter().any(|elsewhere| elsewhere == address))
        };
        let elsewhere: Vec<&str> = addresses_of(&node).filter(is_elsewhere).collect();
        if !elsewhere.is_empty() {
            let message = messages::node_addresses_elsewhere(&elsewhere);
            ctx.report(Report::unless_forced(forced, message).on_node(&*node));
            failed |= !forced;
        }
        for name in addresses_of(&node) {
            if let Some(address) = response["names_on_loopback"][name].as_str() {
                let message = messages::node_address_on_loopback(name, address);
                ctx.report(Report::unless_forced(forced, message).on_node(&*node));
                failed |= !forced;
            }
        }
        if let Some(reason) = lacks_engine(&response, engine) {
            ctx.report(Report::error(messages::cluster_request_failed(reason)).on_node(&*node));
            failed = true;
        }
        let missing: Vec<&str> = ["corosync", "pacemaker"]
            .into_iter()
            .filter(|service| services[*service]["installed"] != Value::Bool(true))
            .collect();
        if !missing.is_empty() {
            ctx.report(Report::error(messages::service_not_installed(&missing)).on_node(&*node));
            failed = true;
        }
        let running: Vec<&str> = ["corosync", "pacemaker", "pacemaker_remote"]
            .into_iter()
            .filter(|service| services[*service]["running"] == Value::Bool(true))
            .collect();
        let mut signs_of_cluster = Vec::new();
        if !running.is_empty() {
            signs_of_cluster.push(messages::host_already_in_cluster_services(&running));
        }
        if has_configuration {
            signs_of_cluster.push(messages::host_already_in_cluster_config());
        }
        for message in signs_of_cluster {
            let report = if forced { Report::warning(message) } else { Report::error(message) };
            ctx.report(report.on_node(&*node));
            any_in_cluster = true;
        }
    }
    if any_in_cluster && !forced {
        ctx.report(Report::error(messages::cluster_will_be_destroyed()).forceable("FORCE"));
    }
    if failed || (any_in_cluster && !forced) { Err(Stop) } else { Ok(()) }
}

/// Returns the reason, if a host's response to `check_host` shows that it cannot run the engine.
fn lacks_engine(response: &Value, engine: EngineKind) -> Option<&str> {
    // Older versions of rhapsody-pcsd have only the default engine. pcs's pcsd sends neither field.
    let is_older = response["engines"].is_null() && response["addresses_elsewhere"].is_array();
    match engine {
        _ if engine == EngineKind::default() => None,
        _ if is_older => Some("this version of rhapsody-pcsd has only the embedded engine"),
        _ => response["engines"][engine.to_string()].as_str(),
    }
}

/// Makes all changes on the hosts, up to and including the commit by corosync.conf.
async fn prepare(
    ctx: &Ctx,
    nodes: &[String],
    known_hosts: &BTreeMap<String, Host>,
    params: &Setup,
    conf: &str,
) -> Result<(), Stop> {
    ctx.info(messages::cluster_destroy_started(nodes));
    let engine = params.engine.unwrap_or_default().to_string();
    let destroy = PeerRequest::post("remote/cluster_destroy", &ctx.user, &[("engine", &engine)])
        .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    stop_unless(lifecycle::send_and_report(ctx, nodes, &destroy, "CLUSTER_DESTROY_SUCCESS").await)?;

    let hosts: Map<String, Value> = nodes
        .iter()
        .filter_map(|name| Some((name.clone(), serde_json::to_value(known_hosts.get(name)?).ok()?)))
        .collect();
    let hosts = json!({"known_hosts_add": hosts, "known_hosts_remove": {}}).to_string();
    let request = PeerRequest::post("remote/known_hosts_change", &ctx.user, &[("data_json", &hosts)]);
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        if let Err(error) = response {
            ctx.report(unreachable_report(&node, &request.path, &error));
            all_ok = false;
        }
    }
    stop_unless(all_ok)?;

    ctx.info(messages::files_remove_from_nodes_started(&["pcsd settings"], nodes));
    let data = json!({"pcsd settings": {"type": "pcsd_settings"}});
    let success_codes = ["deleted", "not_found"];
    let success_message = messages::file_remove_from_node_success;
    stop_unless(files(ctx, nodes, "remote/remove_file", &data, &success_codes, success_message).await)?;

    ctx.info(messages::files_distribution_started(&["corosync authkey", "pacemaker authkey"], nodes));
    let data = json!({
        "corosync authkey":
            {"type": "corosync_authkey", "data": new_key(ctx, "corosync authkey")?, "rewrite_existing": true},
        "pacemaker authkey":
            {"type": "pcmk_remote_authkey", "data": new_key(ctx, "pacemaker authkey")?, "rewrite_existing": true},
    });
    stop_unless(put_files(ctx, nodes, &data).await)?;

    ctx.info(messages::files_distribution_started(&["corosync.conf"], nodes));
    let data = json!({
        "corosync.conf": {"type": "corosync_conf", "data": conf, "rewrite_existing": true},
    });
    debug_assert!(!params.no_keys_sync, "refused when the plan was made");
    stop_unless(put_files(ctx, nodes, &data).await)
}

/// Generates a random key, encoded in base64.
pub fn new_key(ctx: &Ctx, label: &str) -> Result<String, Stop> {
    let mut key = [0; KEY_BYTES];
    getrandom::fill(&mut key).map_err(|error| ctx.stop(messages::unable_to_make_key(label, error)))?;
    Ok(base64::engine::general_purpose::STANDARD.encode(key))
}

/// Writes labelled files on the nodes. Returns whether all nodes have all of them.
pub async fn put_files(ctx: &Ctx, nodes: &[String], data: &Value) -> bool {
    let success_codes = ["written", "rewritten", "same_content"];
    files(ctx, nodes, "remote/put_file", data, &success_codes, messages::file_distribution_success).await
}

/// Sends a request about labelled files, and reports the result for each. Returns whether all succeeded on all nodes.
pub async fn files(
    ctx: &Ctx,
    nodes: &[String],
    path: &str,
    data: &Value,
    success_codes: &[&str],
    success_message: fn(&str) -> Message,
) -> bool {
    let request = PeerRequest::post(path, &ctx.user, &[("data_json", &data.to_string())]);
    let labels: Vec<&String> = data.as_object().map(|map| map.keys().collect()).unwrap_or_default();
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let response = match response {
            Ok(text) => serde_json::from_str::<Value>(&text).unwrap_or_default(),
            Err(error) => {
                ctx.report(unreachable_report(&node, path, &error));
                all_ok = false;
                continue;
            }
        };
        for label in &labels {
            let file = &response["files"][label.as_str()];
            if file["code"].as_str().is_some_and(|code| success_codes.contains(&code)) {
                ctx.report(Report::info(success_message(label)).on_node(&*node));
            } else {
                let reason = file["message"].as_str().filter(|text| !text.is_empty());
                let reason = reason.or(file["code"].as_str()).unwrap_or("unexpected answer");
                ctx.report(Report::error(messages::file_distribution_error(label, reason)).on_node(&*node));
                all_ok = false;
            }
        }
    }
    all_ok
}

async fn roll_back(ctx: &Ctx, nodes: &[String]) {
    ctx.info(messages::cluster_setup_rollback_started());
    let destroy = PeerRequest::get("remote/cluster_destroy", &ctx.user)
        .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    let mut not_cleared = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, nodes, &destroy).await {
        match response {
            Ok(_) => {
                ctx.report(Report::info(messages::cluster_setup_rollback_success()).on_node(node));
            }
            Err(_) => not_cleared.push(node),
        }
    }
    ctx.report(Report::error(messages::cluster_setup_failed(&not_cleared)));
}

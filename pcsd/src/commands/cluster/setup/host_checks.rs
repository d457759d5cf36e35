//! Checks that hosts can become cluster nodes, from their responses to `/remote/check_host`.

use super::json_or_report;
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done, stop_unless};
use rhapsody_conf::{Conf, Settings};
use rhapsody_engine::EngineKind;
use rhapsody_reports::{Message, Report, messages};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

const CHECK_TIMEOUT: Duration = Duration::from_secs(30);
const REQUIRED_SERVICES: [&str; 2] = ["corosync", "pacemaker"];
/// A host that runs one of these is in a cluster.
const CLUSTER_SERVICES: [&str; 3] = ["corosync", "pacemaker", "pacemaker_remote"];

/// Checks that all hosts respond, have the required software and their addresses in `conf`, and are in no cluster.
/// Returns the list of each host's files of an earlier cluster, which is `null` for a host that does not tell.
pub async fn check_hosts(
    ctx: &Ctx,
    nodes: &[String],
    conf: &Conf,
    engine: EngineKind,
    forced: bool,
) -> Done<BTreeMap<String, Value>> {
    let settings = conf.settings();
    let addresses: Vec<&str> =
        settings.nodes.iter().flat_map(|node| addresses_of(&settings, &node.name)).collect();
    let request = PeerRequest::post("remote/check_host", &ctx.user, &[("addresses", &addresses.join(" "))])
        .with_timeout(ctx.request_timeout(CHECK_TIMEOUT));

    let mut all_ok = true;
    let mut any_in_cluster = false;
    let mut cluster_files = BTreeMap::new();
    let (responses, too_old) = tokio::join!(
        peers::send_all(&ctx.app, nodes, &request),
        peers::old_releases(&ctx.app, nodes, &ctx.user, ctx.request_timeout(CHECK_TIMEOUT)),
    );
    let mut too_old = BTreeMap::from_iter(too_old);
    for (node, response) in responses {
        // The core of such a host could not join, but its vote would count against the quorum.
        let response = too_old.remove(&node).map_or(response, Err);
        let Some(host) = json_or_report(ctx, &node, &request.path, response) else {
            all_ok = false;
            continue;
        };
        cluster_files.insert(node.clone(), host["cluster_files"].clone());
        let mut report = |report: Report| {
            all_ok &= !report.is_error();
            ctx.report(report.on_node(&node));
        };
        let Some(has_configuration) = host["cluster_configuration_exists"].as_bool() else {
            report(Report::error(messages::invalid_response_format("check_host")));
            continue;
        };
        for message in address_problems(&host, &addresses_of(&settings, &node)) {
            report(Report::unless_forced(forced, message));
        }
        for message in missing_software(&host, engine) {
            report(Report::error(message));
        }
        for message in signs_of_cluster(&host, has_configuration) {
            report(if forced { Report::warning(message) } else { Report::error(message) });
            any_in_cluster = true;
        }
    }
    if any_in_cluster && !forced {
        ctx.report(Report::error(messages::cluster_will_be_destroyed()).forceable("FORCE"));
    }
    stop_unless(all_ok).map(|()| cluster_files)
}

fn addresses_of<'a>(settings: &'a Settings, name: &str) -> Vec<&'a str> {
    let Some(node) = settings.nodes.iter().find(|node| node.name == name) else { return Vec::new() };
    node.addresses.iter().map(|(_link, address)| address.as_str()).collect()
}

/// The problems of a host's addresses: those that it does not have, and names that it resolves to loopback.
fn address_problems(host: &Value, addresses: &[&str]) -> Vec<Message> {
    let mut problems = Vec::new();
    let listed = host["addresses_elsewhere"].as_array().map(Vec::as_slice).unwrap_or_default();
    let is_elsewhere = |address: &&str| listed.iter().any(|entry| entry.as_str() == Some(*address));
    let elsewhere: Vec<&str> = addresses.iter().copied().filter(is_elsewhere).collect();
    if !elsewhere.is_empty() {
        problems.push(messages::node_addresses_elsewhere(&elsewhere));
    }
    for &name in addresses {
        if let Some(address) = host["names_on_loopback"][name].as_str() {
            problems.push(messages::node_address_on_loopback(name, address));
        }
    }
    problems
}

fn missing_software(host: &Value, engine: EngineKind) -> Vec<Message> {
    let mut problems = Vec::new();
    if let Some(reason) = engine_obstacle(host, engine) {
        problems.push(messages::cluster_request_failed(reason));
    }
    let missing: Vec<&str> =
        REQUIRED_SERVICES.into_iter().filter(|service| !service_is(host, service, "installed")).collect();
    if !missing.is_empty() {
        problems.push(messages::service_not_installed(&missing));
    }
    problems
}

/// Returns the reason, if the host cannot run the engine.
fn engine_obstacle(host: &Value, engine: EngineKind) -> Option<&str> {
    if engine == EngineKind::default() {
        return None;
    }
    // Older versions of rhapsody-pcsd have only the default engine. pcs's pcsd sends neither field.
    if host["engines"].is_null() && host["addresses_elsewhere"].is_array() {
        return Some("this version of rhapsody-pcsd has only the embedded engine");
    }
    host["engines"][engine.to_string()].as_str()
}

fn signs_of_cluster(host: &Value, has_configuration: bool) -> Vec<Message> {
    let mut signs = Vec::new();
    let running: Vec<&str> =
        CLUSTER_SERVICES.into_iter().filter(|service| service_is(host, service, "running")).collect();
    if !running.is_empty() {
        signs.push(messages::host_already_in_cluster_services(&running));
    }
    if has_configuration {
        signs.push(messages::host_already_in_cluster_config());
    }
    signs
}

/// Whether a service of the host has a state such as `installed` or `running`.
fn service_is(host: &Value, service: &str, state: &str) -> bool {
    host["services"][service][state].as_bool() == Some(true)
}

//! Distributes a changed corosync.conf. All nodes are queried first, then all receive the file, and then the running
//! cluster reloads it. If a node cannot write it or the cluster refuses it, the old file is restored, because the file
//! on disk takes effect at the next start.

use super::super::hosts::unreachable_report;
use super::super::{Ctx, Stop, quorum_device, quorum_view, sbd, services};
use crate::cluster_files::{self, NOT_NEWER};
use crate::daemons::Daemon;
use crate::peers::{self, PeerRequest};
use rhapsody_api::{Message, Report, messages};
use rhapsody_conf::{Conf, needs_stop};
use serde_json::Value;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;

/// The report code for a node whose file differs from the one that the change was based on.
const DIFFERS: &str = "COROSYNC_CONFIG_DIFFERS";
const QUERY_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for the running cluster to agree on the new file.
pub const RELOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// The state of the cluster's nodes, as they report it.
pub struct Nodes {
    /// The nodes that responded.
    pub reached: Vec<String>,
    /// The reached nodes on which the cluster runs.
    pub running: Vec<String>,
}

/// Returns the names of the nodes in the file.
pub fn names(conf: &Conf) -> Vec<String> {
    conf.settings().nodes.into_iter().map(|node| node.name).collect()
}

/// Sends `after` to all nodes of `before`.
pub async fn to_all(ctx: &Ctx, before: &Conf, after: Conf, skip_offline: bool) -> Result<(), Stop> {
    if after.settings().quorum.device.is_some() && before.settings().quorum.device.is_none() {
        services::require(ctx, Daemon::Qdevice)?;
    }
    refuse_unsafe(ctx, &after, before)?;
    let nodes = query_nodes(ctx, &names(before), skip_offline).await?;
    let after = sbd::safety::keep_tie_breaker(ctx, before, after, &nodes.running).await?;
    check_running(ctx, before, &after, &nodes.running)?;
    check_addresses(ctx, before, &after, &nodes.running).await?;
    let after = with_next_version(ctx, before, after, &nodes.reached).await?;
    quorum_device::prepare(ctx, before, &after, &nodes).await?;
    let previous = Previous::unchanged(&nodes.reached, before);
    send(ctx, &previous.nodes, Some(&previous), &after, skip_offline).await?;
    put_in_force(ctx, &nodes.running, &previous).await?;
    quorum_device::activate(ctx, before, &after, &nodes).await
}

/// Refuses a change to unsafe settings, with which no node would start.
pub fn refuse_unsafe(ctx: &Ctx, after: &Conf, before: &Conf) -> Result<(), Stop> {
    match after.unsafe_since(before).filter(|_| !ctx.app.engine().capabilities().all_settings) {
        Some(problem) => Err(ctx.stop(messages::corosync_config_invalid_not_sent(&problem.to_string()))),
        None => Ok(()),
    }
}

/// If all addresses of a running node change, checks that it has the new ones. Otherwise its peers would lose it.
async fn check_addresses(ctx: &Ctx, before: &Conf, after: &Conf, running: &[String]) -> Result<(), Stop> {
    let previous: BTreeMap<String, Vec<(u8, String)>> =
        before.settings().nodes.into_iter().map(|node| (node.name, node.addresses)).collect();
    let mut done = Ok(());
    for node in after.settings().nodes.into_iter().filter(|node| running.contains(&node.name)) {
        let old_addresses = previous.get(&node.name).map(Vec::as_slice).unwrap_or_default();
        let new = node.addresses.iter().filter(|address| !old_addresses.contains(address));
        let new: Vec<&str> = new.map(|(_, address)| address.as_str()).collect();
        if new.len() < node.addresses.len() {
            continue;
        }
        let request = PeerRequest::post("remote/check_host", &ctx.user, &[("addresses", &new.join(" "))]);
        let request = request.with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
        // A node that does not respond is ignored here; other steps report it.
        for (name, response) in peers::send_all(&ctx.app, &[node.name], &request).await {
            let response: Value =
                response.ok().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
            let elsewhere: Vec<&str> = response["addresses_elsewhere"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .collect();
            if !elsewhere.is_empty() {
                let report = Report::error(messages::node_addresses_elsewhere(&elsewhere));
                done = Err(ctx.fail(report.on_node(name)));
            }
        }
    }
    done
}

/// The file that nodes had before they were sent a new one, for a rollback.
pub struct Previous<'a> {
    pub nodes: Vec<String>,
    pub conf: &'a Conf,
    /// Nodes that have already left the cluster. A rollback does not bring them back.
    pub destroyed: Vec<String>,
}

impl Previous<'_> {
    pub fn unchanged<'a>(nodes: &[String], conf: &'a Conf) -> Previous<'a> {
        Previous { nodes: nodes.to_vec(), conf, destroyed: Vec::new() }
    }

    /// Restores the old file on the `updated` nodes. Reports the error that `message` builds from the destroyed nodes
    /// and those that still have the new file.
    async fn roll_back(&self, ctx: &Ctx, updated: &[String], message: fn(&[String], &[String]) -> Message) {
        let mut not_restored = Vec::new();
        for (node, response) in put(ctx, updated, self.conf, &[]).await {
            not_restored.extend(response.is_err().then_some(node));
        }
        ctx.report(Report::error(message(&self.destroyed, &not_restored)));
    }
}

/// Finds out which nodes respond and which run the cluster. Fails if one does not respond, unless `skip_offline`.
pub async fn query_nodes(ctx: &Ctx, names: &[String], skip_offline: bool) -> Result<Nodes, Stop> {
    let request = PeerRequest::post("remote/status", &ctx.user, &[("version", "2"), ("brief", "1")])
        .with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
    let mut nodes = Nodes { reached: Vec::new(), running: Vec::new() };
    let mut missing = false;
    for (node, response) in peers::send_all(&ctx.app, names, &request).await {
        match response {
            Ok(text) => {
                let status: Value = serde_json::from_str(&text).unwrap_or_default();
                if status["node"]["corosync"] == Value::Bool(true) {
                    nodes.running.push(node.clone());
                }
                nodes.reached.push(node);
            }
            Err(error) => {
                ctx.report(skippable(unreachable_report(&node, &request.path, &error), skip_offline));
                missing = true;
            }
        }
    }
    if missing && !skip_offline { Err(Stop) } else { Ok(nodes) }
}

/// An error that `--skip-offline` turns into a warning.
pub fn skippable(report: Report, skip_offline: bool) -> Report {
    if report.message.code == DIFFERS {
        return report;
    }
    if !skip_offline {
        return report.forceable("SKIP_OFFLINE_NODES");
    }
    Report { context: report.context, ..Report::warning(report.message) }
}

/// Refuses changes that a running cluster cannot reload, if any node runs.
pub fn check_running(ctx: &Ctx, before: &Conf, after: &Conf, running: &[String]) -> Result<(), Stop> {
    let (old, new) = (before.settings(), after.settings());
    let mut unreloadable = needs_stop(&old, &new);
    // Corosync reads these only at its start, and sbd and the quorum device rely on the file being in force.
    let [old, new] =
        [old.quorum, new.quorum].map(|quorum| (quorum.auto_tie_breaker, quorum.last_man_standing));
    if old != new && ctx.app.engine().capabilities().external_daemons {
        unreloadable.push("auto_tie_breaker and last_man_standing".to_owned());
    }
    if unreloadable.is_empty() || running.is_empty() {
        return Ok(());
    }
    must_be_stopped(ctx, &unreloadable, running)
}

/// Fails if any node runs, and reports the changes that need a stopped cluster.
pub fn must_be_stopped(ctx: &Ctx, changes: &[impl AsRef<str>], running: &[String]) -> Result<(), Stop> {
    if running.is_empty() {
        return Ok(());
    }
    let message = messages::corosync_not_running_check_finished_running(changes, running);
    Err(ctx.fail(Report::error(message)))
}

/// Gives the changed file the version that follows `before`. Fails if a node has a file that is newer, or that is
/// different at the same version, because another change would be lost.
pub async fn with_next_version(
    ctx: &Ctx,
    before: &Conf,
    mut after: Conf,
    nodes: &[String],
) -> Result<Conf, Stop> {
    let version = before.config_version();
    // With node discovery each node records the nodes that it has found, so their files may differ.
    let lists_nodes = !crate::corosync::leaves_nodes_to_be_found(&ctx.app.paths);
    let mut done = Ok(());
    for (node, their_conf) in files_of(ctx, nodes).await {
        let message = match their_conf.config_version().cmp(&version) {
            Ordering::Greater => messages::corosync_config_differs_newer(&ctx.app.host),
            Ordering::Equal if lists_nodes && their_conf.canonical() != before.canonical() => {
                messages::corosync_config_differs(&ctx.app.host)
            }
            _ => continue,
        };
        done = Err(ctx.fail(Report::error(message).on_node(node)));
    }
    done?;
    after.succeed(version.max(after.config_version()));
    check(ctx, &after)?;
    check_enough_reached(ctx, before, &after, nodes).await?;
    Ok(after)
}

/// Fails if the unreachable nodes have most of the remaining votes and no reached node has quorum. The unreachable ones
/// may then be running with a file that the reached ones do not know.
async fn check_enough_reached(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &[String]) -> Result<(), Stop> {
    let remaining = names(after);
    let voters = before.settings().nodes.into_iter().filter(|node| remaining.contains(&node.name));
    let (reached, unreachable): (Vec<_>, Vec<_>) = voters.partition(|node| nodes.contains(&node.name));
    let [reached, unreachable] =
        [reached, unreachable].map(|nodes| nodes.iter().map(|node| u64::from(node.votes)).sum::<u64>());
    if reached >= unreachable || quorum_view::query(ctx, nodes).await.iter().any(|view| view.is_quorate) {
        return Ok(());
    }
    Err(ctx.stop(messages::corosync_config_too_few_nodes(nodes)))
}

/// Gives the file a version above that of every node that responds, so that none rejects it as old.
pub async fn with_newest_version(ctx: &Ctx, mut conf: Conf, nodes: &[String]) -> Result<Conf, Stop> {
    let versions = files_of(ctx, nodes).await.into_iter().map(|(_, their_conf)| their_conf.config_version());
    conf.succeed(versions.fold(conf.config_version(), u64::max));
    check(ctx, &conf)?;
    Ok(conf)
}

/// Validates the file before it is sent, since no node would accept an invalid one.
fn check(ctx: &Ctx, conf: &Conf) -> Result<(), Stop> {
    crate::corosync::check(&conf.tidy()).map_err(|error| {
        ctx.fail(Report::error(messages::corosync_config_invalid_not_sent(&format!("{error:#}"))))
    })
}

async fn files_of(ctx: &Ctx, nodes: &[String]) -> Vec<(String, Conf)> {
    let request = PeerRequest::get("remote/get_corosync_conf", &ctx.user)
        .with_timeout(ctx.timeout_at_least(QUERY_TIMEOUT));
    let responses = peers::send_all(&ctx.app, nodes, &request).await.into_iter();
    responses.filter_map(|(node, response)| Some((node, Conf::parse(&response.ok()?).ok()?))).collect()
}

/// Writes the file on the nodes. If that fails on one, the others are rolled back to `previous`.
pub async fn send(
    ctx: &Ctx,
    nodes: &[String],
    previous: Option<&Previous<'_>>,
    after: &Conf,
    skip_offline: bool,
) -> Result<(), Stop> {
    ctx.report(Report::info(messages::corosync_config_distribution_started()));
    let mut written = Vec::new();
    let mut failed = false;
    let flags: &[&str] = if previous.is_some() { &["if_newer"] } else { &["if_newer", "by_hand"] };
    for (node, response) in put(ctx, nodes, after, flags).await {
        match response {
            Ok(_) => written.push(node),
            Err(report) => {
                failed |= !skip_offline || report.message.code == DIFFERS;
                ctx.report(skippable(report, skip_offline));
            }
        }
    }
    if !failed && written.is_empty() {
        return Err(ctx.fail(Report::error(messages::corosync_config_distribution_failed())));
    }
    if !failed {
        for node in written {
            ctx.report(Report::info(messages::corosync_config_accepted_by_node()).on_node(node));
        }
        return Ok(());
    }
    if let Some(previous) = previous {
        previous.roll_back(ctx, &written, messages::corosync_config_distribution_failed_given_back).await;
    }
    Err(Stop)
}

/// Sends the file with these flags:
/// - `if_newer`: a node keeps its own file if that is newer, or different at the same version.
/// - `by_hand`: the file was not derived from the nodes' file, so the nodes that it leaves out were not consulted.
async fn put(ctx: &Ctx, nodes: &[String], conf: &Conf, flags: &[&str]) -> Vec<(String, Result<(), Report>)> {
    let text = conf.tidy();
    let mut form = vec![("corosync_conf", text.as_str())];
    form.extend(flags.iter().map(|flag| (*flag, "1")));
    let request = PeerRequest::post("remote/set_corosync_conf", &ctx.user, &form);
    let request = request.with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
    let responses = peers::send_all(&ctx.app, nodes, &request).await.into_iter();
    let responses = responses.map(|(node, response)| {
        let response = response.map(drop).map_err(|error| {
            let reason = unreachable_report(&node, &request.path, &error).message.message;
            let message = match reason == NOT_NEWER {
                true => messages::corosync_config_differs_meanwhile(&reason),
                false => messages::corosync_config_distribution_node_error(&reason),
            };
            Report::error(message).on_node(&*node)
        });
        (node, response)
    });
    responses.collect()
}

/// The reason why a distributed file is not in force.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReloadError {
    /// The cluster refused the reload.
    Refused,
    /// A node did not respond, so the cluster may have reloaded the file or may still do so.
    Unknown,
}

impl From<ReloadError> for Stop {
    fn from(_: ReloadError) -> Stop {
        Stop
    }
}

/// Makes the running cluster reload the distributed file. If it refuses, restores the previous file on the nodes.
pub async fn put_in_force(ctx: &Ctx, running: &[String], previous: &Previous<'_>) -> Result<(), ReloadError> {
    let done = request_reload(ctx, running).await;
    match done {
        Ok(()) => {}
        Err(ReloadError::Refused) => {
            previous
                .roll_back(ctx, &previous.nodes, messages::corosync_config_reload_not_possible_given_back)
                .await;
        }
        Err(ReloadError::Unknown) => report_failed_reload(ctx),
    }
    done
}

/// Makes the running cluster reload the file that its nodes have, without a rollback.
pub async fn reload(ctx: &Ctx, running: &[String]) -> Result<(), Stop> {
    let done = request_reload(ctx, running).await;
    done.map_err(|_| {
        report_failed_reload(ctx);
        Stop
    })
}

fn report_failed_reload(ctx: &Ctx) {
    ctx.report(Report::error(messages::corosync_config_reload_not_possible()));
}

/// Requests a reload through one running node after the other, until one has a definite result.
async fn request_reload(ctx: &Ctx, running: &[String]) -> Result<(), ReloadError> {
    let request = PeerRequest::get("remote/reload_corosync_conf", &ctx.user)
        .with_timeout(ctx.request_timeout(RELOAD_TIMEOUT));
    let mut errors = Vec::new();
    let mut all_refused = true;
    // Try this node first if it runs, because its own pcsd is the quickest to reach.
    let mut order = running.to_vec();
    let local_name = cluster_files::own_name(&ctx.app);
    order.sort_by_key(|node| *node != local_name);
    for node in order {
        for (node, response) in peers::send_all(&ctx.app, std::slice::from_ref(&node), &request).await {
            let response = match response {
                Ok(text) => serde_json::from_str::<Value>(&text).unwrap_or_default(),
                Err(error) => {
                    errors.push(unreachable_report(&node, &request.path, &error));
                    all_refused = false;
                    continue;
                }
            };
            match response["code"].as_str() {
                Some("reloaded") => {
                    ctx.report(Report::info(messages::corosync_config_reloaded()).on_node(node));
                    return Ok(());
                }
                Some("not_running") => {}
                _ => {
                    let reason = response["message"].as_str().unwrap_or("unexpected answer");
                    errors.push(Report::error(messages::corosync_config_reload_error(reason)).on_node(node));
                    let is_refusal = response["refused"] == Value::Bool(true);
                    if is_refusal && all_refused {
                        // The refusal is the cluster's. Another node would take as long and return the same.
                        errors.into_iter().for_each(|report| ctx.report(report));
                        return Err(ReloadError::Refused);
                    }
                    all_refused &= is_refusal;
                }
            }
        }
    }
    if errors.is_empty() {
        // The cluster does not run, or was stopped meanwhile. It reads the file at its next start.
        return Ok(());
    }
    errors.into_iter().for_each(|report| ctx.report(report));
    Err(if all_refused { ReloadError::Refused } else { ReloadError::Unknown })
}

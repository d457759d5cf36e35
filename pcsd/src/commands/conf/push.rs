//! Distributes a changed corosync.conf. All nodes are queried first, then all receive the file, and then the running
//! cluster reloads it. If a node cannot write it or the cluster refuses it, the old file is restored, because the file
//! on disk takes effect at the next start.

use super::{reload, validate, version};
use crate::cluster_files::NOT_NEWER;
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done, Stop, quorum_device, sbd, services};
use crate::daemons::Daemon;
use crate::peers::{self, PeerError, PeerRequest};
use rhapsody_api::{Message, Report, messages};
use rhapsody_conf::Conf;
use serde_json::Value;
use std::time::Duration;

/// The report code for a node whose file differs from the one that the change was based on.
const DIFFERS: &str = "COROSYNC_CONFIG_DIFFERS";
/// The timeout for a request that does not involve the running cluster.
pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(30);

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

/// Checks the change from `before` to `after`, sends the new file to all nodes of `before`, and has them reload it.
pub async fn distribute(ctx: &Ctx, before: &Conf, after: Conf, skip_offline: bool) -> Done {
    if after.settings().quorum.device.is_some() && before.settings().quorum.device.is_none() {
        services::require(ctx, Daemon::Qdevice)?;
    }
    validate::refuse_unsafe(ctx, &after, before)?;
    let nodes = query_nodes(ctx, &names(before), skip_offline).await?;
    let after = sbd::safety::guard_conf_change(ctx, before, after, &nodes.running).await?;
    validate::check_reloadable(ctx, before, &after, &nodes.running)?;
    validate::check_addresses(ctx, before, &after, &nodes.running).await?;
    let after = version::with_next_version(ctx, before, after, &nodes.reached).await?;
    quorum_device::prepare(ctx, before, &after, &nodes).await?;
    let previous = Previous::new(&nodes.reached, before);
    send(ctx, &previous.nodes, Some(&previous), &after, skip_offline).await?;
    reload::or_roll_back(ctx, &nodes.running, &previous).await?;
    quorum_device::activate(ctx, before, &after, &nodes).await
}

/// The file that nodes had before they were sent a new one, for a rollback.
pub struct Previous<'a> {
    pub nodes: Vec<String>,
    pub conf: &'a Conf,
    /// Nodes that have already left the cluster. A rollback does not bring them back.
    pub destroyed: Vec<String>,
}

impl<'a> Previous<'a> {
    pub fn new(nodes: &[String], conf: &'a Conf) -> Previous<'a> {
        Previous { nodes: nodes.to_vec(), conf, destroyed: Vec::new() }
    }

    /// Restores the old file on the `updated` nodes. Reports the error that `message` builds from the destroyed nodes
    /// and those that still have the new file.
    pub(super) async fn roll_back(
        &self,
        ctx: &Ctx,
        updated: &[String],
        message: fn(&[String], &[String]) -> Message,
    ) {
        let mut not_restored = Vec::new();
        for (node, response) in write_on(ctx, updated, self.conf, WriteMode::Rollback).await {
            not_restored.extend(response.is_err().then_some(node));
        }
        ctx.report(Report::error(message(&self.destroyed, &not_restored)));
    }
}

/// Finds out which nodes respond and which run the cluster. Fails if one does not respond, unless `skip_offline`.
pub async fn query_nodes(ctx: &Ctx, names: &[String], skip_offline: bool) -> Done<Nodes> {
    let request = PeerRequest::post("remote/status", &ctx.user, &[("version", "2"), ("brief", "1")])
        .with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
    let mut nodes = Nodes { reached: Vec::new(), running: Vec::new() };
    let mut any_unreachable = false;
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
                any_unreachable = true;
            }
        }
    }
    if any_unreachable && !skip_offline { Err(Stop) } else { Ok(nodes) }
}

/// Makes an error one that `--skip-offline` turns into a warning. A node with a different file is never skipped.
pub fn skippable(report: Report, skip_offline: bool) -> Report {
    if report.message.code == DIFFERS {
        return report;
    }
    if !skip_offline {
        return report.forceable("SKIP_OFFLINE_NODES");
    }
    Report { context: report.context, ..Report::warning(report.message) }
}

/// Writes `after` on the nodes. If that fails on one, the others are rolled back to `previous`. With `skip_offline` a
/// failure is only a warning, unless the node has a conflicting file or no node has written the new one.
///
/// `previous` is `None` if `after` was not derived from the nodes' file. There is no rollback then.
pub async fn send(
    ctx: &Ctx,
    nodes: &[String],
    previous: Option<&Previous<'_>>,
    after: &Conf,
    skip_offline: bool,
) -> Done {
    ctx.report(Report::info(messages::corosync_config_distribution_started()));
    let mut written = Vec::new();
    let mut failed = false;
    let mode = if previous.is_some() { WriteMode::Derived } else { WriteMode::Manual };
    for (node, response) in write_on(ctx, nodes, after, mode).await {
        match response {
            Ok(()) => written.push(node),
            Err(report) => {
                failed |= !skip_offline || report.message.code == DIFFERS;
                ctx.report(skippable(report, skip_offline));
            }
        }
    }
    if failed {
        if let Some(previous) = previous {
            previous.roll_back(ctx, &written, messages::corosync_config_distribution_failed_given_back).await;
        }
        return Err(Stop);
    }
    if written.is_empty() {
        return Err(ctx.stop(messages::corosync_config_distribution_failed()));
    }
    for node in written {
        ctx.report(Report::info(messages::corosync_config_accepted_by_node()).on_node(node));
    }
    Ok(())
}

/// How a node treats the file that it receives.
#[derive(Clone, Copy)]
enum WriteMode {
    /// The file is a change of the one that the nodes have. A node refuses it unless its `config_version` is higher.
    Derived,
    /// The file was not derived from the one that the nodes have, as with `cluster sync`. A node checks the version as
    /// for `Derived`, but at its next start treats the file as edited manually, not as written by a command.
    Manual,
    /// An older file, which replaces the node's unconditionally.
    Rollback,
}

impl WriteMode {
    /// The flags of `set_corosync_conf`.
    fn flags(self) -> &'static [(&'static str, &'static str)] {
        match self {
            WriteMode::Derived => &[("if_newer", "1")],
            WriteMode::Manual => &[("if_newer", "1"), ("by_hand", "1")],
            WriteMode::Rollback => &[],
        }
    }
}

/// Sends the file to the nodes, and returns each node's result.
async fn write_on(
    ctx: &Ctx,
    nodes: &[String],
    conf: &Conf,
    mode: WriteMode,
) -> Vec<(String, Result<(), Report>)> {
    let text = conf.tidy();
    let mut form = vec![("corosync_conf", text.as_str())];
    form.extend_from_slice(mode.flags());
    let request = PeerRequest::post("remote/set_corosync_conf", &ctx.user, &form);
    let request = request.with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
    let mut results = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let result = response.map(drop).map_err(|error| write_error(&node, &request.path, &error));
        results.push((node, result));
    }
    results
}

/// The report for a node that has not written the file.
fn write_error(node: &str, path: &str, error: &PeerError) -> Report {
    let reason = unreachable_report(node, path, error).message.message;
    let message = if reason == NOT_NEWER {
        messages::corosync_config_differs_meanwhile(&reason)
    } else {
        messages::corosync_config_distribution_node_error(&reason)
    };
    Report::error(message).on_node(node)
}

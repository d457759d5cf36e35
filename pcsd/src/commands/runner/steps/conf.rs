//! The steps that write corosync.conf on the nodes, and make the running cluster reload it.

use super::Results;
use crate::commands::access::hosts::unreachable_report;
use crate::commands::runner::nodes::{QUERY_TIMEOUT, skippable};
use crate::local::cluster_files;
use crate::peers::{self, PeerError, PeerRequest};
use crate::replication::node_files::NOT_NEWER;
use crate::run::Ctx;
use rhapsody_procedures::files::Outcome;
use rhapsody_reports::{Report, messages};
use serde_json::Value;
use std::time::Duration;

/// The timeout for the running cluster to agree on the new file.
pub const RELOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// How a node treats the file that it receives.
#[derive(Clone, Copy)]
pub enum WriteMode {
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

fn request(ctx: &Ctx, text: &str, mode: WriteMode) -> PeerRequest {
    let mut form = vec![("corosync_conf", text)];
    form.extend_from_slice(mode.flags());
    PeerRequest::post("remote/set_corosync_conf", &ctx.user, &form)
        .with_timeout(ctx.request_timeout(QUERY_TIMEOUT))
}

/// With `skip_offline` a failure is only a warning, unless the node has a conflicting file or no node has written the
/// new one.
pub async fn write(ctx: &Ctx, nodes: &[String], text: &str, mode: WriteMode, skip_offline: bool) -> Outcome {
    ctx.info(messages::corosync_config_distribution_started());
    let (request, mut results, mut is_fatal) = (request(ctx, text, mode), Results::default(), false);
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        match response {
            Ok(_) => results.done.push(node),
            Err(error) => {
                let report = skippable(write_error(&node, &request.path, &error), skip_offline);
                is_fatal |= report.is_error();
                ctx.report(report);
                results.fail(&node, &error);
            }
        }
    }
    if is_fatal {
        return results.outcome();
    }
    if results.done.is_empty() {
        ctx.report(Report::error(messages::corosync_config_distribution_failed()));
        return results.outcome();
    }
    for node in results.done {
        ctx.report(Report::info(messages::corosync_config_accepted_by_node()).on_node(node));
    }
    Outcome::Done
}

/// The procedure names the nodes on which this fails.
pub async fn restore(ctx: &Ctx, nodes: &[String], text: &str) -> Outcome {
    let mut results = Results::default();
    for (node, response) in peers::send_all(&ctx.app, nodes, &request(ctx, text, WriteMode::Rollback)).await {
        match response {
            Ok(_) => results.done.push(node),
            Err(error) => results.fail(&node, &error),
        }
    }
    results.outcome()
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

/// A node's response to `reload_corosync_conf`.
enum Response {
    Reloaded,
    NotRunning,
    Failed {
        reason: String,
        /// True if the cluster has decided against the file.
        is_refusal: bool,
    },
}

impl Response {
    fn parse(text: &str) -> Response {
        let json: Value = serde_json::from_str(text).unwrap_or_default();
        match json["code"].as_str() {
            Some("reloaded") => Response::Reloaded,
            Some("not_running") => Response::NotRunning,
            _ => Response::Failed {
                reason: json["message"].as_str().unwrap_or("unexpected response").to_owned(),
                is_refusal: json["refused"] == Value::Bool(true),
            },
        }
    }
}

/// Requests a reload through one running node after the other, until one has a definite result.
pub async fn reload(ctx: &Ctx, running: &[String]) -> Outcome {
    let request = PeerRequest::get("remote/reload_corosync_conf", &ctx.user)
        .with_timeout(ctx.request_timeout(RELOAD_TIMEOUT));
    // Try this node first if it runs, because its own pcsd is the quickest to reach.
    let mut nodes = running.to_vec();
    let local_name = cluster_files::own_name(&ctx.app);
    nodes.sort_by_key(|node| *node != local_name);
    let mut errors = Vec::new();
    for node in nodes {
        for (node, response) in peers::send_all(&ctx.app, std::slice::from_ref(&node), &request).await {
            match response.map(|text| Response::parse(&text)) {
                Ok(Response::Reloaded) => {
                    ctx.report(Report::info(messages::corosync_config_reloaded()).on_node(node));
                    return Outcome::Done;
                }
                Ok(Response::NotRunning) => {}
                Ok(Response::Failed { reason, is_refusal }) => {
                    let report = Report::error(messages::corosync_config_reload_error(&reason)).on_node(node);
                    // The whole cluster decides on a refusal, so there is no point in trying another node. But if an
                    // earlier request has failed, it may still take effect, and the result is unknown in spite of the
                    // refusal.
                    if is_refusal && errors.is_empty() {
                        ctx.report(report);
                        return Outcome::failed(Vec::new(), Vec::new());
                    }
                    errors.push(report);
                }
                Err(error) => errors.push(unreachable_report(&node, &request.path, &error)),
            }
        }
    }
    if errors.is_empty() {
        // The cluster does not run, or was stopped meanwhile. It reads the file at its next start.
        return Outcome::Done;
    }
    errors.into_iter().for_each(|report| ctx.report(report));
    Outcome::Unknown
}

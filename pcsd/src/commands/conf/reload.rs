//! Makes the running cluster reload the corosync.conf that its nodes have received.

use super::push::Previous;
use crate::cluster_files;
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done, Stop};
use crate::peers::{self, PeerRequest};
use rhapsody_api::{Report, messages};
use serde_json::Value;
use std::time::Duration;

/// The timeout for the running cluster to agree on the new file.
pub const RELOAD_TIMEOUT: Duration = Duration::from_secs(60);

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
pub async fn or_roll_back(ctx: &Ctx, running: &[String], previous: &Previous<'_>) -> Result<(), ReloadError> {
    let outcome = request_reload(ctx, running).await;
    match outcome {
        Ok(()) => {}
        Err(ReloadError::Refused) => {
            let message = messages::corosync_config_reload_not_possible_given_back;
            previous.roll_back(ctx, &previous.nodes, message).await;
        }
        Err(ReloadError::Unknown) => report_failed_reload(ctx),
    }
    outcome
}

/// Makes the running cluster reload the file that its nodes have.
pub async fn without_rollback(ctx: &Ctx, running: &[String]) -> Done {
    request_reload(ctx, running).await.map_err(|_| {
        report_failed_reload(ctx);
        Stop
    })
}

fn report_failed_reload(ctx: &Ctx) {
    ctx.report(Report::error(messages::corosync_config_reload_not_possible()));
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
async fn request_reload(ctx: &Ctx, running: &[String]) -> Result<(), ReloadError> {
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
                    return Ok(());
                }
                Ok(Response::NotRunning) => {}
                Ok(Response::Failed { reason, is_refusal }) => {
                    let report = Report::error(messages::corosync_config_reload_error(&reason)).on_node(node);
                    // The whole cluster decides on a refusal, so there is no point in trying another node. But if an
                    // earlier request has failed, it may still take effect, and the result is unknown in spite of the
                    // refusal.
                    if is_refusal && errors.is_empty() {
                        ctx.report(report);
                        return Err(ReloadError::Refused);
                    }
                    errors.push(report);
                }
                Err(error) => errors.push(unreachable_report(&node, &request.path, &error)),
            }
        }
    }
    if errors.is_empty() {
        // The cluster does not run, or was stopped meanwhile. It reads the file at its next start.
        return Ok(());
    }
    errors.into_iter().for_each(|report| ctx.report(report));
    Err(ReloadError::Unknown)
}

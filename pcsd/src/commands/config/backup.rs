//! `config backup`, which packs this node's files into a tarball, and `config restore`, which installs one on all
//! nodes.

use crate::backup::{self, Backup};
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done, Stop};
use crate::http;
use crate::peers::{self, PeerError, PeerRequest};
use anyhow::anyhow;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Report, messages};
use rhapsody_conf::Conf;
use rhapsody_rest::Nothing;
use rhapsody_rest::files::Restore;
use serde_json::Value;

/// Returns the tarball in base64.
pub async fn backup(ctx: &Ctx, _: Nothing) -> Done<String> {
    let bytes = backup::create(&ctx.app).map_err(|error| ctx.stop(messages::config_backup_failed(error)))?;
    Ok(BASE64_STANDARD.encode(bytes))
}

/// Restores a tarball on all of its nodes, or with `local` on this one.
pub async fn restore(ctx: &Ctx, params: Restore) -> Done {
    let failed = |error| ctx.stop(messages::config_restore_failed(error));
    let bytes = BASE64_STANDARD.decode(params.tarball.trim());
    let bytes = bytes.map_err(|_| failed(anyhow!("the tarball is not valid base64")))?;
    let backup = Backup::parse(&bytes).map_err(failed)?;
    if params.local {
        return backup.restore(&ctx.app, backup::Scope::Node).map_err(failed);
    }
    let nodes = nodes_of(&backup);
    check_stopped(ctx, &nodes).await?;
    send_tarball(ctx, &nodes, &bytes).await
}

/// Has each node restore the tarball, and reports its result.
async fn send_tarball(ctx: &Ctx, nodes: &[String], tarball: &[u8]) -> Done {
    let form = http::encode_bytes(&[("tarball", tarball)]);
    let request = PeerRequest { form: Some(form), ..PeerRequest::get("remote/config_restore", &ctx.user) };
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        // This route also returns its errors with status 200.
        let response = response.and_then(|text| match text.trim() {
            "Succeeded" => Ok(()),
            _ => Err(PeerError::Refused(text)),
        });
        match response {
            Ok(()) => ctx.report(Report::info(messages::config_restore_success()).on_node(node)),
            Err(error) => {
                all_ok = false;
                ctx.report(unreachable_report(&node, &request.path, &error));
            }
        }
    }
    if all_ok { Ok(()) } else { Err(Stop) }
}

/// The nodes in the backup's corosync.conf.
fn nodes_of(backup: &Backup) -> Vec<String> {
    let conf = Conf::parse(&backup.corosync_conf());
    let nodes = conf.map(|conf| conf.settings().nodes).unwrap_or_default();
    nodes.into_iter().map(|node| node.name).collect()
}

/// Checks that all nodes respond and are stopped, before the first of them is changed.
async fn check_stopped(ctx: &Ctx, nodes: &[String]) -> Done {
    let request = PeerRequest::get("remote/check_host", &ctx.user)
        .with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let response = response.and_then(|text| {
            serde_json::from_str::<Value>(&text)
                .map_err(|_| PeerError::Refused("unexpected response".to_owned()))
        });
        match response {
            Ok(host) if is_running(&host) => {
                all_ok = false;
                ctx.report(Report::error(messages::cluster_is_running()).on_node(node));
            }
            Ok(_) => {}
            Err(error) => {
                all_ok = false;
                ctx.report(unreachable_report(&node, &request.path, &error));
            }
        }
    }
    if all_ok { Ok(()) } else { Err(Stop) }
}

/// Whether a response to `check_host` shows a running cluster.
fn is_running(host: &Value) -> bool {
    ["corosync", "pacemaker"].iter().any(|service| host["services"][service]["running"] == Value::Bool(true))
}

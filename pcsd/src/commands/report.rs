//! `cluster report`: collects the diagnostic files of all nodes in one tarball.

use super::{Ctx, Done};
use crate::backup::Tar;
use crate::peers;
use crate::{cluster_files, report};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Report, messages};
use rhapsody_rest as rest;
use rhapsody_rest::journal::{Files, Period, ReportOf};
use std::time::Duration;

/// The timeout for a node's part, which may have much to read.
const TIME: Duration = Duration::from_secs(120);

/// This node's files, in base64 by name.
pub async fn part(ctx: &Ctx, params: Period) -> Done<Files> {
    let files = report::collect(&ctx.app, params.from..=params.to).await;
    Ok(files.into_iter().map(|(name, bytes)| (name, BASE64_STANDARD.encode(bytes))).collect())
}

/// Packs the files of all nodes that respond. Outside a cluster, it packs only this host's.
pub async fn run(ctx: &Ctx, params: ReportOf) -> Done<String> {
    let ReportOf { from, to, folder } = params;
    let is_name = !folder.is_empty() && !folder.contains('/') && !matches!(folder.as_str(), "." | "..");
    if !is_name || from > to {
        return Err(ctx.stop(messages::command_invalid_payload_report()));
    }
    let nodes = cluster_files::node_names(&ctx.app);
    let (period, time) = (Period { from, to }, ctx.request_time(TIME));
    let mut parts = Vec::new();
    for (node, answer) in
        peers::call_all(&ctx.app, &nodes, rest::CLUSTER_REPORT_PART, &period, &ctx.user, time).await
    {
        match answer {
            Ok(files) => parts.push((node, files)),
            // If corosync.conf was written manually, this host is not authenticated even to itself.
            Err(_) if node == cluster_files::own_name(&ctx.app) => {
                parts.push((node, part(ctx, Period { from, to }).await?))
            }
            Err(error) => {
                ctx.report(Report::warning(messages::report_without_node(error)).on_node(node));
            }
        }
    }
    if parts.is_empty() {
        parts.push((ctx.app.host.clone(), part(ctx, period).await?));
    }
    let bytes = pack(&folder, &parts).map_err(|error| ctx.stop(messages::report_failed(error)))?;
    Ok(BASE64_STANDARD.encode(bytes))
}

fn pack(folder: &str, parts: &[(String, Files)]) -> anyhow::Result<Vec<u8>> {
    let mut tar = Tar::new();
    for (node, files) in parts {
        for (name, content) in files {
            let bytes = BASE64_STANDARD.decode(content).ok();
            // The names come from another host, so they must not point outside the directory.
            let is_plain = name.split('/').all(|part| !matches!(part, "" | "." | ".."));
            if let (Some(bytes), true) = (bytes, is_plain) {
                tar.add(&format!("{folder}/{node}/{name}"), &bytes, 0o600)?;
            }
        }
    }
    tar.finish()
}

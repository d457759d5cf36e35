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

/// The timeout for a node's files, of which there may be many.
const NODE_TIMEOUT: Duration = Duration::from_secs(120);

/// This node's files, in base64 by name.
pub async fn local_files(ctx: &Ctx, params: Period) -> Done<Files> {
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
    let (period, timeout) = (Period { from, to }, ctx.request_timeout(NODE_TIMEOUT));
    let mut by_node = Vec::new();
    for (node, response) in
        peers::call_all(&ctx.app, &nodes, rest::CLUSTER_REPORT_PART, &period, &ctx.user, timeout).await
    {
        match response {
            Ok(files) => by_node.push((node, files)),
            // If corosync.conf was written manually, this host is not authenticated even to itself.
            Err(_) if node == cluster_files::own_name(&ctx.app) => {
                by_node.push((node, local_files(ctx, Period { from, to }).await?))
            }
            Err(error) => {
                ctx.report(Report::warning(messages::report_without_node(error)).on_node(node));
            }
        }
    }
    if by_node.is_empty() {
        by_node.push((ctx.app.host.clone(), local_files(ctx, period).await?));
    }
    let bytes = pack(&folder, &by_node).map_err(|error| ctx.stop(messages::report_failed(error)))?;
    Ok(BASE64_STANDARD.encode(bytes))
}

fn pack(directory: &str, by_node: &[(String, Files)]) -> anyhow::Result<Vec<u8>> {
    let mut tar = Tar::new();
    for (node, files) in by_node {
        for (name, content) in files {
            let bytes = BASE64_STANDARD.decode(content).ok();
            // The names come from another host, so they must not point outside the directory.
            let is_plain = name.split('/').all(|component| !matches!(component, "" | "." | ".."));
            if let (Some(bytes), true) = (bytes, is_plain) {
                tar.add(&format!("{directory}/{node}/{name}"), &bytes, 0o600)?;
            }
        }
    }
    tar.finish()
}

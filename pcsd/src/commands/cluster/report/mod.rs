//! `cluster report`: collects the diagnostic files of all nodes in one tarball.

pub mod host_files;

use crate::commands::config::tarball::Tar;
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_reports::{Report, messages};
use rhapsody_requests as requests;
use rhapsody_requests::journal::{Files, Period, ReportOf};
use std::time::Duration;

/// The timeout for a node's files, of which there may be many.
const NODE_TIMEOUT: Duration = Duration::from_secs(120);

/// This node's files, in base64 by name.
pub async fn local_files(ctx: &Ctx, params: Period) -> Done<Files> {
    let files = host_files::collect(&ctx.app, params.from..=params.to).await;
    Ok(files.into_iter().map(|(name, bytes)| (name, BASE64_STANDARD.encode(bytes))).collect())
}

/// Returns the tarball, in base64.
pub async fn run(ctx: &Ctx, params: ReportOf) -> Done<String> {
    let ReportOf { from, to, folder: directory } = params;
    if !is_plain_name(&directory) || from > to {
        return Err(ctx.stop(messages::command_invalid_payload_report()));
    }
    let by_node = collect(ctx, Period { from, to }).await?;
    for (node, _) in by_node.iter().filter(|(_, files)| files.contains_key(host_files::UNKNOWN_SECRETS_FILE))
    {
        let message = messages::report_may_contain_secrets(host_files::UNKNOWN_SECRETS_FILE);
        ctx.report(Report::warning(message).on_node(node.clone()));
    }
    for (node, _) in by_node.iter().filter(|(_, files)| files.contains_key(host_files::MISSING_EVENTS_FILE)) {
        let message =
            messages::log_incomplete(&format!("see {} in the report", host_files::MISSING_EVENTS_FILE));
        ctx.report(Report::warning(message).on_node(node.clone()));
    }
    let bytes = pack(&directory, &by_node).map_err(|error| ctx.stop(messages::report_failed(error)))?;
    Ok(BASE64_STANDARD.encode(bytes))
}

/// Collects the files of all nodes that respond. Outside a cluster, it collects only this host's.
async fn collect(ctx: &Ctx, period: Period) -> Done<Vec<(String, Files)>> {
    let nodes = cluster_files::node_names(&ctx.app);
    let timeout = ctx.request_timeout(NODE_TIMEOUT);
    let responses =
        peers::call_all(&ctx.app, &nodes, requests::CLUSTER_REPORT_PART, &period, &ctx.user, timeout).await;
    let mut by_node = Vec::new();
    for (node, response) in responses {
        match response {
            Ok(files) => by_node.push((node, files)),
            // If corosync.conf was written manually, this host is not authenticated even to itself.
            Err(_) if node == cluster_files::own_name(&ctx.app) => {
                by_node.push((node, local_files(ctx, period.clone()).await?));
            }
            Err(error) => ctx.report(Report::warning(messages::report_without_node(error)).on_node(node)),
        }
    }
    if by_node.is_empty() {
        by_node.push((ctx.app.host.clone(), local_files(ctx, period).await?));
    }
    Ok(by_node)
}

/// Packs the files as `DIRECTORY/NODE/NAME`. A file with an invalid name or encoding is left out.
fn pack(directory: &str, by_node: &[(String, Files)]) -> anyhow::Result<Vec<u8>> {
    let mut tar = Tar::new();
    for (node, files) in by_node {
        for (name, content) in files {
            // The names come from another host, so they must not point outside the directory.
            if name.split('/').all(is_plain_name)
                && let Ok(bytes) = BASE64_STANDARD.decode(content)
            {
                tar.add(&format!("{directory}/{node}/{name}"), &bytes, 0o600)?;
            }
        }
    }
    tar.finish()
}

/// Whether the name is that of one entry in a directory.
fn is_plain_name(name: &str) -> bool {
    !matches!(name, "" | "." | "..") && !name.contains('/')
}

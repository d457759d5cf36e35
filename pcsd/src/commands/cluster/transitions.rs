//! Lists and reads the stored inputs of transitions. Each node has those from the times when it was the DC.

use crate::auth::acl_filter;
use crate::commands::access::hosts::{unreachable_report, warn_unreachable};
use crate::commands::cib;
use crate::commands::config::checkpoint::newest;
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done, Stop};
use indexmap::IndexMap;
use rhapsody_cib::Cib;
use rhapsody_host::text_file;
use rhapsody_reports::messages;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::journal::{InputOf, Kept as StoredInputs};
use std::fmt::Display;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

const NODE_TIMEOUT: Duration = Duration::from_secs(30);

/// Lists this node's inputs.
pub async fn local_inputs(ctx: &Ctx, _: Nothing) -> Done<StoredInputs> {
    Ok(stored_inputs(&ctx.app.engine().transitions_directory()))
}

fn stored_inputs(directory: &Path) -> StoredInputs {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let name_and_time = |entry: std::fs::DirEntry| {
        let name = entry.file_name().into_string().ok().filter(|name| is_input(name))?;
        let modified = entry.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?;
        Some((name, modified.as_millis() as u64))
    };
    entries.filter_map(name_and_time).collect()
}

/// Whether this is the name of an input. A `/` is refused, because the name in a request must not leave the directory.
fn is_input(name: &str) -> bool {
    name.starts_with("pe-") && name.ends_with(".bz2") && !name.contains('/')
}

/// Lists the inputs of each node that responds.
pub async fn list(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, StoredInputs>> {
    let mut by_node = IndexMap::new();
    by_node.insert(cluster_files::own_name(&ctx.app), local_inputs(ctx, Nothing {}).await?);
    let others = cluster_files::other_names(&ctx.app);
    let timeout = ctx.request_timeout(NODE_TIMEOUT);
    let responses =
        peers::call_all(&ctx.app, &others, requests::TRANSITIONS_PART, &Nothing {}, &ctx.user, timeout).await;
    for (node, response) in responses {
        match response {
            Ok(inputs) => {
                by_node.insert(node, inputs);
            }
            Err(error) => warn_unreachable(ctx, &node, requests::TRANSITIONS_PART.name, &error),
        }
    }
    Ok(by_node)
}

/// Returns the CIB that a transition was computed from, filtered for the user.
pub async fn input(ctx: &Ctx, params: InputOf) -> Done<String> {
    let InputOf { node, name } = params;
    match node.filter(|node| *node != cluster_files::own_name(&ctx.app)) {
        Some(peer) => input_of_peer(ctx, peer, name).await,
        None => local_input(ctx, &name).await,
    }
}

async fn input_of_peer(ctx: &Ctx, peer: String, name: String) -> Done<String> {
    let request = InputOf { node: None, name };
    let timeout = ctx.request_timeout(NODE_TIMEOUT);
    let mut responses =
        peers::call_all(&ctx.app, &[peer], requests::TRANSITION_INPUT, &request, &ctx.user, timeout).await;
    let (node, response) = responses.pop().ok_or(Stop)?;
    response.map_err(|error| ctx.fail(unreachable_report(&node, requests::TRANSITION_INPUT.name, &error)))
}

async fn local_input(ctx: &Ctx, name: &str) -> Done<String> {
    let not_read = |error: &dyn Display| ctx.stop(messages::transition_input_not_read(name, error));
    let xml =
        read_input(&ctx.app.engine().transitions_directory(), name).map_err(|error| not_read(&error))?;
    if ctx.user.is_superuser() {
        return Ok(xml);
    }
    let cib = Cib::parse(&xml).map_err(|error| not_read(&error))?;
    let current = newest(ctx).await?;
    let visible = acl_filter::earlier_for_user(&ctx.app, &ctx.user, &current, cib);
    Ok(visible.ok_or_else(|| cib::nothing_visible(ctx))?.to_xml())
}

fn read_input(directory: &Path, name: &str) -> std::io::Result<String> {
    if !is_input(name) {
        return Err(std::io::ErrorKind::NotFound.into());
    }
    text_file::read(&directory.join(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inputs_are_recognized_by_their_names() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        for name in ["pe-input-3.bz2", "pe-input-4.bz2.tmp", "notes"] {
            std::fs::write(directory.join(name), "").unwrap();
        }
        assert_eq!(stored_inputs(directory).keys().collect::<Vec<_>>(), ["pe-input-3.bz2"]);
        assert!(stored_inputs(&directory.join("nowhere")).is_empty());
        assert!(!is_input("pe-/../../secret.bz2"));
    }
}

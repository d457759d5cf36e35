//! `node drain` and `node return`: move all services off a node, and bring the node back into service.

use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::reports;
use crate::{Done, dry_run};
use rhapsody_rest as rest;
use rhapsody_rest::rolling::{NodeDrain, NodeReturn, TIMEOUT_S};

/// Returns the timeout of each step, and raises `--wait` to cover a whole request. Call it before the first request,
/// because the target takes its timeout from `--wait` when it is created.
pub fn timeout(context: &mut Context) -> Result<u64, Failure> {
    let seconds = context.wait_seconds()?.filter(|seconds| *seconds > 0).unwrap_or(TIMEOUT_S);
    // A rehearsal has four steps in one request.
    context.options.set("--wait", Some(&seconds.saturating_mul(4).to_string()));
    Ok(seconds)
}

fn node(words: &[String]) -> Result<Option<String>, Failure> {
    if words.len() > 1 { Err(usage()) } else { Ok(words.first().cloned()) }
}

pub fn drain(context: &mut Context, words: &[String]) -> Done {
    let mut request = NodeDrain::default();
    (request.node, request.wait_timeout) = (node(words)?, timeout(context)?);
    request.reason = context.options.value("--reason").map(str::to_owned);
    request.force_flags = context.force_flags();
    if !context.options.has("--dry-run") {
        // Reports arrive only with the response, and the wait for another node can be long. So a preview shows first
        // which nodes the drain will wait for.
        let params = serde_json::from_value(rest::NODE_DRAIN.params(&request)).unwrap_or_default();
        let preview = rest::preview::Request { command: rest::NODE_DRAIN.name.to_owned(), params };
        let mut waits = context.run_raw(rest::PREVIEW, &preview)?.reports;
        waits.retain(|report| report.message.code == "NODE_IS_OUT");
        reports::print(&waits, false);
    }
    dry_run::run_or_preview(context, rest::NODE_DRAIN, &request)
}

pub fn bring_back(context: &mut Context, words: &[String]) -> Done {
    let mut request = NodeReturn::default();
    (request.node, request.wait_timeout) = (node(words)?, timeout(context)?);
    request.force_flags = context.force_flags();
    context.run(rest::NODE_RETURN, &request)
}

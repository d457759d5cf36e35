//! `node drain` and `node return`: move all services off a node, and bring the node back into service.

use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::reports;
use crate::{Done, dry_run};
use rhapsody_rest as rest;
use rhapsody_rest::rolling::{NodeDrain, NodeReturn, TIMEOUT_S};

/// The most steps that one request has. That is the request of a rehearsal.
const REQUEST_STEPS_MAX: u64 = 4;

/// Returns the timeout of each step in seconds, and raises `--wait` to cover a whole request. Call it before the first
/// request, because the target takes its timeout from `--wait` when it is created.
pub fn configure_timeouts(context: &mut Context) -> Result<u64, Failure> {
    let step_s = context.wait_seconds()?.filter(|seconds| *seconds > 0).unwrap_or(TIMEOUT_S);
    context.options.set("--wait", Some(&step_s.saturating_mul(REQUEST_STEPS_MAX).to_string()));
    Ok(step_s)
}

fn optional_node(words: &[String]) -> Result<Option<String>, Failure> {
    if words.len() > 1 { Err(usage()) } else { Ok(words.first().cloned()) }
}

pub fn drain(context: &mut Context, words: &[String]) -> Done {
    let mut request = NodeDrain::default();
    request.node = optional_node(words)?;
    request.wait_timeout = configure_timeouts(context)?;
    request.reason = context.options.value("--reason").map(str::to_owned);
    request.force_flags = context.force_flags();
    if !context.options.has("--dry-run") {
        print_awaited_nodes(context, &request)?;
    }
    dry_run::run_or_preview(context, rest::NODE_DRAIN, &request)
}

/// Shows which other nodes the drain will wait for. It takes them from a preview, because the drain's own reports
/// arrive only with its response, and the wait can be long.
fn print_awaited_nodes(context: &mut Context, request: &NodeDrain) -> Done {
    let params = serde_json::from_value(rest::NODE_DRAIN.params(request)).unwrap_or_default();
    let preview = rest::preview::Request { command: rest::NODE_DRAIN.name.to_owned(), params };
    let mut awaited = context.run_raw(rest::PREVIEW, &preview)?.reports;
    awaited.retain(|report| report.message.code == "NODE_IS_OUT");
    reports::print(&awaited, false);
    Ok(())
}

/// Runs `node return`.
pub fn bring_back(context: &mut Context, words: &[String]) -> Done {
    let mut request = NodeReturn::default();
    request.node = optional_node(words)?;
    request.wait_timeout = configure_timeouts(context)?;
    request.force_flags = context.force_flags();
    context.run(rest::NODE_RETURN, &request)
}

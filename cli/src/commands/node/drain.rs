//! `node drain` and `node return`: move all services off a node, and bring the node back into service.

use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::reports;
use crate::{Done, dry_run};
use rhapsody_rest as rest;
use rhapsody_rest::rolling::{NodeDrain, NodeReturn, TIMEOUT_S};

/// The largest number of steps, each with its own timeout, that pcsd performs for one request. A rehearsal has that many.
const REQUEST_STEPS_MAX: u64 = 4;

/// Returns the timeout of one step in seconds, which is the value of `--wait` or else the default.
///
/// It also multiplies `--wait` by [`REQUEST_STEPS_MAX`]. The connection to pcsd derives its own timeout from that option,
/// and must not expire while pcsd is still working through the steps. The connection reads the option only when it is
/// created, so call this before the first request.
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
///
/// The preview's other reports, including errors, are dropped, because the drain itself reports them again.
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

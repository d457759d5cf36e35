//! `node drain` and `node return`: move all services off a node, and bring the node back into service.

use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::reports;
use crate::{Done, dry_run};
use rhapsody_reports::Report;
use rhapsody_requests as requests;
use rhapsody_requests::rolling::{NodeDrain, NodeReturn, TIMEOUT_S, WATCH_MAX_S};
use std::io::IsTerminal;

/// The largest number of steps, each with its own timeout, that pcsd performs for one request. A rehearsal has that many.
const REQUEST_STEPS_MAX: u64 = 4;
/// An allowance for the time in which pcsd waits for a replica, or undoes a step.
const GATE_S: u64 = 600;

/// Returns the timeout of one step in seconds, which is the value of `--wait` or else the default.
///
/// It also raises `--wait` to the time of all steps and their watches. The connection to pcsd derives its own timeout
/// from that option, and must not expire while pcsd is still working. The connection reads the option only when it is
/// created, so call this before the first request.
pub fn configure_timeouts(context: &mut Context) -> Result<u64, Failure> {
    let step_s = context.wait_seconds()?.filter(|seconds| *seconds > 0).unwrap_or(TIMEOUT_S);
    // Only pcsd knows the default of the watch, which follows from the monitors.
    let total_s = step_s.saturating_add(watch_seconds(context)?.unwrap_or(WATCH_MAX_S) + GATE_S);
    context.options.set("--wait", Some(&total_s.saturating_mul(REQUEST_STEPS_MAX).to_string()));
    Ok(step_s)
}

/// Returns the value of `--watch`.
pub fn watch_seconds(context: &Context) -> Result<Option<u64>, Failure> {
    let Some(text) = context.options.value("--watch") else { return Ok(None) };
    match rhapsody_cib::time::input::duration_s(text) {
        Some(seconds) if seconds <= WATCH_MAX_S => Ok(Some(seconds)),
        _ => Err(Failure::Message(format!(
            "--watch needs a duration of at most a day, such as '90s' or '5min', and not '{}'",
            text.escape_debug()
        ))),
    }
}

fn optional_node(words: &[String]) -> Result<Option<String>, Failure> {
    if words.len() > 1 { Err(usage()) } else { Ok(words.first().cloned()) }
}

pub fn drain(context: &mut Context, words: &[String]) -> Done {
    let request = NodeDrain {
        node: optional_node(words)?,
        wait_timeout: configure_timeouts(context)?,
        watch_s: watch_seconds(context)?,
        reason: context.options.value("--reason").map(str::to_owned),
        force_flags: context.force_flags(),
    };
    if !context.options.has("--dry-run") {
        announce(context, &request)?;
    }
    dry_run::run_or_preview(context, requests::NODE_DRAIN, &request)
}

/// Shows which other nodes the drain will wait for. On a terminal, it asks before a replica is promoted that cannot be
/// compared with its primary. It takes both from a preview, because the drain's own reports arrive only with its
/// response.
///
/// The preview's other reports, including errors, are dropped, because the drain itself reports them again.
fn announce(context: &mut Context, request: &NodeDrain) -> Done {
    let params = serde_json::from_value(requests::NODE_DRAIN.params(request)).unwrap_or_default();
    let preview = requests::preview::Request { command: requests::NODE_DRAIN.name.to_owned(), params };
    let mut shown = context.run_raw(requests::PREVIEW, &preview)?.reports;
    let may_ask = std::io::stdin().is_terminal() && !confirm::is_forced(context);
    let is_question = |report: &Report| may_ask && report.message.code == "REPLICA_NOT_COMPARED";
    shown.retain(|report| report.message.code == "NODE_IS_OUT" || is_question(report));
    reports::print(&shown, false);
    if shown.iter().any(is_question) {
        confirm::require(context, "If that replica lacks data, its promotion loses them")?;
    }
    Ok(())
}

/// Runs `node return`.
pub fn bring_back(context: &mut Context, words: &[String]) -> Done {
    let request = NodeReturn {
        node: optional_node(words)?,
        wait_timeout: configure_timeouts(context)?,
        force_flags: context.force_flags(),
    };
    context.run(requests::NODE_RETURN, &request)
}

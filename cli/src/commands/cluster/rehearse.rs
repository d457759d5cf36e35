//! `cluster rehearse`: moves services to their spare nodes and back, and reports each outage.

use crate::Done;
use crate::commands::confirm;
use crate::commands::node::drain::{configure_timeouts, watch_seconds};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{json, reports};
use crate::target::Response;
use crate::target::file::now;
use rhapsody_cib::Cib;
use rhapsody_cib::time::format_utc;
use rhapsody_requests as requests;
use rhapsody_requests::readiness::Check;
use rhapsody_requests::rolling::{MoveResult, RehearsalEnd, RehearsalRequest, Rehearse, RehearsedMove};
use rhapsody_requests::state::CibOf;
use rhapsody_text::printable;
use serde::Serialize;
use std::collections::BTreeSet;

/// The exit code for a rehearsal that has failed or is incomplete.
const NOT_PASSED: u8 = 2;
/// The reason of a failed move for which pcsd has given none.
const REQUEST_FAILED: &str = "the request has failed";

/// The record of a rehearsal, which is also its JSON output. Times are in seconds since 1970.
#[derive(Serialize)]
struct Report {
    cluster: String,
    began_at: i64,
    ended_at: i64,
    result: Verdict,
    moves: Vec<RehearsedMove>,
}

#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    /// A dry run, in which nothing was moved.
    Planned,
    Passed,
    /// No move has failed, but at least one was skipped.
    Incomplete,
    Failed,
}

impl Verdict {
    fn from_moves(moves: &[RehearsedMove]) -> Verdict {
        let has = |result| moves.iter().any(|step| step.result == result);
        if has(MoveResult::Failed) {
            Verdict::Failed
        } else if has(MoveResult::Skipped) {
            Verdict::Incomplete
        } else {
            Verdict::Passed
        }
    }

    fn as_str(self) -> &'static str {
        match self {
            Verdict::Planned => "planned",
            Verdict::Passed => "passed",
            Verdict::Incomplete => "incomplete",
            Verdict::Failed => "failed",
        }
    }
}

/// Runs `cluster rehearse --end`.
fn end(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() || context.options.has("--dry-run") {
        return Err(Failure::message("--end takes no resource and no --dry-run"));
    }
    let request = RehearsalEnd { force_flags: context.force_flags() };
    context.run(requests::CLUSTER_REHEARSAL_END, &request)
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if context.options.has("--end") {
        return end(context, words);
    }
    let is_json = context.format(&["json", "text"])? == "json";
    let request = Rehearse {
        wait_timeout: configure_timeouts(context)?,
        watch_s: watch_seconds(context)?,
        force_flags: context.force_flags(),
        ..Default::default()
    };
    let is_dry_run = context.options.has("--dry-run");
    let plan = request_plan(context, words)?;
    if is_dry_run && !is_json {
        plan_lines(&plan).into_iter().for_each(|line| context.line(line));
        return Ok(());
    }
    let cluster = cluster_name(context)?;
    let report = if is_dry_run {
        Report { cluster, began_at: now(), ended_at: now(), result: Verdict::Planned, moves: plan }
    } else {
        plan_lines(&plan).iter().for_each(|line| eprintln!("{line}"));
        let is_risky = plan.iter().any(|planned| !planned.risks.is_empty());
        let risk = if is_risky { ", and a service whose files have changed may not come back" } else { "" };
        confirm::require(context, &format!("Each of these moves interrupts its services twice{risk}"))?;
        rehearse(context, cluster, plan, request)
    };
    if is_json {
        context.line(json::line(&report));
    } else {
        report_lines(&report).iter().for_each(|line| context.line(printable::line(line)));
    }
    context.flush()?;
    match report.result {
        Verdict::Planned | Verdict::Passed => Ok(()),
        Verdict::Incomplete | Verdict::Failed => Err(Failure::Code(NOT_PASSED)),
    }
}

/// Returns the moves for the named resources, or for all. Fails if there are none.
fn request_plan(context: &mut Context, resources: &[String]) -> Result<Vec<RehearsedMove>, Failure> {
    let request = RehearsalRequest {
        resources: resources.to_vec(),
        dry_run: context.options.has("--dry-run"),
        force_flags: context.force_flags(),
    };
    let plan = context.run(requests::CLUSTER_REHEARSAL_PLAN, &request)?;
    if plan.is_empty() {
        return Err(Failure::message("there is nothing to rehearse: no running service has a spare"));
    }
    Ok(plan)
}

/// Returns the name for the report's heading. It is empty if the CIB has none or cannot be parsed, which is no reason to
/// refuse the rehearsal.
fn cluster_name(context: &mut Context) -> Result<String, Failure> {
    let cib = Cib::parse(&context.run(requests::CLUSTER_CIB, &CibOf::default())?).ok();
    Ok(cib.as_ref().and_then(|cib| cib.property("cluster-name")).unwrap_or_default().to_owned())
}

/// Performs the moves in order. After a failure the remaining moves are left as planned.
fn rehearse(
    context: &mut Context,
    cluster: String,
    plan: Vec<RehearsedMove>,
    mut request: Rehearse,
) -> Report {
    let began_at = now();
    let mut moves = Vec::new();
    for mut planned in plan {
        let is_skipped = planned.result != MoveResult::Planned;
        if is_skipped || Verdict::from_moves(&moves) == Verdict::Failed {
            moves.push(planned);
            continue;
        }
        match move_and_return(context, &planned, &mut request) {
            Ok(performed) => moves.extend(performed),
            // The error is recorded instead of returned, so that the report also lists the earlier moves.
            Err(reason) => {
                planned.result = MoveResult::Failed;
                planned.reason = Some(reason);
                moves.push(planned);
            }
        }
    }
    // Run the readiness check again, so that the status includes the results of the rehearsal. An error is ignored,
    // because the moves have been made and must be reported in any case.
    let _ = context.run_raw(requests::CLUSTER_CHECK, &Check { probe: true, ..Check::default() });
    Report { cluster, began_at, ended_at: now(), result: Verdict::from_moves(&moves), moves }
}

/// Moves one service to its spare node and back. Returns the moves that were made, or the text of the first error.
fn move_and_return(
    context: &mut Context,
    planned: &RehearsedMove,
    request: &mut Rehearse,
) -> Result<Vec<RehearsedMove>, String> {
    eprintln!("Moving {} to {} and back", planned.resource, printable::line(&planned.to));
    request.resource = planned.resource.clone();
    request.node = planned.to.clone();
    let response = context.run_raw(requests::CLUSTER_REHEARSE, request).map_err(|failure| match failure {
        Failure::Message(text) => text,
        _ => REQUEST_FAILED.to_owned(),
    })?;
    let warnings: Vec<_> = response.reports.iter().filter(|report| !report.is_error()).cloned().collect();
    reports::print(&warnings, false);
    moves_of(response)
}

/// Returns the moves in pcsd's response, or the reason for its refusal.
fn moves_of(response: Response) -> Result<Vec<RehearsedMove>, String> {
    if response.succeeded {
        return requests::CLUSTER_REHEARSE.answer(response.result);
    }
    let error = response.reports.into_iter().find(|report| report.is_error());
    Err(error.map_or_else(|| REQUEST_FAILED.to_owned(), |error| error.message.message))
}

fn plan_lines(plan: &[RehearsedMove]) -> Vec<String> {
    let risks = each_once(plan, |planned| &planned.risks).into_iter();
    let warnings = risks.map(|risk| format!("Warning: {}", printable::line(risk)));
    let hint = plan
        .iter()
        .any(|planned| planned.start_fails)
        .then(|| "--force tries such a start, unless its agent, unit or secret is missing.".to_owned());
    plan.iter().map(plan_line).chain(hint).chain(warnings).collect()
}

fn each_once(moves: &[RehearsedMove], list: fn(&RehearsedMove) -> &Vec<String>) -> Vec<&str> {
    moves.iter().flat_map(list).map(String::as_str).collect::<BTreeSet<_>>().into_iter().collect()
}

fn plan_line(planned: &RehearsedMove) -> String {
    let RehearsedMove { resource, from, to, with, .. } = planned;
    let with = if with.is_empty() { String::new() } else { format!(", with {}", with.join(", ")) };
    let line = match &planned.reason {
        Some(reason) => format!("{resource}: {to} is skipped: {reason}"),
        None => format!("{resource}: from {from} to {to} and back{with}"),
    };
    printable::line(&line).into_owned()
}

/// Formats the report as a table with one row for each move.
fn report_lines(report: &Report) -> Vec<String> {
    let mut rows = vec![["Time", "Services", "Move", "Outage", "Result"].map(str::to_owned)];
    rows.extend(report.moves.iter().map(table_row));
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let [time_width, services_width, move_width, outage_width] = [0, 1, 2, 3].map(width);
    let (began, ended) = (format_utc(report.began_at), format_utc(report.ended_at));
    let mut lines = vec![format!("Rehearsal of cluster {}, from {began} to {ended}", report.cluster)];
    lines.extend(rows.iter().map(|[time, services, route, outage, result]| {
        format!(
            "{time:time_width$}  {services:services_width$}  {route:move_width$}  \
             {outage:>outage_width$}  {result}"
        )
    }));
    let proved: Vec<_> =
        report.moves.iter().filter(|step| step.result == MoveResult::Proved).cloned().collect();
    let tested = each_once(&proved, |step| &step.tested);
    if !tested.is_empty() {
        lines.push(format!("Tested from another node: {}", tested.join(", ")));
    }
    lines.extend(
        each_once(&report.moves, |step| &step.untested).iter().map(|what| format!("Not tested: {what}")),
    );
    lines.push(format!("Result: {}", report.result.as_str()));
    lines
}

fn table_row(step: &RehearsedMove) -> [String; 5] {
    let result = match step.result {
        MoveResult::Proved => "proved",
        MoveResult::Returned => "returned",
        MoveResult::Failed => "FAILED",
        MoveResult::Skipped => "skipped",
        _ => "not run",
    };
    let services: Vec<&str> = [&step.resource].into_iter().chain(&step.with).map(String::as_str).collect();
    [
        step.at.map_or_else(|| "-".to_owned(), format_utc),
        services.join(", "),
        format!("{} -> {}", step.from, step.to),
        step.outage_ms.map_or_else(|| "-".to_owned(), |ms| format!("{:.1} s", ms as f64 / 1000.0)),
        step.reason.as_ref().map_or_else(|| result.to_owned(), |reason| format!("{result}: {reason}")),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_that_is_refused_without_a_report_has_failed() {
        let response = Response { succeeded: false, reports: Vec::new(), result: serde_json::Value::Null };
        assert_eq!(moves_of(response).err().as_deref(), Some(REQUEST_FAILED));
    }
}

//! `cluster rehearse`: moves services to their spare nodes and back, and reports each outage.

use crate::Done;
use crate::commands::confirm;
use crate::commands::node::drain::timeout;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_cib::time::format_utc;
use rhapsody_host::unix_seconds;
use rhapsody_rest as rest;
use rhapsody_rest::readiness::Check;
use rhapsody_rest::rolling::{MoveResult, RehearsalRequest, Rehearse, RehearsedMove};
use rhapsody_rest::state::CibOf;
use rhapsody_text::printable;
use serde::Serialize;

/// The exit code for a rehearsal that has failed or is incomplete.
const NOT_PASSED: u8 = 2;

#[derive(Serialize)]
struct Report {
    cluster: String,
    /// In seconds since 1970.
    began_at: i64,
    ended_at: i64,
    /// `planned`, `passed`, `incomplete` or `failed`.
    result: &'static str,
    moves: Vec<RehearsedMove>,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let (is_json, wait_timeout) = (context.format(&["json", "text"])? == "json", timeout(context)?);
    let mut request = RehearsalRequest::default();
    (request.resources, request.dry_run) = (words.to_vec(), context.options.has("--dry-run"));
    let planned = context.run(rest::CLUSTER_REHEARSAL_PLAN, &request)?;
    if planned.is_empty() {
        return Err(Failure::message("there is nothing to rehearse: no running service has a spare"));
    }
    let plan: Vec<String> = planned.iter().map(plan_line).collect();
    if request.dry_run && !is_json {
        plan.iter().for_each(|line| context.line(line));
        return Ok(());
    }
    let cib = rhapsody_cib::Cib::parse(&context.run(rest::CLUSTER_CIB, &CibOf::default())?).ok();
    let cluster = cib.as_ref().and_then(|cib| cib.property("cluster-name")).unwrap_or_default().to_owned();
    let (mut moves, mut began_at) = (planned.clone(), unix_seconds() as i64);
    if !request.dry_run {
        eprintln!("{}", plan.join("\n"));
        let warning = "Each of these moves interrupts its services twice";
        if !context.options.has("--yes") && !confirm::confirmed(warning, "use --yes to proceed")? {
            return Err(Failure::message("cancelled; nothing was changed"));
        }
        began_at = unix_seconds() as i64;
        moves = perform_moves(context, planned, wait_timeout);
        // Run the readiness check again, so that the status includes the results of the rehearsal.
        let _ = context.run_raw(rest::CLUSTER_CHECK, &Check { probe: true, ..Check::default() });
    }
    let result = if request.dry_run { "planned" } else { overall_result(&moves) };
    let report = Report { cluster, began_at, ended_at: unix_seconds() as i64, result, moves };
    match is_json {
        true => context.line(json::line(&report)),
        false => report_lines(&report).iter().for_each(|line| context.line(printable::line(line))),
    }
    context.flush()?;
    if ["planned", "passed"].contains(&result) { Ok(()) } else { Err(Failure::Code(NOT_PASSED)) }
}

/// Performs the moves in order. After a failure the remaining moves are left as planned.
fn perform_moves(
    context: &mut Context,
    planned: Vec<RehearsedMove>,
    wait_timeout: u64,
) -> Vec<RehearsedMove> {
    let mut moves: Vec<RehearsedMove> = Vec::new();
    for mut next in planned {
        if next.result != MoveResult::Planned || overall_result(&moves) == "failed" {
            moves.push(next);
            continue;
        }
        eprintln!("Moving {} to {} and back", next.resource, printable::line(&next.to));
        let mut request = Rehearse::default();
        (request.resource, request.node, request.wait_timeout) =
            (next.resource.clone(), next.to.clone(), wait_timeout);
        // An error is recorded instead of returned, so that the report also lists the earlier moves.
        let error = match context.run_raw(rest::CLUSTER_REHEARSE, &request) {
            Ok(response) if response.succeeded => {
                rest::CLUSTER_REHEARSE.answer(response.result).map(|performed| moves.extend(performed)).err()
            }
            Ok(response) => response
                .reports
                .into_iter()
                .find(|report| report.is_error())
                .map(|report| report.message.message),
            Err(Failure::Message(text)) => Some(text),
            Err(_) => Some("the request has failed".to_owned()),
        };
        if error.is_some() {
            (next.result, next.reason) = (MoveResult::Failed, error);
            moves.push(next);
        }
    }
    moves
}

fn overall_result(moves: &[RehearsedMove]) -> &'static str {
    let has = |result| moves.iter().any(|step| step.result == result);
    if has(MoveResult::Failed) {
        "failed"
    } else if has(MoveResult::Skipped) {
        "incomplete"
    } else {
        "passed"
    }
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

fn report_lines(report: &Report) -> Vec<String> {
    let row = |step: &RehearsedMove| {
        let result = match step.result {
            MoveResult::Proved => "proved",
            MoveResult::Returned => "returned",
            MoveResult::Failed => "FAILED",
            MoveResult::Skipped => "skipped",
            _ => "not run",
        };
        let services: Vec<&str> =
            [&step.resource].into_iter().chain(&step.with).map(String::as_str).collect();
        [
            step.at.map_or_else(|| "-".to_owned(), format_utc),
            services.join(", "),
            format!("{} -> {}", step.from, step.to),
            step.outage_ms.map_or_else(|| "-".to_owned(), |ms| format!("{:.1} s", ms as f64 / 1000.0)),
            step.reason.as_ref().map_or_else(|| result.to_owned(), |reason| format!("{result}: {reason}")),
        ]
    };
    let header = ["Time", "Services", "Move", "Outage", "Result"].map(str::to_owned);
    let rows: Vec<[String; 5]> = [header].into_iter().chain(report.moves.iter().map(row)).collect();
    let [time_width, services_width, move_width, outage_width] =
        [0, 1, 2, 3].map(|at| rows.iter().map(|row| row[at].chars().count()).max().unwrap_or(0));
    let (began, ended) = (format_utc(report.began_at), format_utc(report.ended_at));
    let mut lines = vec![format!("Rehearsal of cluster {}, from {began} to {ended}", report.cluster)];
    lines.extend(rows.iter().map(|[time, services, route, outage, result]| {
        format!(
            "{time:time_width$}  {services:services_width$}  {route:move_width$}  \
             {outage:>outage_width$}  {result}"
        )
    }));
    lines.push(format!("Result: {}", report.result));
    lines
}

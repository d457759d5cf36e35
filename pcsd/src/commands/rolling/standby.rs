//! Standby and maintenance of nodes, with a recorded reason and an optional end time.

use super::records::{self, Mode, Reason};
use super::{advice, now, own_name};
use crate::commands::commit::{apply, attempts};
use crate::commands::live::operate;
use crate::commands::resource::Step;
use crate::commands::{Ctx, Done, Stop, cib};
use rhapsody_api::messages;
use rhapsody_cib::{duration, time};
use rhapsody_ops::table;
use rhapsody_rest::rolling::NodesOut;
use serde_json::json;

const REASON_CHARS_MAX: usize = 200;
/// An end time may be at most this far in the future.
const YEAR_S: i64 = 366 * 24 * 60 * 60;

/// `node standby`.
pub async fn standby(ctx: &Ctx, request: NodesOut) -> Done {
    let operation = if request.all {
        table::NODE_STANDBY_UNSTANDBY_ALL.name
    } else {
        table::NODE_STANDBY_UNSTANDBY_LIST.name
    };
    take_out_of_service(ctx, request, Mode::STANDBY, operation).await
}

/// `node maintenance`.
pub async fn maintenance(ctx: &Ctx, request: NodesOut) -> Done {
    let operation = if request.all {
        table::NODE_MAINTENANCE_UNMAINTENANCE_ALL.name
    } else {
        table::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name
    };
    take_out_of_service(ctx, request, Mode::MAINTENANCE, operation).await
}

/// Turns the mode on with `operation`, and records the reason in the same change.
async fn take_out_of_service(ctx: &Ctx, request: NodesOut, mode: Mode, operation: &str) -> Done {
    let Mode { attribute, reason_attribute } = mode;
    let reason = validate_reason(ctx, request.reason, request.until.as_deref())?;
    if request.all && !request.nodes.is_empty() {
        return Err(ctx.stop(messages::command_invalid_payload_nodes_and_all()));
    }
    let mut nodes = request.nodes;
    if !request.all && nodes.is_empty() {
        nodes.push(own_name(&ctx.app).await);
    }
    // Each operation's parameter has the name of the attribute that it sets.
    let params =
        if request.all { json!({attribute: true}) } else { json!({attribute: true, "node_names": nodes}) };
    advice::warn(ctx, &Step { command: operation.to_owned(), params: params.clone() }).await;
    for attempt in attempts() {
        let old = cib::current(ctx).await?;
        let (mut new, outcome) = operate(ctx, operation, params.clone(), old.clone()).await?;
        if !outcome.done {
            ctx.report_all(outcome.reports);
            return Err(Stop);
        }
        // The operation has raised the epoch, and a record counts its own from the old one.
        new.set_version(old.version());
        let configured: Vec<String> = records::nodes(&new).map(|(node, _)| node.to_owned()).collect();
        for node in configured.iter().filter(|node| request.all || nodes.contains(node)) {
            records::write(&mut new, node, reason_attribute, &reason);
        }
        if apply(ctx, &old, new, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

/// Validates the reason and the end time of a request.
pub(super) fn validate_reason(ctx: &Ctx, reason: Option<String>, until: Option<&str>) -> Done<Reason> {
    let refuse = |text: String| ctx.stop(messages::request_refused(text));
    let reason = reason.filter(|text| !text.trim().is_empty());
    if !reason.as_deref().is_none_or(is_short_line) {
        return Err(refuse(format!("the reason must be one line of at most {REASON_CHARS_MAX} characters")));
    }
    let since = now();
    let until = until.map(|text| parse_end(text, since)).transpose().map_err(refuse)?;
    Ok(Reason { by: ctx.user.name.clone(), since, reason, until, overdue: None })
}

fn is_short_line(text: &str) -> bool {
    // XML cannot contain U+FFFE and U+FFFF.
    let is_forbidden = |c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}');
    text.chars().count() <= REASON_CHARS_MAX && !text.contains(is_forbidden)
}

/// Parses an end time, given as a duration from `now` or as a local time.
pub(super) fn parse_end(text: &str, now: i64) -> Result<i64, String> {
    let relative = duration::parse_exact_ms(text).map(|ms| now.saturating_add((ms / 1000) as i64));
    let shown = text.escape_debug();
    match relative.or_else(|| time::parse_local(text)) {
        Some(end) if end <= now => Err(format!("the end '{shown}' is not in the future")),
        Some(end) if end - now > YEAR_S => Err(format!("the end '{shown}' is more than a year away")),
        Some(end) => Ok(end),
        None => {
            Err(format!("'{shown}' is neither a duration such as '2h' nor a time such as '2030-01-31 18:00'"))
        }
    }
}

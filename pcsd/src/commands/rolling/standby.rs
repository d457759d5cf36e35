//! Standby and maintenance of nodes, with a recorded reason and an optional end time.

use super::records::{self, REASONS, Reason};
use super::{now, own_name};
use crate::commands::commit::{apply, attempts};
use crate::commands::live::operate;
use crate::commands::{Ctx, Done, Stop, cib};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, duration, time};
use rhapsody_ops::table;
use rhapsody_rest::rolling::NodesOut;
use serde_json::json;

const REASON_CHARS_MAX: usize = 200;
const YEAR_S: i64 = 366 * 86_400;

pub async fn standby(ctx: &Ctx, request: NodesOut) -> Done {
    let operations = [table::NODE_STANDBY_UNSTANDBY_LIST.name, table::NODE_STANDBY_UNSTANDBY_ALL.name];
    take_out(ctx, request, REASONS[0], operations).await
}

pub async fn maintenance(ctx: &Ctx, request: NodesOut) -> Done {
    let operations =
        [table::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name, table::NODE_MAINTENANCE_UNMAINTENANCE_ALL.name];
    take_out(ctx, request, REASONS[1], operations).await
}

/// Sets `attribute` on the selected nodes with one of the two operations, and records the reason in the same change.
async fn take_out(
    ctx: &Ctx,
    request: NodesOut,
    (attribute, reason_attribute): (&str, &str),
    [for_list, for_all]: [&str; 2],
) -> Done {
    let reason = reason(ctx, request.reason, request.until.as_deref())?;
    let nodes = match (request.all, request.nodes.is_empty()) {
        (true, false) => return Err(ctx.stop(messages::command_invalid_payload_nodes_and_all())),
        (false, true) => vec![own_name(&ctx.app).await],
        _ => request.nodes,
    };
    let (operation, params) = match request.all {
        true => (for_all, json!({attribute: true})),
        false => (for_list, json!({attribute: true, "node_names": nodes})),
    };
    for attempt in attempts() {
        let old = cib::current(ctx).await?;
        let (mut new, outcome) = operate(ctx, operation, params.clone(), old.clone()).await?;
        if !outcome.done {
            outcome.reports.into_iter().for_each(|report| ctx.report(report));
            return Err(Stop);
        }
        let listed: Vec<String> = records::nodes(&new).map(|(node, _)| node.to_owned()).collect();
        for node in listed.iter().filter(|node| request.all || nodes.contains(node)) {
            records::write(&mut new, node, reason_attribute, &reason);
        }
        if apply(ctx, &old, new, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

/// Validates the reason and the end time of a request.
pub(super) fn reason(ctx: &Ctx, reason: Option<String>, until: Option<&str>) -> Done<Reason> {
    let refuse = |text: String| ctx.stop(messages::request_refused(text));
    let reason = reason.filter(|text| !text.trim().is_empty());
    let is_plain = |text: &String| {
        text.chars().count() <= REASON_CHARS_MAX
            && !text.contains(|c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}'))
    };
    if !reason.iter().all(is_plain) {
        return Err(refuse(format!("the reason must be one line of at most {REASON_CHARS_MAX} characters")));
    }
    let since = now();
    let until = until.map(|text| end(text, since)).transpose().map_err(refuse)?;
    Ok(Reason { by: ctx.user.name.clone(), since, reason, until })
}

/// Parses an end time, given as a duration from `now` or as a local time.
pub(super) fn end(text: &str, now: i64) -> Result<i64, String> {
    let after = duration::parse_exact_ms(text).map(|ms| now.saturating_add((ms / 1000) as i64));
    let shown = text.escape_debug();
    match after.or_else(|| time::parse_local(text)) {
        Some(end) if end <= now => Err(format!("the end '{shown}' is not in the future")),
        Some(end) if end - now > YEAR_S => Err(format!("the end '{shown}' is more than a year away")),
        Some(end) => Ok(end),
        None => {
            Err(format!("'{shown}' is neither a duration such as '2h' nor a time such as '2030-01-31 18:00'"))
        }
    }
}

/// The next time at which [`expire`] has something to do.
pub(super) fn due(cib: &Cib) -> Option<i64> {
    let of_kind = |(attribute, name)| {
        let due = move |(node, reason): (String, Reason)| match records::is_on(cib, &node, attribute) {
            true => reason.until,
            false => Some(0),
        };
        records::all(cib, name).into_iter().filter_map(due)
    };
    REASONS.into_iter().flat_map(of_kind).min()
}

/// Ends each standby or maintenance whose time is up, and removes the reasons of those that another tool has ended.
pub(super) fn expire(cib: &mut Cib, now: i64) {
    for (attribute, name) in REASONS {
        for (node, reason) in records::all::<Reason>(cib, name) {
            let is_on = records::is_on(cib, &node, attribute);
            if is_on && reason.until.is_none_or(|until| until > now) {
                continue;
            }
            records::set(cib, &node, name, "");
            if is_on {
                records::set(cib, &node, attribute, "");
            }
        }
    }
}

//! Queries the nodes' systemd about units: whether they stay up, and how they failed. This works on both engines, and
//! keeps log lines out of the CIB, which every reader sees.

pub mod journal;
pub mod stay_up;

use super::{Ctx, Done, cib, on_nodes};
use crate::acl_filter;
use journal::{Excerpt, Request};
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_cib::{Cib, Element, secrets};
use rhapsody_ops::cib_diff::masked;
use rhapsody_ops::resource::{check, tree};
use rhapsody_rest::services::{UnitFailure, UnitFailuresOf};
use rhapsody_status::{Failure, Status};
use serde_json::json;
use std::time::Duration;

/// The most failures that are described, because each costs a run of journalctl.
const FAILURES_MAX: usize = 10;
const TOOL_TIMEOUT_MS: u64 = 3000;
const NODE_TIMEOUT: Duration = Duration::from_secs(4);

/// The name of a primitive's systemd unit, if it is of that class.
pub fn unit_of(cib: &Cib, primitive: Element) -> Option<&str> {
    cib.attr(primitive, "type").filter(|_| cib.attr(primitive, "class") == Some("systemd"))
}

fn output(program: &str, arguments: Vec<String>) -> Option<String> {
    let command = Command { args: arguments, stdout_bytes_max: 1 << 20, ..Command::new(program) };
    let finished = exec::run(&command.timeout_ms(TOOL_TIMEOUT_MS));
    (finished.end == End::Exited(0)).then_some(finished.stdout)
}

/// Describes the most recent failures of units. Only a user who may see secrets gets the log lines.
pub async fn failures(ctx: &Ctx, request: UnitFailuresOf) -> Done<Vec<UnitFailure>> {
    let cib = cib::current(ctx).await?;
    let status = Status::new(&cib, rhapsody_host::unix_seconds() as i64);
    let scope = request.resource.map(|id| tree::find(&cib, &id));
    let with_unit = |failure: &Failure| {
        let failed = tree::find(&cib, failure.resource())?;
        let service = check::service_of(&cib, failed).map_or(Some(failed), |id| tree::find(&cib, id))?;
        let is_within = |scope: Element| [failed, service].iter().any(|e| cib.is_within(*e, scope));
        unit_of(&cib, service).filter(|_| scope.is_none_or(|scope| scope.is_some_and(is_within)))
    };
    let mut failed_units: Vec<(&Failure, &str)> =
        status.failures.iter().filter_map(|failure| Some((failure, with_unit(failure)?))).collect();
    failed_units.sort_by_key(|(failure, _)| failure.last_rc_change);
    failed_units.drain(..failed_units.len().saturating_sub(FAILURES_MAX));
    let is_online = |name: &str| status.nodes.iter().any(|node| node.name == name && node.online);
    let mut requests = Vec::new();
    for (failure, unit) in &failed_units {
        requests.push(excerpt(ctx, failure, unit, is_online(&failure.node)));
    }
    let excerpts = futures_util::future::join_all(requests).await;
    let hidden = match acl_filter::knows_secrets(&ctx.app, &ctx.user) && !failed_units.is_empty() {
        true => Some(secrets::hide(&mut *cib::whole(ctx).await?)),
        false => None,
    };
    let describe = |((failure, unit), excerpt): ((&Failure, &str), Excerpt)| {
        let (id, node) = (failure.resource(), &failure.node);
        let mut described = UnitFailure::default();
        described.summary = match (&excerpt.exit, failure.exit_reason.as_str()) {
            (Some(exit), _) => format!("{id} on {node}: the unit {unit} {exit}"),
            (None, "") => format!("{id} on {node}: its {} has failed", failure.task),
            (None, reason) => format!("{id} on {node}: {reason}"),
        };
        if let Some(hidden) = &hidden {
            described.log =
                excerpt.lines.iter().map(|line| secrets::scrub(mask_line(line), hidden)).collect();
        }
        described.next_commands = vec![
            format!("journalctl -e -u {unit}    # on {node}"),
            format!("rhapsody resource cleanup {id}    # after the repair"),
        ];
        (described.resource, described.node) = (id.to_owned(), node.clone());
        (described.unit, described.exit) = (unit.to_owned(), excerpt.exit);
        described
    };
    Ok(failed_units.into_iter().zip(excerpts).map(describe).collect())
}

/// Fetches the journal excerpt of a failure. It is empty if the node does not respond.
async fn excerpt(ctx: &Ctx, failure: &Failure, unit: &str, is_online: bool) -> Excerpt {
    let Some(began_s) = failure.last_rc_change.filter(|_| is_online) else { return Excerpt::default() };
    let ended_s = began_s.saturating_add(failure.exec.parse::<i64>().unwrap_or(0) / 1000);
    let query = json!(Request { unit: unit.to_owned(), began_s, ended_s });
    let nodes = std::slice::from_ref(&failure.node);
    let mut responses =
        on_nodes::run(ctx, nodes, rhapsody_rest::UNIT_JOURNAL_PART, query, NODE_TIMEOUT).await;
    responses.pop().and_then(|(_, response)| response.ok()).unwrap_or_default()
}

/// Masks the passwords in a line of log. [`masked`] finds either one URL's or those of `name=value` pairs, and a line can
/// have both.
fn mask_line(line: &str) -> String {
    let without_pairs = masked("", &line.replace("://", "\0")).replace('\0', "://");
    without_pairs.split(' ').map(|word| masked("", word)).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_line_with_a_url_and_a_password_shows_neither_secret() {
    let line = mask_line("cannot reach postgres://app:hunter2@db/notes password='hunter 3' again");
    assert_eq!(line, "cannot reach postgres://app:****@db/notes password=**** again");
}

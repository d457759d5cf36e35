//! Watches units that have just started. A unit is active as soon as its process exists, so a start proves little.

use super::journal::exit_text;
use crate::commands::{Ctx, Done, on_nodes};
use rhapsody_rest::readiness::Document;
use rustix::time::{ClockId, clock_gettime};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a unit must stay up. Pacemaker waits as long in every start of a unit, so this adds no delay on that
/// engine.
const STAY_UP: Duration = Duration::from_secs(2);
const NODE_TIMEOUT: Duration = Duration::from_secs(10);
const PROPERTIES: &str = "ActiveState,InvocationID,ActiveEnterTimestampMonotonic,ExecMainCode,ExecMainStatus";

type Properties = BTreeMap<String, String>;

/// Watches each (node, unit), and returns how those ended that did not stay up. A node that does not respond, such as
/// one with an older pcsd, counts as no failure.
pub async fn ended(ctx: &Ctx, watched: BTreeSet<(String, String)>) -> BTreeMap<(String, String), String> {
    let nodes: BTreeSet<&String> = watched.iter().map(|(node, _)| node).collect();
    let mut requests = Vec::new();
    for node in nodes {
        let units: Vec<&String> =
            watched.iter().filter(|entry| entry.0 == *node).map(|entry| &entry.1).collect();
        let (nodes, call) = (std::slice::from_ref(node), rhapsody_rest::UNIT_STAYS_UP_PART);
        requests.push(on_nodes::run::<BTreeMap<String, String>>(
            ctx,
            nodes,
            call,
            json!(units),
            NODE_TIMEOUT,
        ));
    }
    let mut ends = BTreeMap::new();
    for (node, response) in futures_util::future::join_all(requests).await.into_iter().flatten() {
        ends.extend(response.into_iter().flatten().map(|(unit, how)| ((node.clone(), unit), how)));
    }
    ends
}

pub async fn watch_locally(ctx: &Ctx, request: Document) -> Done<Document> {
    on_nodes::serve(ctx, request, |units: Vec<String>| watch(&units).unwrap_or_default()).await
}

/// Waits until the newest of the units has been up for [`STAY_UP`], and describes those that ended.
fn watch(units: &[String]) -> Option<BTreeMap<String, String>> {
    let before = show(units)?;
    let now = Duration::try_from(clock_gettime(ClockId::Monotonic)).ok()?;
    let started_us =
        before.iter().filter_map(|unit| unit.get("ActiveEnterTimestampMonotonic")?.parse().ok()).max()?;
    let remaining = STAY_UP.saturating_sub(now.saturating_sub(Duration::from_micros(started_us)));
    std::thread::sleep(remaining);
    let after = if remaining.is_zero() { before.clone() } else { show(units)? };
    let states = units.iter().zip(before.iter().zip(&after));
    Some(states.filter_map(|(unit, (before, after))| Some((unit.clone(), end(before, after)?))).collect())
}

fn show(units: &[String]) -> Option<Vec<Properties>> {
    let arguments = ["show".to_owned(), format!("--property={PROPERTIES}"), "--".to_owned()];
    let text = super::output("systemctl", [&arguments, units].concat())?;
    Some(text.split("\n\n").map(properties).collect()).filter(|all: &Vec<_>| all.len() == units.len())
}

fn properties(text: &str) -> Properties {
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Describes how the unit ended, or returns `None` if the same run of it is active both times.
fn end(before: &Properties, after: &Properties) -> Option<String> {
    let is_active = matches!(after.get("ActiveState")?.as_str(), "active" | "reloading" | "refreshing");
    if is_active && before.get("InvocationID") == after.get("InvocationID") {
        return None;
    }
    // `ExecMainCode` is 0 while the process runs, 1 (`CLD_EXITED`) after an exit, and higher after a signal.
    let exit = |unit: &Properties| match unit.get("ExecMainCode")?.as_str() {
        "0" => None,
        code => Some(exit_text(if code == "1" { "exited" } else { "killed" }, unit.get("ExecMainStatus")?)),
    };
    Some(exit(after).or_else(|| exit(before)).unwrap_or_else(|| "ended".to_owned()))
}

#[test]
fn a_unit_that_was_started_again_did_not_stay_up() {
    let unit = |state: &str, run: &str, code: &str| {
        properties(&format!("ActiveState={state}\nInvocationID={run}\nExecMainCode={code}\nExecMainStatus=1"))
    };
    let first = unit("active", "a", "0");
    assert_eq!(end(&first, &unit("reloading", "a", "0")), None);
    assert_eq!(end(&first, &unit("active", "b", "0")).as_deref(), Some("ended"));
    assert_eq!(end(&first, &unit("failed", "a", "1")).as_deref(), Some("exited with status 1"));
}

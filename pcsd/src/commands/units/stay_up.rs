//! Watches units that have just started. A unit is active as soon as its process exists, so a start proves little.

use super::journal::exit_text;
use crate::commands::calls::{Json, UNIT_STAYS_UP_PART};
use crate::run::{Ctx, Done, on_nodes};
use rustix::time::{ClockId, clock_gettime};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a unit must stay up. Pacemaker waits as long in every start of a unit, so this adds no delay on that
/// engine.
const STAY_UP: Duration = Duration::from_secs(2);
const NODE_TIMEOUT: Duration = Duration::from_secs(10);
const PROPERTIES: &str = "ActiveState,InvocationID,ActiveEnterTimestampMonotonic,ExecMainCode,ExecMainStatus";

/// The output of `systemctl show` for one unit.
type Properties = BTreeMap<String, String>;
/// How each unit ended that did not stay up, by its name.
pub type Endings = BTreeMap<String, String>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct UnitOnNode {
    pub node: String,
    pub unit: String,
}

/// Watches the units, and returns how those ended that did not stay up. A node that does not respond
/// counts as no failure.
pub async fn watch(ctx: &Ctx, watched: BTreeSet<UnitOnNode>) -> BTreeMap<UnitOnNode, String> {
    let mut by_node: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for UnitOnNode { node, unit } in watched {
        by_node.entry(node).or_default().push(unit);
    }
    let mut requests = Vec::new();
    for (node, units) in &by_node {
        let nodes = std::slice::from_ref(node);
        requests.push(on_nodes::run(ctx, nodes, UNIT_STAYS_UP_PART, units.clone(), NODE_TIMEOUT));
    }
    let mut endings = BTreeMap::new();
    for (node, response) in futures_util::future::join_all(requests).await.into_iter().flatten() {
        for (unit, ending) in response.unwrap_or_default() {
            endings.insert(UnitOnNode { node: node.clone(), unit }, ending);
        }
    }
    endings
}

/// Handles the request of [`watch`] for this node.
pub async fn watch_locally(ctx: &Ctx, request: Json<Vec<String>>) -> Done<Json<Endings>> {
    on_nodes::serve(ctx, request, |units: Vec<String>| await_endings(&units).unwrap_or_default()).await
}

/// Blocks until the newest of the units has been up for [`STAY_UP`]. Returns `None` if systemd cannot be queried.
fn await_endings(units: &[String]) -> Option<Endings> {
    let before = show(units)?;
    let now = Duration::try_from(clock_gettime(ClockId::Monotonic)).ok()?;
    let started_us =
        before.iter().filter_map(|unit| unit.get("ActiveEnterTimestampMonotonic")?.parse().ok()).max()?;
    let remaining = STAY_UP.saturating_sub(now.saturating_sub(Duration::from_micros(started_us)));
    std::thread::sleep(remaining);
    let after = if remaining.is_zero() { before.clone() } else { show(units)? };
    let states = units.iter().zip(before.iter().zip(&after));
    Some(states.filter_map(|(unit, (before, after))| Some((unit.clone(), ending(before, after)?))).collect())
}

/// Returns the properties of each unit, in the same order.
fn show(units: &[String]) -> Option<Vec<Properties>> {
    let arguments = ["show".to_owned(), format!("--property={PROPERTIES}"), "--".to_owned()];
    let text = super::run_tool("systemctl", [&arguments, units].concat())?;
    let by_unit: Vec<Properties> = text.split("\n\n").map(parse_properties).collect();
    (by_unit.len() == units.len()).then_some(by_unit)
}

fn parse_properties(text: &str) -> Properties {
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Describes how the unit ended, or returns `None` if the same run of it is active both times.
fn ending(before: &Properties, after: &Properties) -> Option<String> {
    let is_active = matches!(after.get("ActiveState")?.as_str(), "active" | "reloading" | "refreshing");
    if is_active && before.get("InvocationID") == after.get("InvocationID") {
        return None;
    }
    Some(main_exit(after).or_else(|| main_exit(before)).unwrap_or_else(|| "ended".to_owned()))
}

/// Describes the end of the unit's main process, unless that still runs.
fn main_exit(unit: &Properties) -> Option<String> {
    // `ExecMainCode` is 0 while the process runs, 1 (`CLD_EXITED`) after an exit, and higher after a signal.
    let code = match unit.get("ExecMainCode")?.as_str() {
        "0" => return None,
        "1" => "exited",
        _ => "killed",
    };
    Some(exit_text(code, unit.get("ExecMainStatus")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unit(state: &str, invocation: &str, main_code: &str) -> Properties {
        let text = format!(
            "ActiveState={state}\nInvocationID={invocation}\nExecMainCode={main_code}\nExecMainStatus=1"
        );
        parse_properties(&text)
    }

    #[test]
    fn a_unit_stays_up_only_if_the_same_run_is_still_active() {
        let first = unit("active", "a", "0");
        assert_eq!(ending(&first, &unit("reloading", "a", "0")), None);
        assert_eq!(ending(&first, &unit("active", "b", "0")).as_deref(), Some("ended"));
        assert_eq!(ending(&first, &unit("failed", "a", "1")).as_deref(), Some("exited with status 1"));
    }
}

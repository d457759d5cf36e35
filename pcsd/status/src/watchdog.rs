//! Evaluates what the nodes announce about their watchdogs and sbd disks, for the status and for checks before a
//! command.

use crate::node_state::{OnlineNode, names_where, online_nodes};
use crate::types::{Entry, Resource, Status, Warning};
use rhapsody_cib::{Cib, sbd};
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_watchdog::{ATTRIBUTE, Announcement, IGNORED_ATTRIBUTE, LOST_DISKS_ATTRIBUTE, sysconfig};
use std::cell::LazyCell;

/// The sbd problems that each online node reports, followed by a warning if the watchdogs cannot fence.
pub fn warnings(cib: &Cib) -> Vec<Warning> {
    conditions(cib).iter().map(Warning::from).collect()
}

pub(crate) fn conditions(cib: &Cib) -> Vec<Condition> {
    let nodes = online_nodes(cib);
    let mut warnings: Vec<Condition> = nodes.iter().flat_map(reported_problems).collect();
    let detect = if sbd::watchdog_waits(cib).is_empty() { unused_watchdogs } else { nodes_without_watchdog };
    warnings.extend(detect(cib, &nodes));
    warnings
}

fn reported_problems(node: &OnlineNode) -> Vec<Condition> {
    let name = node.name;
    let mut warnings = Vec::new();
    if let Some(disks) = node.attribute(LOST_DISKS_ATTRIBUTE) {
        let text = format!("{name} cannot read these sbd disks: {}", disks.escape_debug());
        warnings.push(
            Kind::SbdDiskLost.says(text).on(name).fix(Advice::bare("rhapsody stonith sbd status --full")),
        );
    }
    if let Some(ignored) = node.attribute(IGNORED_ATTRIBUTE) {
        let text =
            format!("{name} ignores this in sbd's file: {}", ignored.replace(';', ", ").escape_debug());
        warnings.push(Kind::SbdSetting.says(text).item(ignored).on(name).fix("remove it from the file"));
    }
    if let Some(problem) = node.attribute(sbd::MISFIT_ATTRIBUTE) {
        let text = format!("On {name}, {}", problem.replace(char::is_control, " "));
        let fix = Advice::bare("rhapsody stonith sbd config");
        warnings.push(Kind::WatchdogSettings.says(text).item(problem).on(name).fix(fix));
    }
    warnings
}

/// For a cluster without `stonith-watchdog-timeout`: warns if a watchdog is armed and there is no fence device.
fn unused_watchdogs(cib: &Cib, nodes: &[OnlineNode]) -> Option<Condition> {
    let is_any_armed = nodes.iter().any(|node| armed_watchdog(node).is_some());
    if !is_any_armed || any_resource_has(cib, "class", "stonith") {
        return None;
    }
    let set = Advice::after(": run", "rhapsody property set stonith-watchdog-timeout=-1");
    let found = Kind::WatchdogDoesNotFence.says("Watchdogs are armed, but a lost node is not fenced");
    Some(found.sequel(set.end(", or with a shared disk create a fence_sbd device")))
}

/// For a cluster with `stonith-watchdog-timeout`: names the nodes that have no armed watchdog, or that use disks.
fn nodes_without_watchdog(cib: &Cib, nodes: &[OnlineNode]) -> Option<Condition> {
    // Pacemaker's nodes do not announce their watchdogs.
    let names = names_where(nodes, |node| node.runs_embedded_core() && diskless_watchdog(node).is_none())?;
    // A fence_watchdog device may leave nodes out on purpose.
    if any_resource_has(cib, "type", sbd::WATCHDOG_AGENT) {
        return None;
    }
    let text = format!(
        "stonith-watchdog-timeout cannot fence {}: that needs an armed watchdog and no sbd disk",
        names.join(", ")
    );
    Some(Kind::WatchdogDoesNotFence.says(text).on_all(names))
}

/// Whether an element of the resources section has this XML attribute with this value.
fn any_resource_has(cib: &Cib, attribute: &str, value: &str) -> bool {
    let mut elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    elements.any(|element| cib.attr(element, attribute) == Some(value))
}

fn armed_watchdog(node: &OnlineNode) -> Option<Announcement> {
    node.attribute(ATTRIBUTE).and_then(Announcement::parse)
}

fn diskless_watchdog(node: &OnlineNode) -> Option<Announcement> {
    armed_watchdog(node).filter(Announcement::is_diskless)
}

/// The online nodes that have armed a watchdog without a disk, each with its timeout in seconds.
pub fn diskless_timeouts(cib: &Cib) -> Vec<(&str, u32)> {
    let nodes = online_nodes(cib).into_iter();
    nodes.filter_map(|node| Some((node.name, diskless_watchdog(&node)?.timeout_s))).collect()
}

/// The nodes that their watchdog would reset if the cluster were stopped on them, as pairs of node name and resource id.
///
/// A shutdown does not stop unmanaged resources, and a node with a diskless watchdog keeps it armed while a resource is
/// still active. The first such resource of each node is named.
pub fn reset_by_shutdown(cib: &Cib, now: i64) -> Vec<(String, String)> {
    // Building the status is expensive, and unnecessary without a diskless watchdog.
    let status = LazyCell::new(|| Status::new(cib, now));
    let mut at_risk = Vec::new();
    for (node, _) in diskless_timeouts(cib) {
        let mut primitives = status.resources.iter().flat_map(Entry::primitives);
        if let Some(resource) = primitives.find(|resource| keeps_watchdog_armed(resource, node)) {
            at_risk.push((node.to_owned(), resource.id.clone()));
        }
    }
    at_risk
}

/// Whether the resource would be left running on `node` after a shutdown. Fence devices do not count.
fn keeps_watchdog_armed(resource: &Resource, node: &str) -> bool {
    let is_active_there = resource.nodes.iter().any(|active_on| active_on.name == node);
    is_active_there && !resource.managed && !resource.agent.starts_with("stonith:")
}

/// The online nodes that have lost so many of their sbd disks that they could miss a poison pill. Such a node keeps
/// feeding its watchdog only while it has quorum.
pub fn without_disks(cib: &Cib) -> Vec<&str> {
    online_nodes(cib).into_iter().filter(has_too_few_disks).map(|node| node.name).collect()
}

fn has_too_few_disks(node: &OnlineNode) -> bool {
    match (armed_watchdog(node), node.attribute(LOST_DISKS_ATTRIBUTE)) {
        (Some(watchdog), Some(lost)) => !watchdog.runs_without(sysconfig::disks(lost).len()),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a node with this number of disks is listed after it has lost those in `lost`.
    fn is_listed(disks: usize, lost: &str) -> bool {
        let cib = Cib::parse(&format!(
            "<cib><configuration/><status><node_state id='1' uname='n1' crmd='online'>\
             <transient_attributes><instance_attributes>\
             <nvpair name='{ATTRIBUTE}' value='timeout=5 disks={disks} slot=n1'/>\
             <nvpair name='{LOST_DISKS_ATTRIBUTE}' value='{lost}'/>\
             </instance_attributes></transient_attributes></node_state></status></cib>"
        ))
        .unwrap();
        !without_disks(&cib).is_empty()
    }

    #[test]
    fn a_node_needs_one_of_two_disks_and_two_of_three() {
        assert!(is_listed(1, "/a"));
        assert!(!is_listed(2, "/a"));
        assert!(is_listed(2, "/a;/b"));
        assert!(!is_listed(3, "/a"));
        assert!(is_listed(3, "/a;/c"));
    }
}

//! Warnings about watchdogs and sbd disks, from what the nodes announce.

use crate::types::Warning;
use crate::unsupported::{attribute, online_nodes};
use crate::{Entry, Status};
use rhapsody_cib::{Cib, sbd};
use rhapsody_watchdog::{ATTRIBUTE, Announcement, IGNORED_ATTRIBUTE, LOST_DISKS_ATTRIBUTE, sysconfig};

pub fn warnings(cib: &Cib) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut warn = |code, text: String| warnings.push(Warning { code, text });
    let has_watchdog_timeout = !sbd::watchdog_waits(cib).is_empty();
    let (mut armed, mut not_covered) = (false, Vec::new());
    for (name, state) in online_nodes(cib) {
        let announced = attribute(cib, state, ATTRIBUTE).and_then(Announcement::parse);
        armed |= announced.is_some();
        // Only our own nodes announce; the CIB may be Pacemaker's.
        if attribute(cib, state, "#program").is_some() && !announced.is_some_and(|armed| armed.is_diskless())
        {
            not_covered.push(name);
        }
        if let Some(disks) = attribute(cib, state, LOST_DISKS_ATTRIBUTE) {
            warn("FENCE_DISK_LOST", format!("{name} cannot read these sbd disks: {}", disks.escape_debug()));
        }
        if let Some(ignored) = attribute(cib, state, IGNORED_ATTRIBUTE) {
            let ignored = ignored.replace(';', ", ");
            warn(
                "SETTING_NOT_SUPPORTED",
                format!("{name} ignores this in sbd's file: {}", ignored.escape_debug()),
            );
        }
        if let Some(problem) = attribute(cib, state, sbd::MISFIT_ATTRIBUTE) {
            warn("SBD_SETTINGS_UNSAFE", format!("On {name}, {}", problem.replace(char::is_control, " ")));
        }
    }
    let any_resource_has = |name, value| {
        let mut elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
        elements.any(|e| cib.attr(e, name) == Some(value))
    };
    // A fence_watchdog device may leave nodes out on purpose.
    if has_watchdog_timeout && !not_covered.is_empty() && !any_resource_has("type", sbd::WATCHDOG_AGENT) {
        let names = not_covered.join(", ");
        warn(
            "WATCHDOG_DOES_NOT_FENCE",
            format!(
                "stonith-watchdog-timeout cannot fence {names}: that needs an armed watchdog and no sbd disk"
            ),
        );
    }
    if armed && !has_watchdog_timeout && !any_resource_has("class", "stonith") {
        warn(
            "WATCHDOG_DOES_NOT_FENCE",
            "Watchdogs are armed, but a lost node is not fenced: run 'rhapsody property set \
             stonith-watchdog-timeout=-1', or with a shared disk create a fence_sbd device"
                .to_owned(),
        );
    }
    warnings
}

/// The online nodes that have armed a watchdog without a disk, each with its timeout in seconds.
pub fn diskless_timeouts(cib: &Cib) -> Vec<(&str, u32)> {
    let mut timeouts = Vec::new();
    for (name, state) in online_nodes(cib) {
        let armed = attribute(cib, state, ATTRIBUTE).and_then(Announcement::parse);
        timeouts.extend(armed.filter(Announcement::is_diskless).map(|armed| (name, armed.timeout_s)));
    }
    timeouts
}

/// The nodes whose watchdog would fire after a shutdown, each with an unmanaged resource that keeps it armed.
pub fn reset_by_shutdown(cib: &Cib, now: i64) -> Vec<(String, String)> {
    let status = std::cell::LazyCell::new(|| Status::new(cib, now));
    let mut at_risk = Vec::new();
    for (name, _) in diskless_timeouts(cib) {
        let unmanaged = status.resources.iter().flat_map(Entry::primitives).find(|resource| {
            let is_here = resource.nodes.iter().any(|node| node.name == name);
            is_here && !resource.managed && !resource.agent.starts_with("stonith:")
        });
        at_risk.extend(unmanaged.map(|resource| (name.to_owned(), resource.id.clone())));
    }
    at_risk
}

/// The online nodes that can read too few of their sbd disks, so that only quorum keeps their watchdogs fed.
pub fn without_disks(cib: &Cib) -> Vec<&str> {
    let lacks_disks = |state| {
        let armed = attribute(cib, state, ATTRIBUTE).and_then(Announcement::parse)?;
        let lost = sysconfig::disks(attribute(cib, state, LOST_DISKS_ATTRIBUTE)?).len();
        Some(!armed.runs_without(lost))
    };
    online_nodes(cib)
        .into_iter()
        .filter(|(_, state)| lacks_disks(*state) == Some(true))
        .map(|(name, _)| name)
        .collect()
}

#[test]
fn a_node_needs_one_of_two_disks_and_two_of_three() {
    for (disks, lost, expected) in
        [(1, "/a", 1), (2, "/a", 0), (2, "/a;/b", 1), (3, "/a", 0), (3, "/a;/c", 1)]
    {
        let cib = Cib::parse(&format!(
            "<cib><configuration/><status><node_state id='1' uname='n1' crmd='online'><transient_attributes>\
             <instance_attributes><nvpair name='{ATTRIBUTE}' value='timeout=5 disks={disks} slot=n1'/>\
             <nvpair name='{LOST_DISKS_ATTRIBUTE}' value='{lost}'/></instance_attributes></transient_attributes>\
             </node_state></status></cib>"
        ));
        assert_eq!(without_disks(&cib.unwrap()).len(), expected, "{lost} of {disks}");
    }
}

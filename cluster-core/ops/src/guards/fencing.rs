//! The guards of fencing.

use super::{Findings, Harm, added};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, ClusterOptions, levels, sbd};
use rhapsody_fencing::coverage::Coverage;
use rhapsody_fencing::devices;
use std::collections::{BTreeSet, HashSet};

pub(super) fn check(old: &Cib, new: &Cib, now: i64, findings: &mut Findings) {
    let missing = added(old, new, missing_devices);
    if !missing.is_empty() {
        findings.warn([messages::levels_name_missing_devices(&missing)]);
    }
    let (was_enabled, options) =
        (ClusterOptions::at(old, now).fencing_enabled(), ClusterOptions::at(new, now));
    if options.fencing_enabled() {
        check_coverage(was_enabled.then_some(old), new, now, findings);
    } else if was_enabled && let Some(off) = options.origin("fencing-enabled") {
        findings.warn([messages::no_stonith_means_would_be_left_due_to_properties(off.name, off.value)]);
    }
}

/// Finds the nodes that lose their fencing. `old` is `None` if the change turns fencing on, so that the cluster now
/// depends on the fencing of every node.
fn check_coverage(old: Option<&Cib>, new: &Cib, now: i64, findings: &mut Findings) {
    let before = || old.map(|old| Coverage::new(old, now));
    let after = Coverage::new(new, now);
    if !after.has_device() {
        match before() {
            None => findings.warn([messages::fencing_enabled_without_device()]),
            Some(before) if before.has_device() => {
                findings.harm(Harm::NoFenceDevice, [messages::no_stonith_means_would_be_left()]);
            }
            Some(_) => {}
        }
        return;
    }
    let mut lost: Vec<&str> = after.targets().filter(|node| !after.can_fence(node)).collect();
    if !lost.is_empty()
        && let Some(before) = before()
    {
        lost.retain(|node| before.can_fence(node));
    }
    if !lost.is_empty() {
        findings.warn([messages::nodes_cannot_be_fenced(&lost)]);
    }
}

/// The ids in fencing levels that no fence device has.
fn missing_devices(cib: &Cib) -> Vec<&str> {
    let mut named: BTreeSet<&str> = levels::all(cib).flat_map(levels::Level::devices).collect();
    named.remove(sbd::WATCHDOG_DEVICE);
    if named.is_empty() {
        return Vec::new();
    }
    let existing: HashSet<&str> =
        devices::elements(cib).filter_map(|device| cib.attr(device, "id")).collect();
    named.into_iter().filter(|id| !existing.contains(id)).collect()
}

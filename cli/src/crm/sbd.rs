//! Reads the cluster's sbd configuration for the `crm sbd` commands.

use super::LocalHost;
use super::pcsd::REQUEST_TIMEOUT;
use rhapsody_crm::Sbd;
use rhapsody_requests::daemons::{sbd_devices, sbd_settings};
use rhapsody_requests::{self as requests, Nothing};
use rhapsody_watchdog::disk::Disk;

/// Combines the configurations of all nodes. Fails if sbd is not enabled, or if the nodes list different disks.
pub(super) fn read(host: &LocalHost) -> Result<Sbd, String> {
    let states = host.run_on_cluster(requests::SBD_STATUS, &Nothing {}, REQUEST_TIMEOUT)?;
    if states.values().all(|state| state.enabled != Some(true)) {
        return Err("sbd is not enabled; 'rhapsody stonith sbd enable' sets it up".to_owned());
    }
    // A node whose state is unknown may be running sbd.
    let in_use = states.values().any(|state| state.running != Some(false));

    let mut disks: Option<Vec<String>> = None;
    let mut watchdogs = Vec::new();
    for (node, text) in host.run_on_cluster(requests::SBD_CONFIG, &Nothing {}, REQUEST_TIMEOUT)? {
        let text = text.ok_or_else(|| format!("cannot read the sbd configuration of {node}"))?;
        let settings = sbd_settings(&text);
        let node_disks = sbd_devices(&settings);
        if disks.is_some_and(|disks| disks != node_disks) {
            return Err("the nodes have different paths for their disks; use 'rhapsody stonith sbd enable'"
                .to_owned());
        }
        disks = Some(node_disks);
        watchdogs.extend(settings.get("SBD_WATCHDOG_DEV").map(|path| (node, path.clone())));
    }
    let disks = disks.unwrap_or_default();
    // Unreadable disks are skipped, because a failed disk is the usual reason to add or remove one.
    let timeouts = disks.iter().find_map(|path| read_timeouts(path)).unwrap_or_default();
    Ok(Sbd { watchdogs, disks, timeouts, in_use })
}

/// Returns the timeouts in the header of a disk, in seconds, under the names that `stonith sbd device setup` takes.
fn read_timeouts(path: &str) -> Option<Vec<(String, u32)>> {
    let timeouts = Disk::open(path).ok()?.header().ok()?.timeouts;
    Some(vec![
        ("watchdog-timeout".to_owned(), timeouts.watchdog_s),
        ("allocate-timeout".to_owned(), timeouts.allocate_s),
        ("loop-timeout".to_owned(), timeouts.loop_s),
        ("msgwait-timeout".to_owned(), timeouts.msgwait_s),
    ])
}

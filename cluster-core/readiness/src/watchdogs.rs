//! Models the watchdogs and sbd disks of the nodes, and when they reset their machine.

use crate::Site;
use crate::services::Names;
use rhapsody_api::readiness::WatchdogState;
use rhapsody_cib::sbd;
use rhapsody_scheduler::Cluster;
use rhapsody_watchdog::{ATTRIBUTE, Announcement, LOST_DISKS_ATTRIBUTE, sysconfig, timing};
use std::collections::BTreeMap;

/// The armed watchdog of one node.
#[derive(Clone)]
pub struct Watchdog {
    pub armed: Announcement,
    /// The paths of the disks that the node can read.
    pub disks: Vec<String>,
    /// The node resets itself without its disks even while it has quorum.
    needs_disks: bool,
}

impl Watchdog {
    /// The number of disks that the node can still read when those in `failed` are gone.
    pub fn readable_disks(&self, failed: &Names) -> usize {
        self.disks.iter().filter(|disk| !failed.contains(*disk)).count().min(self.armed.disks)
    }

    pub fn has_lost_disks(&self, failed: &Names) -> bool {
        2 * self.readable_disks(failed) < self.armed.disks
    }
}

pub struct Watchdogs {
    by_node: BTreeMap<String, Watchdog>,
    /// The nodes that are known to have no armed watchdog.
    unarmed: Names,
}

impl Watchdogs {
    /// `has_watchdog_timeout` is whether `stonith-watchdog-timeout` is set.
    pub fn new(site: &Site, cluster: &Cluster, has_watchdog_timeout: bool) -> Watchdogs {
        let (mut by_node, mut unarmed) = (BTreeMap::new(), Names::new());
        for (node, state) in cluster.config.nodes.iter().zip(&cluster.observed.nodes) {
            let name = node.name.to_string();
            let paths = |attribute| sysconfig::disks(state.attr(attribute).unwrap_or_default());
            let probed = site.probed(&name);
            let needs_disks = probed.is_some_and(|probed| probed.needs_sbd_disks);
            if let Some(armed) = state.attr(ATTRIBUTE).and_then(Announcement::parse) {
                let (mut disks, lost) = (paths(sbd::DISKS_ATTRIBUTE), paths(LOST_DISKS_ATTRIBUTE));
                disks.retain(|disk| !lost.contains(disk));
                by_node.insert(name, Watchdog { armed, disks, needs_disks });
            } else if let Some(probed) = probed
                && let Some(armed) = probed.watchdog.as_deref().and_then(Announcement::parse)
            {
                by_node.insert(name, Watchdog { armed, disks: probed.sbd_disks.clone(), needs_disks });
            } else if probed.is_some()
                || (state.attr("#program").is_some() && state.attr(sbd::DISKS_ATTRIBUTE).is_none())
            {
                unarmed.insert(name);
            } else if has_watchdog_timeout && !node.is_remote() {
                // Assume a default watchdog: Pacemaker accepts this property only on nodes that run sbd.
                let armed =
                    Announcement { timeout_s: timing::TIMEOUT_DEFAULT_S, disks: 0, slot: name.clone() };
                by_node.insert(name, Watchdog { armed, disks: Vec::new(), needs_disks });
            }
        }
        Watchdogs { by_node, unarmed }
    }

    pub fn get(&self, node: &str) -> Option<&Watchdog> {
        self.by_node.get(node)
    }

    pub fn is_unarmed(&self, node: &str) -> bool {
        self.unarmed.contains(node)
    }

    pub fn is_diskless(&self, node: &str) -> bool {
        self.get(node).is_some_and(|watchdog| watchdog.armed.is_diskless())
    }

    /// The sbd disks, each under the first of its paths.
    pub fn disks(&self) -> Names {
        let best_connected =
            self.by_node.values().max_by_key(|watchdog| watchdog.readable_disks(&Names::new()));
        best_connected
            .iter()
            .flat_map(|watchdog| watchdog.disks.iter().take(watchdog.armed.disks).cloned())
            .collect()
    }

    /// The reason why the node resets itself, if it does. `is_confirmed` means that it has quorum and, with
    /// `two_node`, also its peer.
    pub fn reset_reason(
        &self,
        node: &str,
        is_quorate: bool,
        is_confirmed: bool,
        failed: &Names,
    ) -> Option<&'static str> {
        let watchdog = self.get(node)?;
        if watchdog.armed.is_diskless() {
            return (!is_quorate).then_some("its watchdog resets it without quorum");
        }
        (watchdog.has_lost_disks(failed) && (watchdog.needs_disks || !is_confirmed))
            .then_some("its watchdog resets it without its sbd disks")
    }

    /// The watchdog state of each member; empty if no node has a watchdog.
    pub fn states(&self, members: &Names) -> Vec<WatchdogState> {
        let state = |node: &String| {
            let watchdog = self.get(node);
            WatchdogState {
                node: node.clone(),
                timeout_s: watchdog.map(|watchdog| watchdog.armed.timeout_s),
                disks: watchdog.map_or(0, |watchdog| watchdog.armed.disks),
                readable_disks: watchdog.map_or(0, |watchdog| watchdog.readable_disks(&Names::new())),
            }
        };
        members.iter().filter(|_| !self.by_node.is_empty()).map(state).collect()
    }
}

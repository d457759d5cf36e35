//! Builds the warnings that are shown at the top of the status. Those about fencing and quorum are worded here.

use super::node_warnings::{node_warnings, nodes_with_states};
use crate::types::{Status, Warning};
use crate::unsupported;
use rhapsody_cib::Cib;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NoQuorum, NodeKind};
use rhapsody_story::notice::Notice;
use rhapsody_text::printable;

pub const NO_STONITH: &str = "NO_STONITH";
const NOTHING_STARTS: &str = "NOTHING_STARTS";
pub const FENCING_OFF: &str = "FENCING_OFF";

/// These warnings are derived from the absence of something, which ACLs may merely have hidden.
const NEEDS_WHOLE_CIB: &[&str] = &[NO_STONITH, NOTHING_STARTS, FENCING_OFF];

/// All warnings, in the order in which they are shown.
pub fn warnings(cib: &Cib, cluster: &Cluster) -> Vec<Warning> {
    let mut warnings = missing_fencing(cluster);
    warnings.extend(missing_quorum(cluster));
    warnings.extend(unfenced_nodes(cluster));
    warnings.extend(node_warnings(cluster));
    warnings.extend(unsupported::warnings(cib));
    warnings.extend(Notice::all(cib).iter().map(notice_warning));
    warnings
}

/// Warns if fencing is disabled, or is enabled without a device or a watchdog.
fn missing_fencing(cluster: &Cluster) -> Vec<Warning> {
    let settings = &cluster.config.settings;
    if !settings.fencing {
        let text = "Fencing is off: after a lost connection a resource may be active on two nodes at once";
        return vec![Warning::new(FENCING_OFF, text)];
    }
    if cluster.config.has_fence_device || settings.have_watchdog {
        return Vec::new();
    }
    vec![
        // This text is the same as in pcs, because people and scripts search for it.
        Warning::new(NO_STONITH, "No stonith devices and stonith-enabled is not false"),
        Warning::new(
            NOTHING_STARTS,
            "No resource starts until a lost node can be fenced: add a fence device (stonith create), use \
             watchdogs (stonith sbd enable; for two nodes also quorum device add), or run unprotected \
             (property set stonith-enabled=false)",
        ),
    ]
}

fn missing_quorum(cluster: &Cluster) -> Vec<Warning> {
    if cluster.observed.dc.is_none() || cluster.observed.quorate {
        return Vec::new();
    }
    let consequence = match cluster.config.settings.no_quorum {
        NoQuorum::Ignore => return Vec::new(),
        NoQuorum::Freeze => "resources stay where they are, none is recovered",
        NoQuorum::Demote => "promoted resources are demoted, others are stopped",
        NoQuorum::Stop | NoQuorum::Fence => "resources are stopped",
    };
    let text = format!("This partition has no quorum: {consequence} (no-quorum-policy)");
    let mut warnings = vec![Warning::new("NO_QUORUM", text)];
    if has_enough_nodes_for_quorum(cluster) {
        warnings.push(Warning::new(
            "WAITING_FOR_ALL",
            "It may be waiting until it has seen every node once (wait_for_all, or a node whose disk is new, \
             erased, restored or damaged). If the others are down for certain, run 'rhapsody quorum unblock'",
        ));
    }
    warnings
}

/// Whether the online nodes would normally have quorum: a majority, or one node of a two-node cluster. If they have
/// none, the likely cause is `wait_for_all`.
fn has_enough_nodes_for_quorum(cluster: &Cluster) -> bool {
    let (mut total, mut online) = (0, 0);
    for (_, state) in nodes_with_states(cluster).filter(|(node, _)| node.kind == NodeKind::Member) {
        total += 1;
        online += usize::from(state.online);
    }
    2 * online > total || (total, online) == (2, 1)
}

/// Names the lost cluster nodes that have yet to be fenced.
fn unfenced_nodes(cluster: &Cluster) -> Option<Warning> {
    let settings = &cluster.config.settings;
    let unclean: Vec<&str> = nodes_with_states(cluster)
        .filter(|(node, state)| state.is_unclean() && !state.online && node.kind == NodeKind::Member)
        .map(|(node, _)| node.name.as_str())
        .collect();
    if !settings.fencing || unclean.is_empty() {
        return None;
    }
    let names = unclean.join(", ");
    if settings.maintenance {
        Some(Warning::new("NOT_FENCED", format!("No node fences {names} while maintenance-mode is on")))
    } else if cluster.config.has_fence_device {
        let text =
            format!("Waiting until fencing of {names} is confirmed before its resources start elsewhere");
        Some(Warning::new("WAITING_FOR_FENCING", text))
    } else {
        None
    }
}

/// The warning about a failing check or alert.
fn notice_warning(notice: &Notice) -> Warning {
    let code = if notice.is_of_alert { "ALERT_FAILS" } else { "CHECK_FAILS" };
    Warning::new(code, printable::line(&notice.text))
}

impl Status {
    /// Marks the status as built from a CIB that ACLs have filtered.
    pub fn seen_in_part(&mut self) {
        self.warnings.retain(|warning| !NEEDS_WHOLE_CIB.contains(&warning.code));
        self.warnings
            .push(Warning::new("SEEN_IN_PART", "This is a part of the cluster: the ACLs hide the rest"));
    }
}

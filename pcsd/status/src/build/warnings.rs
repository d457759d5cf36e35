//! Detects the conditions that a CIB shows. Those about fencing and quorum are worded here.

use super::node_warnings::{node_warnings, nodes_with_states};
use crate::types::{Status, Warning};
use crate::unsupported;
use rhapsody_cib::Cib;
use rhapsody_event_log::notice::Notice;
use rhapsody_reports::conditions::{Advice, Condition, Kind, Trait};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{Config, NoQuorum, NodeKind};
use rhapsody_text::printable;

const SEEN_IN_PART: &str = "This is a part of the cluster: the ACLs hide the rest";

/// All conditions, in the order in which they are shown.
pub fn conditions(cib: &Cib, cluster: &Cluster) -> Vec<Condition> {
    let mut found = missing_fencing(&cluster.config);
    found.extend(super::fence_devices::warnings(cib, cluster));
    found.extend(missing_quorum(cluster));
    found.extend(unfenced_nodes(cluster));
    found.extend(node_warnings(cluster));
    found.extend(unsupported::warnings(cib));
    found.extend(crate::rules::warnings(cib));
    found.extend(crate::needs_pacemaker::all(cib, cluster).into_iter().map(|it| it.condition));
    found.extend(Notice::all(cib).into_iter().map(of_notice));
    found
}

/// Warns if fencing is disabled, or is enabled without a device or a watchdog.
fn missing_fencing(config: &Config) -> Vec<Condition> {
    if !config.settings.fencing {
        let text = "Fencing is off: after a lost connection a resource may be active on two nodes at once";
        // Without a working device, that command ends all recovery.
        let precondition = "once all nodes are online, and each has a tested fence device, run";
        let advice = Advice::after(precondition, "rhapsody property set stonith-enabled=true");
        return vec![Kind::FencingOff.says(text).advice(advice.as_sentence("")).fix(advice)];
    }
    if config.can_fence() {
        return Vec::new();
    }
    // The first text is the same as in pcs, because people and scripts search for it.
    let missing = Kind::NoFenceDevice.says("No stonith devices and stonith-enabled is not false");
    let text = "No resource starts until a lost node can be fenced: add a fence device (stonith create), use \
                watchdogs (stonith sbd enable; for two nodes also quorum device add), or run unprotected \
                (property set stonith-enabled=false)";
    vec![missing.fix(Advice::bare("rhapsody stonith create ID AGENT")), Kind::NothingStarts.says(text)]
}

/// The condition of a partition that has no quorum, unless it ignores that.
pub fn no_quorum(config: &Config) -> Option<Condition> {
    let consequence = match config.settings.no_quorum {
        NoQuorum::Ignore => return None,
        NoQuorum::Freeze => "resources stay where they are, none is recovered",
        NoQuorum::Demote => "promoted resources are demoted, others are stopped",
        NoQuorum::Stop | NoQuorum::Fence => "resources are stopped",
    };
    let text = format!("This partition has no quorum: {consequence} (no-quorum-policy)");
    Some(Kind::NoQuorum.says(text).fix("run the check on the other nodes, or start them"))
}

fn missing_quorum(cluster: &Cluster) -> Vec<Condition> {
    let is_missing = cluster.observed.dc.is_some() && !cluster.observed.quorate;
    let mut found = Vec::from_iter(no_quorum(&cluster.config).filter(|_| is_missing));
    if !found.is_empty() && has_enough_nodes_for_quorum(cluster) {
        let text = "It may be waiting until it has seen every node once (wait_for_all, or a node whose disk is new, \
                    erased, restored or damaged)";
        let unblock = Advice::after(". If the others are down for certain, run", "rhapsody quorum unblock");
        found.push(Kind::WaitingForAll.says(text).sequel(unblock));
    }
    found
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
fn unfenced_nodes(cluster: &Cluster) -> Option<Condition> {
    let settings = &cluster.config.settings;
    let unclean: Vec<&str> = nodes_with_states(cluster)
        .filter(|(node, state)| state.is_unclean() && !state.online && node.kind == NodeKind::Member)
        .map(|(node, _)| node.name.as_str())
        .collect();
    let names = unclean.join(", ");
    let found = if !settings.fencing || unclean.is_empty() {
        return None;
    } else if settings.maintenance {
        Kind::NotFenced.says(format!("No node fences {names} while maintenance-mode is on"))
    } else {
        let text =
            format!("Waiting until fencing of {names} is confirmed before its resources start elsewhere");
        cluster.config.has_fence_device.then(|| Kind::WaitingForFencing.says(text))?
    };
    Some(found.on_all(unclean))
}

/// The condition of a failing health check or alert.
fn of_notice(Notice { is_of_alert, id, node, text, reason, .. }: Notice) -> Condition {
    let mut found = match is_of_alert {
        true => Kind::AlertFails
            .says(printable::line(&text))
            .item(id)
            .fix(Advice::bare("rhapsody alert test").when("correct that, and run:")),
        false => Kind::CheckFails.says(printable::line(&text)).of(id),
    };
    found.root = Some(reason);
    found.on(node)
}

/// Corrects the conditions of a CIB that ACLs have filtered.
pub fn seen_in_part(conditions: &mut Vec<Condition>) {
    conditions.retain(|it| !it.has(Trait::NeedsWholeCib));
    conditions.push(Kind::SeenInPart.says(SEEN_IN_PART));
}

impl Status {
    /// Marks the status as built from a CIB that ACLs have filtered.
    pub fn seen_in_part(&mut self) {
        self.warnings.retain(|it| Kind::find(it.code).is_none_or(|kind| !kind.has(Trait::NeedsWholeCib)));
        self.warnings.push(Warning::from(&Kind::SeenInPart.says(SEEN_IN_PART)));
    }
}

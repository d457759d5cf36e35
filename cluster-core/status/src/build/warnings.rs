//! Builds the warnings that are shown at the top of the status.

use crate::types::{Status, Warning};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NoQuorum, Node, NodeKind};
use rhapsody_scheduler::observe::NodeState;
use rhapsody_story::notice::Notice;
use std::collections::BTreeMap;

// Node attributes that the core sets.

/// The node's configuration lost a conflict. The value names the file in which it was saved.
const LOST_CONFIGURATION: &str = "#lost-configuration";
/// The configuration version that was damaged on the node's disk, and that no other member had.
const MISSED_CONFIGURATION: &str = "#missed-configuration";
/// The node's corosync.conf differs from the one in force.
const OTHER_CONF: &str = "#other-corosync-conf";
/// The node's corosync.conf was edited manually, and has not taken effect yet.
const EDITED_CONF: &str = "#edited-corosync-conf";
/// The links on which the node cannot reach some other node.
const LINKS_DOWN: &str = "#links-down";
/// The node's disk cannot store configuration changes.
const DISK_REFUSES: &str = "#disk-refuses";
/// The node's core is detached, and its resources are unmanaged.
const DETACHED: &str = "#away";
/// The version of the node's core.
const PROGRAM: &str = "#program";

/// The warnings about fencing and quorum, followed by those about single nodes.
pub fn warnings(cluster: &Cluster) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut warn = |code, text: String| warnings.push(Warning { code, text });
    let options = &cluster.config.settings;
    if options.fencing && !cluster.config.has_fence_device && !options.have_watchdog {
        // This text is the same as in pcs, because people and scripts search for it.
        warn("NO_STONITH", "No stonith devices and stonith-enabled is not false".to_owned());
        warn(
            "NOTHING_STARTS",
            "No resource starts until a lost node can be fenced: add a fence device (stonith create), use \
             watchdogs (stonith sbd enable; for two nodes also quorum device add), or give that safety up (property set stonith-enabled=false)"
                .to_owned(),
        );
    }
    if !options.fencing {
        warn(
            "FENCING_OFF",
            "Fencing is off: after a lost connection a resource may be active on two nodes at once"
                .to_owned(),
        );
    }
    if cluster.observed.dc.is_some() && !cluster.observed.quorate && options.no_quorum != NoQuorum::Ignore {
        let consequence = match options.no_quorum {
            NoQuorum::Freeze => "resources stay where they are, none is recovered",
            NoQuorum::Demote => "promoted resources are demoted, others are stopped",
            _ => "resources are stopped",
        };
        warn("NO_QUORUM", format!("This partition has no quorum: {consequence} (no-quorum-policy)"));
        if waits_for_all(cluster) {
            warn(
                "WAITING_FOR_ALL",
                "Perhaps it waits until it has seen every node once (wait_for_all, or a node whose disk is new, \
                 erased, restored or damaged). Where the others are down for certain, run 'rhapsody quorum unblock'"
                    .to_owned(),
            );
        }
    }
    let unclean: Vec<&str> = nodes(cluster)
        .filter(|(node, state)| state.is_unclean() && !state.online && node.kind == NodeKind::Member)
        .map(|(node, _)| node.name.as_str())
        .collect();
    if options.fencing && options.maintenance && !unclean.is_empty() {
        let names = unclean.join(", ");
        warn("NOT_FENCED", format!("No node fences {names} while maintenance-mode is on"));
    } else if options.fencing && cluster.config.has_fence_device && !unclean.is_empty() {
        warn(
            "WAITING_FOR_FENCING",
            format!(
                "Waiting until fencing of {} is confirmed before its resources start elsewhere",
                unclean.join(", ")
            ),
        );
    }
    warnings.extend(node_warnings(cluster));
    warnings
}

/// The failures of checks and alerts.
pub fn notices(cib: &rhapsody_cib::Cib) -> Vec<Warning> {
    let warning = |notice: Notice| Warning {
        code: if notice.is_of_alert { "ALERT_FAILS" } else { "CHECK_FAILS" },
        text: rhapsody_text::printable::line(&notice.text).into_owned(),
    };
    Notice::all(cib).into_iter().map(warning).collect()
}

fn nodes(cluster: &Cluster) -> impl Iterator<Item = (&Node, &NodeState)> {
    cluster.config.nodes.iter().zip(&cluster.observed.nodes)
}

/// The warnings that the core reports through node attributes.
fn node_warnings(cluster: &Cluster) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut warn = |code, text: String| warnings.push(Warning { code, text });
    for (node, state) in nodes(cluster) {
        let Some(file) = state.attr(LOST_CONFIGURATION) else { continue };
        let name = &node.name;
        warn(
            "CONFIGURATION_LOST",
            format!(
                "While {name} and the others did not see each other, both changed the configuration. That of the \
                 others counts; what {name} had is lost but for a file there: \
                 'rhapsody -f /var/lib/rhapsody/cib/{file} config' on {name} shows it"
            ),
        );
    }
    if let Some((name, version)) =
        nodes(cluster).find_map(|(node, state)| Some((&node.name, state.attr(MISSED_CONFIGURATION)?)))
    {
        warn(
            "CONFIGURATION_DAMAGED",
            format!(
                "The configuration {version} was damaged on {name}, and no other member had it. The cluster has continued from an older one: check that the last changes are present"
            ),
        );
    }
    let nodes_with = |attribute: &str| -> Vec<&str> {
        nodes(cluster)
            .filter(|(_, state)| state.attr(attribute).is_some())
            .map(|(node, _)| node.name.as_str())
            .collect()
    };
    let differing = nodes_with(OTHER_CONF);
    if !differing.is_empty() {
        warn(
            "COROSYNC_CONF_DIFFERS",
            format!(
                "corosync.conf on {} differs from the one in force. \
                 Run 'rhapsody cluster sync corosync' on the node with the right file",
                differing.join(", ")
            ),
        );
    }
    let edited = nodes_with(EDITED_CONF);
    if !edited.is_empty() && !cluster.observed.quorate {
        warn(
            "COROSYNC_CONF_EDITED",
            format!(
                "corosync.conf on {} has manually edited quorum settings: they apply once the previous file also gives quorum. Where the other nodes are down for certain, run 'rhapsody quorum unblock'",
                edited.join(", ")
            ),
        );
    }
    let mut nodes_by_down_link: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (node, state) in nodes(cluster).filter(|(_, state)| state.online) {
        for link in state.attr(LINKS_DOWN).unwrap_or_default().split_whitespace() {
            nodes_by_down_link.entry(link).or_default().push(&node.name);
        }
    }
    for (link, nodes) in nodes_by_down_link {
        warn(
            "LINK_DOWN",
            format!(
                "Link {link} carries nothing between some of {}: 'rhapsody status links'",
                nodes.join(", ")
            ),
        );
    }
    let failing_disks = nodes_with(DISK_REFUSES);
    if !failing_disks.is_empty() {
        let names = failing_disks.join(", ");
        warn(
            "DISK_REFUSES",
            format!(
                "{names} cannot store the configuration: only the disks of the others keep what is changed now. Look \
                 for room in /var/lib/rhapsody there"
            ),
        );
    }
    let detached = nodes_with(DETACHED);
    if !detached.is_empty() {
        let names = detached.join(", ");
        warn(
            "NODE_AWAY",
            format!(
                "The core of {names} is detached, as for an upgrade: its resources are unmanaged until it is back ('rhapsody cluster start {}')",
                detached.join(" ")
            ),
        );
    }
    let mut programs: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (node, state) in nodes(cluster).filter(|(_, state)| state.online) {
        let program = state.attr(PROGRAM).map(|version| version.trim_end_matches("-rhapsody"));
        if let Some(program) = program {
            programs.entry(program).or_default().push(&node.name);
        }
    }
    if programs.len() > 1 {
        let descriptions =
            programs.iter().map(|(program, nodes)| format!("{program} on {}", nodes.join(", ")));
        let text = format!("Nodes run different versions: {}", descriptions.collect::<Vec<_>>().join("; "));
        warn("VERSIONS_DIFFER", text);
    }
    warnings
}

/// Whether the online nodes would normally have quorum: a majority, or one node of a two-node cluster. If they have
/// none, the likely cause is `wait_for_all`.
fn waits_for_all(cluster: &Cluster) -> bool {
    let (mut total, mut online) = (0, 0);
    for (_, state) in nodes(cluster).filter(|(node, _)| node.kind == NodeKind::Member) {
        total += 1;
        online += usize::from(state.online);
    }
    2 * online > total || (total, online) == (2, 1)
}

/// These warnings are derived from the absence of something, which ACLs may merely have hidden.
const NEEDS_WHOLE_CIB: &[&str] = &["NO_STONITH", "NOTHING_STARTS", "FENCING_OFF"];

impl Status {
    /// Marks the status as built from a CIB that ACLs have filtered.
    pub fn seen_in_part(&mut self) {
        self.warnings.retain(|warning| !NEEDS_WHOLE_CIB.contains(&warning.code));
        let text = "This is a part of the cluster: the ACLs hide the rest".to_owned();
        self.warnings.push(Warning { code: "SEEN_IN_PART", text });
    }
}

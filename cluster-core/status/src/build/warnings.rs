//! What an operator should know first.

use crate::types::{Status, Warning};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NoQuorum, Node, NodeKind};
use rhapsody_scheduler::observe::NodeState;
use rhapsody_story::notice::Notice;
use std::collections::BTreeMap;

/// The core notes with this attribute that a configuration of a node lost, and which file has it.
const LOST_CONFIGURATION: &str = "#lost-configuration";
/// And with this one which version its disk has lost, that no other member had.
const MISSED_CONFIGURATION: &str = "#missed-configuration";
/// And with this one that the corosync.conf of a node is not the one that counts.
const OTHER_CONF: &str = "#other-corosync-conf";
/// And with this one that it was edited, and has not counted yet.
const EDITED_CONF: &str = "#edited-corosync-conf";
/// And with this one which links carry nothing to some other node.
const LINKS_DOWN: &str = "#links-down";
/// And with this one a node whose disk takes no changes.
const DISK_REFUSES: &str = "#disk-refuses";
/// And with this one a node whose cluster program is away, and what it runs is left alone.
const AWAY: &str = "#away";
/// And with this one which program a node runs.
const PROGRAM: &str = "#program";

pub fn warnings(cluster: &Cluster) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut warn = |code, text: String| warnings.push(Warning { code, text });
    let options = &cluster.config.settings;
    if options.fencing && !cluster.config.has_fence_device && !options.have_watchdog {
        // The first line is pcs's own: people and scripts search for it.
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
        let what = match options.no_quorum {
            NoQuorum::Freeze => "resources stay where they are, none is recovered",
            NoQuorum::Demote => "promoted resources are demoted, others are stopped",
            _ => "resources are stopped",
        };
        warn("NO_QUORUM", format!("This partition has no quorum: {what} (no-quorum-policy)"));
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
    warnings.extend(told_by_nodes(cluster));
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

/// What the core notes with attributes of nodes.
fn told_by_nodes(cluster: &Cluster) -> Vec<Warning> {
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
    let marked = |mark: &str| -> Vec<&str> {
        nodes(cluster)
            .filter(|(_, state)| state.attr(mark).is_some())
            .map(|(node, _)| node.name.as_str())
            .collect()
    };
    let others = marked(OTHER_CONF);
    if !others.is_empty() {
        warn(
            "COROSYNC_CONF_DIFFERS",
            format!(
                "corosync.conf on {} differs from the one in force. \
                 Run 'rhapsody cluster sync corosync' on the node with the right file",
                others.join(", ")
            ),
        );
    }
    let edited = marked(EDITED_CONF);
    if !edited.is_empty() && !cluster.observed.quorate {
        warn(
            "COROSYNC_CONF_EDITED",
            format!(
                "corosync.conf on {} has manually edited quorum settings: they apply once the previous file also gives quorum. Where the other nodes are down for certain, run 'rhapsody quorum unblock'",
                edited.join(", ")
            ),
        );
    }
    let mut broken: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (node, state) in nodes(cluster).filter(|(_, state)| state.online) {
        for link in state.attr(LINKS_DOWN).unwrap_or_default().split_whitespace() {
            broken.entry(link).or_default().push(&node.name);
        }
    }
    for (link, nodes) in broken {
        warn(
            "LINK_DOWN",
            format!(
                "Link {link} carries nothing between some of {}: 'rhapsody status links'",
                nodes.join(", ")
            ),
        );
    }
    let refuse = marked(DISK_REFUSES);
    if !refuse.is_empty() {
        let names = refuse.join(", ");
        warn(
            "DISK_REFUSES",
            format!(
                "{names} cannot store the configuration: only the disks of the others keep what is changed now. Look \
                 for room in /var/lib/rhapsody there"
            ),
        );
    }
    let away = marked(AWAY);
    if !away.is_empty() {
        let names = away.join(", ");
        warn(
            "NODE_AWAY",
            format!(
                "The core of {names} is detached, as for an upgrade: its resources are unmanaged until it is back ('rhapsody cluster start {}')",
                away.join(" ")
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
        let each = programs.iter().map(|(program, nodes)| format!("{program} on {}", nodes.join(", ")));
        let text = format!("Nodes run different versions: {}", each.collect::<Vec<_>>().join("; "));
        warn("VERSIONS_DIFFER", text);
    }
    warnings
}

/// Enough nodes are here, or one of a pair, for which that is enough, and still there is no quorum.
fn waits_for_all(cluster: &Cluster) -> bool {
    let (mut all, mut online) = (0, 0);
    for (_, state) in nodes(cluster).filter(|(node, _)| node.kind == NodeKind::Member) {
        all += 1;
        online += usize::from(state.online);
    }
    2 * online > all || (all, online) == (2, 1)
}

/// Of what they are told by: where it is missing it may only be hidden.
const BY_THE_WHOLE: &[&str] = &["NO_STONITH", "NOTHING_STARTS", "FENCING_OFF"];

impl Status {
    /// It was made of what the ACLs let somebody see.
    pub fn seen_in_part(&mut self) {
        self.warnings.retain(|warning| !BY_THE_WHOLE.contains(&warning.code));
        let text = "This is a part of the cluster: the ACLs hide the rest".to_owned();
        self.warnings.push(Warning { code: "SEEN_IN_PART", text });
    }
}

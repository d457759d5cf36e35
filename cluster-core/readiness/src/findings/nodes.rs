//! Findings about single nodes, most of which the nodes report themselves in attributes.

use super::warning;
use crate::baseline::Baseline;
use crate::fault::LINKS_DOWN_ATTRIBUTE;
use rhapsody_api::readiness::Finding;
use rhapsody_cib::sbd::MISFIT_ATTRIBUTE;
use rhapsody_options::{AUTHKEY_ATTRIBUTE, WITNESS_DISK_ATTRIBUTE};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::observe::NodeState;
use rhapsody_watchdog::{IGNORED_ATTRIBUTE, LOST_DISKS_ATTRIBUTE};

/// Set while the corosync.conf on the node's disk is not the one in force.
const OTHER_CONF_ATTRIBUTE: &str = "#other-corosync-conf";
/// Set while the node cannot persist changes.
const DISK_FAILING_ATTRIBUTE: &str = "#disk-refuses";

/// A problem that a node reports by setting an attribute.
struct ReportedProblem {
    attribute: &'static str,
    code: &'static str,
    /// The words that follow the node's name. The attribute's value replaces `VALUE`.
    text: &'static str,
    fix: &'static str,
}

const REPORTED_PROBLEMS: [ReportedProblem; 8] = [
    ReportedProblem {
        attribute: WITNESS_DISK_ATTRIBUTE,
        code: "witness-disk",
        text: "reports that the witness cannot write to its disk",
        fix: "make room in /var/lib/rhapsody-witness on the witness",
    },
    ReportedProblem {
        attribute: AUTHKEY_ATTRIBUTE,
        code: "authkey",
        text: "has another authkey, and cannot rejoin after a restart",
        fix: "rhapsody cluster authkey corosync",
    },
    ReportedProblem {
        attribute: OTHER_CONF_ATTRIBUTE,
        code: "corosync-conf",
        text: "has another corosync.conf than the one in force",
        fix: "rhapsody cluster sync corosync",
    },
    ReportedProblem {
        attribute: DISK_FAILING_ATTRIBUTE,
        code: "disk-full",
        text: "cannot store the configuration",
        fix: "make room in /var/lib/rhapsody",
    },
    ReportedProblem {
        attribute: LINKS_DOWN_ATTRIBUTE,
        code: "link-down",
        text: "has a link that is down or drops long datagrams: VALUE",
        fix: "rhapsody status links",
    },
    ReportedProblem {
        attribute: LOST_DISKS_ATTRIBUTE,
        code: "sbd-disk",
        text: "cannot read these sbd disks: VALUE",
        fix: "rhapsody stonith sbd status --full",
    },
    ReportedProblem {
        attribute: IGNORED_ATTRIBUTE,
        code: "sbd-setting",
        text: "ignores this in sbd's file: VALUE",
        fix: "remove it from the file",
    },
    ReportedProblem {
        attribute: MISFIT_ATTRIBUTE,
        code: "watchdog-settings",
        text: "has a watchdog that does not fit: VALUE",
        fix: "rhapsody stonith sbd config",
    },
];

pub fn findings(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let mut findings = Vec::new();
    for (node, state) in config.nodes.iter().zip(&observed.nodes).filter(|(_, state)| state.online) {
        findings.extend(reported_problems(base, &node.name, state));
        findings.extend(stop_while_unmanaged(base, &node.name, state));
    }
    findings
}

fn reported_problems(base: &Baseline, node: &str, state: &NodeState) -> Vec<Finding> {
    let mut findings = Vec::new();
    for ReportedProblem { attribute, code, text, fix } in REPORTED_PROBLEMS {
        let Some(value) = state.attr(attribute) else { continue };
        let mut text = format!("{node} {}", text.replace("VALUE", value));
        // A new tie breaker counts only once all members have persisted it.
        if attribute == DISK_FAILING_ATTRIBUTE && base.votes.options().auto_tie_breaker {
            text.push_str(", so no half of the cluster gets quorum after the tie breaker has moved");
        }
        findings.push(warning(format!("{code}@{node}"), text, fix));
    }
    findings
}

/// Warns if stopping the cluster on the node is dangerous, because it would leave an unmanaged resource running.
fn stop_while_unmanaged(base: &Baseline, node: &str, state: &NodeState) -> Option<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let outcome = if base.watchdogs.is_diskless(node) {
        "its watchdog resets it"
    } else if !config.settings.fencing {
        "the resource can later run twice"
    } else {
        return None;
    };
    let mut active = state.active.iter().copied();
    let unmanaged =
        active.find(|&primitive| !observed[primitive].managed && !config[primitive].is_fence_device())?;
    let id = &config[unmanaged].name;
    Some(warning(
        format!("stop-while-unmanaged@{node}"),
        format!("If the cluster is stopped on {node} while {id} is unmanaged, {outcome}"),
        "end the maintenance before you stop the node",
    ))
}

//! Findings about the cluster as a whole: what blocks it now, and the settings that can let a service run twice.

use super::{error, warning};
use crate::baseline::Baseline;
use crate::causes::FENCING_CODE;
use crate::services;
use crate::text::quote;
use rhapsody_api::readiness::Finding;
use rhapsody_scheduler::config::{Config, NoQuorum, Requires, ResourceIdx};

pub fn findings(base: &Baseline) -> Vec<Finding> {
    [blockers(base), unsafe_settings(base), missing_witness_votes(base), removed_nodes(base)].concat()
}

/// The errors that keep the cluster from starting or recovering anything.
fn blockers(base: &Baseline) -> Vec<Finding> {
    let config = &base.state.cluster.config;
    let mut findings = Vec::new();
    if let Some(problem) = base.site.conf_errors.first() {
        let text = format!("No node can start with {problem}");
        findings.push(error("corosync-conf-refused", text, "correct the file on all nodes"));
    }
    if !base.state.is_quorate && config.settings.no_quorum != NoQuorum::Ignore {
        let text = "This partition has no quorum, so it recovers nothing. It may be the minority of a split";
        findings.push(error("no-quorum", text, "run the check on the other nodes, or start them"));
    }
    for cause in base.state.events.causes.iter().filter(|cause| cause.code == FENCING_CODE) {
        findings.push(error("fencing-blocked", cause.text.clone(), cause.fix.clone().unwrap_or_default()));
    }
    // The simulation lets a fencing succeed unless a probe speaks against that.
    for node in &base.unclean {
        if crate::problems::failed_fencing(&base.site.fence_history, node, base.site.now).is_some() {
            let text = format!("{node} could not be fenced, so nothing that it ran is recovered");
            findings.push(error("fencing-blocked", text, format!("rhapsody stonith test {}", quote(node))));
        }
    }
    if config.settings.fencing && !config.can_fence() && config.units().next().is_some() {
        let text = "Fencing is enabled and there is no fence device, so no resource starts";
        findings.push(error("no-fence-device", text, "rhapsody stonith create ID AGENT"));
    }
    findings
}

/// The settings with which a service can run on two nodes at once.
fn unsafe_settings(base: &Baseline) -> Vec<Finding> {
    if base.votes.corosync().nodes.len() < 2 {
        return Vec::new();
    }
    let config = &base.state.cluster.config;
    let mut findings = Vec::new();
    if !config.settings.fencing {
        let text =
            "Fencing is off: a node that hangs or is cut off can run a service at the same time as another";
        findings.push(warning("fencing-off", text, "rhapsody property set stonith-enabled=true"));
    } else if config.can_fence() {
        for primitive in config.units().filter(|&primitive| starts_without_fencing(config, primitive)) {
            let id = &config[primitive].name;
            findings.push(warning(
                format!("no-fencing-wait@{id}"),
                format!("{id} starts elsewhere before its lost node is fenced, so it can run twice"),
                format!("rhapsody resource meta {id} requires=fencing"),
            ));
        }
    }
    if config.settings.no_quorum == NoQuorum::Ignore {
        let text = "With no-quorum-policy=ignore, each side of a split runs the services";
        findings.push(warning("quorum-ignored", text, "rhapsody property set no-quorum-policy=stop"));
    }
    findings
}

/// Whether the primitive is a service whose `requires` does not include fencing. That is normal for the connection to
/// a remote node, which the embedded engine treats as an ordinary resource. A clone that runs on all nodes anyway has
/// nowhere to start.
fn starts_without_fencing(config: &Config, primitive: ResourceIdx) -> bool {
    let resource = &config[primitive];
    let is_everywhere = config.clone_of(primitive).is_some_and(|(_, clone)| {
        !clone.promotable && !resource.unique && clone.max as usize >= config.nodes.len()
    });
    matches!(resource.requires, Requires::Nothing | Requires::Quorum)
        && !is_everywhere
        && services::name(config, primitive) == Some(resource.name.as_str())
        && resource.agent().is_some_and(|agent| agent.name != "remote")
}

fn missing_witness_votes(base: &Baseline) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (node, problem) in base.votes.witness_state().into_iter().flat_map(|state| state.problems) {
        let text = format!("The witness gives no vote to {node}: {problem}");
        findings.push(warning(format!("witness-vote@{node}"), text, "rhapsody quorum device status"));
    }
    findings
}

/// The cluster nodes that are still in the CIB, but no longer in corosync.conf.
fn removed_nodes(base: &Baseline) -> Vec<Finding> {
    let peers = &base.votes.corosync().nodes;
    let mut findings = Vec::new();
    for node in base.state.cluster.config.nodes.iter().filter(|node| !node.is_remote()) {
        let name = node.name.as_str();
        if peers.iter().any(|peer| peer.name.eq_ignore_ascii_case(name)) {
            continue;
        }
        findings.push(warning(
            format!("removed-node@{name}"),
            format!(
                "{name} is in the CIB and not in corosync.conf; it is fenced when the cluster next starts"
            ),
            format!("rhapsody cluster node clear {}", quote(name)),
        ));
    }
    findings
}

//! Findings about the cluster as a whole: what blocks it now, and the settings that can let a service run twice.

use crate::baseline::Baseline;
use crate::services;
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_scheduler::config::{Config, NoQuorum, Requires, ResourceIdx};

pub fn findings(base: &Baseline, of_status: &[Condition]) -> Vec<Condition> {
    let shared = |kind| of_status.iter().find(|it| it.kind == kind).cloned();
    let mut findings = blockers(base);
    let is_finding =
        |it: &&Condition| matches!(it.kind, Kind::NeedsPacemaker | Kind::SamePlug | Kind::FencesNobody);
    findings.extend(of_status.iter().filter(is_finding).cloned());
    // A cluster without resources has nothing to start, and a single node nothing to fence.
    findings
        .extend(shared(Kind::NoFenceDevice).filter(|_| base.state.cluster.config.units().next().is_some()));
    if base.votes.corosync().nodes.len() > 1 {
        findings.extend(shared(Kind::FencingOff).into_iter().chain(unsafe_settings(base)));
    }
    [findings, removed_nodes(base)].concat()
}

/// The errors that keep the cluster from starting or recovering anything.
fn blockers(base: &Baseline) -> Vec<Condition> {
    let config = &base.state.cluster.config;
    let mut findings = Vec::new();
    if let Some(problem) = base.site.conf_errors.first() {
        let text = format!("No node can start with {problem}");
        findings.push(Kind::CorosyncConfRefused.says(text).fix("correct the file on all nodes"));
    }
    findings.extend(rhapsody_status::no_quorum(config).filter(|_| !base.state.is_quorate));
    for cause in base.state.events.causes.iter().filter(|cause| cause.kind == Kind::CannotFence) {
        findings.push(Kind::FencingBlocked.says(&cause.text).fix(cause.fix.clone().unwrap_or_default()));
    }
    // The simulation lets a fencing succeed unless a probe speaks against that.
    let failed =
        |node: &String| crate::problems::failed_fencing(&base.site.fence_history, node, base.site.now);
    findings.extend(base.unclean.iter().filter_map(failed));
    findings
}

/// The settings with which a service can run on two nodes at once.
fn unsafe_settings(base: &Baseline) -> Vec<Condition> {
    let config = &base.state.cluster.config;
    let mut findings = Vec::new();
    if config.can_fence() {
        for primitive in config.units().filter(|&primitive| starts_without_fencing(config, primitive)) {
            let id = &config[primitive].name;
            let text = format!("{id} starts elsewhere before its lost node is fenced, so it can run twice");
            let fix = Advice::bare(format!("rhapsody resource meta {id} requires=fencing"));
            findings.push(Kind::NoFencingWait.says(text).of(id).fix(fix));
        }
    }
    if config.settings.no_quorum == NoQuorum::Ignore {
        let text = "With no-quorum-policy=ignore, each side of a split runs the services";
        // Without quorum, that command stops all services.
        let precondition = "if the cluster has quorum, and keeps it after the loss of a node, run";
        let fix = Advice::after(precondition, "rhapsody property set no-quorum-policy=stop");
        findings.push(Kind::QuorumIgnored.says(text).fix(fix));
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

/// The cluster nodes that are still in the CIB, but no longer in corosync.conf.
fn removed_nodes(base: &Baseline) -> Vec<Condition> {
    let peers = &base.votes.corosync().nodes;
    let mut findings = Vec::new();
    for node in base.state.cluster.config.nodes.iter().filter(|node| !node.is_remote()) {
        let name = node.name.as_str();
        if peers.iter().any(|peer| peer.name.eq_ignore_ascii_case(name)) {
            continue;
        }
        let text = format!(
            "{name} is in the CIB and not in corosync.conf; it is fenced when the cluster next starts"
        );
        // The cluster would forget what still runs there.
        let fix = Advice::after(
            format!("once nothing of the cluster runs on {name}, run"),
            format!("rhapsody cluster node clear {}", quote(name)),
        );
        findings.push(Kind::RemovedNode.says(text).on(name).fix(fix));
    }
    findings
}

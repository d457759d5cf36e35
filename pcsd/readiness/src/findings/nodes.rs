//! Findings about single nodes, most of which the status detects too.

use crate::baseline::Baseline;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::observe::NodeState;

/// The status has one condition for several nodes, and the check one for each, so that it can be acknowledged.
pub fn findings(base: &Baseline, of_status: &[Condition]) -> Vec<Condition> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let reasons = base.votes.witness_state().map(|state| state.problems).unwrap_or_default();
    // The probes know of a missing vote also where no attribute reports it.
    let votes =
        rhapsody_status::no_witness_vote(reasons.iter().map(|(node, it)| (node.as_str(), it.as_str())));
    let others = of_status.iter().filter(|it| it.kind.is_of_one_node() && it.kind != Kind::WitnessVote);
    let mut findings = Vec::new();
    for (node, state) in config.nodes.iter().zip(&observed.nodes).filter(|(_, state)| state.online) {
        for condition in
            votes.iter().chain(others.clone()).filter(|it| it.nodes.iter().any(|it| *it == node.name))
        {
            let mut finding = condition.clone();
            finding.nodes = vec![node.name.to_string()];
            // A new tie breaker counts only once all members have persisted it.
            if finding.kind == Kind::DiskRefuses && base.votes.options().auto_tie_breaker {
                let effect = "no half of the cluster gets quorum after the tie breaker has moved";
                finding.consequences.push(effect.to_owned());
            }
            findings.push(finding);
        }
        findings.extend(stop_while_unmanaged(base, &node.name, state));
    }
    findings
}

/// Warns if stopping the cluster on the node is dangerous, because it would leave an unmanaged resource running.
fn stop_while_unmanaged(base: &Baseline, node: &str, state: &NodeState) -> Option<Condition> {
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
    let text = format!(
        "If the cluster is stopped on {node} while {} is unmanaged, {outcome}",
        config[unmanaged].name
    );
    Some(Kind::StopWhileUnmanaged.says(text).on(node).fix("end the maintenance before you stop the node"))
}

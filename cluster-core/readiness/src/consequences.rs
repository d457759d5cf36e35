//! Simulates a failure, and compares the services before and after it.

use crate::agents::has_process;
use crate::baseline::Baseline;
use crate::fencing::Attempt;
use crate::services::{Names, ResourceOnNode, Service};
use crate::state::{Broken, Events, State};
use crate::verdict::{self, NOT_RUN};
use crate::{causes, fail_open, injection, leaders, proofs, settle, text};
use rhapsody_api::readiness::{LossCause, PredictedFailure, Recovery};
use rhapsody_cib::Cib;
use rhapsody_scheduler::{Cluster, unpack};
use std::collections::BTreeMap;

type Services = BTreeMap<String, Service>;

/// The result of simulating a failure.
pub struct Consequences {
    /// The prediction, still without its kind, name, title and acknowledgements.
    pub failure: PredictedFailure,
    /// A node ends up down, or in standby because of `on-fail=standby`.
    pub disables_node: bool,
}

/// Simulates `broken` on `cib`, which is the baseline's CIB or a component of it. `cluster` describes that CIB, and
/// `before` are the services that run in it.
pub fn simulate(
    base: &Baseline,
    cib: Cib,
    cluster: &Cluster,
    before: &Services,
    broken: &Broken,
) -> Consequences {
    if base.leaders.is_empty() {
        return simulate_with_fixed_leaders(base, cib, cluster, before, broken);
    }
    leaders::predict(base, &cib, broken, |cib, broken| {
        let cluster = unpack(&cib, base.site.now);
        simulate_with_fixed_leaders(base, cib, &cluster, before, broken)
    })
}

/// Like [`simulate`], as if no other program elected a new leader.
fn simulate_with_fixed_leaders(
    base: &Baseline,
    cib: Cib,
    cluster: &Cluster,
    before: &Services,
    broken: &Broken,
) -> Consequences {
    let copy = fail_open::applies(&cib, broken).then(|| cib.clone());
    let strict = simulate_once(base, cib, cluster, before, broken);
    let Some(mut cib) = copy else { return strict };
    let mut broken = broken.clone();
    let Some(opened) = fail_open::open(&mut cib, &mut broken, &strict.failure.lost) else { return strict };
    let cluster = unpack(&cib, base.site.now);
    let mut lenient = simulate_once(base, cib, &cluster, before, &broken);
    let (lost, strictly_lost) = (&lenient.failure.lost, &strict.failure.lost);
    if lost.len() >= strictly_lost.len() || lost.iter().any(|id| !strictly_lost.contains(id)) {
        return strict;
    }
    opened.annotate(base, &mut lenient.failure, strictly_lost);
    lenient
}

/// Like [`simulate`], as if no check failed open.
fn simulate_once(
    base: &Baseline,
    mut cib: Cib,
    cluster: &Cluster,
    before: &Services,
    broken: &Broken,
) -> Consequences {
    let mut failure = PredictedFailure { quorate: base.state.is_quorate, ..PredictedFailure::default() };
    failure.notes.extend(unfenceable_note(base, broken));
    if broken.has_only_devices() {
        return Consequences { failure, disables_node: false };
    }
    let mut broken = broken.clone();
    let detection = injection::inject(base, cluster, &mut cib, &mut broken);
    if broken.resources_recover && detection.undetected.is_empty() {
        broken.resources.clear();
    }
    let state = settle::run(base, &mut cib, &broken, detection.after_ms);
    let after = state.services(&broken);

    add_losses_and_placement(&mut failure, before, &after);
    add_recoveries(&mut failure, base, &state.events, &after);
    add_doubted_survivors(&mut failure, base);
    add_failed_start_notes(&mut failure, base, &state.events);
    if failure.lost.is_empty() {
        failure.notes.extend(state.events.causes.iter().map(text::cause));
    } else {
        failure.causes = all_causes(base, &cib, &state, &broken, &failure.lost, detection.undetected);
    }
    failure.quorate = state.is_quorate;
    let disables_node =
        !state.down.is_empty() || state.cluster.observed.nodes.iter().any(|node| node.standby_on_fail);
    failure.down = state.down.into_iter().collect();
    Consequences { failure, disables_node }
}

fn add_losses_and_placement(failure: &mut PredictedFailure, before: &Services, after: &Services) {
    for (id, original) in before {
        let remaining = after.get(id).cloned().unwrap_or_default();
        if remaining.is_lost_since(original) {
            failure.lost.push(id.clone());
        }
        if remaining.nodes != original.nodes {
            failure.placement.insert(id.clone(), remaining.nodes.into_iter().collect());
        }
    }
}

/// Adds the starts and promotions that last, and the assumptions on which they rest.
fn add_recoveries(failure: &mut PredictedFailure, base: &Baseline, events: &Events, after: &Services) {
    for recovery in &events.recoveries {
        let Recovery { resource, node, action, .. } = recovery;
        let Some(original) = base.services.get(resource) else { continue };
        let stays = after.get(resource).is_some_and(|remaining| remaining.nodes.contains(node));
        if !stays || failure.lost.contains(resource) {
            continue;
        }
        let mut recovery = recovery.clone();
        if action == "start" && original.nodes.contains(node) {
            recovery.action = "restart".to_owned();
        }
        failure.unknown.extend(assumption(base, events, &recovery));
        failure.recoveries.push(recovery);
    }
}

/// Adds an assumption for each clone that loses an instance, if the probes doubt all that remain.
fn add_doubted_survivors(failure: &mut PredictedFailure, base: &Baseline) {
    for (id, nodes) in &failure.placement {
        let is_recovered = failure.recoveries.iter().any(|recovery| recovery.resource == *id);
        if is_recovered || failure.lost.contains(id) || base.acknowledged.contains_key(id) {
            continue;
        }
        let doubt = |node: &String| {
            Some(verdict::assumption(id, node, base.site.standing(id, node)?.as_ref().err()?))
        };
        let doubts: Option<Vec<String>> = nodes.iter().map(doubt).collect();
        failure.unknown.extend(doubts.into_iter().flatten());
    }
}

/// Adds a note for each failed start of a service that is not lost.
fn add_failed_start_notes(failure: &mut PredictedFailure, base: &Baseline, events: &Events) {
    for ResourceOnNode { resource, node } in &events.failed_starts {
        let Some(obstacle) = base.obstacle(resource, node) else { continue };
        let note = format!("{resource}{}{node}: {}", text::FIRST_FAILS_ON, obstacle.text);
        if !failure.lost.contains(resource) && !failure.notes.contains(&note) {
            failure.notes.push(note);
        }
    }
}

/// The causes that concern all services, then the failures that no monitor detects, then the causes of the other
/// losses.
fn all_causes(
    base: &Baseline,
    cib: &Cib,
    state: &State,
    broken: &Broken,
    lost: &[String],
    undetected: Vec<LossCause>,
) -> Vec<LossCause> {
    let is_undetected = |id: &String| undetected.iter().any(|cause| cause.resource.as_ref() == Some(id));
    let to_explain: Vec<String> = lost.iter().filter(|id| !is_undetected(id)).cloned().collect();
    let explanations = causes::loss_causes(base, cib, state, broken, &to_explain);
    state.events.causes.iter().cloned().chain(undetected).chain(explanations).collect()
}

/// The unverified assumption, if any, on which a recovery rests.
fn assumption(base: &Baseline, events: &Events, recovery: &Recovery) -> Option<String> {
    let (id, node) = (recovery.resource.as_str(), recovery.node.as_str());
    if base.acknowledged.contains_key(id) || proofs::proved_at(base, id, node).is_some() {
        return None;
    }
    let has_assumed_score = events.assumed_scores.iter().any(|instance| instance.matches(id, node));
    if has_assumed_score && recovery.action == "promote" {
        return Some(format!("whether the agent of {id} allows its promotion on {node}"));
    }
    // If no probes ran at all, one `unchecked` line covers every service.
    base.site.evidence.as_ref()?;
    // A service that restarts where it is changes no node.
    let is_restart = recovery.action == "restart" && base.site.standing(id, node).is_none();
    Some(verdict::assumption(id, node, doubt(base, id, node).filter(|_| !is_restart)?))
}

/// Why it is not known that the service can run on the node; `None` if its probes are enough.
fn doubt<'a>(base: &'a Baseline, id: &str, node: &str) -> Option<&'a str> {
    let config = &base.state.cluster.config;
    if base.site.is_silent(node) {
        let is_in_bundle = config.node(node).is_some_and(|node| config[node].reserved_for.is_some());
        Some(if is_in_bundle {
            "bundles are not probed"
        } else {
            "its pcsd did not answer; run the check again"
        })
    } else if base.probes.changed.contains(id) {
        Some("it has changed since the probes; run the check again")
    } else if !base.probes.current.contains(id) {
        // Every primitive is either changed or current, so this is the id of a bundle.
        Some("bundles are not probed")
    } else if let Some(Err(reason)) = base.site.standing(id, node) {
        Some(reason)
    } else if config.resource_or_instance(id).and_then(|found| config[found].agent()).is_none_or(has_process)
    {
        Some(if has_run_briefly(base, id, node) { crate::marks::TOO_SHORT } else { NOT_RUN })
    } else if base.services.get(id).is_some_and(|service| service.nodes.contains(node)) {
        None
    } else {
        base.probes.unknown.get(&ResourceOnNode::new(id, node)).map(String::as_str)
    }
}

/// Whether a service without a proof was taken over from the node. A fenced node may have had no time to record the run.
fn has_run_briefly(base: &Baseline, id: &str, node: &str) -> bool {
    let config = &base.state.cluster.config;
    let Some(primitive) = config.resource_or_instance(id) else { return false };
    let mut takeovers =
        config.lineage(primitive).filter_map(|it| base.site.fencings.takeovers.get(config[it].name.as_str()));
    // No run proves anything without a monitor.
    let mut settings =
        config[primitive].element.into_iter().flat_map(|element| base.cib.descendants(element));
    takeovers.any(|takeover| takeover.from == node)
        && settings.any(|it| base.cib.attr(it, "name") == Some("monitor"))
}

/// A note about the nodes that can no longer be fenced. A failed device or disk stops no service, but blocks the
/// recovery from the next failure.
fn unfenceable_note(base: &Baseline, broken: &Broken) -> Option<String> {
    if broken.devices.is_empty() && broken.disks.is_empty() {
        return None;
    }
    let members = base.state.members();
    let can_be_fenced = |target: &str, broken: &Broken| {
        let others = &members - &Names::from([target.to_owned()]);
        Attempt { base, target, members: &others, broken }.run().is_ok()
    };
    let is_exposed = |node: &&String| !can_be_fenced(node, broken) && can_be_fenced(node, &Broken::default());
    let targets = base.state.fencing_targets();
    let exposed: Vec<&String> = targets.iter().filter(is_exposed).collect();
    (!exposed.is_empty()).then(|| format!("{} cannot be fenced until it is repaired", text::list(&exposed)))
}

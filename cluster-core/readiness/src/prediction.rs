//! Predicts the consequences of a set of faults.

use crate::baseline::{self, Baseline};
use crate::causes;
use crate::components;
use crate::fault::{self, Fault};
use crate::fencing::Attempt;
use crate::services::{self, Names, Service};
use crate::settle::{self, Broken, State};
use rhapsody_api::readiness::{FailureKind, LossCause, PredictedFailure};
use rhapsody_cib::{Cib, Role};
use rhapsody_scheduler::config::ResourceIdx;
use rhapsody_scheduler::observe::rc;
use rhapsody_scheduler::simulate::{Injections, OpSpec};
use rhapsody_scheduler::{Cluster, unpack};
use std::collections::BTreeMap;

pub struct Predictor<'a> {
    base: &'a Baseline<'a>,
    /// Caches the predictions that involve lost nodes, because a lost link often has the same effect as a lost node.
    cache: Vec<(Broken, PredictedFailure)>,
}

impl<'a> Predictor<'a> {
    pub fn new(base: &'a Baseline<'a>) -> Predictor<'a> {
        Predictor { base, cache: Vec::new() }
    }

    pub fn predict(&mut self, faults: &[Fault]) -> PredictedFailure {
        let base = self.base;
        let (broken, split_note) = self.failed_components(faults);
        let mut failure = match self.cache.iter().find(|(cached, _)| *cached == broken) {
            Some((_, failure)) => failure.clone(),
            None => consequences(base, base.cib.clone(), &base.state.cluster, &base.services, &broken).0,
        };
        if !broken.nodes.is_empty() {
            self.cache.push((broken.clone(), failure.clone()));
        }
        failure.notes.extend(split_note);
        self.labelled(failure, faults, &broken)
    }

    /// Predicts a fault on one component of the configuration. Returns `None` if it takes a node out of service, and so
    /// affects the other components.
    pub fn predict_in_component(&self, cib: Cib, fault: &Fault) -> Option<PredictedFailure> {
        let (base, faults) = (self.base, std::slice::from_ref(fault));
        let ((broken, _), cluster) = (self.failed_components(faults), unpack(&cib, base.site.now));
        let names = components::service_names(&cluster.config).into_iter();
        let services = names.filter_map(|id| Some((id.clone(), base.services.get(&id)?.clone()))).collect();
        let (failure, disables_node) = consequences(base, cib, &cluster, &services, &broken);
        (!disables_node).then(|| self.labelled(failure, faults, &broken))
    }

    /// Fills in the kind, name and title of a prediction, and the acknowledgements of its losses.
    fn labelled(&self, mut failure: PredictedFailure, faults: &[Fault], broken: &Broken) -> PredictedFailure {
        let base = self.base;
        failure.kind = if let [fault] = faults { fault.kind() } else { FailureKind::Combination };
        failure.name = faults.iter().map(Fault::name).collect::<Vec<_>>().join(",");
        failure.title = format!("If {}", faults.iter().map(Fault::clause).collect::<Vec<_>>().join(" and "));
        let subjects =
            || [&failure.name].into_iter().chain(broken.nodes.first().filter(|_| broken.nodes.len() == 1));
        let reason = |id: &String| {
            let mut keys = subjects().map(|subject| format!("{id}@{subject}")).chain([id.clone()]);
            Some((id.clone(), keys.find_map(|key| base.acknowledged.get(&key))?.clone()))
        };
        failure.acknowledged = failure.lost.iter().filter_map(reason).collect();
        failure
    }

    /// Converts faults to a set of failed components. If link failures split the cluster, it also returns a note
    /// about the losing side.
    fn failed_components(&self, faults: &[Fault]) -> (Broken, Option<String>) {
        let (base, mut broken) = (self.base, Broken::default());
        for fault in faults {
            match fault.clone() {
                Fault::Node(name) => drop(broken.nodes.insert(name)),
                Fault::Stop(name) => drop(broken.stopping.insert(name)),
                Fault::Resource { id, node } => broken.resources.push((id, node)),
                Fault::Witness(_) => broken.witness = true,
                Fault::Disk(path) => drop(broken.disks.insert(path)),
                Fault::Device(id) => drop(broken.devices.insert(id)),
                Fault::Link { .. } => {}
            }
        }
        let members = &base.state.members() - &broken.nodes;
        let is_cut_off = |name: &&String| {
            let has_failed = |link: &u8| {
                let at = [None, Some((*name).clone())];
                at.into_iter().any(|node| faults.contains(&Fault::Link { number: *link, node }))
            };
            let links = fault::working_links(base, name);
            !links.is_empty() && links.iter().all(has_failed)
        };
        let cut_off: Names = members.iter().filter(is_cut_off).cloned().collect();
        if cut_off.is_empty() || members.len() < 2 {
            return (broken, None);
        }
        // Each node that is cut off forms its own partition.
        let rest = &members - &cut_off;
        let sides = cut_off.iter().map(|node| Names::from([node.clone()]));
        let mut winners =
            sides.clone().filter(|side| base.votes.wins_split(side, &(&members - side), !broken.witness));
        let winner =
            winners.next().or(Some(rest).filter(|rest| !rest.is_empty())).or_else(|| sides.clone().next());
        let losers = &members - &winner.unwrap_or_default();
        let note = (losers != cut_off).then(|| format!("{} loses the split", crate::text::list(&losers)));
        broken.nodes.extend(losers);
        (broken, note)
    }
}

/// `cluster` and `services` are those of `cib`. The second result is whether a node ends up down, or in standby after
/// a failure.
fn consequences(
    base: &Baseline,
    mut cib: Cib,
    cluster: &Cluster,
    services: &BTreeMap<String, Service>,
    broken: &Broken,
) -> (PredictedFailure, bool) {
    let mut failure = PredictedFailure { quorate: base.state.is_quorate, ..PredictedFailure::default() };
    failure.notes.extend(no_longer_fenced(base, broken));
    if *broken == (Broken { devices: broken.devices.clone(), ..Broken::default() }) {
        return (failure, false);
    }
    let mut broken = broken.clone();
    let (noticed_ms, unnoticed) = inject(base, cluster, &mut cib, &mut broken);
    let state = settle::run(base, &mut cib, &broken, noticed_ms);
    let after = state.services(&broken);
    for (id, before) in services {
        let remaining = after.get(id).cloned().unwrap_or_default();
        if remaining.is_lost_since(before) {
            failure.lost.push(id.clone());
        }
        if remaining.nodes != before.nodes {
            failure.placement.insert(id.clone(), remaining.nodes.into_iter().collect());
        }
    }
    for mut recovery in state.recoveries.iter().cloned() {
        let Some(before) = base.services.get(&recovery.resource) else { continue };
        let stays =
            after.get(&recovery.resource).is_some_and(|remaining| remaining.nodes.contains(&recovery.node));
        if recovery.action == "start" && before.nodes.contains(&recovery.node) {
            recovery.action = "restart".to_owned();
        }
        if stays && !failure.lost.contains(&recovery.resource) {
            failure.unknown.extend(assumption(base, &state, &recovery.resource, &recovery.node));
            failure.recoveries.push(recovery);
        }
    }
    if !broken.nodes.is_empty() {
        failure.notes.extend(crate::proofs::notes(base, &failure.recoveries));
    }
    for (id, node) in state.failed_starts.iter().filter(|(id, _)| !failure.lost.contains(id)) {
        let note =
            base.obstacle(id, node).map(|obstacle| format!("{id} first fails on {node}: {}", obstacle.text));
        failure.notes.extend(note.filter(|note| !failure.notes.contains(note)));
    }
    if failure.lost.is_empty() {
        failure.notes.extend(state.causes.iter().map(crate::text::cause));
    } else {
        failure.causes = state.causes.clone();
        let explained: Vec<String> = failure
            .lost
            .iter()
            .filter(|id| !unnoticed.iter().any(|cause| cause.resource.as_ref() == Some(*id)))
            .cloned()
            .collect();
        failure.causes.extend(unnoticed);
        failure.causes.extend(causes::loss_causes(base, &cib, &state, &broken, &explained));
    }
    failure.quorate = state.is_quorate;
    let disables_node =
        !state.down.is_empty() || state.cluster.observed.nodes.iter().any(|node| node.standby_on_fail);
    failure.down = state.down.into_iter().collect();
    (failure, disables_node)
}

/// The unverified assumption, if any, on which the recovery of `id` on `node` rests.
fn assumption(base: &Baseline, state: &State, id: &str, node: &str) -> Option<String> {
    let key = (id.to_owned(), node.to_owned());
    let is_active = base.services.get(id).is_some_and(|service| service.nodes.contains(node));
    let is_promoted = state
        .recoveries
        .iter()
        .any(|recovery| recovery.resource == id && recovery.node == node && recovery.action == "promote");
    if base.acknowledged.contains_key(id) || crate::proofs::find(base, id, node).is_some() {
        None
    } else if is_promoted && state.assumed_scores.contains(&key) {
        Some(format!("whether the agent of {id} allows its promotion on {node}"))
    } else if is_active || base.site.evidence.is_none() {
        None
    } else {
        let why = match base.site.is_silent(node) {
            true if base.state.members().contains(node) => "its pcsd did not answer",
            true => "remote nodes are not probed",
            false if base.probes.changed.contains(id) => {
                "it has changed since the probes; run the check again"
            }
            false if !base.probes.current.contains(id) => "bundles are not probed",
            false => base.probes.unknown.get(&key)?.as_str(),
        };
        Some(format!("whether {id} can start on {node}: {why}"))
    }
}

/// A note about the nodes that can no longer be fenced. A failed device or disk stops no service, but blocks the
/// recovery from the next failure.
fn no_longer_fenced(base: &Baseline, broken: &Broken) -> Option<String> {
    if broken.devices.is_empty() && broken.disks.is_empty() {
        return None;
    }
    let members = base.state.members();
    let can_be_fenced = |target: &String, broken: &Broken| {
        let others = &members - &Names::from([target.clone()]);
        Attempt { base, target, members: &others, broken }.run().is_ok()
    };
    let exposed =
        members.iter().filter(|node| !can_be_fenced(node, broken) && can_be_fenced(node, &Broken::default()));
    let exposed: Vec<&String> = exposed.collect();
    (!exposed.is_empty())
        .then(|| format!("{} cannot be fenced until it is repaired", crate::text::list(exposed)))
}

/// Writes the faults into the status. Returns the time at which they are detected, and a cause for each fault that is
/// never detected.
fn inject(base: &Baseline, cluster: &Cluster, cib: &mut Cib, broken: &mut Broken) -> (u64, Vec<LossCause>) {
    let (config, members) = (&cluster.config, base.state.members());
    let (mut noticed_ms, mut unnoticed, mut operations) = (0, Vec::new(), Vec::new());
    for node in &broken.stopping {
        baseline::set_attribute(cib, node, "shutdown", &base.site.now.max(1).to_string());
    }
    let mut failed_primitives: Vec<(ResourceIdx, String)> = Vec::new();
    for (id, node) in &broken.resources {
        let is_active_there = |primitive: &ResourceIdx| {
            cluster.observed[*primitive].active.iter().any(|&at| config[at].name == node)
        };
        failed_primitives.extend(
            services::primitives(config, id).find(is_active_there).map(|primitive| (primitive, node.clone())),
        );
    }
    for node in &broken.nodes {
        if members.contains(node) {
            let watchdog =
                base.watchdogs.get(node).filter(|_| base.is_embedded).map(|watchdog| &watchdog.armed);
            noticed_ms = base.votes.detection_ms(watchdog).max(noticed_ms);
        } else if let Some(connection) = config.node(node).and_then(|node| config[node].connection) {
            let hosts = cluster.observed[connection].active.iter();
            failed_primitives.extend(hosts.map(|&host| (connection, config[host].name.to_string())));
            broken
                .resources
                .extend(members.iter().map(|host| (config[connection].name.to_string(), host.clone())));
        }
    }
    for (primitive, node) in failed_primitives {
        let (resource, is_promoted) =
            (&config[primitive], cluster.observed[primitive].role == Role::Promoted);
        let monitors =
            resource.operations.iter().filter(|op| op.enabled && op.name == "monitor" && op.interval_ms > 0);
        let matches_role =
            |role: Option<Role>| (role == Some(Role::Promoted)) == is_promoted && role != Some(Role::Stopped);
        let Some(interval_ms) = monitors.filter(|op| matches_role(op.role)).map(|op| op.interval_ms).min()
        else {
            unnoticed.push(causes::unmonitored(&resource.name, is_promoted));
            continue;
        };
        noticed_ms = noticed_ms.max(interval_ms);
        let rc = if is_promoted { rc::FAILED_PROMOTED } else { settle::GENERIC_ERROR };
        let (text, task) = (String::new(), "monitor".to_owned());
        operations.push(OpSpec { text, resource: resource.id.to_string(), task, interval_ms, node, rc });
    }
    if !operations.is_empty() {
        // This cannot fail, because the resources and nodes come from the same cluster.
        let _ = Injections { operations, ..Injections::default() }.apply(cib, cluster, base.site.now);
    }
    (noticed_ms, unnoticed)
}

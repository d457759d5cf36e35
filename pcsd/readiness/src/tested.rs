//! Collects the dated facts about each service and node, and finds what has not been tested.

mod advice;

use crate::baseline::Baseline;
use crate::fencing::Devices;
use crate::text::{date, list_with_and};
use crate::{definitions, wholes};
use rhapsody_cib::Cib;
use rhapsody_cib::digest::md5_hex;
use rhapsody_fencing::devices::Device;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_reports::readiness::{FailureKind, Readiness};
use rhapsody_scheduler::Cluster;
use std::collections::BTreeMap;

pub use crate::wholes::{is_taken_over, service_names};
pub use rhapsody_reports::tested::*;

/// The last good run of each primitive, by node and id.
pub type LastRuns = BTreeMap<String, BTreeMap<String, LastRun>>;

/// A digest of the devices and levels that fence the node. A test of other devices says nothing about these.
pub fn devices_digest(cib: &Cib, cluster: &Cluster, node: &str) -> String {
    digest_of(&Devices::new(cib, cluster).levels(cib, node), &definitions(cib))
}

/// The node's fencing levels that can succeed. One with a disabled or missing device cannot.
pub fn usable_levels(cib: &Cib, cluster: &Cluster, node: &str) -> Vec<Vec<Device>> {
    Devices::new(cib, cluster).usable_levels(cib, node)
}

fn digest_of(levels: &[Vec<String>], definitions: &BTreeMap<String, String>) -> String {
    let level =
        |ids: &Vec<String>| ids.iter().filter_map(|id| definitions.get(id).cloned()).collect::<String>();
    md5_hex(levels.iter().map(level).collect::<Vec<_>>().join(" ").as_bytes())
}

/// Adds the facts to a result. Only the prediction of all single failures is enough for advice.
pub(crate) fn add(base: &Baseline, mut checked: Checked, with_advice: bool) -> Checked {
    // Without probes, as for a file, a missing record does not mean that nothing was tested.
    if base.site.evidence.is_some() {
        let mut tested = Tested::default();
        tested.services = services(base, &checked);
        tested.nodes = nodes(base);
        tested.not_tested = not_tested(&tested);
        if with_advice {
            (tested.next_node, checked.conditions.next_test) = advice::next_test(base, &checked, &tested);
            tested.advice = checked.conditions.next_test.iter().map(Advice::to_string).collect();
        }
        checked.tested = Some(tested);
    }
    checked
}

fn services(base: &Baseline, readiness: &Readiness) -> BTreeMap<String, ServiceFacts> {
    let config = &base.state.cluster.config;
    let mut names = wholes::service_names(&base.cib, config);
    names.retain(|id, _| base.services.contains_key(id));
    let mut services: BTreeMap<String, ServiceFacts> = BTreeMap::new();
    for (id, name) in &names {
        let facts = services.entry(name.clone()).or_default();
        facts.resources.push(id.clone());
        facts.needs_takeover |= config.resource_or_instance(id).is_some_and(|it| is_taken_over(config, it));
        facts.takeover = base.site.fencings.takeovers.get(name).cloned();
    }
    let of_nodes = readiness.failures.iter().filter(|failure| failure.kind == FailureKind::Node);
    for recovery in of_nodes.flat_map(|failure| &failure.recoveries).filter(|it| it.action != "restart") {
        if let Some(facts) = names.get(&recovery.resource).and_then(|name| services.get_mut(name)) {
            facts.spares.insert(recovery.node.clone(), last_run(base, &facts.resources, &recovery.node));
        }
    }
    for facts in services.values_mut() {
        let serves_on = |node: &String| {
            let mut parts = facts.resources.iter().filter_map(|id| base.services.get(id));
            parts.any(|it| it.promoted.contains(node) || it.nodes.iter().eq([node]))
        };
        let is_good =
            |last: &Takeover| last.failure.is_none() && !last.failed_from.as_ref().is_some_and(serves_on);
        facts.is_takeover_tested = facts.takeover.as_ref().is_some_and(is_good);
        // Its runs stay facts while no node would take it over, as in maintenance.
        if facts.spares.is_empty() {
            let runs =
                base.site.runs.keys().map(|node| (node.clone(), last_run(base, &facts.resources, node)));
            facts.spares = runs.filter(|(_, run)| run.is_some()).collect();
        }
    }
    services
}

/// The run of a service is as old as that of its oldest process. Its addresses count only if it has no process.
fn last_run(base: &Baseline, resources: &[String], node: &str) -> Option<LastRun> {
    let config = &base.state.cluster.config;
    let has_process = |id: &String| {
        config.resource_or_instance(id).and_then(|it| config[it].agent()).is_none_or(crate::has_process)
    };
    let (runs, has_any) = (base.site.runs.get(node)?, resources.iter().any(has_process));
    let counted = resources.iter().filter(|id| has_process(id) || !has_any);
    let runs: Vec<&LastRun> = counted.map(|id| runs.get(id)).collect::<Option<_>>()?;
    let mut oldest = (*runs.iter().min_by_key(|run| run.at)?).clone();
    oldest.files_since = runs.iter().map(|run| run.files_since).sum();
    Some(oldest)
}

fn nodes(base: &Baseline) -> BTreeMap<String, NodeFacts> {
    let switchings = &base.site.fencings.switchings;
    let definitions = if switchings.is_empty() { BTreeMap::new() } else { definitions(&base.cib) };
    let facts_of = |node: &str| {
        let mut facts = NodeFacts::default();
        let refuted_at = ineffective_devices(base, node).into_iter().map(|(_, at)| at).max();
        facts.failed_at = base.site.fencings.failed_at(node).max(refuted_at);
        if let Some(last) = switchings.get(node).filter(|_| refuted_at.is_none()) {
            facts.fenced_at = Some(last.at);
            facts.devices_changed_since =
                last.devices != digest_of(&base.devices.levels(&base.cib, node), &definitions);
        }
        facts
    };
    let members = base.votes.corosync().nodes.iter().map(|peer| peer.name.clone());
    let remote = &base.state.fencing_targets() - &base.state.members();
    members.chain(remote).map(|node| (node.clone(), facts_of(&node))).collect()
}

/// The devices that have left the node running, and that would still be used. A later level is no help, because their
/// success ends a fencing. Nor does a change of their parameters prove anything.
fn ineffective_devices(base: &Baseline, node: &str) -> Vec<(String, i64)> {
    let config = &base.state.cluster.config;
    let is_used = |id: &String| {
        config.settings.fencing
            && config.node(node).is_some()
            && base.devices.usable_levels(&base.cib, node).iter().flatten().any(|device| device.id == *id)
    };
    let recorded = base.site.fencings.ineffective_devices(node).into_iter();
    recorded.filter(|(id, _)| is_used(id)).map(|(id, at)| (id.clone(), at)).collect()
}

fn not_switched(base: &Baseline, node: &str, device: &str, at: i64) -> Condition {
    let (day, command) = (date(at), advice::test_command(base, node));
    let has_others = base.devices.usable_levels(&base.cib, node).len() > 1;
    let alone = if has_others { ", with the devices of its other levels disabled" } else { "" };
    let text = format!(
        "{node} kept running after its fencing on {day}, and {device} has not been seen to switch it since, so its \
         services can run twice"
    );
    let precondition = format!(
        "correct the plug and the action of {device}, which may have switched another machine; then reset {node} at a \
         quiet time by"
    );
    Kind::NotSwitched
        .says(text)
        .on(node)
        .item(device)
        .fix(Advice::after(precondition, command).on("another node").end(alone))
}

fn lacks_takeover(service: &ServiceFacts) -> bool {
    service.needs_takeover && !service.is_takeover_tested
}

fn lacks_fencing(node: &NodeFacts) -> bool {
    node.fenced_at.is_none() || node.failed_at.is_some() || node.devices_changed_since
}

fn not_tested(tested: &Tested) -> Vec<String> {
    let services: Vec<_> =
        tested.services.iter().filter(|(_, it)| lacks_takeover(it)).map(|(name, _)| name).collect();
    let nodes: Vec<_> =
        tested.nodes.iter().filter(|(_, it)| lacks_fencing(it)).map(|(name, _)| name).collect();
    let takeover = match services.len() {
        0 => None,
        count if count == tested.services.values().filter(|it| it.needs_takeover).count() => {
            Some("a takeover after a crash".to_owned())
        }
        _ => Some(format!("a takeover of {} after a crash", list_with_and(services))),
    };
    let fencing = (!nodes.is_empty()).then(|| format!("the fencing of {}", list_with_and(nodes)));
    takeover.into_iter().chain(fencing).collect()
}

/// A finding for each service whose last takeover has failed, and for each node whose last requested fencing has.
pub(crate) fn findings(base: &Baseline) -> Vec<Condition> {
    let repair = |line, test| {
        Advice::after("find the cause with", line)
            .end(format!(", and repair it; only a later {test} settles this"))
    };
    let finding = |(name, takeover): (&String, &Takeover)| {
        base.state.cluster.config.resource_or_instance(name)?;
        let (from, day, failure) = (&takeover.from, date(takeover.at), takeover.failure.as_ref()?);
        let text = format!("The takeover of {name} from the fenced {from} failed on {day}: {failure}");
        Some(Kind::TakeoverFailed.says(text).of(name).fix(repair("rhapsody log", "takeover")))
    };
    let record = &base.site.fencings;
    let of_node = |node: &String| {
        let day = date(base.state.cluster.config.node(node).and(record.failed_at(node))?);
        let text = format!("The fencing of {node} failed on {day}");
        Some(Kind::FencingFailed.says(text).on(node).fix(repair("rhapsody stonith history", "test")))
    };
    let mut findings: Vec<Condition> = record.takeovers.iter().filter_map(finding).collect();
    findings.extend(record.failures.keys().filter_map(of_node));
    for node in record.device_tests.keys() {
        let devices = ineffective_devices(base, node);
        findings.extend(devices.iter().map(|(device, at)| not_switched(base, node, device, *at)));
    }
    findings
}

//! Predicts what each failure would do to the services of a cluster.
//!
//! A failure is written into a copy of the CIB. Then the cluster's own code for quorum, fencing and scheduling runs
//! on it until nothing changes. There is no I/O here: the caller passes the time and the results of the probes in a
//! [`Site`].
//!
//! Start reading at [`check`]. `baseline` builds the state before any failure, `prediction` injects a failure,
//! `settle` simulates the reaction, and `causes` explains the losses. [`text`] formats the result.

pub mod acknowledged;
mod alert_findings;
mod baseline;
mod causes;
mod components;
mod durations;
mod fault;
mod fencing;
mod findings;
mod layout;
mod outlook;
mod prediction;
mod probes;
pub mod proofs;
mod quorum;
mod relations;
mod service_findings;
mod services;
mod settle;
mod site;
pub mod text;
mod validation;
mod verdict;
mod watchdogs;

pub use fencing::same_machine;
pub use findings::{FILE_DIFFERS_FIX, warning};
pub use layout::Layout;
pub use outlook::{Outlook, findings, outlook};
pub use probes::{Candidate, candidates, definitions};
pub use rhapsody_api::readiness::*;
pub use service_findings::stopped_replica;
pub use site::Site;
pub use validation::paths_in;
pub use verdict::{Verdict, assumptions, unknowns};

use baseline::Baseline;
use rhapsody_cib::Cib;

/// Which single failures are predicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Nodes, links, the witness, disks and fence devices.
    Infrastructure,
    /// The infrastructure, and also resources.
    All,
}

/// Each resource failure costs several runs of the scheduler. The work of one is estimated as primitives times nodes,
/// and resource failures are skipped if their total exceeds this limit.
const RESOURCE_WORK_MAX: usize = 400_000;

/// Predicts every single failure.
pub fn check(cib: &Cib, site: &Site, scope: Scope) -> Readiness {
    check_baseline(&Baseline::new(cib, site), scope)
}

fn check_baseline(base: &Baseline, scope: Scope) -> Readiness {
    let mut predictor = prediction::Predictor::new(base);
    let faults = fault::infrastructure_faults(base).into_iter();
    let mut failures: Vec<_> = faults.map(|fault| predictor.predict(&[fault])).collect();
    let mut skipped = 0;
    if scope == Scope::All {
        let faults = fault::resource_faults(base);
        let predicted = predict_resources(base, &faults);
        skipped = faults.len() - predicted.len();
        failures.extend(predicted);
    }
    let mut readiness = report(base, failures);
    if skipped > 0 {
        readiness
            .unchecked
            .push(format!("the failure of each of {skipped} resources; ask about one with --fail"));
    }
    readiness
}

/// Predicts as many resource failures as [`RESOURCE_WORK_MAX`] allows.
fn predict_resources(base: &Baseline, faults: &[fault::Fault]) -> Vec<PredictedFailure> {
    let (config, components) = (&base.state.cluster.config, components::Components::new(base));
    let (primitives, nodes) = (config.units().count(), config.nodes.len());
    let work = |fault: &fault::Fault| {
        components.as_ref().map_or(primitives, |components| components.primitive_count(&fault.name())) * nodes
    };
    let Some(mut work_left) = RESOURCE_WORK_MAX.checked_sub(faults.iter().map(work).sum()) else {
        return Vec::new();
    };
    let mut predictor = prediction::Predictor::new(base);
    let predict = |fault: &fault::Fault| {
        if let Some(components) = &components {
            if let Some(failure) = predictor.predict_in_component(components.cib(&fault.name()), fault) {
                return Some(failure);
            }
            work_left = work_left.checked_sub(primitives * nodes)?;
        }
        Some(predictor.predict(std::slice::from_ref(fault)))
    };
    faults.iter().filter_map(predict).collect()
}

/// Predicts the simultaneous failure of everything in `names`. A name may be prefixed with its kind, as in `node:n1`
/// or `stop:n1`.
pub fn check_combination(cib: &Cib, site: &Site, names: &[String]) -> Result<Readiness, String> {
    let base = Baseline::new(cib, site);
    let mut faults = Vec::new();
    for name in names {
        let fault = fault::parse(&base, name)?;
        if !faults.contains(&fault) {
            faults.push(fault);
        }
    }
    if faults.is_empty() {
        return Err("name at least one node, resource, fence device, disk or link, or the witness".to_owned());
    }
    Ok(report(&base, vec![prediction::Predictor::new(&base).predict(&faults)]))
}

/// One sentence for each service that a change would send to a node where it cannot start, and for each failure that
/// loses a service only after the change.
pub fn regressions(before: &Cib, after: &Cib, site: &Site) -> Vec<String> {
    let changed = Baseline::new(after, site);
    let (mut sentences, after) = (failed_starts(&changed), check_baseline(&changed, Scope::Infrastructure));
    if sentences.is_empty() && text::fatal(&after).next().is_none() {
        return sentences;
    }
    let unchanged = Baseline::new(before, site);
    let already_failing = failed_starts(&unchanged);
    sentences.retain(|sentence| !already_failing.contains(sentence));
    sentences.extend(text::new_losses(&check_baseline(&unchanged, Scope::Infrastructure), &after));
    sentences
}

fn failed_starts(base: &Baseline) -> Vec<String> {
    let mut sentences = Vec::new();
    for (id, node) in &base.state.failed_starts {
        sentences.extend(
            base.obstacle(id, node)
                .map(|obstacle| format!("{id} fails to start on {node}: {}", obstacle.text)),
        );
    }
    sentences.dedup();
    sentences
}

fn report(base: &Baseline, failures: Vec<PredictedFailure>) -> Readiness {
    let findings = findings::all(base);
    let is_ready = failures.iter().all(|failure| text::unacknowledged(failure).is_empty())
        && findings.iter().all(|finding| !finding.error || finding.acknowledged.is_some());
    let evidence = base.site.evidence.as_ref();
    let nodes = evidence.iter().flat_map(|evidence| evidence.nodes.values());
    Readiness {
        ready: is_ready,
        failures,
        findings,
        unchecked: base.unchecked.clone(),
        witness: base.votes.witness_state(),
        watchdogs: base.watchdogs.states(&base.state.members()),
        certificates: nodes.flat_map(|node| node.certificates.clone()).collect(),
        probed_at: evidence.map(|evidence| evidence.taken_at),
    }
}

//! Predicts what each failure would do to the services of a cluster.
//!
//! A failure is written into a copy of the CIB. Then the cluster's own code for quorum, fencing and scheduling runs on
//! it until nothing changes. There is no I/O here: the caller passes the time and the results of the probes in a
//! [`Site`].

pub mod acknowledged;
mod baseline;
mod causes;
mod durations;
mod fault;
mod fencing;
mod findings;
mod prediction;
mod probes;
mod quorum;
mod services;
mod settle;
mod site;
pub mod text;
mod watchdogs;

pub use fencing::same_machine;
pub use findings::warning;
pub use probes::{Candidate, candidates, definitions};
pub use rhapsody_api::readiness::*;
pub use site::Site;

use baseline::Baseline;
use rhapsody_cib::Cib;

/// Which single failures are predicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Nodes, links, the witness, disks and fence devices.
    Infrastructure,
    /// Those, and resources.
    All,
}

/// Each resource costs several runs of the scheduler. They are left out where services times units times nodes is more.
const RESOURCE_WORK_MAX: usize = 400_000;

/// Predicts every single failure.
pub fn check(cib: &Cib, site: &Site, scope: Scope) -> Readiness {
    check_baseline(&Baseline::new(cib, site), scope)
}

fn check_baseline(base: &Baseline, scope: Scope) -> Readiness {
    let mut faults = fault::of_infrastructure(base);
    let mut unchecked = Vec::new();
    if scope == Scope::All {
        let resources = fault::of_resources(base);
        let config = &base.state.cluster.config;
        if resources.len() * config.units().count() * config.nodes.len() <= RESOURCE_WORK_MAX {
            faults.extend(resources);
        } else {
            let count = resources.len();
            unchecked
                .push(format!("the failure of each of the {count} resources; ask about one with --fail"));
        }
    }
    let mut predictor = prediction::Predictor::new(base);
    let failures = faults.into_iter().map(|fault| predictor.predict(&[fault])).collect();
    let mut readiness = report(base, failures);
    readiness.unchecked.extend(unchecked);
    readiness
}

/// Predicts that all of these fail at once. A name may have its kind in front, as in `node:n1` or `stop:n1`.
pub fn check_combination(cib: &Cib, site: &Site, names: &[String]) -> Result<Readiness, String> {
    let base = Baseline::new(cib, site);
    let mut faults = Vec::new();
    for name in names {
        let fault = fault::named(&base, name)?;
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
    let known = failed_starts(&unchanged);
    sentences.retain(|sentence| !known.contains(sentence));
    sentences.extend(text::new_losses(&check_baseline(&unchanged, Scope::Infrastructure), &after));
    sentences
}

fn failed_starts(base: &Baseline) -> Vec<String> {
    let mut sentences = Vec::new();
    for (id, node) in &base.state.failed_starts {
        sentences
            .extend(base.obstacle(id, node).map(|it| format!("{id} fails to start on {node}: {}", it.text)));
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

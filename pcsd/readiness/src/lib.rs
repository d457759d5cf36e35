//! Predicts what each failure would do to the services of a cluster.
//!
//! A failure is written into a copy of the CIB. Then the cluster's own code for quorum, fencing and scheduling runs
//! on it until nothing changes. There is no I/O here: the caller passes the time and the results of the probes in a
//! [`Site`].
//!
//! Start reading at [`check`]. `baseline` builds the state before any failure, `injection` writes a failure into it,
//! `settle` simulates the reaction, `consequences` compares the two states, and `causes` explains the losses.
//! [`text`] formats the result.

pub mod acknowledged;
mod agents;
mod baseline;
pub mod budget;
mod candidates;
mod causes;
pub mod checks;
mod components;
mod connected;
mod consequences;
mod constraints;
mod definitions;
mod durations;
mod fail_open;
mod fault;
mod fencing;
mod findings;
mod injection;
mod layout;
pub mod leaders;
mod outlook;
mod prediction;
mod primaries;
mod probes;
pub mod problems;
mod quorum;
mod race;
mod regressions;
pub mod remote;
mod services;
mod settle;
mod site;
mod start_order;
mod state;
pub mod tested;
pub mod text;
mod validation;
mod verdict;
mod watchdogs;
mod wholes;

pub use agents::has_process;
pub use candidates::{Candidate, candidates, discoverable};
pub use definitions::definitions;
pub use fencing::same_machine;
pub use findings::{FILE_DIFFERS_FIX, replica_behind};
pub use layout::Layout;
pub use outlook::{Outlook, Parts, conditions, outlook};
pub use primaries::promoted_nowhere;
pub use quorum::has_quorum;
pub use regressions::regressions;
pub use rhapsody_reports::readiness::*;
pub use site::{Site, Standing, Standings, run_too_short};
pub use validation::paths_in;
pub use verdict::Verdict;

use baseline::Baseline;
use budget::{Affordable, Effort, Progress};
use consequences::Consequences;
use prediction::Predictor;
use rhapsody_cib::Cib;
use rhapsody_reports::conditions::Condition;

/// Which single failures are predicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Nodes, links, the witness, disks and fence devices.
    Infrastructure,
    /// The infrastructure, and also resources.
    All,
}

/// Predicts every single failure.
pub fn check(cib: &Cib, site: &Site, scope: Scope) -> tested::Checked {
    check_baseline(&Baseline::new(cib, site), scope)
}

/// Like [`check`], with the dated facts.
pub fn check_with_facts(cib: &Cib, site: &Site, scope: Scope) -> tested::Checked {
    check_again(cib, site, scope, Effort::Full, &mut Progress::default(), &|| true)
}

/// Like [`check_with_facts`], for a cluster that is checked repeatedly. A resource that is left out keeps its known loss.
/// All further resources are left out once the result is no longer wanted.
pub fn check_again(
    cib: &Cib,
    site: &Site,
    scope: Scope,
    effort: Effort,
    progress: &mut Progress,
    is_wanted: &dyn Fn() -> bool,
) -> tested::Checked {
    let base = Baseline::new(cib, site);
    let mut checked = check_within(&base, scope, effort, progress, is_wanted);
    let down: Vec<String> =
        checked.conditions.findings.iter().filter_map(findings::stopped_service).map(str::to_owned).collect();
    if !down.is_empty() {
        checked.stopped = causes::loss_causes(&base, &base.cib, &base.state, &Default::default(), &down);
    }
    tested::add(&base, checked, true)
}

fn check_baseline(base: &Baseline, scope: Scope) -> tested::Checked {
    check_within(base, scope, Effort::Full, &mut Progress::default(), &|| true)
}

fn check_within(
    base: &Baseline,
    scope: Scope,
    effort: Effort,
    progress: &mut Progress,
    is_wanted: &dyn Fn() -> bool,
) -> tested::Checked {
    let mut predictor = Predictor::new(base);
    let faults = fault::infrastructure_faults(base).into_iter();
    let mut failures: Vec<_> = faults.map(|fault| predictor.predict(&[fault])).collect();
    let of_resources = match scope {
        Scope::All => budget::predict_affordable(base, &failures, effort, progress, is_wanted),
        Scope::Infrastructure => Affordable::default(),
    };
    failures.extend(of_resources.failures);
    let mut checked = report(base, failures);
    checked.simplified = of_resources.is_simplified;
    of_resources.unchecked.into_iter().for_each(|it| checked.add_unchecked(it));
    checked
}

/// Predicts the simultaneous failure of everything in `names`. A name may be prefixed with its kind, as in `node:n1`
/// or `stop:n1`.
pub fn check_combination(cib: &Cib, site: &Site, names: &[String]) -> Result<Readiness, String> {
    Ok(predict_combination(&Baseline::new(cib, site), names)?.readiness)
}

/// Like [`check_combination`], with the dated facts.
pub fn check_combination_with_facts(
    cib: &Cib,
    site: &Site,
    names: &[String],
) -> Result<tested::Checked, String> {
    let base = Baseline::new(cib, site);
    Ok(tested::add(&base, predict_combination(&base, names)?, false))
}

fn predict_combination(base: &Baseline, names: &[String]) -> Result<tested::Checked, String> {
    let mut faults = Vec::new();
    for name in names {
        let fault = fault::parse(base, name)?;
        if !faults.contains(&fault) {
            faults.push(fault);
        }
    }
    if faults.is_empty() {
        return Err("name at least one node, resource, fence device, disk or link, or the witness".to_owned());
    }
    Ok(report(base, vec![Predictor::new(base).predict(&faults)]))
}

/// Completes the predictions with the findings, the verdict, and the state of the witness, watchdogs and certificates.
fn report(base: &Baseline, predictions: Vec<Consequences>) -> tested::Checked {
    let (mut checked, findings) = (tested::Checked::default(), findings::all(base));
    let (failures, of_failures): (Vec<_>, _) =
        predictions.into_iter().map(|it| (it.failure, it.conditions)).unzip();
    let evidence = base.site.evidence.as_ref();
    let nodes = evidence.iter().flat_map(|evidence| evidence.nodes.values());
    checked.readiness = Readiness {
        ready: failures.iter().all(|failure| text::unacknowledged(failure).is_empty())
            && !findings.iter().any(Condition::denies_readiness),
        failures,
        findings: findings.iter().map(Condition::to_finding).collect(),
        unchecked: Vec::new(),
        witness: base.votes.witness_state(),
        watchdogs: base.watchdogs.states(&base.state.members()),
        certificates: nodes.flat_map(|node| node.certificates.clone()).collect(),
        probed_at: evidence.map(|evidence| evidence.taken_at),
    };
    (checked.conditions.findings, checked.conditions.failures) = (findings, of_failures);
    base.unchecked.iter().for_each(|it| checked.add_unchecked(it.clone()));
    checked
}

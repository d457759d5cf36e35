//! Limits the work spent on predicting the failures of resources, each of which costs several runs of the scheduler.

use crate::baseline::Baseline;
use crate::components::Components;
use crate::fault::Fault;
use crate::prediction::Predictor;
use rhapsody_api::readiness::PredictedFailure;
use std::slice;

/// The limit of the total work. The work of one prediction is estimated as its primitives times the nodes.
const WORK_MAX: usize = 400_000;

/// The predictions that fit into the limit.
#[derive(Default)]
pub struct Affordable {
    pub failures: Vec<PredictedFailure>,
    /// Whether any of them was made on only a part of the configuration.
    pub is_simplified: bool,
}

/// Predicts the faults of resources, each within its component if the configuration can be split.
///
/// If that exceeds [`WORK_MAX`], none is predicted. A fault that reaches beyond its component is predicted again on
/// the whole configuration, or left out if the remaining work does not allow that.
pub fn predict_affordable(base: &Baseline, faults: &[Fault]) -> Affordable {
    let config = &base.state.cluster.config;
    let components = Components::new(base);
    let whole_work = config.units().count() * config.nodes.len();
    let work = |fault: &Fault| match &components {
        Some(components) => components.primitive_count(&fault.name()) * config.nodes.len(),
        None => whole_work,
    };
    let Some(mut work_left) = WORK_MAX.checked_sub(faults.iter().map(work).sum()) else {
        return Affordable::default();
    };
    let mut predictor = Predictor::new(base);
    let Some(components) = &components else {
        let failures = faults.iter().map(|fault| predictor.predict(slice::from_ref(fault))).collect();
        return Affordable { failures, is_simplified: false };
    };
    let (mut failures, mut is_simplified) = (Vec::new(), false);
    for fault in faults {
        if let Some(failure) = predictor.predict_in_component(components.cib(&fault.name()), fault) {
            is_simplified |= work(fault) < whole_work;
            failures.push(failure);
        } else if let Some(remainder) = work_left.checked_sub(whole_work) {
            work_left = remainder;
            failures.push(predictor.predict(slice::from_ref(fault)));
        }
    }
    Affordable { failures, is_simplified }
}

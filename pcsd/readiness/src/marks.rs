//! Takes the results of the comparisons out of the evidence.

use rhapsody_reports::conditions::Kind;
use rhapsody_reports::conditions::released::Sources;
use rhapsody_reports::readiness::{Evidence, ResourceProblem};

/// Removes the losses that the comparisons have added to the evidence.
pub fn remove_losses(evidence: &mut Evidence, sources: &Sources) {
    for probed in evidence.nodes.values_mut() {
        probed.resources.retain(|_, problem| {
            !matches!(problem, ResourceProblem::Missing { text, fix } if sources.obstacle(text, fix).kind == Kind::SpareLacks)
        });
    }
}

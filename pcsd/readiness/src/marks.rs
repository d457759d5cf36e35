//! The ids and phrases of findings, for programs that read a released result.

use rhapsody_reports::conditions::Kind;
use rhapsody_reports::conditions::released::{self, Sources};
use rhapsody_reports::readiness::{Evidence, ResourceProblem};

/// The code of the finding about a file that is newer than the service's process.
pub const CHANGED_SINCE_START: &str = released::CHANGED_SINCE_START;
/// The end of the fix of a loss that a comparison predicts.
pub const COMPARED_AGAIN: &str = released::COMPARED_AGAIN;

/// The id of the finding about a replica that could not be asked.
pub fn replica_unknown_id(id: &str, node: &str) -> String {
    Kind::ReplicaUnknown.says("").of(id).on(node).id()
}

/// The id of the finding about the only replica of a service that needs one.
pub fn needs_replica_id(id: &str, node: &str) -> String {
    Kind::NeedsReplica.says("").of(id).on(node).id()
}

/// Removes the losses that the comparisons have added to the evidence.
pub fn remove_losses(evidence: &mut Evidence) {
    remove_losses_of(evidence, &Sources::default());
}

pub fn remove_losses_of(evidence: &mut Evidence, sources: &Sources) {
    for probed in evidence.nodes.values_mut() {
        probed.resources.retain(|_, problem| {
            !matches!(problem, ResourceProblem::Missing { text, fix } if sources.obstacle(text, fix).kind == Kind::SpareLacks)
        });
    }
}

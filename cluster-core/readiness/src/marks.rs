//! The ids and phrases by which planned work recognises a result of pcsd's probes.

use rhapsody_api::readiness::{Evidence, ResourceProblem};

/// The code of the finding about a file that is newer than the service's process.
pub const CHANGED_SINCE_START: &str = "changed-since-start";
/// The code of the finding about a service's open file on its node's own disk.
#[doc(hidden)]
pub const LOCAL_DATA: &str = "local-data";
/// The code of the finding about a witness that runs on a cluster node.
#[doc(hidden)]
pub const WITNESS_ON_NODE: &str = "witness-on-node";
/// The code of the finding about a service's address on a second node.
#[doc(hidden)]
pub const ADDRESS_TWICE: &str = "address-twice";
/// The reason for a spare on which the service has run, but for less than the time of a watch.
#[doc(hidden)]
pub const TOO_SHORT: &str = "its run there has been too short for a proof";
/// The beginning of the reason for an assumption that a finding explains.
#[doc(hidden)]
pub const SEE_WARNING: &str = "see the warning";
/// The codes of the findings that only another test settles.
pub(crate) const FAILED_TESTS: [&str; 2] = ["takeover-failed", "fencing-failed"];
/// The end of the fix of a loss that a comparison predicts. The evidence has no field that tells those from the results
/// of other probes.
pub const COMPARED_AGAIN: &str = "'rhapsody cluster check' compares it again";

/// The id of the finding about a replica that could not be asked.
pub fn replica_unknown_id(id: &str, node: &str) -> String {
    format!("replica-unknown@{id}@{node}")
}

/// The code of the finding about a replica that follows its primary, but may have skipped rows.
#[doc(hidden)]
pub const REPLICA_GAP: &str = "replica-gap";

#[doc(hidden)]
pub fn replica_gap_id(id: &str, node: &str) -> String {
    format!("{REPLICA_GAP}@{id}@{node}")
}

/// The id of the finding about the only replica of a service that needs one.
pub fn needs_replica_id(id: &str, node: &str) -> String {
    format!("needs-replica@{id}@{node}")
}

/// Removes the losses that the comparisons have added to the evidence.
pub fn remove_losses(evidence: &mut Evidence) {
    for probed in evidence.nodes.values_mut() {
        probed.resources.retain(|_, problem| {
            !matches!(problem, ResourceProblem::Missing { fix, .. } if fix.ends_with(COMPARED_AGAIN))
        });
    }
}

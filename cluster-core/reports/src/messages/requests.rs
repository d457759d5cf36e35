//! Messages about requests to the running cluster that were refused, have failed, or have timed out.

use super::{prefixed_reason, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn cluster_not_running() -> Message {
    let text = "the cluster is not running on this node; start it with 'rhapsody cluster start'";
    Message::new(code::CLUSTER_NOT_RUNNING, text)
}

pub fn cluster_not_set_up() -> Message {
    let text = "the cluster is not running on this node, which has no corosync.conf; \
                'rhapsody host auth' and 'rhapsody cluster setup' create a new cluster";
    Message::new(code::CLUSTER_NOT_RUNNING, text)
}

pub fn cluster_could_not_start(reason: &str) -> Message {
    let text = format!(
        "the cluster is not running on this node, because its start has failed: {reason}; correct that, and run \
         'rhapsody cluster start'"
    );
    Message::new(code::CLUSTER_NOT_RUNNING, text)
}

pub fn packets_lost(problem: &crate::problems::Problem) -> Message {
    let text = format!("{}: {}. {}", problem.text, problem.evidence.join("; "), problem.advice.join(". "));
    Message::new(code::PACKETS_LOST, text)
}

pub fn cluster_not_ready(reason: &str) -> Message {
    prefixed_reason(code::CLUSTER_NOT_READY, "the cluster is not ready yet: ", reason)
}

/// The request may have taken effect, so a retry may apply it twice.
pub fn cluster_outcome_unknown(reason: &str) -> Message {
    prefixed_reason(code::CLUSTER_OUTCOME_UNKNOWN, "the outcome is unknown: ", reason)
}

/// The cluster sent no response in time.
pub fn cluster_timed_out(seconds: u64) -> Message {
    Message::new(code::CLUSTER_TIMED_OUT, format!("the cluster did not answer within {seconds} s"))
        .with("timeout", seconds)
}

/// The cluster responded, but had not finished within the timeout.
pub fn cluster_timed_out_before_done() -> Message {
    Message::new(code::CLUSTER_TIMED_OUT, "timed out waiting for the cluster")
}

pub fn cluster_request_failed(reason: impl Display) -> Message {
    reason_only(code::CLUSTER_REQUEST_FAILED, reason)
}

pub fn cluster_request_failed_connection_lost(reason: &str) -> Message {
    prefixed_reason(code::CLUSTER_REQUEST_FAILED, "the connection to the cluster was lost: ", reason)
}

pub fn cluster_request_failed_unsupported() -> Message {
    let reason = "the running cluster does not know this request; it may be of an older version";
    reason_only(code::CLUSTER_REQUEST_FAILED, reason)
}

/// `admin_epoch` and `epoch` are the CIB's current version.
pub fn cib_changed_meanwhile(admin_epoch: u64, epoch: u64) -> Message {
    let text = format!(
        "the configuration was changed concurrently (its version is {admin_epoch}.{epoch} now); try again"
    );
    Message::new(code::CIB_CHANGED_MEANWHILE, text).with("admin_epoch", admin_epoch).with("epoch", epoch)
}

/// The running cluster has rejected a change as invalid.
pub fn cib_push_error(reason: &str) -> Message {
    prefixed_reason(code::CIB_PUSH_ERROR, "the cluster refuses this configuration: ", reason)
}

pub fn cib_not_durable(reason: &str) -> Message {
    prefixed_reason(code::CIB_NOT_DURABLE, "the change was not made: ", reason)
}

pub fn node_not_found_by_cluster(node: &str) -> Message {
    Message::new(code::NODE_NOT_FOUND, format!("node '{node}' is not known to the cluster"))
        .with("node", node)
}

pub fn id_not_found_by_cluster(resource: &str) -> Message {
    Message::new(code::ID_NOT_FOUND, format!("there is no resource '{resource}'")).with("id", resource)
}

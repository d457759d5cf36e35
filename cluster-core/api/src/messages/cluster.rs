//! Messages about the cluster as a whole: start and stop, waiting, quorum, fencing, and refused requests.

use super::{because, listed};
use crate::Message;
use crate::code::{self, Code};
use std::fmt::Display;

/// Wraps the text that a node returned for a successful request. `code` is a success code such as
/// `CLUSTER_ENABLE_SUCCESS`.
pub fn done_by_node(code: &str, output: &str) -> Message {
    Message { code: code.to_owned(), message: output.trim().to_owned(), payload: Default::default() }
}

pub fn node_not_found_in_cluster(nodes: &[&str], known: &[String]) -> Message {
    let text = format!("not in this cluster: {}; its nodes are: {}", nodes.join(", "), known.join(", "));
    Message::new(code::NODE_NOT_FOUND, text).with("nodes", nodes).with("known", known)
}

// Starting and stopping. An empty list of hosts means the local node.

pub fn cluster_start_started(hosts: &[String]) -> Message {
    let text = match hosts {
        [] => "Starting Cluster...".to_owned(),
        hosts => format!("Starting cluster on hosts: {}...", listed(hosts)),
    };
    Message::new(code::CLUSTER_START_STARTED, text).with("host_name_list", hosts)
}

/// Reported after a successful wait for the start.
pub fn cluster_start_success() -> Message {
    Message::new(code::CLUSTER_START_SUCCESS, "Cluster started")
}

/// As [`cluster_start_success`], for this node.
pub fn cluster_start_success_here() -> Message {
    Message::new(code::CLUSTER_START_SUCCESS, "Started")
}

pub fn cluster_start_failed(reason: impl Display) -> Message {
    because(code::CLUSTER_START_FAILED, "", reason)
}

pub fn cluster_start_still_waiting(units: &[String]) -> Message {
    let reason = format!("the start still waits for {}; it continues in the background", units.join(", "));
    cluster_start_failed(reason).with("units", units)
}

/// pcs's clients expect this message for each of two services, although Rhapsody runs only one.
pub fn cluster_stop_started(service: &str) -> Message {
    stopping_message(code::CLUSTER_STOP_STARTED, service)
}

pub fn cluster_stop_success(service: &str) -> Message {
    stopping_message(code::CLUSTER_STOP_SUCCESS, service)
}

fn stopping_message(code: Code, service: &str) -> Message {
    Message::new(code, format!("Stopping Cluster ({service})...")).with("service", service)
}

pub fn cluster_stop_waiting() -> Message {
    Message::new(code::CLUSTER_STOP_WAITING, "still stopping")
}

pub fn cluster_stop_failed(reason: impl Display) -> Message {
    because(code::CLUSTER_STOP_FAILED, "", reason)
}

pub fn cluster_kill_failed(reason: impl Display) -> Message {
    because(code::CLUSTER_KILL_FAILED, "", reason)
}

pub fn cluster_enable_started(hosts: &[String]) -> Message {
    let text = format!("Enabling cluster on hosts: {}...", listed(hosts));
    Message::new(code::CLUSTER_ENABLE_STARTED, text).with("host_name_list", hosts)
}

pub fn cluster_enable_failed(reason: impl Display) -> Message {
    because(code::CLUSTER_ENABLE_FAILED, "", reason)
}

pub fn cluster_destroy_success() -> Message {
    Message::new(code::CLUSTER_DESTROY_SUCCESS, "Successfully destroyed cluster")
}

pub fn cluster_destroy_failed(reason: impl Display) -> Message {
    because(code::CLUSTER_DESTROY_FAILED, "", reason)
}

// Waiting.

pub fn wait_for_node_startup_started(nodes: &[String]) -> Message {
    let suffix = if nodes.is_empty() { String::new() } else { format!(": {}", listed(nodes)) };
    Message::new(code::WAIT_FOR_NODE_STARTUP_STARTED, format!("Waiting for node(s) to start{suffix}..."))
        .with("node_name_list", nodes)
}

pub fn wait_for_node_startup_timed_out(nodes: &[String]) -> Message {
    let text = match nodes {
        [] => "timed out waiting for this node to come online; see 'rhapsody status'".to_owned(),
        nodes => format!(
            "timed out waiting for these nodes to come online: {}; see 'rhapsody status' there",
            nodes.join(", ")
        ),
    };
    Message::new(code::WAIT_FOR_NODE_STARTUP_TIMED_OUT, text).with("node_name_list", nodes)
}

/// `timeout` is in seconds. `None` means no limit.
pub fn wait_for_idle_started(timeout: Option<u64>) -> Message {
    let limit = match timeout {
        None => String::new(),
        Some(1) => " (timeout: 1 second)".to_owned(),
        Some(seconds) => format!(" (timeout: {seconds} seconds)"),
    };
    let text = format!("Waiting for the cluster to apply configuration changes{limit}...");
    Message::new(code::WAIT_FOR_IDLE_STARTED, text).with("timeout", timeout)
}

pub fn wait_for_idle_timed_out(seconds: u64) -> Message {
    let text = format!(
        "the cluster was not done within {seconds} s; the change was made, see 'rhapsody status' for what is left"
    );
    Message::new(code::WAIT_FOR_IDLE_TIMED_OUT, text).with("timeout", seconds)
}

pub fn wait_for_idle_error(reason: impl Display) -> Message {
    because(code::WAIT_FOR_IDLE_ERROR, "", reason)
}

// Quorum.

pub fn corosync_quorum_will_be_lost(stopping: &[String]) -> Message {
    let text = format!("Stopping the node(s) {} will cause a loss of the quorum", stopping.join(", "));
    Message::new(code::COROSYNC_QUORUM_WILL_BE_LOST, text).with("node_list", stopping)
}

pub fn corosync_quorum_will_be_lost_by_adding(new: &[String]) -> Message {
    let text = format!(
        "Adding {} would end the quorum until more nodes run; start the stopped nodes first, or add one node at a time",
        new.join(", ")
    );
    Message::new(code::COROSYNC_QUORUM_WILL_BE_LOST, text).with("node_list", new)
}

pub fn corosync_quorum_loss_unable_to_check() -> Message {
    let text = "Cannot tell whether the remaining nodes would keep quorum";
    Message::new(code::COROSYNC_QUORUM_LOSS_UNABLE_TO_CHECK, text)
}

pub fn no_quorum() -> Message {
    let text = "the cluster has no quorum, so nothing can be changed; bring more nodes up";
    Message::new(code::NO_QUORUM, text)
}

/// The request changes nothing in the local copy of the CIB, but that copy may be stale.
pub fn no_quorum_to_be_sure() -> Message {
    let text = "this node's copy of the configuration needs no change, but without quorum it may be out \
                of date; bring more nodes up";
    Message::new(code::NO_QUORUM, text)
}

pub fn changed_without_quorum() -> Message {
    let text = "this partition has no quorum: the change was made here only. It applies to the other \
                nodes when they rejoin, but is lost if they have changed the configuration meanwhile";
    Message::new(code::CHANGED_WITHOUT_QUORUM, text)
}

pub fn invalid_option_value_expected_votes(votes: u32) -> Message {
    Message::new(code::INVALID_OPTION_VALUE, "expected votes must be a positive integer")
        .with("option_name", "expected votes")
        .with("option_value", votes.to_string())
        .with("allowed_values", "a positive integer")
}

// Fencing.

pub fn node_fenced(node: &str) -> Message {
    Message::new(code::NODE_FENCED, format!("Node: {node} fenced")).with("node", node)
}

pub fn node_confirmed_fenced(node: &str) -> Message {
    Message::new(code::NODE_CONFIRMED_FENCED, format!("Node: {node} confirmed fenced")).with("node", node)
}

pub fn fencing_failed(reason: &str) -> Message {
    because(code::FENCING_FAILED, "fencing failed: ", reason)
}

/// `None` stands for all nodes.
pub fn fence_history_cleaned_up(node: Option<&str>) -> Message {
    let text = format!("cleaning up fencing-history for node {}", node.unwrap_or("*"));
    Message::new(code::FENCE_HISTORY_CLEANED_UP, text).with("node", node)
}

pub fn fence_history_command_error(reason: impl Display) -> Message {
    because(code::FENCE_HISTORY_COMMAND_ERROR, "Unable to clean up the fencing history: ", reason)
}

// Requests that the running cluster refuses.

pub fn cluster_not_running() -> Message {
    let text = "the cluster is not running on this node; start it with 'rhapsody cluster start'";
    Message::new(code::CLUSTER_NOT_RUNNING, text)
}

pub fn cluster_not_ready(reason: &str) -> Message {
    because(code::CLUSTER_NOT_READY, "the cluster is not ready yet: ", reason)
}

/// The request may have taken effect, so a retry may apply it twice.
pub fn cluster_outcome_unknown(reason: &str) -> Message {
    because(code::CLUSTER_OUTCOME_UNKNOWN, "the outcome is unknown: ", reason)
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
    because(code::CLUSTER_REQUEST_FAILED, "", reason)
}

pub fn cluster_request_failed_connection_lost(reason: &str) -> Message {
    because(code::CLUSTER_REQUEST_FAILED, "the connection to the cluster was lost: ", reason)
}

pub fn cluster_request_failed_unsupported() -> Message {
    let reason = "the running cluster does not know this request; it may be of an older version";
    because(code::CLUSTER_REQUEST_FAILED, "", reason)
}

/// `admin_epoch` and `epoch` are the CIB's current version.
pub fn cib_changed_meanwhile(admin_epoch: u64, epoch: u64) -> Message {
    let text = format!(
        "the configuration was changed concurrently (its version is {admin_epoch}.{epoch} now); try again"
    );
    Message::new(code::CIB_CHANGED_MEANWHILE, text).with("admin_epoch", admin_epoch).with("epoch", epoch)
}

pub fn cib_push_error(reason: &str) -> Message {
    because(code::CIB_PUSH_ERROR, "the cluster refuses this configuration: ", reason)
}

pub fn cib_not_durable(reason: &str) -> Message {
    because(code::CIB_NOT_DURABLE, "the change was not made: ", reason)
}

pub fn node_not_found_by_cluster(node: &str) -> Message {
    Message::new(code::NODE_NOT_FOUND, format!("node '{node}' is not known to the cluster"))
        .with("node", node)
}

pub fn id_not_found_by_cluster(resource: &str) -> Message {
    Message::new(code::ID_NOT_FOUND, format!("there is no resource '{resource}'")).with("id", resource)
}

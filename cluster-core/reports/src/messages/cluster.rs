//! Messages about starting, stopping and destroying the cluster, and about waiting for it.

use super::{as_strs, quoted_in_order, reason_only};
use crate::Message;
use crate::code::{self, Code};
use std::fmt::Display;

/// Wraps the text that a node returned for a successful request. `code` is a success code such as
/// `CLUSTER_ENABLE_SUCCESS`.
pub fn done_by_node(code: &str, output: &str) -> Message {
    Message { code: code.to_owned(), message: output.trim().to_owned(), payload: Default::default() }
}

/// `nodes` are not among the `known` nodes of the cluster.
pub fn node_not_found_in_cluster(nodes: &[&str], known: &[String]) -> Message {
    let text = format!("not in this cluster: {}; its nodes are: {}", nodes.join(", "), known.join(", "));
    Message::new(code::NODE_NOT_FOUND, text).with("nodes", nodes).with("known", known)
}

// Starting and stopping. An empty list of hosts means the local node.

pub fn cluster_start_started(hosts: &[String]) -> Message {
    let text = match hosts {
        [] => "Starting Cluster...".to_owned(),
        hosts => format!("Starting cluster on hosts: {}...", quoted_in_order(hosts)),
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
    reason_only(code::CLUSTER_START_FAILED, reason)
}

/// `units` are the systemd units that the start is waiting for.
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
    reason_only(code::CLUSTER_STOP_FAILED, reason)
}

pub fn cluster_kill_failed(reason: impl Display) -> Message {
    reason_only(code::CLUSTER_KILL_FAILED, reason)
}

pub fn cluster_enable_started(hosts: &[String]) -> Message {
    let text = format!("Enabling cluster on hosts: {}...", quoted_in_order(hosts));
    Message::new(code::CLUSTER_ENABLE_STARTED, text).with("host_name_list", hosts)
}

pub fn cluster_enable_failed(reason: impl Display) -> Message {
    reason_only(code::CLUSTER_ENABLE_FAILED, reason)
}

pub fn cluster_restart_required_to_apply_changes() -> Message {
    let text = "The change takes effect at the next start of the cluster";
    Message::new(code::CLUSTER_RESTART_REQUIRED_TO_APPLY_CHANGES, text)
}

// Destroying.

pub fn cluster_destroy_started(hosts: &[impl AsRef<str>]) -> Message {
    let text = format!("Destroying cluster on hosts: {}...", quoted_in_order(hosts));
    Message::new(code::CLUSTER_DESTROY_STARTED, text).with("host_name_list", as_strs(hosts))
}

pub fn cluster_destroy_success() -> Message {
    Message::new(code::CLUSTER_DESTROY_SUCCESS, "Successfully destroyed cluster")
}

pub fn cluster_destroy_failed(reason: impl Display) -> Message {
    reason_only(code::CLUSTER_DESTROY_FAILED, reason)
}

// Waiting.

pub fn wait_for_node_startup_started(nodes: &[String]) -> Message {
    let suffix = if nodes.is_empty() { String::new() } else { format!(": {}", quoted_in_order(nodes)) };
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
        "the cluster did not settle within {seconds} s; the change was made, see 'rhapsody status' for \
         what is left"
    );
    Message::new(code::WAIT_FOR_IDLE_TIMED_OUT, text).with("timeout", seconds)
}

pub fn wait_for_idle_error(reason: impl Display) -> Message {
    reason_only(code::WAIT_FOR_IDLE_ERROR, reason)
}

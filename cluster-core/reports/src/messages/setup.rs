//! Messages about cluster setup: checks of the hosts, distribution of the files, and rollback.

use super::{prefixed_reason, quoted_in_order};
use crate::Message;
use crate::code;
use std::fmt::Display;

/// `--no-keys-sync` is unsupported. The text must contain "not there yet", the phrase by which the compatibility tests
/// recognize an unsupported option.
pub fn not_there_yet_setup_without_keys() -> Message {
    Message::new(code::NOT_THERE_YET, "setup without keys is not there yet; leave --no-keys-sync out")
}

pub fn corosync_nodes_missing_or_too_many(max: usize) -> Message {
    Message::new(code::COROSYNC_NODES_MISSING, format!("name between 1 and {max} nodes")).with("max", max)
}

// Checks of the hosts.

/// The addresses in corosync.conf are not those of the host.
pub fn node_addresses_elsewhere(addresses: &[&str]) -> Message {
    let text = format!("The host does not have the address {}", addresses.join(", "));
    Message::new(code::NODE_ADDRESSES_ELSEWHERE, text).with("address_list", addresses)
}

pub fn node_address_on_loopback(name: &str, address: &str) -> Message {
    let text = format!(
        "'{name}' resolves to the loopback address {address} on this node, so the nodes cannot connect; \
         correct its /etc/hosts, or give addresses instead of names"
    );
    Message::new(code::NODE_ADDRESS_ON_LOOPBACK, text).with("name", name).with("address", address)
}

pub fn service_not_installed(services: &[&str]) -> Message {
    let text = format!("Required cluster services not installed: {}", quoted_in_order(services));
    Message::new(code::SERVICE_NOT_INSTALLED, text).with("service_list", services)
}

pub fn host_already_in_cluster_services(services: &[&str]) -> Message {
    let text = format!(
        "The host already runs cluster services: {}. Stop them if it belongs to no cluster, then repeat \
         the command",
        quoted_in_order(services)
    );
    Message::new(code::HOST_ALREADY_IN_CLUSTER_SERVICES, text).with("service_list", services)
}

pub fn host_already_in_cluster_config() -> Message {
    let text = "The host already has a cluster configuration. If that is a leftover, delete it there \
                with 'rhapsody cluster destroy'";
    Message::new(code::HOST_ALREADY_IN_CLUSTER_CONFIG, text)
}

pub fn cluster_will_be_destroyed() -> Message {
    let text = "Some hosts belong to a cluster, which would be destroyed on them. To keep that cluster \
                intact, first remove them from it";
    Message::new(code::CLUSTER_WILL_BE_DESTROYED, text)
}

// Progress and rollback.

/// `key` names the key, such as `corosync authkey`.
pub fn unable_to_make_key(key: &str, reason: impl Display) -> Message {
    prefixed_reason(code::UNABLE_TO_MAKE_KEY, &format!("no random numbers for the {key}: "), reason)
        .with("key", key)
}

pub fn cluster_setup_success() -> Message {
    Message::new(code::CLUSTER_SETUP_SUCCESS, "Cluster has been successfully set up.")
}

pub fn cluster_setup_rollback_started() -> Message {
    let text = "Setup failed; removing its files from all nodes...";
    Message::new(code::CLUSTER_SETUP_ROLLBACK_STARTED, text)
}

pub fn cluster_setup_rollback_success() -> Message {
    Message::new(code::CLUSTER_SETUP_ROLLBACK_SUCCESS, "the files of this setup were removed")
}

/// `left` lists the nodes that still have files of the failed setup.
pub fn cluster_setup_failed(left: &[String]) -> Message {
    let text = match left {
        [] => "no node is in the new cluster; the same command can be repeated".to_owned(),
        left => format!(
            "could not remove the files of this setup from: {}; when they are reachable, repeat the same \
             command (with --force), or run 'rhapsody cluster destroy' on them",
            left.join(", ")
        ),
    };
    Message::new(code::CLUSTER_SETUP_FAILED, text).with("nodes_left", left)
}

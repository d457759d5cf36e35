//! Joining a cluster with a token.

use super::{quoted, reason_only};
use crate::{Message, code};
use std::fmt::Display;

/// The advice for a host without a cluster. It may have been a node before it was reinstalled.
pub const HOW_TO_GET_A_CLUSTER: &str = "to join one, also after a reinstallation, run \
    'rhapsody cluster join-token create NODE' on a member and 'rhapsody cluster join' here; to create one, run \
    'rhapsody cluster init' or 'rhapsody cluster setup'";

/// The advice for a member that meets a reinstalled node.
pub(super) const HOW_TO_TAKE_BACK: &str = "take a reinstalled node back with 'rhapsody cluster join-token create NODE' here and 'rhapsody cluster join' there";

/// The member does not tell a stranger which of these it is.
pub fn join_token_not_accepted() -> Message {
    join_token_invalid(
        "the join token is used, expired, revoked or altered; create another one with \
         'rhapsody cluster join-token create'",
    )
}

pub fn join_token_invalid(reason: impl Display) -> Message {
    reason_only(code::JOIN_TOKEN_INVALID, reason)
}

pub fn join_token_not_found(node: &str) -> Message {
    let text = format!("this node has no join token for '{node}'; only the node that created one knows it");
    Message::new(code::TOKEN_NOT_FOUND, text).with("node", node)
}

pub fn join_refused(reason: impl Display) -> Message {
    reason_only(code::JOIN_REFUSED, reason)
}

pub fn join_failed(reason: impl Display) -> Message {
    reason_only(code::JOIN_FAILED, reason)
}

pub fn join_addresses_chosen(node: &str, addresses: &[String]) -> Message {
    let links = addresses.iter().enumerate().map(|(link, address)| format!("{address} on link {link}"));
    Message::new(code::JOIN_ADDRESSES_CHOSEN, format!("{node} uses {}.", Vec::from_iter(links).join(", ")))
        .with("node", node)
        .with("address_list", addresses)
}

pub fn join_succeeded(node: &str, cluster: &str) -> Message {
    Message::new(code::JOIN_SUCCEEDED, format!("{node} is a member of the cluster '{cluster}'."))
        .with("node", node)
        .with("cluster", cluster)
}

pub fn nodes_lack_fence_device(nodes: &[&str]) -> Message {
    let text = format!(
        "No device can fence {}; the resources of such a node are not recovered until you configure one",
        quoted(nodes)
    );
    Message::new(code::NODES_CANNOT_BE_FENCED, text).with("node_list", nodes)
}

/// `addresses` are those that corosync.conf has for the node.
pub fn node_lacks_its_addresses(node: &str, addresses: &[String]) -> Message {
    let text = format!(
        "{node} does not have the address {}, at which the other nodes expect it; give it that address, or see \
         'Change a node's address' in the manual's Operations",
        addresses.join(", ")
    );
    Message::new(code::NODE_ADDRESSES_ELSEWHERE, text).with("address_list", addresses)
}

//! Messages about quorum: changes that would lose it, and commands that run without it.

use crate::Message;
use crate::code;

pub fn corosync_quorum_will_be_lost(stopping: &[String]) -> Message {
    let text = format!("Stopping the node(s) {} will cause a loss of the quorum", stopping.join(", "));
    Message::new(code::COROSYNC_QUORUM_WILL_BE_LOST, text).with("node_list", stopping)
}

pub fn corosync_quorum_will_be_lost_by_adding(new: &[String]) -> Message {
    let text = format!(
        "Adding {} would lose quorum until more nodes run; start the stopped nodes first, or add one node \
         at a time",
        new.join(", ")
    );
    Message::new(code::COROSYNC_QUORUM_WILL_BE_LOST, text).with("node_list", new)
}

pub fn corosync_quorum_loss_unable_to_check() -> Message {
    let text = "Cannot tell whether the remaining nodes would keep quorum";
    Message::new(code::COROSYNC_QUORUM_LOSS_UNABLE_TO_CHECK, text)
}

pub fn invalid_option_value_expected_votes(votes: u32) -> Message {
    Message::new(code::INVALID_OPTION_VALUE, "expected votes must be a positive integer")
        .with("option_name", "expected votes")
        .with("option_value", votes.to_string())
        .with("allowed_values", "a positive integer")
}

/// `wait_for_all` was turned off in a two-node cluster.
pub fn pair_without_waiting() -> Message {
    let text = "with wait_for_all=0 a node of a two-node cluster has quorum as soon as it starts: if it \
                cannot reach its peer, it fences it, and changes made there may be lost";
    Message::new(code::PAIR_WITHOUT_WAITING, text)
}

// Commands without quorum.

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

pub fn changed_beside_unfenced_node() -> Message {
    let text = "the other node is lost and not fenced: the change was made here only. It may be lost if that \
                node is still running and changes the configuration too; check it when both nodes are back";
    Message::new(code::CHANGED_BESIDE_UNFENCED_NODE, text)
}

/// A change was accepted by a cluster that has not had quorum yet.
pub fn changed_before_quorum() -> Message {
    let text = "the cluster has no quorum yet, so the change is only on the disk of each node that is \
                online. It reaches the others when they join, unless they were configured too";
    Message::new(code::CHANGED_WITHOUT_QUORUM, text)
}

pub fn stop_loses_records() -> Message {
    let text = "the configuration is not stored, so this stop can lose attributes that agents have written; \
                'rhapsody log' names them. Before the next start, check which node has a database's newest data";
    Message::new(code::CONFIGURATION_NOT_STORED, text)
}

pub fn read_without_quorum() -> Message {
    Message::new(
        code::READ_WITHOUT_QUORUM,
        "this node has no quorum, so its configuration may be out of date",
    )
}

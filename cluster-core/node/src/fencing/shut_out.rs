//! A device that cuts off storage leaves the machine running, and believing that it is let in.
//!
//! Those who shut it out may all restart before it is heard again, so their disks say in which view they did; and the
//! node knows in which view it was let in. One of a pair asks the device before it shuts out the other.

use super::UNFENCED;
use super::devices::Device;
use crate::wire::FlushState;
use crate::{Bug, Node, NodeId};
use std::collections::BTreeMap;

/// The attribute with the number of the view in which a node was let in.
pub(super) const UNFENCED_IN: &str = "#unfenced-in-view";

impl Node {
    /// The present life of this node was fenced, or one that nobody here knows.
    pub(crate) fn note_shut_out(&mut self, node: NodeId) {
        let unfences = self.own_devices().iter().any(|d| d.unfences);
        let Some(view) = self.view_id().filter(|_| unfences && !self.has_bug(Bug::ForgetsWhoWasShutOut))
        else {
            return;
        };
        self.replica.disk.beside.shut_out.insert(node, view.counter);
        self.persist_newest();
    }

    /// Whether the device is to be asked how this node is, before it is used against `target`.
    pub(super) fn may_be_shut_out(&self, device: &Device, target: &str) -> bool {
        device.unfences
            && self.rival().is_some_and(|rival| self.id_of(target) == Some(rival))
            && self.local.part.attributes.contains_key(UNFENCED)
            && !self.has_bug(Bug::StrikesWhenShutOut)
    }

    /// The other one of the pair was first.
    pub(super) fn finds_itself_shut_out(&mut self, device: &str) {
        // Or its next life would go on alone, and fence the winner.
        self.quorum.waited = false;
        self.remember_boot();
        self.condemn(format!("{device} has fabric-fenced this node"));
    }
}

/// Of the nodes that would be in a view, this one was fenced since it was let in, and has not booted.
pub(super) fn lives_shut_out(id: NodeId, states: &BTreeMap<NodeId, FlushState>) -> bool {
    let attributes =
        states.get(&id).map(|state| &state.part.attributes).filter(|all| all.contains_key(UNFENCED));
    let let_in = attributes.and_then(|all| all.get(UNFENCED_IN)?.parse::<u64>().ok());
    let shut_out = states.values().filter_map(|state| state.beside.shut_out.get(&id)).max();
    let_in.zip(shut_out).is_some_and(|(let_in, shut_out)| let_in < *shut_out)
}

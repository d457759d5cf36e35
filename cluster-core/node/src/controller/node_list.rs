//! Keeps the CIB's `<nodes>` in step with corosync.conf and the view.

use super::Reads;
use crate::{Cib, NodeId, Peer};
use rhapsody_cib::Element;

impl Reads<'_> {
    /// Without quorum a new member cannot be added to the CIB, but the scheduler must see it to let it shut down.
    pub(super) fn list_members_without_quorum(&self, cib: &mut Cib) {
        if !self.quorate() {
            self.add_to_node_list(cib, |id| self.is_member(id));
        }
    }

    /// Lists all nodes in a new cluster's CIB. The DC adds them only when it has quorum, but clients see them earlier,
    /// and their changes build on that.
    pub(crate) fn list_first_nodes(&self, cib: &mut Cib) {
        if is_without_nodes(cib) {
            self.add_to_node_list(cib, |_| true);
        }
    }

    /// Restores members that a change removes from the node list, because their resources would run twice.
    pub(super) fn keep_members(&self, cib: &mut Cib) {
        if !is_without_nodes(self.cib()) {
            self.add_to_node_list(cib, |id| self.is_member(id));
        }
    }

    /// Lists all nodes of a new cluster. A node that is added later is listed only when it joins, because the scheduler
    /// fences a listed node that was never seen.
    pub(super) fn list_missing_nodes(&self, cib: &mut Cib) {
        let is_new_cluster = is_without_nodes(cib);
        self.add_to_node_list(cib, |id| is_new_cluster || self.is_member(id));
    }

    /// Adds the selected nodes of corosync.conf to the CIB's `<nodes>`, and corrects a changed id or name.
    pub fn add_to_node_list(&self, cib: &mut Cib, is_selected: impl Fn(NodeId) -> bool) {
        let nodes = cib.nodes_mut();
        for peer in self.config.corosync.nodes.iter().filter(|peer| is_selected(peer.id)) {
            self.list_node(cib, nodes, peer);
        }
    }

    fn list_node(&self, cib: &mut Cib, nodes: Element, peer: &Peer) {
        let id = peer.id.to_string();
        let with_id = cib.children_named(nodes, "node").find(|e| cib.attr(*e, "id") == Some(&id));
        let with_name = cib.children_named(nodes, "node").find(|e| cib.attr(*e, "uname") == Some(&peer.name));
        match (with_name, with_id) {
            (Some(_), Some(_)) => {}
            // An id that is derived from the node's address may change.
            (Some(node), None) => {
                let old_id = cib.attr(node, "id").and_then(|id| id.parse().ok());
                if old_id.is_some_and(|old_id| self.config.peer(old_id).is_none()) {
                    cib.set_attr(node, "id", &id);
                }
            }
            // The node was renamed.
            (None, Some(node)) => {
                cib.set_attr(node, "uname", &peer.name);
            }
            (None, None) => {
                let node = cib.append(nodes, "node");
                cib.set_attr(node, "id", &id);
                cib.set_attr(node, "uname", &peer.name);
            }
        }
    }
}

fn is_without_nodes(cib: &Cib) -> bool {
    cib.nodes().is_none_or(|nodes| cib.children_named(nodes, "node").next().is_none())
}

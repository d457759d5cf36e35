//! Marks the nodes that have to be fenced because of the state of resources.

use super::builder::StateBuilder;
use super::{ChoreKind, History, Observed};
use crate::config::{NoQuorum, NodeIdx, NodeKind, ResourceIdx};

impl StateBuilder<'_> {
    /// A node that is offline while a resource is active on it has not left cleanly, regardless of its reported
    /// state.
    pub fn fence_if_offline(&mut self, primitive: ResourceIdx, node: NodeIdx) {
        let (node_config, state) = (&self.config[node], &self.observed[node]);
        if state.online || state.maintenance || !self.observed[primitive].managed {
            return;
        }
        let id = self.config[primitive].id.clone();
        if node_config.kind == NodeKind::Guest {
            self.mark_for_recovery(primitive);
            // A guest is not marked unclean, so it needs no reason.
            self.request_fencing(node, "");
        } else if self.config.settings.fencing && !state.is_unclean() {
            if node_config.connection.is_some_and(|connection| !self.observed[connection].failed) {
                self.observed.nodes[node.index()].unseen = true;
                let caveat = "fencing will be revoked if remote connection can be re-established elsewhere";
                self.request_fencing(node, &format!("{id} is active there ({caveat})"));
            } else {
                self.request_fencing(node, &format!("{id} is thought to be active there"));
            }
        }
    }

    /// Without quorum only the nodes of this partition can be fenced.
    pub fn can_be_fenced(&self, node: NodeIdx) -> bool {
        let has_quorum = self.observed.quorate || self.config.settings.no_quorum == NoQuorum::Ignore;
        self.config.can_fence() && (has_quorum || self.observed[node].online)
    }

    /// Marks the node unclean for this reason. A guest is fenced by recovering its container instead.
    pub fn request_fencing(&mut self, node: NodeIdx, why: &str) {
        let node_config = &self.config[node];
        let is_managed = |primitive: ResourceIdx| self.observed[primitive].managed;
        match (node_config.container, node_config.connection) {
            (Some(container), _) => {
                if is_managed(container) && !self.observed[container].failed {
                    self.mark_for_recovery(container);
                    self.observed.nodes[node.index()].needs_reconnect = true;
                }
            }
            // A deleted guest whose container is gone as well.
            (None, Some(connection)) if self.was_guest(connection) => self.mark_for_recovery(connection),
            (None, Some(connection)) => {
                let needs_reconnect = is_managed(connection);
                let state = &mut self.observed.nodes[node.index()];
                state.needs_reconnect |= needs_reconnect;
                state.mark_unclean(why);
            }
            (None, None) => self.observed.nodes[node.index()].mark_unclean(why),
        }
    }

    /// Whether this is the connection of a deleted guest node.
    fn was_guest(&self, connection: ResourceIdx) -> bool {
        let names_container = |history: &History| self.input.doc.has_attr(history.element, "container");
        self.config[connection].is_removed()
            && self.observed[connection].histories.iter().any(names_container)
    }

    /// Clearing the failure of a connection lets it start again, which must not happen before the fencing.
    pub fn delay_clearing_until_fenced(&mut self) {
        let Observed { chores, nodes, .. } = &mut self.observed;
        for cleanup in chores.iter_mut().filter(|cleanup| cleanup.kind == ChoreKind::ClearFailures) {
            let resource = &self.config[cleanup.unit];
            let is_unclean = resource.connects.is_some_and(|node| nodes[node.index()].is_unclean());
            if is_unclean && resource.reconnect_interval_ms > 0 && self.config.settings.fencing {
                cleanup.kind = ChoreKind::ClearFailuresAfterFencing;
            }
        }
    }
}

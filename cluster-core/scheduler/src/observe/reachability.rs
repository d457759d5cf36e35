//! Derives the state of nodes from that of resources: which remote nodes are connected, and which nodes have to be
//! fenced (Pacemaker Remote, "Configuration Explained").

use super::builder::StateBuilder;
use super::{ChoreKind, History, Observed};
use crate::config::{NoQuorum, NodeIdx, NodeKind, ResourceIdx, Role};

impl StateBuilder<'_> {
    /// A node that is offline while a resource is active on it has not left cleanly, regardless of its reported
    /// state.
    pub fn fence_if_offline(&mut self, primitive: ResourceIdx, node: NodeIdx) {
        let (entry, state) = (&self.config[node], &self.observed[node]);
        if state.online || state.maintenance || !self.observed[primitive].managed {
            return;
        }
        let id = self.config[primitive].id.clone();
        if entry.kind == NodeKind::Guest {
            self.recover(primitive);
            self.fence(node, "");
        } else if self.config.settings.fencing && !state.is_unclean() {
            if entry.connection.is_some_and(|connection| !self.observed[connection].failed) {
                self.observed.nodes[node.index()].unseen = true;
                let until = "fencing will be revoked if remote connection can be re-established elsewhere";
                self.fence(node, &format!("{id} is active there ({until})"));
            } else {
                self.fence(node, &format!("{id} is thought to be active there"));
            }
        }
    }

    /// Without quorum only the nodes of this partition can be fenced.
    pub fn can_be_fenced(&self, node: NodeIdx) -> bool {
        let has_quorum = self.observed.quorate || self.config.settings.no_quorum == NoQuorum::Ignore;
        self.config.can_fence() && (has_quorum || self.observed[node].online)
    }

    /// A guest is fenced by recovering its container.
    pub fn fence(&mut self, node: NodeIdx, why: &str) {
        let entry = &self.config[node];
        let is_managed = |primitive: ResourceIdx| self.observed[primitive].managed;
        match (entry.container, entry.connection) {
            (Some(container), _) => {
                if is_managed(container) && !self.observed[container].failed {
                    self.recover(container);
                    self.observed.nodes[node.index()].needs_reconnect = true;
                }
            }
            // A deleted guest whose container is gone as well.
            (None, Some(connection)) if self.was_guest(connection) => self.recover(connection),
            (None, Some(connection)) => {
                let needs_reconnect = is_managed(connection);
                let state = &mut self.observed.nodes[node.index()];
                state.needs_reconnect |= needs_reconnect;
                state.mark_unclean(why);
            }
            (None, None) => self.observed.nodes[node.index()].mark_unclean(why),
        }
    }

    fn was_guest(&self, connection: ResourceIdx) -> bool {
        let names_container = |history: &History| self.input.doc.has_attr(history.element, "container");
        self.config[connection].is_removed()
            && self.observed[connection].histories.iter().any(names_container)
    }

    /// A removed resource names its container in its history; that may have been found only after it.
    pub fn link_removed(&mut self) {
        let removed: Vec<_> =
            self.config.top.iter().rev().copied().take_while(|&rsc| self.config[rsc].is_removed()).collect();
        for primitive in removed {
            let mut histories = self.observed[primitive].histories.iter();
            let container = histories.find_map(|history| self.input.doc.attr(history.element, "container"));
            self.config.link_removed(primitive, container);
        }
    }

    /// A remote node is online as long as its connection, and its container if it has one, are healthy.
    pub fn derive_remote_state(&mut self, node: NodeIdx) {
        let entry = &self.config[node];
        let Some(connection) = entry.connection.map(|primitive| &self.observed[primitive]) else { return };
        let container = entry.container.map(|primitive| &self.observed[primitive]);
        let host =
            container.filter(|container| container.active.len() == 1).map(|container| container.active[0]);
        let host_is_lost =
            host.is_some_and(|host| !self.observed[host].online && self.observed[host].is_unclean());
        let container_failed = container.is_some_and(|container| container.failed);
        let is_stopped = connection.role != Role::Started
            || container.is_some_and(|container| container.role == Role::Stopped);
        let is_disabled = entry
            .connection
            .is_some_and(|primitive| self.config[primitive].target_role == Some(Role::Stopped));
        let is_leaving = is_disabled || connection.role_limit == Some(Role::Stopped);
        let (connection_failed, is_unmanaged) = (connection.failed, !connection.managed);

        let state = &mut self.observed.nodes[node.index()];
        state.online = !(container_failed || connection_failed || is_stopped || host_is_lost);
        state.shutdown |= is_leaving;
        // Nothing can be done on a node if nothing can be done about its connection.
        state.maintenance |= is_unmanaged && state.element.is_some();
        if container_failed {
            state.needs_reconnect = true;
        } else if !connection_failed && (is_stopped || host_is_lost) {
            state.needs_reconnect = !is_stopped;
        }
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

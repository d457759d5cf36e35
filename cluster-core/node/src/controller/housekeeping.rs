//! Keeps the node list and the informational properties in the CIB, and removes the temporary constraints of
//! interrupted commands.

use super::changes::ChangeRequest;
use super::{Context, Controller, Reads};
use crate::coverage::cover;
use crate::{Cib, NodeId};
use rhapsody_cib::{Element, ids, nvpair, patch};

/// The retry interval, since the change may be refused, for example by full disks.
const RETRY_MS: u64 = 5_000;

impl Reads<'_> {
    /// The temporary bans of `move` commands that ran on a node which is gone. They would otherwise stay forever.
    fn orphaned_bans(&self) -> Vec<Element> {
        let cib = self.cib();
        let absent = || self.config.corosync.nodes.iter().filter(|peer| !self.is_member(peer.id));
        let is_gone = |node_name: &str| absent().any(|peer| ids::sanitized_part(&peer.name) == node_name);
        let constraints = cib.constraints().into_iter().flat_map(|section| cib.children(section));
        constraints.filter(|e| cib.attr(*e, "id").and_then(ids::for_now_by).is_some_and(is_gone)).collect()
    }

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

    /// Adds the selected nodes of corosync.conf to the CIB's `<nodes>`, and corrects a changed id or name.
    pub fn add_to_node_list(&self, cib: &mut Cib, is_selected: impl Fn(NodeId) -> bool) {
        let nodes = cib.nodes_mut();
        for peer in self.config.corosync.nodes.iter().filter(|peer| is_selected(peer.id)) {
            let id = peer.id.to_string();
            let with_id = cib.children_named(nodes, "node").find(|e| cib.attr(*e, "id") == Some(&id));
            let with_name =
                cib.children_named(nodes, "node").find(|e| cib.attr(*e, "uname") == Some(&peer.name));
            if let Some(e) = with_name {
                // An id that is derived from the node's address may change.
                let old = cib.attr(e, "id").and_then(|id| id.parse().ok());
                if with_id.is_none() && old.is_some_and(|old| self.config.peer(old).is_none()) {
                    cib.set_attr(e, "id", &id);
                }
                continue;
            }
            if let Some(e) = with_id {
                // The node was renamed.
                cib.set_attr(e, "uname", &peer.name);
            } else {
                let e = cib.append(nodes, "node");
                cib.set_attr(e, "id", &id);
                cib.set_attr(e, "uname", &peer.name);
            }
        }
    }

    /// Adds missing nodes and properties. An added node is listed only when it joins, because the scheduler fences a
    /// listed node that was never seen.
    pub fn add_missing_settings(&self, cib: &mut Cib) {
        let is_new = is_without_nodes(cib);
        self.add_to_node_list(cib, |id| is_new || self.is_member(id));
        let config = cib.crm_config_mut();
        let existing = cib
            .children_named(config, "cluster_property_set")
            .find(|e| cib.attr(*e, "id") == Some("cib-bootstrap-options"));
        let set = existing.unwrap_or_else(|| {
            let e = cib.append(config, "cluster_property_set");
            cib.set_attr(e, "id", "cib-bootstrap-options");
            e
        });
        let member_count = self.view().map_or(0, |view| view.members.len());
        let are_all_present = member_count == self.config.corosync.nodes.len();
        let watchdog = if self.has_watchdog() { "true" } else { "false" };
        let name = self.config.cluster_name.as_str();
        for (key, value) in [
            ("have-watchdog", watchdog),
            ("dc-version", self.config.version.as_str()),
            ("cluster-infrastructure", "corosync"),
            // The name is also updated after `cluster rename`.
            ("cluster-name", name),
        ] {
            let current = nvpair::get(cib, set, key).map(str::to_owned);
            // A partial cluster changes as little as possible, since its version would win over that of the others.
            let may_change = are_all_present || current.is_none();
            if current.as_deref() != Some(value) && !value.is_empty() && may_change {
                nvpair::set(cib, set, key, value);
            }
        }
        self.keep_have_watchdog(cib);
    }
}

fn is_without_nodes(cib: &Cib) -> bool {
    cib.nodes().is_none_or(|nodes| cib.children_named(nodes, "node").next().is_none())
}

impl Controller {
    /// In a quorate view, submits the missing nodes and properties as an ordinary change, and retries until the CIB has
    /// them.
    pub(super) fn housekeeping(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let due = self.term.housekeeping_at.is_some_and(|at| now >= at) && self.changes.is_idle();
        if !cx.quorate() || !due {
            return;
        }
        let mut current = cx.cib().clone();
        // Comparing all resources would delay a new view.
        for section in [current.resources(), current.constraints()].into_iter().flatten() {
            current.clear(section);
        }
        let mut next = current.clone();
        // An orphaned ban is put only into the old side of the diff, so that the patch deletes it.
        for constraint in cx.orphaned_bans() {
            cover!(OrphanedBanRemoved);
            let section = current.constraints_mut();
            current.copy_from(section, usize::MAX, cx.cib(), constraint);
        }
        cx.add_missing_settings(&mut next);
        let patch = patch::diff(&current, &next);
        self.term.housekeeping_at = patch.as_ref().map(|_| now + RETRY_MS);
        let Some(patch) = patch else { return };
        self.worked_in_step = true;
        self.queue_change(
            cx,
            ChangeRequest {
                origin: None,
                patch,
                base: None,
                force: false,
                user: Some("hacluster".to_owned()),
                prepared: None,
            },
        );
    }
}

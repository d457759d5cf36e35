//! What tools expect to find in every CIB: the nodes, and who runs the cluster. And what nobody is to find there:
//! the constraints of commands that were cut short.

use super::Dc;
use super::changes::Wanted;
use crate::{Bug, Cib, Node, NodeId};
use rhapsody_cib::{Element, ids, nvpair, patch};

/// A change may be refused, as by full disks.
const LOOK_AGAIN_MS: u64 = 5_000;

impl Node {
    /// In a quorate view: adds what is missing, as an ordinary change, until it is there.
    pub(crate) fn keep_house(&mut self) {
        let now = self.now.mono_ms;
        let due = |dc: &Dc| dc.house_at.is_some_and(|at| now >= at) && dc.changes.is_idle();
        if !self.quorate() || !self.dc.as_ref().is_some_and(due) {
            return;
        }
        let mut held = self.replica.held.cib.clone();
        // To compare all resources takes longer than a new view may.
        for section in [held.resources(), held.constraints()].into_iter().flatten() {
            held.clear(section);
        }
        let mut next = held.clone();
        for constraint in self.left_by_commands() {
            let section = held.constraints_mut();
            held.copy_from(section, usize::MAX, &self.replica.held.cib, constraint);
        }
        self.complete(&mut next);
        let patch = patch::diff(&held, &next);
        if let Some(dc) = &mut self.dc {
            dc.house_at = patch.as_ref().map(|_| now + LOOK_AGAIN_MS);
        }
        let Some(patch) = patch else { return };
        self.worked_in_step = true;
        self.want_change(Wanted {
            origin: None,
            patch,
            base: None,
            force: false,
            user: Some("hacluster".to_owned()),
            made: None,
        });
    }

    /// A move takes its ban back when it ends. If its node has gone, the ban would keep the resource from a node
    /// for good, and that may be the last one.
    fn left_by_commands(&self) -> Vec<Element> {
        let cib = &self.replica.held.cib;
        let gone = || self.config.corosync.nodes.iter().filter(|peer| !self.is_member(peer.id));
        let is_gone = |by: &str| gone().any(|peer| ids::sanitized_part(&peer.name) == by);
        let all = cib.constraints().filter(|_| !self.has_bug(Bug::KeepsBansOfTheGone));
        let all = all.into_iter().flat_map(|section| cib.children(section));
        all.filter(|e| cib.attr(*e, "id").and_then(ids::for_now_by).is_some_and(is_gone)).collect()
    }

    /// Without quorum nobody can write a new member into the configuration. The scheduler has to see it,
    /// or it would never let it go.
    pub(crate) fn show_members(&self, cib: &mut Cib) {
        if !self.quorate() {
            self.list(cib, |id| self.is_member(id));
        }
    }

    /// Nobody would know what a member runs if a change took it off the list: it would run twice.
    pub(crate) fn keep_members(&self, cib: &mut Cib) {
        if !is_without_nodes(&self.replica.held.cib) {
            self.list(cib, |id| self.is_member(id));
        }
    }

    fn list(&self, cib: &mut Cib, wanted: impl Fn(NodeId) -> bool) {
        let nodes = cib.nodes_mut();
        for peer in self.config.corosync.nodes.iter().filter(|peer| wanted(peer.id)) {
            let id = peer.id.to_string();
            let of_id = cib.children_named(nodes, "node").find(|e| cib.attr(*e, "id") == Some(&id));
            let named = cib.children_named(nodes, "node").find(|e| cib.attr(*e, "uname") == Some(&peer.name));
            if let Some(e) = named {
                // Its number comes from its address where no file gives it one, and that may change.
                let old = cib.attr(e, "id").and_then(|id| id.parse().ok());
                if of_id.is_none() && old.is_some_and(|old| self.config.peer(old).is_none()) {
                    cib.set_attr(e, "id", &id);
                }
                continue;
            }
            if let Some(e) = of_id {
                // It has another name since the last start.
                cib.set_attr(e, "uname", &peer.name);
            } else {
                let e = cib.append(nodes, "node");
                cib.set_attr(e, "id", &id);
                cib.set_attr(e, "uname", &peer.name);
            }
        }
    }

    /// A node that was added later is listed when it comes: of one that the CIB lists and nobody has seen
    /// the scheduler thinks that it may run something, and has it fenced.
    fn complete(&self, cib: &mut Cib) {
        let is_new = is_without_nodes(cib);
        self.list(cib, |id| is_new || self.is_member(id));
        let config = cib.crm_config_mut();
        let found = cib
            .children_named(config, "cluster_property_set")
            .find(|e| cib.attr(*e, "id") == Some("cib-bootstrap-options"));
        let set = found.unwrap_or_else(|| {
            let e = cib.append(config, "cluster_property_set");
            cib.set_attr(e, "id", "cib-bootstrap-options");
            e
        });
        let here = self.view().map_or(0, |view| view.members.len());
        let all = here == self.config.corosync.nodes.len();
        let watchdog = if self.config.have_watchdog { "true" } else { "false" };
        let name = self.config.cluster_name.as_str();
        for (key, value) in [
            ("have-watchdog", watchdog),
            ("dc-version", self.config.version.as_str()),
            ("cluster-infrastructure", "corosync"),
            // Also after 'cluster rename'.
            ("cluster-name", name),
        ] {
            let there = nvpair::get(cib, set, key).map(str::to_owned);
            // Alone a node changes no more than it must: what the others have would lose against it.
            let may = all || there.is_none();
            if there.as_deref() != Some(value) && !value.is_empty() && may {
                nvpair::set(cib, set, key, value);
            }
        }
    }
}

fn is_without_nodes(cib: &Cib) -> bool {
    cib.nodes().is_none_or(|nodes| cib.children_named(nodes, "node").next().is_none())
}

//! Nodes that a new corosync.conf leaves out: who may not go yet, and what is kept of those who went.

use crate::config::CorosyncConf;
use crate::replica::status::{OpRecord, Part};
use crate::{Bug, Cib, Incarnation, Node, NodeId};

/// A node that a corosync.conf does not list and that cannot go yet.
pub(super) struct Stays {
    pub name: String,
    /// Otherwise it is lost, and what it had may run still.
    pub runs: bool,
}

impl Stays {
    pub fn why(&self) -> String {
        let name = &self.name;
        if self.runs {
            format!("{name} is not in the new corosync.conf, but runs; stop it there first")
        } else {
            format!(
                "{name} is not in the new corosync.conf, but was lost with resources and is not fenced; if it is \
                 down for certain, say so with 'rhapsody stonith confirm {name}'"
            )
        }
    }
}

impl Node {
    /// Without it nobody would fence a lost node, and what it runs would start elsewhere.
    pub(super) fn who_stays(&self, corosync: &CorosyncConf) -> Option<Stays> {
        let view = self.view()?;
        let leaves = |id: &NodeId| corosync.nodes.iter().all(|peer| peer.id != *id);
        let stays = |id: &NodeId, runs| Stays { name: self.name(*id), runs };
        if let Some(id) = view.members.keys().find(|id| leaves(id)) {
            return Some(stays(id, true));
        }
        self.unfenced(leaves).map(|id| stays(&id, false))
    }

    /// One of `these` that is not here, may run something, and has to be fenced.
    fn unfenced(&self, these: impl Fn(&NodeId) -> bool) -> Option<NodeId> {
        let (cib, parts) = (&self.replica.held.cib, &self.replica.status.parts);
        let fences_unseen = self.options().flag("startup-fencing") && !self.has_bug(Bug::DropsTheUnseen);
        let unseen = Part { expected: true, ..Part::default() };
        let is_lost = |id: &NodeId| match parts.get(id) {
            Some(part) => !part.member && self.is_lost(part),
            // Since all who are here have booted.
            None => fences_unseen && self.is_lost(&unseen),
        };
        let mut all = parts.keys().copied().chain(listed(cib));
        all.find(|id| these(id) && is_lost(id)).filter(|_| self.options().fencing_enabled())
    }

    /// Why this is not to be the next configuration. Nobody would fence a node that it does not list.
    pub(crate) fn drops_the_lost(&self, next: &Cib) -> Option<String> {
        let is_dropped = |id: &NodeId| lists(&self.replica.held.cib, *id) && !lists(next, *id);
        // Who was taken out of corosync.conf with it, was by force.
        let mut left = self.replica.status.parts.iter().filter(|(id, part)| {
            !(part.member || part.expected || part.fenced)
                && self.config.peer(**id).is_some()
                && is_dropped(id)
        });
        let runs_on = left.find_map(|(id, part)| {
            let (resource, _) = part.resources.iter().find(|(_, history)| history.shows_active())?;
            Some((self.name(*id), resource))
        });
        if let Some((name, resource)) = runs_on {
            return Some(format!(
                "{resource} was left running on {name}, and the other nodes would run it once more; start the cluster \
                 there, or stop it manually and confirm that with 'rhapsody stonith confirm {name}'"
            ));
        }
        let name = self.name(self.unfenced(is_dropped)?);
        Some(format!(
            "{name} was lost with resources and is not fenced, so it stays among the nodes; if it is down for certain, \
             say so with 'rhapsody stonith confirm {name}'"
        ))
    }

    /// Whoever went is known to be down for as long as the CIB lists it: of a node that it lists and of
    /// which nothing is known the scheduler thinks that it may run something, and has it fenced.
    pub(super) fn is_known(&self, id: NodeId) -> bool {
        if self.has_bug(Bug::ForgetsWhoLeft) {
            return self.config.peer(id).is_some();
        }
        self.config.peer(id).is_some() || lists(&self.replica.held.cib, id)
    }

    /// A node that has started since a corosync.conf has left another out knows that one's name from the CIB alone.
    pub(super) fn name_the_unlisted(&mut self) {
        let cib = &self.replica.held.cib;
        let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
        let named = nodes.filter_map(|e| Some((cib.attr(e, "id")?.parse().ok()?, cib.attr(e, "uname")?)));
        for (id, name) in named.filter(|(id, _)| self.replica.status.parts.contains_key(id)) {
            self.names.entry(id).or_insert_with(|| name.to_owned());
        }
    }

    /// Numbers that this machine had by an earlier corosync.conf, with its last life under each. A fencing goes by the
    /// name, and ends those lives too.
    pub(crate) fn former_numbers(&self, id: NodeId) -> Vec<(NodeId, Incarnation)> {
        let is_former = |other: NodeId| {
            other != id && self.config.peer(other).is_none() && self.name(other) == self.name(id)
        };
        let parts = self.replica.status.parts.iter();
        parts
            .filter(|(other, _)| is_former(**other))
            .map(|(other, part)| (*other, part.incarnation))
            .collect()
    }

    pub(crate) fn forget_who_left(&mut self) {
        let mut parts = std::mem::take(&mut self.replica.status.parts);
        parts.retain(|id, _| self.is_known(*id));
        for (_, part) in parts.iter_mut().filter(|(id, _)| self.config.peer(**id).is_none()) {
            // With nothing that may run there it is as good as stopped, and nobody has to fence it.
            part.expected &= self.is_lost(part);
        }
        self.replica.status.parts = parts;
    }

    /// Also where nobody knows what it has: a refresh has erased that, or it was not asked yet.
    fn is_lost(&self, part: &Part) -> bool {
        let cib = &self.replica.held.cib;
        let is_known =
            |id: &str| part.resources.get(id).is_some_and(|h| !h.ops.values().any(OpRecord::is_pending));
        let all = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
        let mut ids = all.filter(|e| cib.name(*e) == "primitive").filter_map(|e| cib.attr(e, "id"));
        let left = part.fenced || !(part.expected || part.away);
        !left && (part.resources.values().any(|history| history.shows_active()) || !ids.all(is_known))
    }
}

pub(crate) fn lists(cib: &Cib, id: NodeId) -> bool {
    listed(cib).any(|listed| listed == id)
}

fn listed(cib: &Cib) -> impl Iterator<Item = NodeId> {
    let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
    nodes.filter_map(|e| cib.attr(e, "id")?.parse().ok())
}

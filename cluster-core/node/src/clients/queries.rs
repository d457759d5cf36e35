//! Requests that are answered from the local state.

use super::Reads;
use rhapsody_protocol::{AttributeValue, Member, Quorum, QuorumMember, Response};

impl Reads<'_> {
    /// Whether an attribute of `node` (`None`: this node) is set without the DC. An agent that sets one during a stop
    /// need not wait for a view; the next view receives it.
    pub fn sets_locally(&self, node: Option<&str>) -> bool {
        self.view().is_none() && node.is_none_or(|name| self.id_of(name) == Some(self.me()))
    }

    pub fn members(&self) -> Response {
        let view = self.view();
        let members = self
            .config
            .corosync
            .nodes
            .iter()
            .map(|p| Member {
                id: p.id,
                name: p.name.clone(),
                addresses: Vec::new(),
                online: view.is_some_and(|v| v.members.contains_key(&p.id)),
                incarnation: view.and_then(|v| v.members.get(&p.id).copied()).unwrap_or(0),
                cannot_persist: view.is_some_and(|v| v.cannot_persist.contains(&p.id))
                    || (p.id == self.me() && self.replica.disk_is_failing()),
                links: Vec::new(),
                link_numbers: Vec::new(),
            })
            .collect();
        Response::Members {
            view: view.map_or(0, |v| v.id.counter),
            dc: view.map(|v| self.name(v.dc)),
            local: self.name(self.me()),
            members,
        }
    }

    pub fn quorum_figures(&self) -> Response {
        let alone = std::collections::BTreeSet::from([self.me()]);
        let mut ids = self.view().map_or(alone, |v| v.ids());
        // A node that has shut down does not count, even before the next view.
        let members = ids.len();
        ids.retain(|id| !self.membership.has_left(self, *id));
        let q = match self.view().filter(|_| ids.len() == members) {
            Some(view) => view.quorum.clone(),
            None => crate::quorum::judge(&self.config, self.quorum_memory(), &ids),
        };
        let quorate = self.quorate();
        Response::Quorum(Quorum {
            quorate,
            expected_votes: q.expected,
            highest_expected: q.highest_expected,
            total_votes: q.total + if self.view().is_some() { self.device_votes() } else { 0 },
            quorum: q.quorum,
            flags: q.flags.into_iter().filter(|f| quorate || f != "Quorate").collect(),
            view: self.view().map_or(0, |v| v.id.counter),
            members: ids
                .iter()
                .filter_map(|id| self.config.peer(*id))
                .map(|p| QuorumMember {
                    id: p.id,
                    name: p.name.clone(),
                    votes: p.votes,
                    local: p.id == self.me(),
                })
                .collect(),
        })
    }

    pub fn attribute_values(&self, name: &str, node: Option<&str>) -> Response {
        let values = self
            .status()
            .nodes
            .iter()
            .map(|(id, state)| (self.name(*id), state))
            .filter(|(n, _)| node.is_none_or(|want| want == n))
            .filter_map(|(n, state)| {
                let value = state.latest(name)?.to_owned();
                Some(AttributeValue { node: n, name: name.to_owned(), value: Some(value) })
            })
            .collect();
        Response::Attributes { values }
    }
}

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
            .map(|peer| Member {
                id: peer.id,
                name: peer.name.clone(),
                addresses: Vec::new(),
                online: view.is_some_and(|v| v.members.contains_key(&peer.id)),
                incarnation: view.and_then(|v| v.members.get(&peer.id).copied()).unwrap_or(0),
                cannot_persist: view.is_some_and(|v| v.cannot_persist.contains(&peer.id))
                    || (peer.id == self.me() && self.replica.disk_is_failing()),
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

    /// The data for `quorum status`.
    pub fn quorum_figures(&self) -> Response {
        let alone = std::collections::BTreeSet::from([self.me()]);
        let mut ids = self.view().map_or(alone, |v| v.ids());
        // A node that has shut down does not count, even before the next view.
        let member_count = ids.len();
        ids.retain(|id| !self.membership.has_left(self, *id));
        let verdict = match self.view().filter(|_| ids.len() == member_count) {
            Some(view) => view.quorum.clone(),
            None => crate::quorum::judge(&self.config, self.quorum_memory(), &ids),
        };
        let quorate = self.quorate();
        Response::Quorum(Quorum {
            quorate,
            expected_votes: verdict.expected,
            highest_expected: verdict.highest_expected,
            total_votes: verdict.total + if self.view().is_some() { self.device_votes() } else { 0 },
            quorum: verdict.quorum,
            flags: verdict.flags.into_iter().filter(|flag| quorate || flag != "Quorate").collect(),
            view: self.view().map_or(0, |v| v.id.counter),
            members: ids
                .iter()
                .filter_map(|id| self.config.peer(*id))
                .map(|peer| QuorumMember {
                    id: peer.id,
                    name: peer.name.clone(),
                    votes: peer.votes,
                    local: peer.id == self.me(),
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
            .filter(|(node_name, _)| node.is_none_or(|wanted_name| wanted_name == node_name))
            .filter_map(|(node_name, state)| {
                let value = state.latest(name)?.to_owned();
                Some(AttributeValue { node: node_name, name: name.to_owned(), value: Some(value) })
            })
            .collect();
        Response::Attributes { values }
    }
}

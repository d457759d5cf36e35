//! Clients: what they ask, who answers, and for how long it is tried.
//!
//! Reads are answered by this node from its own replica; everything else goes to the coordinator.

mod forwarding;

pub(crate) use forwarding::{Clients, Origin};

use crate::replica::entry::Entry;
use crate::wire::Message;
use crate::{Exit, Node, NodeId, Output};
use rhapsody_protocol::{AttributeValue, CoreError, Member, Quorum, QuorumMember, Request, Response};
use serde_json::json;

impl Node {
    pub(crate) fn take_request(&mut self, id: u64, request: Request) {
        let response = match request {
            Request::Snapshot => Response::Snapshot { cib: self.cib().to_xml() },
            Request::Version => {
                let (admin_epoch, epoch, num_updates, event) = self.cib_key();
                Response::Version { admin_epoch, epoch, num_updates, event }
            }
            Request::Members => self.members(),
            Request::FenceHistory => Response::FenceHistory { events: self.replica.status.fencings.list() },
            Request::Quorum => self.quorum_figures(),
            Request::GetAttribute { name, node } => self.attribute_values(&name, node.as_deref()),
            Request::Statistics => Response::Statistics {
                values: json!({"node": self.counters, "channels": self.channel_counters()}),
            },
            Request::Stop => {
                self.begin_leaving();
                Response::Done
            }
            Request::Detach => {
                self.begin_detaching(id);
                return;
            }
            Request::Events { .. }
            | Request::Reload
            | Request::Note { .. }
            | Request::LogRefusedCall { .. } => Response::Error(CoreError::Unsupported),
            Request::SetAttribute { node, name, value, dampen_ms } if self.is_alone_with(node.as_deref()) => {
                for (name, value) in self.local.part.changes(&name, value.as_deref(), dampen_ms.unwrap_or(0))
                {
                    self.set_local_attribute(&name, value.as_deref());
                }
                Response::Done
            }
            other => {
                self.forward(id, other);
                return;
            }
        };
        self.put(Output::Reply { id, response });
    }

    /// Whether an attribute of `node` (without: of this one) is nobody else's business now: an agent that
    /// sets one while it stops its resource does not have to wait for a view. The next one gets it.
    fn is_alone_with(&self, node: Option<&str>) -> bool {
        self.view().is_none() && node.is_none_or(|name| self.id_of(name) == Some(self.me()))
    }

    fn members(&self) -> Response {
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
                    || (p.id == self.me() && self.replica.disk.broken),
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

    fn quorum_figures(&self) -> Response {
        let alone = std::collections::BTreeSet::from([self.me()]);
        let mut ids = self.view().map_or(alone, |v| v.ids());
        // Who has left in order is gone, also before there is a view without him.
        let members = ids.len();
        ids.retain(|id| !self.has_left(*id));
        let q = match self.view().filter(|_| ids.len() == members) {
            Some(view) => view.quorum.clone(),
            None => crate::quorum::judge(&self.config, &self.quorum, &ids),
        };
        let quorate = self.quorate();
        Response::Quorum(Quorum {
            quorate,
            expected_votes: q.expected,
            highest_expected: q.highest_expected,
            total_votes: q.total,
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

    fn attribute_values(&self, name: &str, node: Option<&str>) -> Response {
        let values = self
            .replica
            .status
            .parts
            .iter()
            .map(|(id, part)| (self.name(*id), part))
            .filter(|(n, _)| node.is_none_or(|want| want == n))
            .filter_map(|(n, part)| {
                let value = part.latest(name)?.to_owned();
                Some(AttributeValue { node: n, name: name.to_owned(), value: Some(value) })
            })
            .collect();
        Response::Attributes { values }
    }

    // ---- leaving

    fn begin_leaving(&mut self) {
        if self.local.leaving {
            // Who waits for it asks again, in case that this process is another one by now.
            return;
        }
        self.local.leaving = true;
        self.keep_race_unit();
        let value = self.wall_s().to_string();
        self.event("shutdown", "this node was asked to leave", json!({"node": self.name(self.me())}));
        self.set_local_attribute("shutdown", Some(&value));
        let node = self.me();
        self.submit(Entry::Attribute { node, name: "shutdown".to_owned(), value: Some(value) });
    }

    /// Everything was stopped here: say good-bye and go.
    pub(crate) fn dismissed(&mut self) {
        if !self.local.leaving && !self.local.part.attributes.contains_key("shutdown") {
            // In a new view it is expected again.
            return self.break_view("this node was allowed to leave, but stays".to_owned());
        }
        let peers: Vec<NodeId> =
            self.config.corosync.nodes.iter().map(|p| p.id).filter(|id| *id != self.me()).collect();
        for peer in peers {
            self.send(peer, &Message::Leave);
        }
        self.exit(Exit::Left);
    }
}

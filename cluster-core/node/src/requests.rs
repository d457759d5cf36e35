//! Clients: what they ask, who answers, and for how long it is tried.
//!
//! Reads are answered by this node from its own replica; everything else goes to the coordinator.

use crate::cleanup::Cleanup;
use crate::dc::changes;
use crate::fencing::acts::Wanted;
use crate::fencing::wire::Word;
use crate::membership::view::ViewId;
use crate::replica::entry::Entry;
use crate::replica::status::Part;
use crate::wire::{Message, Submission};
use crate::{Exit, Incarnation, Node, NodeId, Output};
use rhapsody_api::core::{
    AttributeValue, CoreError, FenceAction, Member, Quorum, QuorumMember, Request, Response,
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;

/// Who waits for an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub node: NodeId,
    pub request: u64,
}

/// How long a request may wait for a coordinator and its answer.
const PATIENCE_MS: u64 = 30_000;
/// Who saw a coordinator being fenced tells it in the next view.
const FENCING_TOLD_MS: u64 = 20_000;
const PENDING_MAX: usize = 10_000;

#[derive(Default)]
pub(crate) struct Clients {
    pending: BTreeMap<u64, Pending>,
    pub next_schedule: u64,
}

struct Pending {
    request: Request,
    deadline: u64,
    /// The coordinator that has it, in which life.
    sent_to: Option<(NodeId, Incarnation)>,
    sent_in: ViewId,
}

impl Clients {
    pub fn deadline(&self) -> Option<u64> {
        self.pending.values().map(|p| p.deadline).min()
    }

    pub fn forget(&mut self, id: u64) {
        self.pending.remove(&id);
    }
}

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
            Request::Events { .. } | Request::Reload | Request::Note { .. } => {
                Response::Error(CoreError::Unsupported)
            }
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

    fn forward(&mut self, id: u64, request: Request) {
        if self.clients.pending.len() >= PENDING_MAX {
            let text = "too many requests are waiting; try again".to_owned();
            self.put(Output::Reply { id, response: Response::Error(CoreError::NotReady { text }) });
            return;
        }
        let longer = match &request {
            Request::Wait { timeout_ms } => *timeout_ms,
            Request::Fence { .. } => 600_000,
            _ => 0,
        };
        let deadline = self.now.mono_ms + PATIENCE_MS + longer;
        self.clients
            .pending
            .insert(id, Pending { request, deadline, sent_to: None, sent_in: ViewId::default() });
        self.hand_over(id);
    }

    /// Gives a request to the coordinator, if there is one.
    fn hand_over(&mut self, id: u64) {
        let Some((view, dc, life)) = self.view().map(|v| (v.id, v.dc, v.members.get(&v.dc).copied())) else {
            return;
        };
        let me = self.me();
        let Some(pending) = self.clients.pending.get_mut(&id) else { return };
        pending.sent_to = Some((dc, life.unwrap_or_default()));
        pending.sent_in = view;
        let request = pending.request.clone();
        if dc == me {
            self.dc_request(Origin { node: me, request: id }, request);
        } else {
            let json = request.to_json();
            self.send(dc, &Message::Submit { view, submission: Submission::Request { request: id, json } });
        }
    }

    /// It has crossed the proposal of the next view, and is for the coordinator of that one.
    pub(crate) fn take_back_request(&mut self, view: ViewId, id: u64) {
        let Some(pending) = self.clients.pending.get_mut(&id).filter(|p| p.sent_in == view) else { return };
        pending.sent_to = None;
        if self.view_id() != Some(view) {
            self.hand_over(id);
        }
    }

    /// What was given to a coordinator that is gone has an unknown end, unless doing it twice is
    /// the same as doing it once.
    pub(crate) fn clients_view_began(&mut self) {
        let Some(view) = self.view() else { return };
        let dc = (view.dc, view.members.get(&view.dc).copied().unwrap_or_default());
        let until = self.now.mono_ms + FENCING_TOLD_MS;
        let lost: Vec<u64> =
            self.clients.pending.iter().filter(|(_, p)| p.sent_to != Some(dc)).map(|(id, _)| *id).collect();
        let mut ids = Vec::new();
        for id in lost {
            let told = self.clients.pending.get(&id).is_some_and(|pending| self.awaits_fencing(pending));
            let Some(pending) = self.clients.pending.get_mut(&id) else { continue };
            if told {
                pending.deadline = pending.deadline.min(until);
                continue;
            }
            let repeatable = match &pending.request {
                Request::Apply { patch, .. } => patch.is_empty(),
                Request::Fence { .. } | Request::ConfirmFenced { .. } => false,
                _ => true,
            };
            ids.push((id, pending.sent_to.is_some(), repeatable));
        }
        for (id, was_sent, repeatable) in ids {
            if was_sent && !repeatable {
                self.clients.pending.remove(&id);
                let text =
                    "the coordinator was lost while it worked on this; look whether it is done".to_owned();
                self.put(Output::Reply { id, response: Response::Error(CoreError::Uncertain { text }) });
            } else {
                self.hand_over(id);
            }
        }
    }

    /// Whether the coordinator that has it is gone because it was to go: then what became of its fencing is
    /// the answer.
    fn awaits_fencing(&self, pending: &Pending) -> bool {
        let Request::Fence { node, action: FenceAction::Reboot | FenceAction::Off } = &pending.request else {
            return false;
        };
        pending.sent_to.is_some_and(|(dc, _)| self.id_of(node) == Some(dc))
    }

    /// A fencing has ended, in a view without the one who was asked for it.
    pub(crate) fn clients_hear_of_fencing(&mut self, node: NodeId, failure: Option<&str>) {
        let dc = self.view().and_then(|view| Some((view.dc, *view.members.get(&view.dc)?)));
        let pending = self.clients.pending.iter();
        let told = pending.filter(|(_, p)| {
            p.sent_to != dc && p.sent_to.is_some_and(|(to, _)| to == node) && self.awaits_fencing(p)
        });
        for id in told.map(|(id, _)| *id).collect::<Vec<u64>>() {
            self.clients.pending.remove(&id);
            let response = match failure {
                None => Response::Done,
                Some(text) => Response::Error(CoreError::FenceFailed { text: text.to_owned() }),
            };
            self.put(Output::Reply { id, response });
        }
    }

    pub(crate) fn tick_clients(&mut self) {
        let now = self.now.mono_ms;
        let late: Vec<u64> =
            self.clients.pending.iter().filter(|(_, p)| now >= p.deadline).map(|(id, _)| *id).collect();
        for id in late {
            let Some(pending) = self.clients.pending.remove(&id) else { continue };
            let error = match pending.sent_to {
                Some(_) => CoreError::Timeout,
                None => CoreError::NotReady { text: "no view is installed; try again".to_owned() },
            };
            self.put(Output::Reply { id, response: Response::Error(error) });
        }
    }

    pub(crate) fn answer(&mut self, origin: Origin, response: Response) {
        if origin.node == self.me() {
            if self.clients.pending.remove(&origin.request).is_some() {
                self.put(Output::Reply { id: origin.request, response });
            }
            return;
        }
        let response = response.to_json();
        self.send(origin.node, &Message::Answer { request: origin.request, response });
    }

    pub(crate) fn take_answer(&mut self, request: u64, response: &str) {
        if let Ok(response) = Response::from_json(response)
            && self.clients.pending.remove(&request).is_some()
        {
            self.put(Output::Reply { id: request, response });
        }
    }

    /// A request, at the coordinator.
    pub(crate) fn dc_request(&mut self, origin: Origin, request: Request) {
        match request {
            Request::Apply { patch, base, force, user, .. } => {
                let base = Some(base);
                self.want_change(changes::Wanted { origin: Some(origin), patch, base, force, user });
            }
            Request::Cleanup { resource, node, operation, interval_ms, strict } => {
                let operation = operation.map(|op| format!("{op}_{}", interval_ms.unwrap_or(0)));
                self.clean(origin, Cleanup { resource, strict, node, operation, all: false });
            }
            Request::Refresh { resource, node, strict } => {
                self.clean(origin, Cleanup { resource, strict, node, operation: None, all: true });
            }
            Request::Fence { node, action } => {
                if self.id_of(&node).is_none() {
                    self.answer(origin, Response::Error(CoreError::UnknownNode { node }));
                    return;
                }
                let word = match action {
                    FenceAction::Reboot => Word::Reboot,
                    FenceAction::Off => Word::Off,
                    FenceAction::On => Word::On,
                };
                self.begin_fencing(Wanted { origin: Some(origin), ..Wanted::new(&node, word) });
            }
            Request::ConfirmFenced { node } => self.confirm_fenced(origin, node),
            Request::CleanFenceHistory { node } => {
                self.order(Entry::FenceHistoryCleaned { target: node });
                self.answer(origin, Response::Done);
            }
            Request::SetAttribute { node, name, value, dampen_ms } => {
                let target = match &node {
                    Some(name) => self.id_of(name),
                    None => Some(origin.node),
                };
                let Some(target) = target else {
                    let node = node.unwrap_or_default();
                    self.answer(origin, Response::Error(CoreError::UnknownNode { node }));
                    return;
                };
                // That node may know better, and what it says counts when it comes.
                let is_here = self.view().is_some_and(|view| view.members.contains_key(&target));
                if !is_here && !self.may_decide() {
                    self.answer(origin, Response::Error(CoreError::NoQuorum));
                    return;
                }
                let unknown = Part::default();
                let part = self.replica.status.parts.get(&target).unwrap_or(&unknown);
                for (name, value) in part.changes(&name, value.as_deref(), dampen_ms.unwrap_or(0)) {
                    self.order(Entry::Attribute { node: target, name, value });
                }
                self.answer(origin, Response::Done);
            }
            Request::SetTicket { ticket, values } => {
                self.set_ticket(origin, Entry::Ticket { ticket, values })
            }
            Request::KeepStopped { resources, for_ms } => {
                self.keep_stopped(resources, for_ms);
                self.answer(origin, Response::Done);
            }
            Request::Wait { timeout_ms } => self.wait_idle(origin, timeout_ms),
            Request::ExpectedVotes { votes } => {
                // Also from a coordinator to the next one: the order may have been lost with its view.
                self.order(Entry::ExpectedVotes { votes });
                self.answer(origin, Response::Done);
            }
            Request::CancelWaitForAll => self.stop_waiting(origin),
            _ => self.answer(origin, Response::Error(CoreError::Unsupported)),
        }
    }

    fn stop_waiting(&mut self, origin: Origin) {
        let waiting = self.view().is_some_and(|view| view.quorum.waiting);
        if waiting {
            self.event("quorum", "an administrator ended the waiting for all nodes", json!({"forced": true}));
            let missing =
                self.config.corosync.nodes.iter().map(|peer| peer.id).filter(|id| !self.is_member(*id));
            for id in missing.collect::<Vec<_>>() {
                self.confirm_down(id, origin.node);
            }
            self.order(Entry::StopWaiting);
            self.answer(origin, Response::Done);
        } else {
            let text = "the cluster is not waiting for nodes to establish quorum".to_owned();
            self.answer(origin, Response::Error(CoreError::Refused { text }));
        }
    }

    fn confirm_fenced(&mut self, origin: Origin, node: String) {
        let Some(id) = self.id_of(&node) else {
            self.answer(origin, Response::Error(CoreError::UnknownNode { node }));
            return;
        };
        if self.is_member(id) {
            let text = format!("{node} is a member of the cluster: it is not down");
            self.answer(origin, Response::Error(CoreError::Refused { text }));
            return;
        }
        self.confirm_down(id, origin.node);
        self.answer(origin, Response::Done);
    }

    fn confirm_down(&mut self, id: NodeId, asked_on: NodeId) {
        let node = self.name(id);
        let incarnation = self.replica.status.parts.get(&id).map_or(0, |p| p.incarnation);
        self.event(
            "fence",
            format!("an administrator confirmed that {node} is down"),
            json!({"node": node, "result": "confirmed"}),
        );
        self.tell_confirmed(&node, asked_on);
        self.order(Entry::Fenced { node: id, incarnation });
    }

    // ---- answered here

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
        let value = self.wall_s().to_string();
        self.event("shutdown", "this node was asked to leave", json!({"node": self.name(self.me())}));
        self.set_local_attribute("shutdown", Some(&value));
        let node = self.me();
        self.submit(Entry::Attribute { node, name: "shutdown".to_owned(), value: Some(value) });
    }

    /// Everything was stopped here: say good-bye and go.
    pub(crate) fn dismissed(&mut self) {
        if !self.local.leaving && !self.local.part.attributes.contains_key("shutdown") {
            return;
        }
        let peers: Vec<NodeId> =
            self.config.corosync.nodes.iter().map(|p| p.id).filter(|id| *id != self.me()).collect();
        for peer in peers {
            self.send(peer, &Message::Leave);
        }
        self.exit(Exit::Left);
    }
}

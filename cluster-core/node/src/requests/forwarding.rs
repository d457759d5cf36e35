//! The way of a request to the coordinator and of its answer back, while views come and go.

use crate::membership::view::ViewId;
use crate::replica::config::Stamp;
use crate::wire::{Message, Submission};
use crate::{Bug, Incarnation, Node, NodeId, Output};
use rhapsody_protocol::{CoreError, FenceAction, Request, Response};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Who waits for an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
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
    /// A change is tried for the second time. The first may count yet: this is told, unless the second does.
    doubt: Option<CoreError>,
    /// What a coordinator has prepared of it, as far as this node has seen.
    made: Option<Stamp>,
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
    pub(super) fn forward(&mut self, id: u64, request: Request) {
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
        let sent_in = ViewId::default();
        let pending = Pending { request, deadline, sent_to: None, sent_in, doubt: None, made: None };
        self.clients.pending.insert(id, pending);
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
        let (request, made) = (pending.request.clone(), pending.made.clone());
        if dc == me {
            self.dc_request(Origin { node: me, request: id }, request, made);
        } else {
            let submission = Submission::Request { request: id, json: request.to_json(), made };
            self.send(dc, &Message::Submit { view, submission });
        }
    }

    pub(crate) fn clients_see_prepared(&mut self, origin: Option<Origin>, stamp: &Stamp) {
        let mine =
            origin.filter(|origin| origin.node == self.me() && !self.has_bug(Bug::DoubtsAdoptedChanges));
        if let Some(pending) = mine.and_then(|origin| self.clients.pending.get_mut(&origin.request)) {
            pending.made = Some(stamp.clone());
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
        let (me, until) = (self.me(), self.now.mono_ms + FENCING_TOLD_MS);
        let sees_all = !self.has_bug(Bug::DoubtsAdoptedChanges);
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
            // What a coordinator has not prepared, nobody has.
            let only_waited =
                sees_all && pending.made.is_none() && pending.sent_to.is_some_and(|(to, _)| to == me);
            let repeatable = match &pending.request {
                Request::Apply { patch, .. } => patch.is_empty() || only_waited,
                Request::Fence { .. } | Request::ConfirmFenced { .. } => false,
                _ => true,
            };
            ids.push((id, pending.sent_to.is_some(), repeatable));
        }
        for (id, was_sent, repeatable) in ids {
            if was_sent && !repeatable {
                let text =
                    "the DC was lost while it handled this request; look whether it is done".to_owned();
                self.conclude(id, Response::Error(CoreError::Uncertain { text }));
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
            let response = match failure {
                None => Response::Done,
                Some(text) => Response::Error(CoreError::FenceFailed { text: text.to_owned() }),
            };
            self.reply(id, response);
        }
    }

    pub(crate) fn tick_clients(&mut self) {
        let now = self.now.mono_ms;
        let late: Vec<u64> =
            self.clients.pending.iter().filter(|(_, p)| now >= p.deadline).map(|(id, _)| *id).collect();
        for id in late {
            let Some(pending) = self.clients.pending.get(&id) else { continue };
            let error = match pending.sent_to {
                Some(_) => CoreError::Timeout,
                None => CoreError::NotReady { text: "no view is installed; try again".to_owned() },
            };
            self.reply(id, Response::Error(error));
        }
    }

    pub(crate) fn answer(&mut self, origin: Origin, response: Response) {
        if origin.node == self.me() {
            return self.conclude(origin.request, response);
        }
        let response = response.to_json();
        self.send(origin.node, &Message::Answer { request: origin.request, response });
    }

    pub(crate) fn take_answer(&mut self, request: u64, response: &str) {
        if let Ok(response) = Response::from_json(response) {
            self.conclude(request, response);
        }
    }

    /// A change that was lost with a view is made again, once. It names the version that it is made from, and so
    /// cannot count twice. One that the next view may have taken over is for its coordinator to confirm.
    fn conclude(&mut self, id: u64, response: Response) {
        let (held, gives_up) = (self.replica.held.stamp.version(), self.has_bug(Bug::GivesUpOnLostChanges));
        let Some(pending) = self.clients.pending.get_mut(&id) else { return };
        let is_adopted =
            pending.made.is_some() && matches!(response, Response::Error(CoreError::Uncertain { .. }));
        let is_open = matches!(&pending.request,
            Request::Apply { base, force: false, .. } if is_adopted || (base.admin_epoch, base.epoch) == held);
        match response {
            Response::Error(error @ (CoreError::NotReady { .. } | CoreError::Uncertain { .. }))
                if is_open && pending.doubt.is_none() && !gives_up =>
            {
                (pending.doubt, pending.sent_to) = (Some(error), None);
                self.hand_over(id);
            }
            response => self.reply(id, response),
        }
    }

    fn reply(&mut self, id: u64, response: Response) {
        let Some(pending) = self.clients.pending.remove(&id) else { return };
        let doubt = pending.doubt.filter(|_| matches!(response, Response::Error(_)));
        self.put(Output::Reply { id, response: doubt.map_or(response, Response::Error) });
    }
}

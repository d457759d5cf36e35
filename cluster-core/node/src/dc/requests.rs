//! What the coordinator does for a client of any member.

use super::changes;
use crate::cleanup::Cleanup;
use crate::fencing::acts::Wanted;
use crate::fencing::wire::Word;
use crate::replica::config::Stamp;
use crate::replica::entry::Entry;
use crate::replica::status::Part;
use crate::requests::Origin;
use crate::{Node, NodeId};
use rhapsody_protocol::{CoreError, FenceAction, Request, Response};
use serde_json::json;

impl Node {
    pub(crate) fn dc_request(&mut self, origin: Origin, request: Request, made: Option<Stamp>) {
        match request {
            Request::Apply { patch, base, force, user, .. } => {
                let base = Some(base);
                self.want_change(changes::Wanted { origin: Some(origin), patch, base, force, user, made });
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
            Request::KeepStopped { resources, for_ms, holder } => {
                self.keep_stopped(resources, for_ms, holder);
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
            self.event("quorum", "an administrator cancelled wait_for_all", json!({"forced": true}));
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
}

//! Requests that the DC handles for the clients of all members.

use super::cleanup::Cleanup;
use super::{Context, Controller, Effect, changes};
use crate::NodeId;
use crate::fencing::wire::FenceAction;
use crate::replica::config::Stamp;
use crate::replica::entry::{Entry, Origin};
use crate::replica::status::NodeState;
use rhapsody_protocol::{CoreError, EventData, Request, Response};

impl Controller {
    /// `prepared` is the configuration that an earlier DC prepared for a retried change.
    pub fn handle_request(
        &mut self,
        cx: &mut Context,
        origin: Origin,
        request: Request,
        prepared: Option<Stamp>,
    ) {
        match request {
            Request::Apply { patch, base, force, user, .. } => {
                let base = Some(base);
                self.queue_change(
                    cx,
                    changes::ChangeRequest { origin: Some(origin), patch, base, force, user, prepared },
                );
            }
            Request::Cleanup { resource, node, operation, interval_ms, strict } => {
                let operation = operation.map(|op| format!("{op}_{}", interval_ms.unwrap_or(0)));
                cx.clean(origin, Cleanup { resource, strict, node, operation, is_refresh: false });
            }
            Request::Refresh { resource, node, strict } => {
                cx.clean(origin, Cleanup { resource, strict, node, operation: None, is_refresh: true });
            }
            Request::Fence { node, action } => {
                if cx.id_of(&node).is_none() {
                    cx.respond(origin, Response::Error(CoreError::UnknownNode { node }));
                    return;
                }
                let action = match action {
                    rhapsody_protocol::FenceAction::Reboot => FenceAction::Reboot,
                    rhapsody_protocol::FenceAction::Off => FenceAction::Off,
                    rhapsody_protocol::FenceAction::On => FenceAction::On,
                };
                cx.emit(Effect::FenceRequested(origin, node, action));
            }
            Request::ConfirmFenced { node } => cx.confirm_fenced(origin, node),
            Request::CleanFenceHistory { node } => {
                cx.sequence(Entry::FenceHistoryCleaned { target: node });
                cx.respond(origin, Response::Done);
            }
            Request::SetAttribute { node, name, value, dampen_ms } => {
                let target = match &node {
                    Some(name) => cx.id_of(name),
                    None => Some(origin.node),
                };
                let Some(target) = target else {
                    let node = node.unwrap_or_default();
                    cx.respond(origin, Response::Error(CoreError::UnknownNode { node }));
                    return;
                };
                // An absent node's own value wins when it joins.
                let is_member = cx.view().is_some_and(|view| view.members.contains_key(&target));
                if !is_member && !cx.may_decide() {
                    cx.respond(origin, Response::Error(CoreError::NoQuorum));
                    return;
                }
                let unknown = NodeState::default();
                let state = cx.state_of(target).unwrap_or(&unknown);
                for (name, value) in state.changes(&name, value.as_deref(), dampen_ms.unwrap_or(0)) {
                    cx.sequence(Entry::Attribute { node: target, name, value });
                }
                cx.respond(origin, Response::Done);
            }
            Request::SetTicket { ticket, values } => {
                self.set_ticket(cx, origin, Entry::Ticket { ticket, values })
            }
            Request::KeepStopped { resources, for_ms, holder } => {
                self.keep_stopped(cx, resources, for_ms, holder);
                cx.respond(origin, Response::Done);
            }
            Request::Wait { timeout_ms } => self.waiters.push((origin, cx.now.mono_ms + timeout_ms)),
            Request::ExpectedVotes { votes } => {
                // The request is idempotent, so it can be resent to the next DC.
                cx.sequence(Entry::ExpectedVotes { votes });
                cx.respond(origin, Response::Done);
            }
            Request::CancelWaitForAll => cx.stop_waiting(origin),
            _ => cx.respond(origin, Response::Error(CoreError::Unsupported)),
        }
    }
}

impl Context<'_> {
    /// Handles `quorum unblock`: the absent nodes count as confirmed down, and are no longer awaited.
    fn stop_waiting(&mut self, origin: Origin) {
        let is_waiting = self.view().is_some_and(|view| view.quorum.waiting);
        let is_stale = !self.quorate() && self.witness().answer() == rhapsody_witness::client::Answer::Stale;
        if is_waiting || is_stale {
            let action = if is_stale {
                "gave up the changes that absent nodes have"
            } else {
                "cancelled wait_for_all"
            };
            self.event(format!("an administrator {action}"), EventData::QuorumForced {});
            let missing =
                self.config.corosync.nodes.iter().map(|peer| peer.id).filter(|id| !self.is_member(*id));
            for id in missing.collect::<Vec<_>>() {
                self.confirm_down(id, origin.node);
            }
            self.sequence(Entry::StopWaiting);
            self.respond(origin, Response::Done);
        } else {
            let text = "the cluster is not waiting for nodes to establish quorum".to_owned();
            self.respond(origin, Response::Error(CoreError::Refused { text }));
        }
    }

    fn confirm_fenced(&mut self, origin: Origin, node: String) {
        let Some(id) = self.id_of(&node) else {
            self.respond(origin, Response::Error(CoreError::UnknownNode { node }));
            return;
        };
        if self.is_member(id) {
            let text = format!("{node} is a member of the cluster: it is not down");
            self.respond(origin, Response::Error(CoreError::Refused { text }));
            return;
        }
        self.confirm_down(id, origin.node);
        self.respond(origin, Response::Done);
    }

    fn confirm_down(&mut self, id: NodeId, requested_on: NodeId) {
        let node = self.name(id);
        let incarnation = self.state_of(id).map_or(0, |state| state.incarnation);
        self.event(
            format!("an administrator confirmed that {node} is down"),
            EventData::FenceConfirmed { node: node.clone() },
        );
        self.emit(Effect::FenceConfirmed { target: node, by: requested_on });
        self.sequence(Entry::Fenced { node: id, incarnation });
    }
}

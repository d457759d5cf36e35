//! Forwards requests to the DC and returns its responses, across view changes.

use super::{Clients, Context, Effect, Reads};
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::replica::config::Stamp;
use crate::replica::disk::STALL_MS;
use crate::replica::entry::Origin;
use crate::wire::{Message, Submission};
use crate::{Incarnation, NodeId, Output};
use rhapsody_protocol::{CoreError, FenceAction, Request, Response};

/// How long a request may wait for a DC and its response.
const TIMEOUT_MS: u64 = 30_000;
/// How long the next view may take to report the fencing of the last DC.
const FENCING_REPORT_MS: u64 = 20_000;
pub(super) const PENDING_MAX: usize = 10_000;
/// Added to the timeout of a fencing request, which may have to try several levels and devices.
const FENCE_EXTRA_MS: u64 = 600_000;

pub(super) struct Pending {
    request: Request,
    pub deadline: u64,
    /// The DC that the request was sent to.
    sent_to: Option<(NodeId, Incarnation)>,
    sent_in: ViewId,
    /// Set while a change is retried. The first attempt may still take effect, so this error is returned if the retry
    /// fails.
    uncertain_error: Option<CoreError>,
    /// The configuration that a DC has prepared for it, if this node has seen one.
    prepared: Option<Stamp>,
    /// Another request's configuration, prepared in the view `sent_in`. Once that is in force, this request's base
    /// version is outdated.
    overtaken_by: Option<Stamp>,
}

impl Pending {
    /// Notes a prepared change that supersedes the request's base. A DC prepares one change at a time, and this node
    /// sees them in order.
    fn note_prepared(&mut self, stamp: &Stamp) {
        if matches!(&self.request, Request::Apply { base, .. } if stamp.version() > (base.admin_epoch, base.epoch))
        {
            self.overtaken_by = Some(stamp.clone());
        }
    }
}

impl Clients {
    pub fn forward(&mut self, cx: &mut Context, id: u64, request: Request) {
        if self.pending.len() >= PENDING_MAX {
            let text = "too many requests are waiting; try again".to_owned();
            cx.output(Output::Reply { id, response: Response::Error(CoreError::NotReady { text }) });
            return;
        }
        let extra_ms = match &request {
            Request::Wait { timeout_ms } => *timeout_ms,
            Request::Fence { .. } => FENCE_EXTRA_MS,
            // Slightly longer than the DC waits for stalled disks, so that the client receives the error that names
            // them.
            Request::Apply { .. } if cx.last_view().is_some() => STALL_MS + 5_000 - TIMEOUT_MS,
            _ => 0,
        };
        let deadline = cx.now.mono_ms + TIMEOUT_MS + extra_ms;
        let sent_in = ViewId::default();
        let pending = Pending {
            request,
            deadline,
            sent_to: None,
            sent_in,
            uncertain_error: None,
            prepared: None,
            overtaken_by: None,
        };
        self.pending.insert(id, pending);
        self.send_to_dc(cx, id);
    }

    /// Does nothing without a view.
    fn send_to_dc(&mut self, cx: &mut Context, id: u64) {
        let Some((view, dc, incarnation)) = cx.view().map(|v| (v.id, v.dc, v.members.get(&v.dc).copied()))
        else {
            return;
        };
        let me = cx.me();
        let Some(pending) = self.pending.get_mut(&id) else { return };
        pending.sent_to = Some((dc, incarnation.unwrap_or_default()));
        pending.sent_in = view;
        pending.overtaken_by = None;
        pending.note_prepared(&cx.replica.newest().stamp);
        let (request, prepared) = (pending.request.clone(), pending.prepared.clone());
        if dc == me {
            cx.emit(Effect::Request(Origin { node: me, request: id }, request, prepared));
        } else {
            let submission = Submission::Request { request: id, json: request.to_json(), made: prepared };
            cx.send(dc, Message::Submit { view, submission });
        }
    }

    pub fn on_prepared(&mut self, cx: &Reads, origin: Option<Origin>, stamp: &Stamp) {
        let local_origin = origin.filter(|origin| origin.node == cx.me());
        if let Some(pending) = local_origin.and_then(|origin| self.pending.get_mut(&origin.request)) {
            pending.prepared = Some(stamp.clone());
        }
        let in_view = self.pending.values_mut().filter(|pending| cx.view_id() == Some(pending.sent_in));
        in_view.for_each(|pending| pending.note_prepared(stamp));
    }

    /// The request crossed a view change, and goes to the DC of the next view.
    pub fn handle_not_taken(&mut self, cx: &mut Context, view: ViewId, id: u64) {
        let Some(pending) = self.pending.get_mut(&id).filter(|p| p.sent_in == view) else { return };
        cover!(CrossedRequestResent);
        pending.sent_to = None;
        if cx.view_id() != Some(view) {
            self.send_to_dc(cx, id);
        }
    }

    /// Resends idempotent requests whose DC is gone. The outcome of the others is uncertain.
    pub fn on_view(&mut self, cx: &mut Context) {
        let Some(view) = cx.view() else { return };
        let dc = (view.dc, view.members.get(&view.dc).copied().unwrap_or_default());
        let (me, until) = (cx.me(), cx.now.mono_ms + FENCING_REPORT_MS);
        let lost: Vec<u64> =
            self.pending.iter().filter(|(_, p)| p.sent_to != Some(dc)).map(|(id, _)| *id).collect();
        let mut orphaned = Vec::new();
        for id in lost {
            let fences_dc = self.pending.get(&id).is_some_and(|pending| cx.awaits_fencing(pending));
            let Some(pending) = self.pending.get_mut(&id) else { continue };
            if fences_dc {
                pending.deadline = pending.deadline.min(until);
                continue;
            }
            // A change that the DC has not prepared has reached no node, so it can be resent.
            let lineage = &cx.replica.committed().lineage;
            let is_overtaken = cx.quorate()
                && pending.overtaken_by.as_ref().is_some_and(|stamp| lineage.has_gone_on_from(stamp));
            let was_never_prepared = pending.prepared.is_none()
                && (is_overtaken || pending.sent_to.is_some_and(|(to, _)| to == me));
            cover!(OvertakenChangeResent, was_never_prepared && is_overtaken);
            let repeatable = match &pending.request {
                Request::Apply { patch, .. } => patch.is_empty() || was_never_prepared,
                Request::Fence { .. } | Request::ConfirmFenced { .. } => false,
                _ => true,
            };
            orphaned.push((id, pending.sent_to.is_some(), repeatable));
        }
        for (id, was_sent, repeatable) in orphaned {
            if was_sent && !repeatable {
                let text =
                    "the DC was lost while it handled this request; look whether it is done".to_owned();
                self.conclude(cx, id, Response::Error(CoreError::Uncertain { text }));
            } else {
                self.send_to_dc(cx, id);
            }
        }
    }

    /// Answers requests to fence the DC, which could not answer them itself.
    pub(super) fn on_fencing_ended(&mut self, cx: &mut Context, node: NodeId, failure: Option<&str>) {
        let dc = cx.view().and_then(|view| Some((view.dc, *view.members.get(&view.dc)?)));
        let pending = self.pending.iter();
        let fences_dc = pending.filter(|(_, p)| {
            p.sent_to != dc && p.sent_to.is_some_and(|(to, _)| to == node) && cx.awaits_fencing(p)
        });
        for id in fences_dc.map(|(id, _)| *id).collect::<Vec<u64>>() {
            let response = match failure {
                None => Response::Done,
                Some(text) => Response::Error(CoreError::FenceFailed { text: text.to_owned() }),
            };
            self.reply(cx, id, response);
        }
    }

    pub fn tick(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let expired: Vec<u64> =
            self.pending.iter().filter(|(_, p)| now >= p.deadline).map(|(id, _)| *id).collect();
        for id in expired {
            let Some(pending) = self.pending.get(&id) else { continue };
            let error = match pending.sent_to {
                Some(_) => CoreError::Timeout,
                None => CoreError::NotReady { text: "no view is installed; try again".to_owned() },
            };
            self.reply(cx, id, Response::Error(error));
        }
    }

    /// Sends the DC's response to the node on which the client waits.
    pub fn respond(&mut self, cx: &mut Context, origin: Origin, response: Response) {
        if origin.node == cx.me() {
            return self.conclude(cx, origin.request, response);
        }
        let response = response.to_json();
        cx.send(origin.node, Message::Answer { request: origin.request, response });
    }

    pub fn handle_response(&mut self, cx: &mut Context, request: u64, response: &str) {
        if let Ok(response) = Response::from_json(response) {
            self.conclude(cx, request, response);
        }
    }

    /// Passes the DC's response to the client, except that a change which was lost with a view is retried. A change
    /// names its base version, so it cannot apply twice. If the next view may have adopted it, that view's DC confirms
    /// it.
    fn conclude(&mut self, cx: &mut Context, id: u64, response: Response) {
        let committed = cx.replica.committed().stamp.version();
        let Some(pending) = self.pending.get_mut(&id) else { return };
        let is_adopted =
            pending.prepared.is_some() && matches!(response, Response::Error(CoreError::Uncertain { .. }));
        let may_retry = matches!(&pending.request,
            Request::Apply { base, force: false, .. } if is_adopted || (base.admin_epoch, base.epoch) == committed);
        match response {
            Response::Error(error @ (CoreError::NotReady { .. } | CoreError::Uncertain { .. }))
                if may_retry
                    && (pending.uncertain_error.is_none()
                        || matches!(error, CoreError::Uncertain { .. })) =>
            {
                cover!(LostChangeRetried);
                cover!(AdoptedChangeRetried, is_adopted);
                (pending.uncertain_error, pending.sent_to) = (Some(error), None);
                self.send_to_dc(cx, id);
            }
            response => self.reply(cx, id, response),
        }
    }

    fn reply(&mut self, cx: &mut Context, id: u64, response: Response) {
        let Some(pending) = self.pending.remove(&id) else { return };
        let uncertain_error = pending.uncertain_error.filter(|_| matches!(response, Response::Error(_)));
        cx.output(Output::Reply { id, response: uncertain_error.map_or(response, Response::Error) });
    }
}

impl Reads<'_> {
    /// Whether the request is to fence the DC that handles it.
    fn awaits_fencing(&self, pending: &Pending) -> bool {
        let Request::Fence { node, action: FenceAction::Reboot | FenceAction::Off } = &pending.request else {
            return false;
        };
        pending.sent_to.is_some_and(|(dc, _)| self.id_of(node) == Some(dc))
    }
}

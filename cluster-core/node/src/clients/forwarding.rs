//! Forwards requests to the DC and returns its responses, across view changes.

use super::{Clients, Context, Effect, Reads};
use crate::coverage::cover;
use crate::membership::view::{View, ViewId};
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
/// The maximum number of requests that wait for the DC.
pub(super) const PENDING_MAX: usize = 10_000;
/// Added to the timeout of a fencing request, which may have to try several levels and devices.
const FENCE_EXTRA_MS: u64 = 600_000;
/// A change waits slightly longer than the DC waits for stalled disks, so that the client receives the error that
/// names them.
const CHANGE_TIMEOUT_MS: u64 = STALL_MS + 5_000;

/// A request that waits for a DC, or for its response.
pub(super) struct Pending {
    request: Request,
    pub deadline: u64,
    /// The DC that the request was sent to.
    sent_to: Option<(NodeId, Incarnation)>,
    sent_in: ViewId,
    /// Set while a change is retried. The first attempt may still take effect, so this error is returned if the retry
    /// fails.
    uncertain_error: Option<CoreError>,
    /// The configuration that a DC has prepared for the request, if this node has seen one.
    prepared: Option<Stamp>,
    /// Another request's configuration, prepared in the view `sent_in`. Once that is in force, this request's base
    /// version is outdated.
    overtaken_by: Option<Stamp>,
}

impl Pending {
    fn new(request: Request, deadline: u64) -> Pending {
        Pending {
            request,
            deadline,
            sent_to: None,
            sent_in: ViewId::default(),
            uncertain_error: None,
            prepared: None,
            overtaken_by: None,
        }
    }

    /// Notes a prepared change that supersedes the request's base. A DC prepares one change at a time, and this node
    /// sees them in order.
    fn note_prepared(&mut self, stamp: &Stamp) {
        if let Request::Apply { base, .. } = &self.request
            && stamp.version() > (base.admin_epoch, base.epoch)
        {
            self.overtaken_by = Some(stamp.clone());
        }
    }

    /// Whether this is a change that is sent again after `error`. A change names its base version, so it cannot apply
    /// twice. If the next view may have adopted it, that view's DC confirms it.
    fn is_retried_after(&self, error: &CoreError, committed: &Stamp) -> bool {
        let Request::Apply { base, force: false, .. } = &self.request else { return false };
        let is_base_current = (base.admin_epoch, base.epoch) == committed.version();
        match error {
            CoreError::Uncertain { .. } => is_base_current || self.prepared.is_some(),
            CoreError::NotReady { .. } => is_base_current && self.uncertain_error.is_none(),
            _ => false,
        }
    }
}

impl Clients {
    /// Sends a request to the DC, now or when a view is installed.
    pub fn forward(&mut self, cx: &mut Context, id: u64, request: Request) {
        if self.pending.len() >= PENDING_MAX {
            let text = "too many requests are waiting; try again".to_owned();
            cx.output(Output::Reply { id, response: Response::Error(CoreError::NotReady { text }) });
            return;
        }
        let timeout_ms = match &request {
            Request::Wait { timeout_ms } => TIMEOUT_MS + *timeout_ms,
            Request::Fence { .. } => TIMEOUT_MS + FENCE_EXTRA_MS,
            Request::Apply { .. } if cx.last_view().is_some() => CHANGE_TIMEOUT_MS,
            _ => TIMEOUT_MS,
        };
        self.pending.insert(id, Pending::new(request, cx.now.mono_ms + timeout_ms));
        self.send_to_dc(cx, id);
    }

    /// Does nothing without a view.
    fn send_to_dc(&mut self, cx: &mut Context, id: u64) {
        let (Some(view), Some(pending)) = (cx.view(), self.pending.get_mut(&id)) else { return };
        pending.sent_to = Some(dc_of(view));
        pending.sent_in = view.id;
        pending.overtaken_by = None;
        pending.note_prepared(&cx.replica.newest().stamp);
        let (request, prepared) = (pending.request.clone(), pending.prepared.clone());
        if view.dc == cx.me() {
            cx.emit(Effect::Request(Origin { node: view.dc, request: id }, request, prepared));
        } else {
            let submission = Submission::Request { request: id, json: request.to_json(), made: prepared };
            cx.send(view.dc, Message::Submit { view: view.id, submission });
        }
    }

    /// Notes that the DC has prepared a configuration for the request `origin`, which may be of another node.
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
        let Some(pending) = self.pending.get_mut(&id).filter(|pending| pending.sent_in == view) else {
            return;
        };
        cover!(CrossedRequestResent);
        pending.sent_to = None;
        if cx.view_id() != Some(view) {
            self.send_to_dc(cx, id);
        }
    }

    /// Resends idempotent requests whose DC is gone. The outcome of the others is uncertain.
    pub fn on_view(&mut self, cx: &mut Context) {
        let Some(view) = cx.view() else { return };
        let dc = dc_of(view);
        for id in self.pending_ids(|pending| pending.sent_to != Some(dc)) {
            let Some(pending) = self.pending.get_mut(&id) else { continue };
            if cx.fences_its_dc(pending) {
                pending.deadline = pending.deadline.min(cx.now.mono_ms + FENCING_REPORT_MS);
            } else if cx.is_repeatable(pending) || pending.sent_to.is_none() {
                self.send_to_dc(cx, id);
            } else {
                let text =
                    "the DC was lost while it handled this request; check whether it took effect".to_owned();
                self.reply_or_retry(cx, id, Response::Error(CoreError::Uncertain { text }));
            }
        }
    }

    /// Answers the requests to fence `node` that it handled as the DC, and so could not answer itself.
    pub(super) fn on_fencing_ended(&mut self, cx: &mut Context, node: NodeId, result: Result<(), &str>) {
        let current_dc = cx.view().and_then(|view| Some((view.dc, *view.members.get(&view.dc)?)));
        let ids = self.pending_ids(|pending| {
            pending.sent_to != current_dc
                && pending.sent_to.is_some_and(|(dc, _)| dc == node)
                && cx.fences_its_dc(pending)
        });
        for id in ids {
            let response = match result {
                Ok(()) => Response::Done,
                Err(reason) => Response::Error(CoreError::FenceFailed { text: reason.to_owned() }),
            };
            self.reply(cx, id, response);
        }
    }

    fn pending_ids(&self, is_selected: impl Fn(&Pending) -> bool) -> Vec<u64> {
        self.pending.iter().filter(|(_, pending)| is_selected(pending)).map(|(id, _)| *id).collect()
    }

    /// Fails the forwarded requests whose deadline has passed.
    pub fn tick(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        for id in self.pending_ids(|pending| now >= pending.deadline) {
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
            return self.reply_or_retry(cx, origin.request, response);
        }
        let response = response.to_json();
        cx.send(origin.node, Message::Answer { request: origin.request, response });
    }

    pub fn handle_response(&mut self, cx: &mut Context, request: u64, response: &str) {
        if let Ok(response) = Response::from_json(response) {
            self.reply_or_retry(cx, request, response);
        }
    }

    /// Passes the DC's response to the client, except that a change which was lost with a view is retried.
    fn reply_or_retry(&mut self, cx: &mut Context, id: u64, response: Response) {
        let Some(pending) = self.pending.get_mut(&id) else { return };
        match response {
            Response::Error(error) if pending.is_retried_after(&error, &cx.replica.committed().stamp) => {
                cover!(LostChangeRetried);
                cover!(
                    AdoptedChangeRetried,
                    pending.prepared.is_some() && matches!(error, CoreError::Uncertain { .. })
                );
                pending.uncertain_error = Some(error);
                pending.sent_to = None;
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

/// The DC of a view, and its incarnation.
fn dc_of(view: &View) -> (NodeId, Incarnation) {
    (view.dc, view.members.get(&view.dc).copied().unwrap_or_default())
}

impl Reads<'_> {
    /// Whether the request can be sent to another DC without the risk that it takes effect twice.
    fn is_repeatable(&self, pending: &Pending) -> bool {
        // A change that the DC has not prepared has reached no node. This node knows that if it was the DC, or if
        // another change has come into force instead.
        let lineage = &self.replica.committed().lineage;
        let is_overtaken = self.quorate()
            && pending.overtaken_by.as_ref().is_some_and(|stamp| lineage.has_gone_on_from(stamp));
        let was_never_prepared = pending.prepared.is_none()
            && (is_overtaken || pending.sent_to.is_some_and(|(dc, _)| dc == self.me()));
        cover!(OvertakenChangeResent, was_never_prepared && is_overtaken);
        match &pending.request {
            Request::Apply { patch, .. } => patch.is_empty() || was_never_prepared,
            Request::Fence { .. } | Request::ConfirmFenced { .. } => false,
            _ => true,
        }
    }

    /// Whether the request is to fence the DC that handles it.
    fn fences_its_dc(&self, pending: &Pending) -> bool {
        let Request::Fence { node, action: FenceAction::Reboot | FenceAction::Off } = &pending.request else {
            return false;
        };
        pending.sent_to.is_some_and(|(dc, _)| self.id_of(node) == Some(dc))
    }
}

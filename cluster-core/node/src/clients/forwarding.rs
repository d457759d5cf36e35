//! Forwards requests to the DC and returns its responses, across view changes.
//!
//! If the DC is lost before it responds, a request is sent to the next one, provided that it cannot take effect twice.
//! Otherwise the client receives [`CoreError::Uncertain`].

use super::records::refusal_text;
use super::{Clients, Context, Effect, Reads};
use crate::coverage::cover;
use crate::membership::view::{View, ViewId};
use crate::replica::config::Stamp;
use crate::replica::disk::STALL_MS;
use crate::replica::entry::Origin;
use crate::replica::records::{self, edit::Edit};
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
/// The longest wait for a turn that a client can ask for.
const TURN_WAIT_MAX_MS: u64 = 600_000;

/// A request that waits for a DC, or for its response.
pub(super) struct Pending {
    request: Request,
    /// If the request is an agent's: its records, which are sent in its place.
    records: Vec<Edit>,
    /// The request sets an attribute, and is no agent's.
    may_wait: bool,
    /// When the records stop waiting for a fence race, in monotonic milliseconds.
    race_wait_ends: u64,
    /// In monotonic milliseconds.
    pub deadline: u64,
    /// The DC that the request was sent to.
    sent_to: Option<(NodeId, Incarnation)>,
    /// The view in which it was last sent.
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
    fn sends_records(&self) -> bool {
        !self.records.is_empty()
    }

    /// For the request of a turn, who asks for it.
    pub fn holder(&self) -> Option<u64> {
        if let Request::Turn { holder, .. } = self.request { Some(holder) } else { None }
    }

    fn new(request: Request, records: Vec<Edit>, deadline: u64) -> Pending {
        Pending {
            request,
            records,
            may_wait: false,
            race_wait_ends: 0,
            deadline,
            sent_to: None,
            sent_in: ViewId::default(),
            uncertain_error: None,
            prepared: None,
            overtaken_by: None,
        }
    }

    /// Records `stamp` in `overtaken_by`, if this request is a change that is based on an older version. A DC prepares
    /// one change at a time and this node sees them in order, so the latest stamp replaces an earlier one.
    fn record_if_overtaken(&mut self, stamp: &Stamp) {
        if let Request::Apply { base, .. } = &self.request
            && stamp.version() > (base.admin_epoch, base.epoch)
        {
            self.overtaken_by = Some(stamp.clone());
        }
    }

    /// Whether the request is sent again after `error`. That applies only to a change that is not forced. It names its
    /// base version, so it cannot be applied twice.
    ///
    /// - After `Uncertain`, it is retried if its base is still the committed version, or if a DC had prepared it. In
    ///   the second case the new view may have adopted it, and the new DC then confirms that.
    /// - After `NotReady`, it is retried once, if its base is still the committed version.
    fn is_retried_after(&self, error: &CoreError, committed: &Stamp) -> bool {
        let Request::Apply { base, force: false, .. } = &self.request else { return false };
        let is_base_current = (base.admin_epoch, base.epoch) == committed.version();
        match error {
            _ if self.sends_records() => false,
            CoreError::Uncertain { .. } => is_base_current || self.prepared.is_some(),
            CoreError::NotReady { .. } => is_base_current && self.uncertain_error.is_none(),
            _ => false,
        }
    }
}

impl Clients {
    /// Sends a request to the DC, now or when a view is installed.
    pub fn forward(&mut self, cx: &mut Context, id: u64, request: Request) {
        let caller = self.from_operations.remove(&id);
        if let Request::EndTurn { holder } = request {
            cx.end_turn(id, holder);
            return cx.output(Output::Reply { id, response: Response::Done });
        }
        let records = match caller.map(|caller| cx.records_in(&request, caller)).transpose() {
            Ok(records) => records.unwrap_or_default(),
            Err(error) => return cx.output(Output::Reply { id, response: Response::Error(error) }),
        };
        if self.pending.len() >= PENDING_MAX {
            let text = "too many requests are waiting; try again".to_owned();
            cx.output(Output::Reply { id, response: Response::Error(CoreError::NotReady { text }) });
            return;
        }
        let timeout_ms = match &request {
            Request::Wait { timeout_ms } => TIMEOUT_MS + *timeout_ms,
            Request::Turn { timeout_ms, .. } => (*timeout_ms).clamp(1, TURN_WAIT_MAX_MS),
            Request::Fence { .. } => TIMEOUT_MS + FENCE_EXTRA_MS,
            Request::Apply { .. } if cx.last_view().is_some() => CHANGE_TIMEOUT_MS,
            _ => TIMEOUT_MS,
        };
        let may_wait = caller.is_none() && matches!(request, Request::SetAttribute { .. });
        let pending = Pending::new(request, records, cx.now.mono_ms + timeout_ms);
        let race_wait_ends = caller.map_or(0, |caller| cx.race_wait_ends(caller));
        self.pending.insert(id, Pending { may_wait, race_wait_ends, ..pending });
        self.send_to_dc(cx, id);
    }

    /// Sends a pending request to the current DC. Without a view it stays pending, and [`Self::on_view`] sends it.
    fn send_to_dc(&mut self, cx: &mut Context, id: u64) {
        // A turn only assists, so nobody waits for a DC that could give one.
        if self.pending.get(&id).and_then(Pending::holder).is_some() && cx.view().is_none() {
            return self.reply(cx, id, Response::Error(CoreError::Unsupported));
        }
        let (Some(view), Some(pending)) = (cx.view(), self.pending.get_mut(&id)) else { return };
        pending.sent_to = Some(dc_of(view));
        pending.sent_in = view.id;
        pending.overtaken_by = None;
        pending.record_if_overtaken(&cx.replica.newest().stamp);
        let (request, prepared) = (pending.request.clone(), pending.prepared.clone());
        let origin = Origin { node: cx.me(), request: id };
        if view.dc != cx.me() {
            let submission = if pending.sends_records() {
                Submission::Records { request: id, edits: pending.records.clone() }
            } else {
                Submission::Request {
                    request: id,
                    json: request.to_json(),
                    made: prepared,
                    may_wait: pending.may_wait,
                }
            };
            cx.send(view.dc, Message::Submit { view: view.id, submission });
        } else if pending.sends_records() {
            cx.emit(Effect::Records(origin, pending.records.clone(), pending.race_wait_ends));
        } else if pending.may_wait {
            cx.emit(Effect::AttributeOfClient(origin, request));
        } else {
            cx.emit(Effect::Request(origin, request, prepared));
        }
    }

    /// Records that the DC has prepared a configuration for the request `origin`, which may be of another node.
    pub(crate) fn on_prepared(&mut self, cx: &Reads, origin: Option<Origin>, stamp: &Stamp) {
        let local_origin = origin.filter(|origin| origin.node == cx.me());
        if let Some(pending) = local_origin.and_then(|origin| self.pending.get_mut(&origin.request)) {
            // Once a view has adopted the change, a later stamp only confirms it, and may be lost with its view.
            let lineage = &cx.replica.committed().lineage;
            let adopted = pending.prepared.take().filter(|earlier| lineage.has_gone_on_from(earlier));
            cover!(AdoptedStampKept, adopted.is_some());
            pending.prepared = adopted.or_else(|| Some(stamp.clone()));
        }
        let in_view = self.pending.values_mut().filter(|pending| cx.view_id() == Some(pending.sent_in));
        in_view.for_each(|pending| pending.record_if_overtaken(stamp));
    }

    /// Handles a DC's report that the request arrived after it had left `view`, and was not handled. It is sent again
    /// as soon as this node has another view.
    pub(crate) fn handle_not_taken(&mut self, cx: &mut Context, view: ViewId, id: u64) {
        let Some(pending) = self.pending.get_mut(&id).filter(|pending| pending.sent_in == view) else {
            return;
        };
        cover!(CrossedRequestResent);
        pending.sent_to = None;
        if cx.view_id() != Some(view) {
            self.send_to_dc(cx, id);
        }
    }

    /// Decides about each request that the new view's DC has not received.
    ///
    /// - A request to fence the DC that was handling it waits for that fencing to be reported.
    /// - One that was never sent, or is safe to repeat, goes to the new DC.
    /// - The outcome of any other is uncertain.
    ///
    /// A DC that has stayed may have dropped its response, when it lost this node for a while. So a request that is always
    /// safe to repeat goes to it again too.
    pub(crate) fn on_view(&mut self, cx: &mut Context) {
        let Some(view) = cx.view() else { return };
        let dc = dc_of(view);
        let may_be_lost = |pending: &Pending| {
            let is_unanswered =
                view.dc != cx.me() && pending.sent_in != view.id && is_idempotent(&pending.request);
            cover!(UnansweredRequestResent, is_unanswered && pending.sent_to == Some(dc));
            pending.sent_to != Some(dc) || is_unanswered
        };
        for id in self.pending_ids(may_be_lost) {
            let Some(pending) = self.pending.get_mut(&id) else { continue };
            let text =
                "the DC was lost while it handled this request; check whether it took effect".to_owned();
            if cx.fences_its_dc(pending) {
                pending.deadline = pending.deadline.min(cx.now.mono_ms + FENCING_REPORT_MS);
            } else if pending.sends_records() && pending.sent_to.is_some() {
                pending.uncertain_error = Some(CoreError::Uncertain { text });
                self.send_to_dc(cx, id);
            } else if cx.is_repeatable(pending) || pending.sent_to.is_none() {
                self.send_to_dc(cx, id);
            } else {
                self.reply_or_retry(cx, id, Response::Error(CoreError::Uncertain { text }));
            }
        }
    }

    /// Responds to the requests to fence `node` that were sent to `node` itself, while it was the DC. It cannot report
    /// its own fencing.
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

    /// Handles the DC's response, as JSON. One that this version cannot read is ignored, like any [unreadable
    /// message](crate::format), and the request then times out.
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

    /// Ends the request. If the retry of a change has failed, the client gets the error that caused the retry instead.
    fn reply(&mut self, cx: &mut Context, id: u64, response: Response) {
        let Some(pending) = self.pending.remove(&id) else { return };
        let uncertain_error = pending.uncertain_error.filter(|_| matches!(response, Response::Error(_)));
        let response = uncertain_error.map_or(response, Response::Error);
        if let Response::Error(error) = &response {
            for text in pending.records.iter().filter_map(|edit| refusal_text(edit, error)) {
                cx.event(text, records::event_data());
            }
        }
        cx.output(Output::Reply { id, response });
    }
}

/// Whether the request does no harm if it takes effect twice.
fn is_idempotent(request: &Request) -> bool {
    !matches!(request, Request::Apply { .. } | Request::Fence { .. } | Request::ConfirmFenced { .. })
}

/// The DC of a view, and its incarnation.
fn dc_of(view: &View) -> (NodeId, Incarnation) {
    (view.dc, view.members.get(&view.dc).copied().unwrap_or_default())
}

impl Context<'_> {
    /// Tells the DC that a client needs its turn no longer. If that is lost, the turn runs out.
    pub(super) fn end_turn(&mut self, id: u64, holder: u64) {
        let Some(view) = self.view() else { return };
        let request = Request::EndTurn { holder };
        if view.dc == self.me() {
            self.emit(Effect::Request(Origin { node: self.me(), request: id }, request, None));
        } else {
            let submission =
                Submission::Request { request: id, json: request.to_json(), made: None, may_wait: false };
            self.send(view.dc, Message::Submit { view: view.id, submission });
        }
    }
}

impl Reads<'_> {
    /// Whether the request can be sent to another DC without the risk that it takes effect twice.
    fn is_repeatable(&self, pending: &Pending) -> bool {
        // A change is safe to repeat if the last DC never prepared it, because no node has it then. It is not enough
        // that this node has not seen it prepared, since that entry may have been lost. It is certain only if this node
        // was the DC itself, or if another change took its place and came into force.
        let lineage = &self.replica.committed().lineage;
        let is_overtaken = self.quorate()
            && pending.overtaken_by.as_ref().is_some_and(|stamp| lineage.has_gone_on_from(stamp));
        let was_never_prepared = pending.prepared.is_none()
            && (is_overtaken || pending.sent_to.is_some_and(|(dc, _)| dc == self.me()));
        cover!(OvertakenChangeResent, was_never_prepared && is_overtaken);
        match &pending.request {
            Request::Apply { patch, .. } => patch.is_empty() || was_never_prepared,
            request => is_idempotent(request),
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

//! The owner's handling of call results, and the end of an operation.

use super::operation::{FenceOperation, State};
use super::{Context, Effect, FailuresKey, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::wire::{Call, End, FenceAction};
use crate::fencing::{UNFENCED, UNFENCED_IN};
use crate::replica::entry::Entry;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::{CoreError, EventData, Response};

/// The interval and the number of retries for a delegate that has not installed the view yet.
const DEFERRAL_MS: u64 = 50;
const DEFERRALS_MAX: u32 = 40;
/// The delay after a failed operation is this time, doubled for each attempt, up to [`RETRY_MAX_MS`].
const RETRY_BASE_MS: u64 = 500;
const RETRY_MAX_MS: u64 = 10_000;
/// This many doublings exceed [`RETRY_MAX_MS`]. More could overflow.
const RETRY_DOUBLINGS_MAX: u32 = 5;
/// The retry interval after `fencing-max-attempts` failures.
const SLOW_RETRY_MS: u64 = 60_000;

impl Fencer {
    /// Handles the result of a call, from the delegate `from`.
    pub(crate) fn handle_fence_end(&mut self, cx: &mut Context, from: NodeId, id: u64, end: End) {
        let now = cx.now.mono_ms;
        let awaits_call = |candidate: &FenceOperation| {
            candidate
                .delegation()
                .is_some_and(|delegation| delegation.call.id == id && delegation.member == from)
        };
        let Some(i) = self.operations.iter().position(awaits_call) else { return };
        let op = &mut self.operations[i];
        let State::Delegated(delegation) = std::mem::replace(&mut op.state, State::Waiting { until: now })
        else {
            return;
        };
        if op.last_member.is_none() || matches!(end, End::Failed(_)) {
            op.last_member = Some(from);
        }
        if let End::Failed(why) = &end {
            // The failure is logged at once, because the success of another device would hide it.
            let (target, device) = (op.target.clone(), &delegation.call.device);
            let text = format!("fence device {device} has failed for {target}: {why}");
            let data =
                EventData::FenceDeviceFailed { node: target, device: device.clone(), reason: why.to_owned() };
            cx.event(text, data);
        }
        if self.operations[i].target_was_lost {
            self.record_possible_fabric_fencing(cx, &delegation.call, &end);
        }
        self.apply_call_result(cx, i, from, &delegation.call, end);
    }

    /// Advances the escalation of operation `i` by the result of its call.
    fn apply_call_result(&mut self, cx: &mut Context, i: usize, from: NodeId, call: &Call, end: End) {
        let op = &mut self.operations[i];
        match end {
            End::Done => {
                if op.escalation.on_step_succeeded() {
                    self.record_success(cx, self.operations[i].number, from);
                    self.operation_succeeded(cx, i, &call.device);
                } else if op.target_was_lost {
                    self.record_partial_level(call);
                }
            }
            End::Failed(why) => op.escalation.on_step_failed(from, why),
            End::Cannot(why) => op.escalation.on_delegate_unable(from, why),
            End::Foreign => {
                op.escalation.skip_level(Some(format!("{} does not fence it", call.device)));
            }
            End::NotNow => {
                op.deferrals += 1;
                op.state = State::Waiting { until: cx.now.mono_ms + DEFERRAL_MS };
                if op.deferrals > DEFERRALS_MAX {
                    op.escalation.on_delegate_unable(from, "a member is in another view".to_owned());
                }
            }
        }
    }

    /// Reports the success. The operation may continue afterwards, to power the target on again.
    fn operation_succeeded(&mut self, cx: &mut Context, i: usize, device: &str) {
        let op = &mut self.operations[i];
        let took_ms = cx.now.mono_ms.saturating_sub(op.since);
        let (target, action, incarnation, for_transition) =
            (op.target.clone(), op.action, op.incarnation, op.for_transition);
        let (origins, attributes) = (std::mem::take(&mut op.origins), std::mem::take(&mut op.attributes));
        self.log_success(cx, &target, action, device, took_ms);
        for origin in origins {
            cx.emit(Effect::Respond(origin, Response::Done));
        }
        let node = cx.id_of(&target);
        if let (Some(node), FenceAction::Reboot) = (node, action) {
            self.record_reboot(cx, node, incarnation, took_ms);
        }
        cover!(
            LateReportSparesNewIncarnation,
            node.and_then(|id| cx.state_of(id)).is_some_and(|state| state.incarnation > incarnation)
        );
        cover!(PowerOnIsNotFencing, action == FenceAction::On && !for_transition);
        match node {
            Some(node) if action.is_off_or_reboot() => self.confirm_fenced(cx, node, incarnation),
            Some(node) if for_transition => self.record_unfencing(cx, node, attributes),
            _ => {}
        }
        // For a cluster node, `Entry::Fenced` confirms the action instead.
        if !action.is_off_or_reboot() || node.is_none() {
            cx.emit(Effect::Finished { target, action, ok: true });
        }
    }

    /// Sets the attributes from which the scheduler knows when, and with which devices, the node was unfenced.
    fn record_unfencing(
        &mut self,
        cx: &mut Context,
        node: NodeId,
        attributes: Vec<(String, Option<String>)>,
    ) {
        cover!(UnfencingRecorded);
        let in_view = (UNFENCED_IN.to_owned(), cx.last_view().map(|view| view.id.counter.to_string()));
        let at_time = (UNFENCED.to_owned(), Some(cx.wall_s().to_string()));
        for (name, value) in [in_view, at_time].into_iter().chain(attributes) {
            cx.emit(Effect::SubmitForTransition(Entry::Attribute { node, name, value }));
        }
        self.clear_failed_unfencing(cx, node);
    }

    /// Reports the cancellation or the failure of an operation that is over. A success was reported when it happened.
    pub(super) fn operation_ended(&mut self, cx: &mut Context, op: FenceOperation) {
        if op.escalation.has_succeeded() {
            return;
        }
        if op.obsolete {
            self.record_cancellation(cx, op.number);
            return;
        }
        self.record_failure(cx, &op);
        self.primaries.on_failure(cx, &op);
        let (why, target) = (&op.escalation.error, &op.target);
        let attempt = if op.for_transition { self.delay_next_attempt(cx, &op) } else { 1 };
        cx.event(
            format!("{target} could not be {} (attempt {attempt}): {why}", op.action.done()),
            EventData::FenceFailed {
                node: target.clone(),
                action: Some(op.action.as_str().to_owned()),
                attempt: Some(attempt),
                reason: Some(why.to_owned()),
            },
        );
        self.on_unfencing_failed(cx, &op);
        for origin in op.origins {
            cx.emit(Effect::Respond(origin, Response::Error(CoreError::FenceFailed { text: why.clone() })));
        }
        cx.emit(Effect::Finished { target: op.target, action: op.action, ok: false });
    }

    /// Counts the failure, and makes the next transition wait before it tries again. Returns the number of failures.
    fn delay_next_attempt(&mut self, cx: &Reads, op: &FenceOperation) -> u32 {
        let max_attempts = cx.options().score("fencing-max-attempts");
        let failures = self.failures.entry(FailuresKey::new(&op.target, op.action)).or_default();
        failures.count += 1;
        let wait_ms = if i64::from(failures.count) >= i64::from(max_attempts.0) {
            SLOW_RETRY_MS
        } else {
            (RETRY_BASE_MS << failures.count.min(RETRY_DOUBLINGS_MAX)).min(RETRY_MAX_MS)
        };
        failures.not_before = cx.now.mono_ms + wait_ms;
        failures.count
    }

    /// Marks the operations on this incarnation as obsolete, because it is fenced.
    pub(super) fn cancel_operations_on(&mut self, target: &str, incarnation: Incarnation) {
        for op in self.operations.iter_mut().filter(|op| op.target == target && op.incarnation <= incarnation)
        {
            op.obsolete |= op.for_transition && op.action.is_off_or_reboot();
        }
    }
}

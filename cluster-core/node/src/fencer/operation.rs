//! A fencing operation at its owner: its state, and how a request starts one or joins one.

use super::dispatch::Delegation;
use super::escalation::Escalation;
use super::{Context, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::topology::levels;
use crate::fencing::wire::{Call, FenceAction};
use crate::replica::entry::Origin;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::EventData;
use std::collections::BTreeSet;

/// Stands for the incarnation of a target that was never seen, or that is only powered on again.
pub(super) const NO_INCARNATION: Incarnation = 0;

/// A request to fence or unfence a node, from a transition or a client.
pub(super) struct FenceOrder {
    pub target: String,
    pub action: FenceAction,
    /// Requested by a transition. A client's request needs no quorum and is never cancelled.
    pub for_transition: bool,
    /// The client that waits for the result.
    pub origin: Option<Origin>,
    /// The delay before the first device is used.
    pub wait_ms: u64,
    /// The part of `wait_ms` with which this node lets a primary fence first.
    pub yield_ms: u64,
    /// A further part of `wait_ms`, for a primary that is late because it still hears this node.
    pub one_way_ms: u64,
    /// When an earlier node process has begun to wait out the devices' delays.
    pub delays_began: Option<u64>,
    /// The reason, for the log and the history.
    pub reason: String,
    /// The attributes to set on the target after unfencing.
    pub attributes: Vec<(String, Option<String>)>,
}

impl FenceOrder {
    pub fn new(target: &str, action: FenceAction) -> FenceOrder {
        FenceOrder {
            target: target.to_owned(),
            action,
            for_transition: false,
            origin: None,
            wait_ms: 0,
            yield_ms: 0,
            one_way_ms: 0,
            delays_began: None,
            reason: "it was asked for".to_owned(),
            attributes: Vec::new(),
        }
    }
}

/// The fencing or unfencing of one incarnation. It may serve several orders.
pub(super) struct FenceOperation {
    /// Its key in the fencing history.
    pub number: u64,
    pub target: String,
    pub action: FenceAction,
    /// The target's incarnation, or [`NO_INCARNATION`].
    pub incarnation: Incarnation,
    pub escalation: Escalation,
    pub state: State,
    /// The delegate that the history names if the operation fails.
    pub last_member: Option<NodeId>,
    pub for_transition: bool,
    /// The clients that wait for the result.
    pub origins: Vec<Origin>,
    /// The attributes to set on the target after unfencing.
    pub attributes: Vec<(String, Option<String>)>,
    /// The target was not a member at the start, so the operation is cancelled if it rejoins.
    pub target_was_lost: bool,
    /// The operation is not needed any more. Only a running call is still awaited.
    pub obsolete: bool,
    /// The devices whose delays have been applied.
    pub delayed_devices: BTreeSet<String>,
    /// How often a delegate has responded with [`End::NotNow`](crate::fencing::wire::End::NotNow).
    pub deferrals: u32,
    /// When the operation began.
    pub since: u64,
    /// See [`FenceOrder::yield_ms`].
    yield_ms: u64,
    /// See [`FenceOrder::one_way_ms`].
    one_way_ms: u64,
    /// The time from which the next device's delay counts, if an earlier node process has begun the delays.
    delay_from: Option<u64>,
}

pub(super) enum State {
    /// The operation waits for a delay, a time slot, a view or an earlier operation.
    Waiting { until: u64 },
    /// A member is running a device.
    Delegated(Delegation),
}

impl FenceOperation {
    fn new(order: FenceOrder, incarnation: Incarnation, escalation: Escalation, now: u64) -> FenceOperation {
        FenceOperation {
            number: 0,
            target: order.target,
            action: order.action,
            incarnation,
            escalation,
            state: State::Waiting { until: now + order.wait_ms },
            last_member: None,
            for_transition: order.for_transition,
            origins: order.origin.into_iter().collect(),
            attributes: order.attributes,
            target_was_lost: false,
            obsolete: false,
            delayed_devices: BTreeSet::new(),
            deferrals: 0,
            since: now,
            yield_ms: order.yield_ms,
            one_way_ms: order.one_way_ms,
            delay_from: order.delays_began,
        }
    }

    pub(crate) fn delegation(&self) -> Option<&Delegation> {
        if let State::Delegated(delegation) = &self.state { Some(delegation) } else { None }
    }

    /// The end of the current wait, or of the running call's timeout.
    pub fn deadline(&self) -> u64 {
        match &self.state {
            State::Waiting { until } => *until,
            State::Delegated(delegation) => delegation.deadline,
        }
    }

    /// Whether this operation is still open, and does what the order requests for this incarnation.
    fn can_serve(&self, order: &FenceOrder, incarnation: Incarnation) -> bool {
        // For a transition, `off` and `reboot` are interchangeable; for a client they are not.
        let is_equivalent = self.action == order.action
            || (order.for_transition && order.action.is_off_or_reboot() && self.action.is_off_or_reboot());
        is_equivalent
            && self.target == order.target
            && self.incarnation == incarnation
            && !self.escalation.has_succeeded()
            && !self.obsolete
    }

    fn add_order(&mut self, order: FenceOrder, now: u64) {
        self.for_transition |= order.for_transition;
        // A client's request does not wait for the transition's delay, only for that of a device.
        if order.origin.is_some()
            && self.delayed_devices.is_empty()
            && let State::Waiting { until } = &mut self.state
        {
            *until = (*until).min(now + order.wait_ms);
        }
        self.origins.extend(order.origin);
        self.attributes.extend(order.attributes);
    }

    /// The part of a device's delay that has yet to pass.
    pub(crate) fn rest_of_delay(&mut self, delay_ms: u64, now: u64) -> u64 {
        self.delay_from = self.delay_from.map(|from| from.saturating_add(delay_ms));
        self.delay_from.map_or(delay_ms, |end| end.saturating_sub(now))
    }

    pub(crate) fn allows_for_one_way_link(&self) -> bool {
        self.one_way_ms > 0
    }

    /// The end of the wait with which the operation lets a primary fence first, if it is in that wait.
    pub(crate) fn yield_ends(&self) -> Option<u64> {
        let is_yielding = (self.yield_ms > 0 || self.one_way_ms > 0)
            && self.delayed_devices.is_empty()
            && self.delegation().is_none();
        is_yielding.then(|| self.deadline())
    }

    /// Gives the operation its usual time again, if it is in the first quarter of its yielding. The peer's turn comes at
    /// about the half, and both nodes could act at once. So any later call saves only the last quarter. The wait
    /// for a one-way link is saved in both cases.
    pub(crate) fn stop_yielding(&mut self, now: u64) {
        let Some(until) = self.yield_ends().filter(|until| *until > now) else { return };
        let yield_ms = std::mem::take(&mut self.yield_ms);
        let saved_ms = if now <= self.since + yield_ms / 4 { yield_ms } else { yield_ms / 4 };
        let saved_ms = saved_ms + std::mem::take(&mut self.one_way_ms);
        // Only a future time sets a timer.
        self.state = State::Waiting { until: until.saturating_sub(saved_ms).max(now + 1) };
    }

    /// Whether this operation must wait for an earlier one on the same target. It does if the earlier one is powering
    /// the target on again, or if either fences with several devices. An `on` between the two `off` calls of a level
    /// would leave a node running that counts as fenced. An operation that has already succeeded never waits.
    pub(crate) fn must_await(&self, earlier: &FenceOperation) -> bool {
        let has_several_devices =
            |op: &FenceOperation| op.action.is_off_or_reboot() && op.escalation.has_several_devices();
        self.target == earlier.target
            && !self.escalation.has_succeeded()
            && (earlier.escalation.has_succeeded()
                || has_several_devices(self)
                || has_several_devices(earlier))
    }

    /// Whether neither a transition nor a client needs the result.
    pub fn is_abandoned(&self) -> bool {
        self.obsolete && self.origins.is_empty()
    }

    /// Whether only a transition waits for the operation, and no client.
    pub(crate) fn is_only_for_transition(&self) -> bool {
        self.for_transition && self.origins.is_empty()
    }

    /// Whether no client waits for the operation, and no device has acted.
    pub(crate) fn may_be_dropped(&self) -> bool {
        self.is_only_for_transition()
            && self.delegation().is_none()
            && !self.escalation.is_partial()
            && !self.escalation.has_succeeded()
    }
}

impl Fencer {
    /// Starts an operation, or adds the order to an equivalent one that is running.
    pub(super) fn begin_fencing(&mut self, cx: &mut Context, order: FenceOrder) {
        let now = cx.now.mono_ms;
        let id = cx.id_of(&order.target);
        let member_incarnation = id.and_then(|id| cx.view()?.members.get(&id).copied());
        let recorded_incarnation = id.and_then(|id| cx.state_of(id)).map(|state| state.incarnation);
        let incarnation = member_incarnation.or(recorded_incarnation).unwrap_or(NO_INCARNATION);
        if order.for_transition
            && order.action.is_off_or_reboot()
            && let Some(id) = id
            && self.has_fenced(id, incarnation)
        {
            self.confirm_fenced(cx, id, incarnation);
            return;
        }
        if let Some(op) = self.operations.iter_mut().find(|op| op.can_serve(&order, incarnation)) {
            op.add_order(order, now);
            return;
        }
        let escalation = escalation_for(cx, &order);
        self.begun += 1;
        log_start(cx, &order);
        let client_node = order.origin.as_ref().map(|origin| origin.node);
        let number =
            self.record_start(cx, &order.target, order.action.as_str(), client_node, Some(&order.reason));
        self.operations.push(FenceOperation {
            number,
            target_was_lost: member_incarnation.is_none(),
            ..FenceOperation::new(order, incarnation, escalation, now)
        });
    }

    /// Finishes a reboot by several devices whose owner is gone, usually because it was the target.
    pub(super) fn finish_reboot_for_owner(&mut self, cx: &Reads, call: &Call) {
        if !call.then_on.is_empty() {
            cover!(DelegatePowersOwnerOn);
            self.power_on_after_reboot(cx, &call.target, call.incarnation, &call.then_on);
        }
    }

    /// Adds an operation that only switches these devices on. It is not recorded in the history.
    pub(super) fn power_on_after_reboot(
        &mut self,
        cx: &Reads,
        target: &str,
        incarnation: Incarnation,
        devices: &[String],
    ) {
        let order = FenceOrder::new(target, FenceAction::Reboot);
        let escalation = Escalation::power_on_only(devices);
        self.operations.push(FenceOperation::new(order, incarnation, escalation, cx.now.mono_ms));
    }

    pub(super) fn has_operation_on(&self, target: &str) -> bool {
        self.operations.iter().any(|op| op.target == target)
    }

    /// Whether no client waits for any operation, and no device has acted for one.
    pub(crate) fn may_drop_all(&self) -> bool {
        self.operations.iter().all(FenceOperation::may_be_dropped)
    }
}

fn escalation_for(cx: &Reads, order: &FenceOrder) -> Escalation {
    let devices = cx.devices_for(&order.target);
    let mut escalation =
        Escalation::new(levels(cx.cib(), &devices, &order.target, order.action), order.action);
    escalation.repeats = cx.may_yet_be_switched_on(&order.target);
    escalation
}

fn log_start(cx: &mut Context, order: &FenceOrder) {
    let FenceOrder { target, action, reason, .. } = order;
    cx.event(
        format!("{target} is to be {} ({}): {reason}", action.done(), action.as_str()),
        EventData::FenceStarted {
            node: target.clone(),
            action: action.as_str().to_owned(),
            wait_ms: Some(order.wait_ms),
            reason: Some(reason.clone()),
        },
    );
}

//! A fencing operation at its owner, from the request to the last device.

use super::dispatch::Delegation;
use super::escalation::Escalation;
use super::{Context, Effect, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::topology::levels;
use crate::fencing::wire::{Call, End, FenceAction};
use crate::heartbeat::interval_ms;
use crate::replica::entry::Origin;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::EventData;
use std::collections::BTreeSet;

/// A safeguard for the loop that skips unusable devices.
const STEPS_MAX: usize = 1000;

/// A request to fence or unfence a node, from a transition or a client.
pub(super) struct FenceOrder {
    pub target: String,
    pub action: FenceAction,
    /// Requested by a transition. A client's request needs no quorum and is never cancelled.
    pub for_transition: bool,
    pub origin: Option<Origin>,
    pub wait_ms: u64,
    /// The reason, for the log.
    pub reason: String,
    /// The attributes to set on the target after unfencing.
    pub attributes: Vec<(String, Option<String>)>,
}

impl FenceOrder {
    pub fn new(target: &str, action: FenceAction) -> FenceOrder {
        let (for_transition, origin, wait_ms, attributes) = (false, None, 0, Vec::new());
        let reason = "it was asked for".to_owned();
        FenceOrder { target: target.to_owned(), action, for_transition, origin, wait_ms, reason, attributes }
    }
}

pub(super) struct FenceOperation {
    /// Its key in the fencing history.
    pub number: u64,
    pub target: String,
    pub(super) action: FenceAction,
    /// The target's incarnation; 0 if none was ever seen.
    pub incarnation: Incarnation,
    pub escalation: Escalation,
    pub state: State,
    /// The delegate that the history names if the operation fails.
    pub last_member: Option<NodeId>,
    pub(super) for_transition: bool,
    /// The clients that wait for the result.
    pub(super) origins: Vec<Origin>,
    pub(super) attributes: Vec<(String, Option<String>)>,
    /// The target was not a member at the start, so the operation is cancelled if it rejoins.
    pub target_was_lost: bool,
    /// The operation is not needed any more. Only a running call is still awaited.
    pub(super) obsolete: bool,
    /// The devices whose delays have been applied.
    delayed: BTreeSet<String>,
    /// How often a delegate has responded with [`End::NotNow`].
    pub(super) deferrals: u32,
    pub(super) since: u64,
}

pub(super) enum State {
    /// The operation waits for a delay, a time slot, a view or an earlier operation.
    Waiting { until: u64 },
    /// A member is running a device.
    Delegated(Delegation),
}

impl FenceOperation {
    pub fn delegation(&self) -> Option<&Delegation> {
        if let State::Delegated(delegation) = &self.state { Some(delegation) } else { None }
    }

    fn deadline(&self) -> u64 {
        match &self.state {
            State::Waiting { until } => *until,
            State::Delegated(delegation) => delegation.deadline,
        }
    }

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
            delayed: BTreeSet::new(),
            deferrals: 0,
            since: now,
        }
    }

    /// Whether this operation must wait for an earlier one on the same target. An `on` between the two `off` calls of a
    /// level would leave a node running that counts as fenced. That includes the `on` that ends an earlier reboot.
    fn must_await(&self, earlier: &FenceOperation) -> bool {
        let has_several_devices =
            |op: &FenceOperation| op.action.is_off_or_reboot() && op.escalation.has_several_devices();
        self.target == earlier.target
            && !self.escalation.has_succeeded()
            && (earlier.escalation.has_succeeded()
                || has_several_devices(self)
                || has_several_devices(earlier))
    }

    pub fn is_abandoned(&self) -> bool {
        self.obsolete && self.origins.is_empty()
    }

    /// Whether only a transition waits for the operation, and no client.
    pub fn is_only_for_transition(&self) -> bool {
        self.for_transition && self.origins.is_empty()
    }

    /// Whether no client waits for the operation, and no device has acted.
    pub(super) fn may_be_dropped(&self) -> bool {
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
        let FenceOrder { ref target, action, for_transition, origin, wait_ms, ref reason, .. } = order;
        let id = cx.id_of(target);
        let member_incarnation = id.and_then(|id| cx.view()?.members.get(&id).copied());
        let state = id.and_then(|id| cx.state_of(id));
        let incarnation = member_incarnation.or(state.map(|state| state.incarnation)).unwrap_or(0);
        if for_transition
            && action.is_off_or_reboot()
            && let Some(id) = id
            && self.has_fenced(id, incarnation)
        {
            self.confirm_fenced(cx, id, incarnation);
            return;
        }
        // For a transition, `off` and `reboot` are interchangeable; for a client they are not.
        let is_equivalent = |op: &&mut FenceOperation| {
            let is_same = op.action == action
                || (for_transition && action.is_off_or_reboot() && op.action.is_off_or_reboot());
            is_same
                && op.target == *target
                && op.incarnation == incarnation
                && !op.escalation.has_succeeded()
                && !op.obsolete
        };
        if let Some(op) = self.operations.iter_mut().find(is_equivalent) {
            op.for_transition |= for_transition;
            if origin.is_some()
                && op.delayed.is_empty()
                && let State::Waiting { until } = &mut op.state
            {
                // A client's request is not delayed.
                *until = (*until).min(now + wait_ms);
            }
            op.origins.extend(origin);
            op.attributes.extend(order.attributes);
            return;
        }
        let cib = cx.cib();
        let devices = cx.devices_for(target);
        let mut escalation = Escalation::new(levels(cib, &devices, target, action), action);
        escalation.repeats = cx.may_yet_be_switched_on(target);
        self.begun += 1;
        let action_name = action.as_str();
        let past_tense = action.done();
        cx.event(
            format!("{target} is to be {past_tense} ({action_name}): {reason}"),
            EventData::FenceStarted {
                node: target.to_owned(),
                action: action_name.to_owned(),
                wait_ms: Some(wait_ms),
                reason: Some(reason.to_owned()),
            },
        );
        let number = self.record_start(cx, target, action_name, origin.as_ref().map(|origin| origin.node));
        self.operations.push(FenceOperation {
            number,
            target_was_lost: member_incarnation.is_none(),
            ..FenceOperation::new(order, incarnation, escalation, now)
        });
    }

    /// Finishes a reboot by several devices whose owner is gone, usually because it was the target.
    pub(super) fn switch_on_again(&mut self, cx: &Reads, call: &Call) {
        if !call.then_on.is_empty() {
            cover!(DelegatePowersOwnerOn);
            self.power_on_after_reboot(cx, &call.target, call.incarnation, &call.then_on);
        }
    }

    pub(super) fn power_on_after_reboot(
        &mut self,
        cx: &Reads,
        target: &str,
        incarnation: Incarnation,
        devices: &[String],
    ) {
        let (order, escalation) =
            (FenceOrder::new(target, FenceAction::Reboot), Escalation::power_on_only(devices));
        self.operations.push(FenceOperation::new(order, incarnation, escalation, cx.now.mono_ms));
    }

    pub(super) fn has_operation_on(&self, target: &str) -> bool {
        self.operations.iter().any(|op| op.target == target)
    }

    pub(super) fn advance_operations(&mut self, cx: &mut Context) {
        let mut i = 0;
        while i < self.operations.len() {
            if self.advance_operation(cx, i) {
                i += 1;
            } else {
                let op = self.operations.remove(i);
                self.operation_ended(cx, op);
            }
        }
    }

    /// Returns false when the operation has ended.
    fn advance_operation(&mut self, cx: &mut Context, i: usize) -> bool {
        let now = cx.now.mono_ms;
        if let Some(delegation) = self.operations[i].delegation() {
            if now >= delegation.deadline {
                let (member, id) = (delegation.member, delegation.call.id);
                let why = format!("{} did not answer in time", cx.name(member));
                self.handle_fence_end(cx, member, id, End::Failed(why));
            }
            return true;
        }
        if !self.operations[i].escalation.has_succeeded() && self.should_cancel(cx, i) {
            self.operations[i].obsolete = true;
            return false;
        }
        if now < self.operations[i].deadline() || cx.view().is_none() {
            return true;
        }
        if self.operations[..i].iter().any(|earlier| self.operations[i].must_await(earlier)) {
            return true;
        }
        if cx.may_be_joining(&self.operations[i]) {
            self.operations[i].state = State::Waiting { until: now + interval_ms(cx.token_ms()) };
            return true;
        }
        let op = &self.operations[i];
        if op.is_only_for_transition()
            && op.action.is_off_or_reboot()
            && !op.escalation.is_partial()
            && !op.escalation.has_succeeded()
        {
            let slot = self.race_slot(cx, &op.target, now.max(self.yields_until(cx, &op.target)));
            cover!(RaceAwaitsTimeSlot, slot > now);
            if slot > now {
                self.operations[i].state = State::Waiting { until: slot };
                return true;
            }
        }
        // Each iteration either removes a device from the escalation or returns.
        for _ in 0..STEPS_MAX {
            let Some(step) = self.operations[i].escalation.current_step() else { return false };
            if cx.own_device(&step.device).is_none() {
                cover!(MissingDeviceFailsLevel);
                let why = format!("{} is disabled or does not exist", step.device);
                self.operations[i].escalation.skip_level(Some(why));
                continue;
            }
            let op = &mut self.operations[i];
            if step.action.is_off_or_reboot() && op.delayed.insert(step.device.clone()) {
                let delay = self.device_delay_ms(cx, &step.device, i);
                cover!(DeviceDelayApplied, delay > 0);
                if delay > 0 {
                    self.operations[i].state = State::Waiting { until: now + delay };
                    return true;
                }
            }
            if let Some(member) = cx.choose_delegate(&self.operations[i], &step) {
                self.delegate_to(cx, i, member, step);
                return true;
            }
            self.operations[i].escalation.skip_level(None);
        }
        true
    }

    /// Whether the operation is no longer needed, or this node may not continue it.
    fn should_cancel(&mut self, cx: &mut Context, i: usize) -> bool {
        let op = &self.operations[i];
        if op.obsolete {
            return true;
        }
        let Some(view) = cx.view().filter(|_| op.is_only_for_transition()) else { return false };
        let member = cx.id_of(&op.target).and_then(|id| view.members.get(&id).copied());
        let why = if !cx.is_dc() {
            "another node is the DC"
        } else if op.target_was_lost && !cx.may_decide() {
            "there is no quorum"
        } else if op.action == FenceAction::On {
            if member == Some(op.incarnation) {
                return false;
            }
            "it is gone"
        } else if !op.escalation.is_partial()
            && cx.has_rejoined(&op.target, op.incarnation)
            && (op.target_was_lost || member != Some(op.incarnation))
        {
            "it is back"
        } else {
            return false;
        };
        let (target, action) = (op.target.clone(), op.action);
        cx.event(
            format!("{target} need not be fenced ({}): {why}", action.as_str()),
            EventData::FenceCancelled {
                node: target.clone(),
                action: action.as_str().to_owned(),
                reason: why.to_owned(),
            },
        );
        cx.emit(Effect::Finished { target, action, ok: false });
        true
    }

    fn device_delay_ms(&self, cx: &Reads, device: &str, i: usize) -> u64 {
        let device = cx.own_device(device);
        // Two nodes that do this at the same time must not draw the same number.
        let jitter = mix(cx.config.incarnation ^ (u64::from(cx.me()) << 48) ^ cx.now.mono_ms);
        device.map_or(0, |device| device.delay_ms(&self.operations[i].target, jitter))
    }

    pub(super) fn operations_deadline(&self, cx: &Reads) -> Option<u64> {
        let now = cx.now.mono_ms;
        self.operations.iter().map(FenceOperation::deadline).filter(|at| *at > now).min()
    }
}

/// The finalizer of splitmix64, as a source of jitter.
fn mix(mut x: u64) -> u64 {
    x = (x ^ (x >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    x ^ (x >> 31)
}

impl Reads<'_> {
    /// When a partition heals, the first quorate view may form before all nodes are connected. Lost nodes get one
    /// `token` to join, and more if their heartbeats already arrive or they are catching up.
    fn may_be_joining(&self, op: &FenceOperation) -> bool {
        let (now, token_ms) = (self.now.mono_ms, self.token_ms());
        let Some(id) = self.id_of(&op.target).filter(|_| op.target_was_lost && op.is_only_for_transition())
        else {
            return false;
        };
        let is_healing = self.is_healing() && !self.was_just_found_off(id);
        cover!(JoiningNodeAwaited, is_healing);
        let is_connected = self.membership.connected_peers(self).contains(&id)
            && !self.membership.is_declared_fenced(self, id);
        is_healing || (is_connected && (now < op.since + 2 * token_ms || self.is_catching_up(id)))
    }
}

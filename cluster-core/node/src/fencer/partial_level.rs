//! Undoes a fencing level that was only partly executed.
//!
//! If one device of a level acts and the next fails, the target may survive and rejoin with one power supply off, or cut
//! off from its storage. Such devices are recorded, and their action is reversed once the target is a member again.

use super::operation::NO_INCARNATION;
use super::{Context, Effect, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::UNFENCED;
use crate::fencing::wire::{Call, End};
use crate::replica::entry::Entry;

/// An attribute with the time at which powering the member on was last requested, in seconds since 1970.
const SWITCHED_ON_ATTRIBUTE: &str = "#switched-on";
/// For this many periods of `fencing-timeout`, an `on` that was requested may still take effect.
const PENDING_ON_TIMEOUTS: u64 = 2;

impl Fencer {
    /// Records that a device has acted on a lost node, and that the level is not complete.
    pub(super) fn record_partial_level(&mut self, call: &Call) {
        if call.action.is_off_or_reboot() {
            self.partly_off.entry(call.target.clone()).or_default().insert(call.device.clone());
        }
    }

    /// Records a fabric device that may have cut the target off from its storage. A call that has failed may have acted
    /// anyway, and a slow call may have hit the target's next incarnation.
    pub(super) fn record_possible_fabric_fencing(&mut self, cx: &Reads, call: &Call, end: &End) {
        let may_have_acted = match end {
            End::Failed(_) => true,
            // A later incarnation than the one to be fenced is a member already.
            End::Done => cx.has_rejoined(&call.target, call.incarnation + 1),
            End::Cannot(_) | End::Foreign | End::NotNow => false,
        };
        let device = cx.own_device(&call.device);
        if may_have_acted && device.is_some_and(|device| device.unfences) {
            self.record_partial_level(call);
        }
    }

    /// Restores the power or the storage of the first target that has rejoined. A partition that may not decide for the
    /// cluster only forgets the target's devices.
    pub(super) fn undo_partial_levels(&mut self, cx: &mut Context) {
        let Some(target) = self.partly_off.keys().find(|target| self.is_back_for_good(cx, target)).cloned()
        else {
            return;
        };
        let Some(devices) = self.partly_off.remove(&target) else { return };
        // Without quorum, another DC may be fencing the target, and an `on` would undo a part of that.
        if !cx.may_decide() {
            return;
        }
        let Some(node) = cx.id_of(&target) else { return };
        cover!(PartialLevelUndone);
        let is_fabric_device = |id: &String| cx.own_device(id).is_some_and(|device| device.unfences);
        let (fabric_devices, power_devices): (Vec<String>, Vec<String>) =
            devices.into_iter().partition(is_fabric_device);
        if !fabric_devices.is_empty() {
            // The scheduler then unfences the node, and restarts the resources that lost their storage.
            cx.submit(Entry::Attribute { node, name: UNFENCED.to_owned(), value: None });
            // Abort now, because starts on that node were only waiting for the device.
            cx.emit(Effect::AbortTransition(format!("{target} may be fabric-fenced")));
        }
        if !power_devices.is_empty() {
            let value = Some(cx.wall_s().to_string());
            cx.submit(Entry::Attribute { node, name: SWITCHED_ON_ATTRIBUTE.to_owned(), value });
            self.power_on_after_reboot(cx, &target, NO_INCARNATION, &power_devices);
            self.advance_operations(cx);
        }
    }

    /// Whether the target is a member again, and no operation, here or on another node, may still complete the level.
    fn is_back_for_good(&self, cx: &Reads, target: &str) -> bool {
        let is_fenced_elsewhere = !cx.is_dc() && cx.status().fencings.is_pending(target);
        cx.id_of(target).is_some_and(|id| cx.is_member(id))
            && !self.has_operation_on(target)
            && !is_fenced_elsewhere
    }
}

impl Reads<'_> {
    /// Whether a recent `on` may still take effect, possibly from a delegate that is lost. That is assumed if a partial
    /// level was undone lately, or if any operation on the target has ended lately, since a reboot ends with an `on`.
    pub(super) fn may_yet_be_switched_on(&self, target: &str) -> bool {
        let since = self.wall_s() - (PENDING_ON_TIMEOUTS * self.fencing_timeout_ms() / 1000) as i64;
        let status = self.status();
        let state = self.id_of(target).and_then(|id| status.nodes.get(&id));
        let requested_at: Option<i64> =
            state.and_then(|state| state.attributes.get(SWITCHED_ON_ATTRIBUTE)?.parse().ok());
        requested_at.is_some_and(|at| at >= since) || status.fencings.has_ended_since(target, since)
    }
}

//! Undoes a partly executed level when its target rejoins with one power supply, or without its storage.

use super::{Context, Effect, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::UNFENCED;
use crate::fencing::wire::{Call, End};
use crate::replica::entry::Entry;

/// An attribute with the time at which powering the member on was last requested, in seconds since 1970.
const SWITCHED_ON_ATTRIBUTE: &str = "#switched-on";

impl Fencer {
    /// Notes that a device has acted on a lost node, and that the level is not complete.
    pub(super) fn note_partial_level(&mut self, call: &Call) {
        if call.action.is_off_or_reboot() {
            self.partly_off.entry(call.target.clone()).or_default().insert(call.device.clone());
        }
    }

    /// A failed call may have fabric-fenced the node anyway, and a slow one its next incarnation.
    pub(super) fn note_possible_fabric_fencing(&mut self, cx: &Reads, call: &Call, end: &End) {
        let may_have_acted = match end {
            End::Failed(_) => true,
            End::Done => cx.has_rejoined(&call.target, call.incarnation + 1),
            _ => false,
        };
        let device = cx.own_device(&call.device);
        if may_have_acted && device.is_some_and(|device| device.unfences) {
            self.note_partial_level(call);
        }
    }

    /// Restores the power or the storage of one target that has rejoined.
    pub(super) fn undo_partial_levels(&mut self, cx: &mut Context) {
        // Wait while an operation on the target runs, because it may still complete the level.
        let has_rejoined = |target: &&String| {
            let is_not_fenced_elsewhere = cx.is_dc() || !cx.status().fencings.is_pending(target);
            cx.id_of(target).is_some_and(|id| cx.is_member(id))
                && !self.has_operation_on(target)
                && is_not_fenced_elsewhere
        };
        let Some(target) = self.partly_off.keys().find(has_rejoined).cloned() else { return };
        // Another DC may be fencing it, and an `on` would undo a part of that.
        let off = self.partly_off.remove(&target).filter(|_| cx.may_decide());
        let Some((off, node)) = off.zip(cx.id_of(&target)) else { return };
        cover!(PartialLevelUndone);
        let unfences = |id: &String| cx.own_device(id).is_some_and(|d| d.unfences);
        let (storage, power): (Vec<String>, Vec<String>) = off.into_iter().partition(unfences);
        if !storage.is_empty() {
            // The scheduler then unfences it, and restarts the resources that lost their storage.
            cx.submit(Entry::Attribute { node, name: UNFENCED.to_owned(), value: None });
            // Abort now, because starts on that node were only waiting for the device.
            cx.emit(Effect::AbortTransition(format!("{target} may be fabric-fenced")));
        }
        if !power.is_empty() {
            let value = Some(cx.wall_s().to_string());
            cx.submit(Entry::Attribute { node, name: SWITCHED_ON_ATTRIBUTE.to_owned(), value });
            self.power_on_after_reboot(cx, &target, 0, &power);
            self.advance_operations(cx);
        }
    }
}

impl Reads<'_> {
    /// Whether a recent `on` may still be pending, possibly on a delegate that is lost.
    pub(super) fn may_yet_be_switched_on(&self, target: &str) -> bool {
        let since = self.wall_s() - (2 * self.fencing_timeout_ms() / 1000) as i64;
        let status = self.status();
        let state = self.id_of(target).and_then(|id| status.nodes.get(&id));
        let requested_at = state.and_then(|state| state.attributes.get(SWITCHED_ON_ATTRIBUTE)?.parse().ok());
        requested_at >= Some(since) || status.fencings.has_ended_since(target, since)
    }
}

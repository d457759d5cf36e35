//! Breaks reboot loops.
//!
//! If a node boots faster than its fence device acts, a reboot requested for one incarnation kills the next, which is
//! then lost and fenced in turn. Each such loss is a *round* of the loop. From the second round on, fencing is delayed
//! exponentially, so that the node has time to rejoin.
//!
//! Points in time are milliseconds on the monotonic clock.

use super::{Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::{Incarnation, NodeId};

/// A device may cut the power up to this long after it has reported success. If a node still sent heartbeats later than
/// that, the reboot did not cause its loss.
const LATE_ACTION_MS: u64 = 2_000;
/// The backoff begins with this round of a reboot loop.
const FIRST_DELAYED_ROUND: u32 = 2;
/// The delay doubles at most this often.
const DOUBLINGS_MAX: u32 = 5;
/// The loss that a reboot causes is noticed within this many `token` periods plus one `consensus`.
const LOSS_DETECTION_TOKENS: u64 = 3;

/// The data for detecting a reboot loop of one node, and the delay that results from it.
#[derive(Default)]
pub(super) struct RebootLoop {
    /// The latest incarnation that a transition was to fence.
    incarnation: Incarnation,
    /// How many incarnations in a row were probably killed by the reboot of an earlier one.
    rounds: u32,
    /// The earliest time at which `incarnation` may be fenced.
    not_before_ms: u64,
    /// The last reboot that a device has reported.
    reported: Option<Reboot>,
}

/// A reboot that a device has reported as successful.
#[derive(Clone, Copy)]
struct Reboot {
    /// The incarnation for which it was requested.
    incarnation: Incarnation,
    reported_at_ms: u64,
    took_ms: u64,
}

impl Reboot {
    /// Whether this reboot is likely to have killed `incarnation`: it was meant for an earlier one, it was reported so
    /// recently that its effect would be noticed about now, and the node's heartbeats ended with it.
    fn explains_loss_of(&self, cx: &Reads, node: NodeId, incarnation: Incarnation) -> bool {
        // The survivors of a loss may have to wait for a witness before they can fence.
        let vote_ms = cx.config.corosync.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms);
        let detection_ms = LOSS_DETECTION_TOKENS * cx.token_ms() + cx.net().consensus_ms + vote_ms;
        let last_heartbeat_ms = cx.net().last_heard.get(&node).copied().unwrap_or(0);
        self.incarnation < incarnation
            && cx.now.mono_ms < self.reported_at_ms + detection_ms
            && last_heartbeat_ms <= self.reported_at_ms + LATE_ACTION_MS
    }
}

impl RebootLoop {
    /// Counts the loss of a new incarnation, and sets the earliest time of its fencing. `reboot_ms` is the duration of
    /// the reboot that probably caused the loss. `None` means that it had another cause, which ends the loop.
    fn on_loss(&mut self, cx: &Reads, incarnation: Incarnation, reboot_ms: Option<u64>) {
        self.incarnation = incarnation;
        self.rounds = if reboot_ms.is_some() { self.rounds + 1 } else { 0 };
        let doublings = self.rounds.checked_sub(FIRST_DELAYED_ROUND);
        let factor: u64 = doublings.map_or(0, |doublings| 1 << doublings.min(DOUBLINGS_MAX));
        cover!(RebootLoopBacksOff, factor > 0);
        self.not_before_ms = cx.now.mono_ms + factor * (reboot_ms.unwrap_or(0) + cx.token_ms());
    }
}

impl Fencer {
    /// Records that a device has just reported the reboot of this incarnation.
    pub(super) fn record_reboot(&mut self, cx: &Reads, node: NodeId, incarnation: Incarnation, took_ms: u64) {
        self.reboot_loops.entry(node).or_default().reported =
            Some(Reboot { incarnation, reported_at_ms: cx.now.mono_ms, took_ms });
    }

    /// Updates the target's reboot loop when a transition is about to fence it, and returns the milliseconds by which
    /// that fencing must be delayed. Each incarnation is counted once; a repeated call returns the rest of its delay. A
    /// target that is not a cluster node is never delayed.
    pub(super) fn update_backoff(&mut self, cx: &Reads, target: &str) -> u64 {
        let Some(node) = cx.id_of(target) else { return 0 };
        let incarnation = cx.state_of(node).map_or(0, |state| state.incarnation);
        let now = cx.now.mono_ms;
        let running_since = self.earlier_reboot_since(target, incarnation);
        let reboot_loop = self.reboot_loops.entry(node).or_default();
        if reboot_loop.incarnation != incarnation {
            let reported =
                reboot_loop.reported.filter(|reboot| reboot.explains_loss_of(cx, node, incarnation));
            // The cause may also be a reboot that the device has not reported yet.
            let reboot_ms = reported.map(|reboot| reboot.took_ms).or(running_since.map(|since| now - since));
            reboot_loop.on_loss(cx, incarnation, reboot_ms);
        }
        reboot_loop.not_before_ms.saturating_sub(now)
    }

    /// When the reboot of an earlier incarnation began, if a device is still running it.
    fn earlier_reboot_since(&self, target: &str, incarnation: Incarnation) -> Option<u64> {
        self.operations
            .iter()
            .filter(|op| op.target == target && op.incarnation < incarnation)
            .find(|op| op.delegation().is_some() && op.action == FenceAction::Reboot)
            .map(|op| op.since)
    }
}

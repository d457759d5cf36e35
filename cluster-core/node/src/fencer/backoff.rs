//! Breaks reboot loops.
//!
//! If a node boots faster than its fence device acts, a reboot requested for one incarnation kills the next, which is
//! then lost and fenced in turn. After two such rounds, fencing backs off exponentially so that the node can rejoin.

use super::{Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::{Incarnation, NodeId};

/// A device may act this long after its report. A node whose heartbeats lasted longer has failed for another reason.
const LATE_ACTION_MS: u64 = 2_000;
/// The backoff begins with this round of a reboot loop.
const FIRST_DELAYED_ROUND: u32 = 2;
/// The delay doubles at most this often.
const DOUBLINGS_MAX: u32 = 5;
/// Within this many `token`s and one `consensus` after a reboot, the loss that it causes has been noticed.
const LOSS_DETECTION_TOKENS: u64 = 3;

/// The last incarnation of a node that a transition was to fence.
#[derive(Default)]
pub(super) struct RebootLoop {
    incarnation: Incarnation,
    /// How many incarnations in a row were lost while the one before was being rebooted.
    count: u32,
    /// The earliest time at which this incarnation is fenced.
    not_before: u64,
    /// The last reboot that a device has reported.
    reported: Option<Reboot>,
}

#[derive(Clone, Copy)]
struct Reboot {
    incarnation: Incarnation,
    reported_at: u64,
    took_ms: u64,
}

impl Reboot {
    /// Whether this reboot of an earlier incarnation is likely to have killed the given one.
    fn explains_loss_of(&self, cx: &Reads, node: NodeId, incarnation: Incarnation) -> bool {
        // The survivors of a loss may have to wait for a witness before they can fence.
        let vote_ms = cx.config.corosync.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms);
        let detection_ms = LOSS_DETECTION_TOKENS * cx.token_ms() + cx.net().consensus_ms + vote_ms;
        let last_heartbeat_at = cx.net().last_heard.get(&node).copied().unwrap_or(0);
        self.incarnation < incarnation
            && cx.now.mono_ms < self.reported_at + detection_ms
            && last_heartbeat_at <= self.reported_at + LATE_ACTION_MS
    }
}

impl RebootLoop {
    /// Handles the loss of a new incarnation. `reboot_ms` is the duration of the reboot that may have caused it; without
    /// one, the loop has ended.
    fn on_loss(&mut self, cx: &Reads, incarnation: Incarnation, reboot_ms: Option<u64>) {
        self.incarnation = incarnation;
        self.count = if reboot_ms.is_some() { self.count + 1 } else { 0 };
        let doublings = self.count.checked_sub(FIRST_DELAYED_ROUND);
        let factor: u64 = doublings.map_or(0, |doublings| 1 << doublings.min(DOUBLINGS_MAX));
        cover!(RebootLoopBacksOff, factor > 0);
        self.not_before = cx.now.mono_ms + factor * (reboot_ms.unwrap_or(0) + cx.token_ms());
    }
}

impl Fencer {
    /// Notes that a device has just reported the reboot of this incarnation.
    pub(super) fn note_reboot(&mut self, cx: &Reads, node: NodeId, incarnation: Incarnation, took_ms: u64) {
        self.reboot_loops.entry(node).or_default().reported =
            Some(Reboot { incarnation, reported_at: cx.now.mono_ms, took_ms });
    }

    /// How long to delay the fencing of the target's current incarnation. The first call for it counts as a round.
    pub(super) fn backoff_ms(&mut self, cx: &Reads, target: &str) -> u64 {
        let Some(node) = cx.id_of(target) else { return 0 };
        let incarnation = cx.state_of(node).map_or(0, |state| state.incarnation);
        let now = cx.now.mono_ms;
        let running_since = self.earlier_reboot_since(target, incarnation);
        let reboot_loop = self.reboot_loops.entry(node).or_default();
        if reboot_loop.incarnation != incarnation {
            let reported =
                reboot_loop.reported.filter(|reboot| reboot.explains_loss_of(cx, node, incarnation));
            let reboot_ms = reported.map(|reboot| reboot.took_ms).or(running_since.map(|since| now - since));
            reboot_loop.on_loss(cx, incarnation, reboot_ms);
        }
        reboot_loop.not_before.saturating_sub(now)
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

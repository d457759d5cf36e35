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

/// The last incarnation of a node that a transition was to fence.
#[derive(Default)]
pub(super) struct RebootLoop {
    incarnation: Incarnation,
    /// How many incarnations in a row were lost while the one before was being rebooted.
    count: u32,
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

impl Fencer {
    pub(super) fn note_reboot(&mut self, cx: &Reads, node: NodeId, incarnation: Incarnation, took_ms: u64) {
        self.reboot_loops.entry(node).or_default().reported =
            Some(Reboot { incarnation, reported_at: cx.now.mono_ms, took_ms });
    }

    /// How long to delay the fencing of the target's current incarnation.
    pub(super) fn backoff_ms(&mut self, cx: &Reads, target: &str) -> u64 {
        let Some(node) = cx.id_of(target) else { return 0 };
        let incarnation = cx.state_of(node).map_or(0, |state| state.incarnation);
        let (now, token_ms) = (cx.now.mono_ms, cx.token_ms());
        let mut operations =
            self.operations.iter().filter(|op| op.target == target && op.incarnation < incarnation);
        let running_since = operations
            .find(|op| op.delegation().is_some() && op.action == FenceAction::Reboot)
            .map(|op| op.since);
        // The survivors of a loss may have to wait for a witness before they can fence.
        let vote_ms = cx.config.corosync.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms);
        let round = self.reboot_loops.entry(node).or_default();
        if round.incarnation != incarnation {
            let recent_reboot = round.reported.filter(|reboot| {
                reboot.incarnation < incarnation
                    && now < reboot.reported_at + 3 * token_ms + cx.net().consensus_ms + vote_ms
            });
            let last_heard = cx.net().last_heard.get(&node).copied().unwrap_or(0);
            let recent_reboot =
                recent_reboot.filter(|reboot| last_heard <= reboot.reported_at + LATE_ACTION_MS);
            let took_ms =
                recent_reboot.map(|reboot| reboot.took_ms).or(running_since.map(|since| now - since));
            (round.incarnation, round.count) = (incarnation, took_ms.map_or(0, |_| round.count + 1));
            let factor = round
                .count
                .checked_sub(FIRST_DELAYED_ROUND)
                .map_or(0, |doublings| 1 << doublings.min(DOUBLINGS_MAX));
            cover!(RebootLoopBacksOff, factor > 0);
            round.not_before = now + factor * (took_ms.unwrap_or(0) + token_ms);
        }
        round.not_before.saturating_sub(now)
    }
}

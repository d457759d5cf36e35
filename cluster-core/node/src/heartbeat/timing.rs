//! The times of failure detection, from `token` and `consensus` of corosync.conf.

use crate::config::CorosyncConf;
use rhapsody_watchdog::{Announcement, timing};

/// The silence that is tolerated without `consensus`, for example beside a node of protocol version 2.
pub fn suspect_after_ms(token_ms: u64) -> u64 {
    token_ms - (token_ms / 20).min(100)
}

/// After this much silence a peer is lost. Corosync keeps a node that pauses for `token` plus `consensus`. The margin
/// is for the time between the last heartbeat and the start of the pause.
pub fn lost_after_ms(token_ms: u64, consensus_ms: u64) -> u64 {
    match consensus_ms {
        0 => suspect_after_ms(token_ms),
        _ => token_ms + consensus_ms + (consensus_ms / 10).min(100),
    }
}

/// The least time that a peer gets to send a heartbeat after this machine has stalled.
pub fn grace_ms(token_ms: u64) -> u64 {
    3 * interval_ms(token_ms) + 20
}

/// The time between two heartbeats.
pub fn interval_ms(token_ms: u64) -> u64 {
    (token_ms / 10).clamp(10, 500)
}

/// The part of `consensus` that this node can afford to wait. A diskless watchdog may go unfed from the moment that a
/// peer falls silent, so detecting the loss and getting the witness's vote must fit into its timeout.
pub fn usable_consensus_ms(
    consensus_ms: u64,
    corosync: &CorosyncConf,
    watchdog: Option<&Announcement>,
) -> u64 {
    let Some(watchdog) = watchdog.filter(|watchdog| watchdog.is_diskless()) else { return consensus_ms };
    let vote_ms = corosync.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms);
    let unfed_ms = u64::from(watchdog.timeout_s) * 1000 + timing::RENEWAL_MS;
    consensus_ms.min(unfed_ms.saturating_sub(corosync.token_ms + vote_ms))
}

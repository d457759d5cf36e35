//! Derives the other timeouts from the watchdog's, and checks configured ones. Each error suggests a value that fits.
//!
//! Throughout, `timeout_s` is the watchdog's timeout, and `token_ms` is the token timeout of corosync.conf.

/// The default of `SBD_WATCHDOG_TIMEOUT`.
pub const TIMEOUT_DEFAULT_S: u32 = 5;
/// The time between two decisions of the feeder.
pub const TICK_MS: u64 = 100;
/// The time between two renewals of the lease.
pub const RENEWAL_MS: u64 = 250;

/// The shortest lease after a confirmation of quorum.
const LEASE_MIN_MS: u64 = 1000;
/// The longest time between two reads of a slot.
const DISK_INTERVAL_MAX_MS: u64 = 1000;
/// The smallest allowance for an inexact timer.
const TIMER_MARGIN_MIN_MS: u64 = 1000;

fn ms(seconds: u32) -> u64 {
    u64::from(seconds) * 1000
}

/// How long the watchdog is fed after quorum was last confirmed: a fifth of its timeout, but at least a second.
pub fn lease_ms(timeout_s: u32) -> u64 {
    (ms(timeout_s) / 5).max(LEASE_MIN_MS)
}

/// How long the watchdog is fed after the start of a read that found no pill: half of its timeout.
pub fn disk_lease_ms(timeout_s: u32) -> u64 {
    ms(timeout_s) / 2
}

/// The time between two reads of the node's slot, which is shorter than [`disk_lease_ms`].
pub fn disk_interval_ms(timeout_s: u32) -> u64 {
    (ms(timeout_s) / 5).min(DISK_INTERVAL_MAX_MS)
}

/// The time from the last feeding until the machine is down, with any driver. Timers with two stages, such as iTCO,
/// reset after twice the timeout that they report. The margin is for an inexact timer.
fn reset_ms(timeout_s: u32) -> u64 {
    let margin_ms = (ms(timeout_s) / 5).max(TIMER_MARGIN_MIN_MS);
    2 * ms(timeout_s) + margin_ms
}

/// How long the other nodes must wait, after a diskless node has left their quorate view, before they may treat it as
/// down. The node can go on feeding until its lease ends, and its watchdog then needs time to reset it.
pub fn wait_ms(timeout_s: u32) -> u64 {
    lease_ms(timeout_s) + reset_ms(timeout_s)
}

/// How long to wait after writing a poison pill before the target may be treated as down. A target that cannot read
/// the pill can go on feeding until its disk lease ends, and its watchdog then needs time to reset it.
pub fn pill_wait_ms(timeout_s: u32) -> u64 {
    disk_lease_ms(timeout_s) + reset_ms(timeout_s)
}

/// The shortest valid `msgwait`: the time for which a fence agent sleeps after it has written a pill.
pub fn msgwait_ms(timeout_s: u32) -> u64 {
    2 * ms(timeout_s)
}

/// The shortest watchdog timeout that does not reset a healthy node when another one fails.
///
/// The healthy node has no confirmation of quorum until it has detected the failure (`token_ms`) and has received the
/// witness's vote (at most `vote_ms`; 0 without a witness). The result is the next whole second above that sum.
pub fn timeout_min_s(token_ms: u64, vote_ms: u64) -> u32 {
    u32::try_from(token_ms.saturating_add(vote_ms) / 1000 + 1).unwrap_or(u32::MAX)
}

/// Checks that the watchdog's timeout lets a surviving node regain quorum; see [`timeout_min_s`].
pub fn check_recovery(timeout_s: u32, token_ms: u64, vote_ms: u64) -> Result<(), String> {
    let needed_s = timeout_min_s(token_ms, vote_ms);
    if timeout_s >= needed_s {
        return Ok(());
    }
    let vote =
        if vote_ms > 0 { format!(" and {vote_ms} ms for the quorum device's vote") } else { String::new() };
    Err(format!(
        "a watchdog timeout of {timeout_s}s can reset a surviving node, which needs {token_ms} ms for the \
         token{vote}; use SBD_WATCHDOG_TIMEOUT={needed_s} or more"
    ))
}

/// Checks that a positive `stonith-watchdog-timeout` is longer than the watchdog's timeout.
pub fn check_wait(configured_ms: u64, timeout_s: u32) -> Result<(), String> {
    if configured_ms > ms(timeout_s) {
        return Ok(());
    }
    let needed_s = wait_ms(timeout_s).div_ceil(1000);
    Err(format!(
        "the wait must be longer than the watchdog's timeout of {timeout_s}s; use {needed_s}s, or -1 to \
         have it computed"
    ))
}

/// Checks that a disk's `msgwait` is at least twice the watchdog's timeout.
pub fn check_msgwait(msgwait_s: u32, timeout_s: u32) -> Result<(), String> {
    if ms(msgwait_s) >= msgwait_ms(timeout_s) {
        return Ok(());
    }
    let needed_s = msgwait_ms(timeout_s) / 1000;
    Err(format!(
        "a msgwait of {msgwait_s}s is less than twice the watchdog's timeout of {timeout_s}s; set the \
         disk up with msgwait-timeout={needed_s} or more"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_wait_outlasts_the_reset() {
        for timeout_s in (1..600).chain([u32::MAX]) {
            assert!(wait_ms(timeout_s) > lease_ms(timeout_s) + 2 * ms(timeout_s));
            assert!(pill_wait_ms(timeout_s) > disk_lease_ms(timeout_s) + 2 * ms(timeout_s));
            assert!(disk_interval_ms(timeout_s) < disk_lease_ms(timeout_s));
        }
    }

    #[test]
    fn a_refusal_names_a_value_that_is_accepted() {
        assert!(check_wait(5000, 5).unwrap_err().contains("use 12s"));
        assert_eq!(check_wait(12_000, 5), Ok(()));
        assert!(check_msgwait(9, 5).unwrap_err().contains("msgwait-timeout=10"));
        assert_eq!(check_msgwait(10, 5), Ok(()));
        assert!(check_recovery(15, 3000, 12_000).unwrap_err().contains("SBD_WATCHDOG_TIMEOUT=16"));
        assert_eq!(check_recovery(16, 3000, 12_000), Ok(()));
    }
}

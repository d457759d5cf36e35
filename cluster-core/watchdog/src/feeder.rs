//! Decides whether the watchdog is fed. Times are milliseconds on the machine's monotonic clock.
//!
//! Every reason to feed has a deadline, so a component that fails or stalls leads to a reset without having to act.
//!
//! The watchdog is fed if all of these hold:
//! - No poison pill or order to reset has arrived.
//! - The node process, if it exists, has renewed its [`Lease`] in time.
//! - The node is idle, or its quorum is confirmed, or it has recently read enough of its sbd disks to see any pill.
//!
//! A disk is identified by its index in `SBD_DEVICE`.
//!
//! # Late disks
//!
//! A disk that did not respond when the watchdog was armed is *late*. When it appears, the node's slot on it is
//! cleared, because it may still hold the pill that ended the previous boot. But the erased pill could also be a new
//! one. A new pill is written to a majority of the disks, so it would show up on another disk too. A late disk from
//! which a pill may have been erased therefore counts as readable only after every other disk has been read again,
//! at least [`timing::disk_lease_ms`] later, without a pill.

use crate::format::Command;
use crate::{Announcement, disks_to_read, timing};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The permission to feed that the node process grants.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Lease {
    /// A node process that still exists at this time, and has not renewed the lease, is hung.
    pub alive_until: u64,
    /// The last confirmation of quorum is valid until this time.
    pub quorate_until: u64,
    /// The node runs nothing and will start nothing, so it needs neither quorum nor disks.
    pub idle: bool,
    /// The cluster has ordered a reset.
    pub reset: bool,
}

impl Lease {
    /// The lease before the node has started, and after it has shut down.
    pub const RELEASED: Lease = Lease { alive_until: u64::MAX, quorate_until: 0, idle: true, reset: false };
}

/// The action that the caller must take on the watchdog device.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Feed,
    /// Kept for compatibility. [`Feeder::decide`] never returns it, because another program could open a closed device
    /// and feed it.
    FeedAndClose,
    /// The node is fenced with this command: set the device's shortest timeout, so that the reset comes sooner. That
    /// also feeds the device, so this is returned only once, and only while feeding would otherwise be allowed.
    Hasten(Command),
    /// Do not touch the device; even opening it feeds it.
    Starve(Cause),
    /// The node has shut down cleanly, so the watchdog may be stopped.
    Disarm,
}

/// The reason why the watchdog is not fed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// A poison pill or an order to reset has arrived.
    Fenced,
    /// The node process exists, but has not renewed its lease.
    Hung,
    /// A node without disks has no confirmation of quorum.
    NoQuorum,
    /// A node with disks can read too few of them, and has no confirmation of quorum either.
    NoDisks,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Cause::Fenced => "this node is being fenced",
            Cause::Hung => "the node process does not respond",
            Cause::NoQuorum => "quorum is not confirmed",
            Cause::NoDisks => "too few sbd disks can be read, and quorum does not make up for them",
        })
    }
}

/// Why the machine must go down now, whether or not the watchdog works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reset {
    /// The node is fenced with this command.
    Pill(Command),
    /// The watchdog has not been fed for its whole timeout.
    Timeout,
}

/// The state that the successor of a crashed feeder needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Memory {
    /// The indices of the late disks that do not count as readable yet; see the [module documentation](self).
    pub late_disks: BTreeSet<usize>,
    /// The time of the last feeding, while the watchdog is being starved.
    pub starved_since: Option<u64>,
}

/// The state machine that decides on each feeding. It does no I/O.
#[derive(Debug, Clone)]
pub struct Feeder {
    timeout_s: u32,
    /// For each disk, the time until which it counts as readable: the start of its last read that found no pill, plus
    /// [`timing::disk_lease_ms`]. It is 0 before the first such read.
    clear_until: Vec<u64>,
    /// For each late disk, the time at which a pill may have been cleared from it.
    cleared_at: BTreeMap<usize, u64>,
    memory: Memory,
    /// The time of the last decision, if that found no [`Cause`] to starve the watchdog other than a pill.
    fed_at: Option<u64>,
    /// The poison pill that was received. It is never withdrawn.
    pill: Option<Command>,
    /// [`Action::Hasten`] has been returned, which happens at most once.
    hastened: bool,
}

impl Feeder {
    pub fn new(announcement: &Announcement) -> Feeder {
        Feeder::resume(announcement, Memory::default())
    }

    /// Continues from the state that a crashed feeder has left.
    pub fn resume(announcement: &Announcement, memory: Memory) -> Feeder {
        Feeder {
            timeout_s: announcement.timeout_s,
            clear_until: vec![0; announcement.disks],
            cleared_at: BTreeMap::new(),
            memory,
            fed_at: None,
            pill: None,
            hastened: false,
        }
    }

    /// The state to hand to [`resume`](Self::resume) after a crash.
    pub fn memory(&self) -> &Memory {
        &self.memory
    }

    /// Records that the node's slot on `disk` was cleared, which may have erased a pill. This matters only for a
    /// [late disk](self#late-disks). Call it before the [`handle_read`](Self::handle_read) of the same read.
    pub fn handle_cleared(&mut self, disk: usize, now: u64) {
        if self.memory.late_disks.contains(&disk) {
            self.cleared_at.insert(disk, now);
        }
    }

    /// Records a successful read of the node's slot, which began at the time `started` and found `command`.
    ///
    /// A pill is remembered for good. Any other command makes the disk count as readable for
    /// [`timing::disk_lease_ms`], unless it is a late disk that still waits for the others. That period begins at
    /// `started`, because a pill may have been written while the read was in progress.
    pub fn handle_read(&mut self, disk: usize, started: u64, command: Command) {
        if command.is_pill() {
            self.pill = Some(command);
            return;
        }
        if self.awaits_other_disks(disk) {
            return;
        }
        self.memory.late_disks.remove(&disk);
        if let Some(until) = self.clear_until.get_mut(disk) {
            *until = started + timing::disk_lease_ms(self.timeout_s);
        }
    }

    /// Whether `disk` is a late disk that was cleared, and some other disk has not yet been read without a pill at
    /// least one lease after that.
    fn awaits_other_disks(&self, disk: usize) -> bool {
        let Some(cleared_at) = self.cleared_at.get(&disk) else { return false };
        let lease_ms = timing::disk_lease_ms(self.timeout_s);
        // A read that starts one lease after the clearing sets `clear_until` to two leases after it.
        let mut others = self.clear_until.iter().enumerate().filter(|(other, _)| *other != disk);
        others.any(|(_, until)| *until < cleared_at + 2 * lease_ms)
    }

    /// The reset that is due at this time, based on the last [`decide`](Self::decide).
    pub fn reset_due(&self, at: u64) -> Option<Reset> {
        let has_timed_out = |since: &u64| at >= since + 1000 * u64::from(self.timeout_s);
        self.pill.map(Reset::Pill).or(self.memory.starved_since.filter(has_timed_out).map(|_| Reset::Timeout))
    }

    /// Whether the disk has had no successful read within its lease.
    pub fn is_disk_lost(&self, disk: usize, now: u64) -> bool {
        self.clear_until.get(disk).is_none_or(|until| now >= *until)
    }

    /// Decides the next action. Call it every [`timing::TICK_MS`], and act at once.
    pub fn decide(&mut self, now: u64, lease: &Lease, node_process_exists: bool) -> Action {
        self.pill = self.pill.or(lease.reset.then_some(Command::Reset));
        let cause = self.starvation_cause(now, lease, node_process_exists);
        // Starvation counts from the last feeding, or from now if this feeder has never fed.
        let starved_since = self.memory.starved_since.or(self.fed_at).unwrap_or(now);
        self.memory.starved_since = cause.is_some().then_some(starved_since);
        self.fed_at = cause.is_none().then_some(now);
        match (self.pill, cause) {
            (Some(pill), None) if !self.hastened => {
                self.hastened = true;
                Action::Hasten(pill)
            }
            (Some(_), _) => Action::Starve(Cause::Fenced),
            (None, Some(cause)) => Action::Starve(cause),
            (None, None) if lease.idle && !node_process_exists => Action::Disarm,
            (None, None) => Action::Feed,
        }
    }

    /// The reason not to feed the watchdog at the time `at`, apart from a poison pill.
    fn starvation_cause(&self, at: u64, lease: &Lease, node_process_exists: bool) -> Option<Cause> {
        let disks = self.clear_until.len();
        let readable = (0..disks).filter(|disk| !self.is_disk_lost(*disk, at)).count();
        if node_process_exists && at >= lease.alive_until {
            Some(Cause::Hung)
        } else if lease.idle || at < lease.quorate_until || readable >= disks_to_read(disks) {
            None
        } else {
            Some(if disks == 0 { Cause::NoQuorum } else { Cause::NoDisks })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Action::*;
    use super::*;

    /// The lease of a responsive node that runs resources, and has no quorum.
    const ALIVE: Lease = Lease { idle: false, ..Lease::RELEASED };

    fn with_disks(disks: usize) -> Feeder {
        Feeder::new(&Announcement { timeout_s: 5, disks, slot: "n1".to_owned() })
    }

    #[test]
    fn without_disks_the_lease_decides() {
        let quorate = Lease { quorate_until: 2000, ..ALIVE };
        for (now, lease, process_exists, action) in [
            (1000, quorate, true, Feed),
            (1000, quorate, false, Feed),
            (1900, quorate, true, Feed),
            (2000, quorate, false, Starve(Cause::NoQuorum)),
            (1000, Lease { alive_until: 1000, ..quorate }, true, Starve(Cause::Hung)),
            (9000, Lease::RELEASED, true, Feed),
            (9000, Lease::RELEASED, false, Disarm),
            (1000, Lease { reset: true, ..quorate }, true, Hasten(Command::Reset)),
            (2000, Lease { reset: true, ..quorate }, true, Starve(Cause::Fenced)),
        ] {
            let decided = with_disks(0).decide(now, &lease, process_exists);
            assert_eq!(decided, action, "{now} {lease:?} {process_exists}");
        }
    }

    #[test]
    fn a_majority_of_recent_reads_replaces_quorum() {
        let mut feeder = with_disks(3);
        feeder.handle_read(0, 9000, Command::Clear);
        feeder.handle_read(1, 1000, Command::Clear);
        assert_eq!(feeder.decide(9100, &ALIVE, true), Starve(Cause::NoDisks));
        assert_eq!(feeder.decide(9100, &Lease { quorate_until: 9900, ..ALIVE }, true), Feed);
        feeder.handle_read(2, 9000, Command::Test);
        assert_eq!(feeder.decide(9100, &Lease::default(), false), Feed);
        assert_eq!(feeder.decide(9100, &Lease::default(), true), Starve(Cause::Hung));
    }

    #[test]
    fn one_of_two_disks_is_enough() {
        let mut feeder = with_disks(2);
        feeder.handle_read(1, 9000, Command::Clear);
        assert_eq!(feeder.decide(9100, &ALIVE, true), Feed);
    }

    #[test]
    fn the_reset_is_due_one_timeout_after_the_last_feeding_also_for_a_successor() {
        let (mut first, lease) = (with_disks(0), Lease { quorate_until: 2000, ..ALIVE });
        first.decide(1900, &lease, true);
        first.decide(2000, &lease, true);
        let mut feeder = Feeder { memory: first.memory, ..with_disks(0) };
        feeder.decide(6000, &lease, true);
        assert_eq!([6899, 6900].map(|at| feeder.reset_due(at)), [None, Some(Reset::Timeout)]);
        feeder.decide(6100, &Lease { quorate_until: 7000, ..ALIVE }, true);
        assert_eq!(feeder.reset_due(6900), None);
    }

    #[test]
    fn a_late_disk_with_a_pill_counts_once_all_others_are_still_clear() {
        let mut feeder = with_disks(3);
        feeder.memory.late_disks.insert(2);
        feeder.handle_read(1, 900, Command::Clear);
        feeder.handle_cleared(2, 1000);
        for (other, is_lost) in [(0, true), (1, false)] {
            feeder.handle_read(other, 4000, Command::Clear);
            feeder.handle_read(2, 4000, Command::Clear);
            assert_eq!(feeder.is_disk_lost(2, 4000), is_lost);
        }
    }

    #[test]
    fn a_pill_on_one_disk_is_final() {
        let mut feeder = with_disks(3);
        feeder.handle_read(1, 0, Command::Off);
        assert_eq!(feeder.decide(1, &Lease::RELEASED, true), Hasten(Command::Off));
        (0..3).for_each(|disk| feeder.handle_read(disk, 2, Command::Clear));
        assert_eq!(feeder.decide(3, &Lease::RELEASED, false), Starve(Cause::Fenced));
    }
}

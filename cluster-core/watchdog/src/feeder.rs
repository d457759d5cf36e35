//! Decides whether the watchdog is fed. Times are milliseconds on the machine's monotonic clock.
//!
//! Every reason to feed has a deadline, so a part that fails or stalls leads to a reset without having to act.

use crate::format::Command;
use crate::{Announcement, majority, timing};
use serde::{Deserialize, Serialize};
use std::fmt;

/// What the node process grants.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Lease {
    /// A node process that still exists then, and has not renewed this, is hung.
    pub alive_until: u64,
    /// The last confirmation of quorum counts until then.
    pub quorate_until: u64,
    /// The node runs nothing and will start nothing, so it needs neither quorum nor disks.
    pub idle: bool,
    /// The cluster has ordered a reset.
    pub reset: bool,
}

impl Lease {
    /// Before the node has started, and after it has shut down.
    pub const RELEASED: Lease = Lease { alive_until: u64::MAX, quorate_until: 0, idle: true, reset: false };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Feed,
    /// Feed, and close the armed device. Linux feeds a watchdog when it is closed, so a feeder that crashed with it open
    /// would postpone the reset.
    FeedAndClose,
    /// Feed with the shortest timeout, and close. This is the last feeding.
    Hasten(Command),
    /// Do not touch the device; even opening it feeds it.
    Starve(Cause),
    Disarm,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Fenced,
    Hung,
    NoQuorum,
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

#[derive(Debug, Clone)]
pub struct Feeder {
    timeout_s: u32,
    /// By disk: until when its last read counts.
    clear_until: Vec<u64>,
    pill: Option<Command>,
    hastened: bool,
}

impl Feeder {
    pub fn new(armed: &Announcement) -> Feeder {
        Feeder { timeout_s: armed.timeout_s, clear_until: vec![0; armed.disks], pill: None, hastened: false }
    }

    /// A read of this node's slot has ended. It counts from its start, because a pill may have been written since.
    pub fn handle_read(&mut self, disk: usize, started: u64, command: Command) {
        if command.is_pill() {
            self.pill = Some(command);
        } else if let Some(until) = self.clear_until.get_mut(disk) {
            *until = started + timing::disk_lease_ms(self.timeout_s);
        }
    }

    pub fn is_disk_lost(&self, disk: usize, now: u64) -> bool {
        self.clear_until.get(disk).is_none_or(|until| now >= *until)
    }

    /// Call it every [`timing::TICK_MS`], and act at once.
    pub fn decide(&mut self, now: u64, lease: &Lease, node_process_exists: bool) -> Action {
        self.pill = self.pill.or(lease.reset.then_some(Command::Reset));
        let obstacle = self.obstacle(now, lease, node_process_exists);
        match (self.pill, obstacle) {
            (Some(pill), None) if !self.hastened => {
                self.hastened = true;
                Action::Hasten(pill)
            }
            (Some(_), _) => Action::Starve(Cause::Fenced),
            (None, Some(cause)) => Action::Starve(cause),
            _ if lease.idle && !node_process_exists => Action::Disarm,
            _ if self.obstacle(now + 2 * timing::TICK_MS, lease, node_process_exists).is_some() => {
                Action::FeedAndClose
            }
            _ => Action::Feed,
        }
    }

    fn obstacle(&self, at: u64, lease: &Lease, node_process_exists: bool) -> Option<Cause> {
        let disks = self.clear_until.len();
        let readable = (0..disks).filter(|disk| !self.is_disk_lost(*disk, at)).count();
        if node_process_exists && at >= lease.alive_until {
            Some(Cause::Hung)
        } else if lease.idle || at < lease.quorate_until || readable >= majority(disks) {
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

    const ALIVE: Lease = Lease { idle: false, ..Lease::RELEASED };

    fn with_disks(disks: usize) -> Feeder {
        Feeder::new(&Announcement { timeout_s: 5, disks, slot: "n1".to_owned() })
    }

    #[test]
    fn without_disks_the_lease_decides() {
        let quorate = Lease { quorate_until: 2000, ..ALIVE };
        for (now, lease, exists, action) in [
            (1000, quorate, true, Feed),
            (1000, quorate, false, Feed),
            (1900, quorate, true, FeedAndClose),
            (2000, quorate, false, Starve(Cause::NoQuorum)),
            (1000, Lease { alive_until: 1000, ..quorate }, true, Starve(Cause::Hung)),
            (9000, Lease::RELEASED, true, Feed),
            (9000, Lease::RELEASED, false, Disarm),
            (1000, Lease { reset: true, ..quorate }, true, Hasten(Command::Reset)),
            (2000, Lease { reset: true, ..quorate }, true, Starve(Cause::Fenced)),
        ] {
            assert_eq!(with_disks(0).decide(now, &lease, exists), action, "{now} {lease:?} {exists}");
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
    fn a_pill_on_one_disk_is_final() {
        let mut feeder = with_disks(3);
        feeder.handle_read(1, 0, Command::Off);
        assert_eq!(feeder.decide(1, &Lease::RELEASED, true), Hasten(Command::Off));
        (0..3).for_each(|disk| feeder.handle_read(disk, 2, Command::Clear));
        assert_eq!(feeder.decide(3, &Lease::RELEASED, false), Starve(Cause::Fenced));
    }
}

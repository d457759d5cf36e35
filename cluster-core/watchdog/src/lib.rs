//! Fencing without a power switch: a watchdog resets its own machine, and shared disks carry poison pills.
//!
//! Start reading at [`feeder`], which decides whether the watchdog is fed. [`feeder`], [`timing`] and [`format`] do
//! no I/O, and the simulation runs the first two. [`device`], [`disk`], [`kernel`] and [`sysconfig`] access the
//! machine. Nothing here knows views or the CIB; see `docs/internals/protocol.md` for those.

pub mod device;
pub mod disk;
pub mod feeder;
pub mod format;
pub mod kernel;
pub mod policy;
pub mod sysconfig;
pub mod timing;

use serde::{Deserialize, Serialize};
use std::fmt;

/// The node attribute with the node's [`Announcement`].
pub const ATTRIBUTE: &str = "#watchdog";
/// The node attribute with the disks that the node cannot read, separated by `;`.
pub const LOST_DISKS_ATTRIBUTE: &str = "#sbd-lost-disks";
/// The node attribute with the settings in sbd's file that the node ignores, separated by `;`.
pub const IGNORED_ATTRIBUTE: &str = "#sbd-ignored";

/// The settings that a node with an armed watchdog publishes to the other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announcement {
    /// The timeout as read back from the device.
    pub timeout_s: u32,
    /// The number of shared disks that the node reads. With none, it resets itself when it loses quorum.
    pub disks: usize,
    /// The name of the node's slot on those disks.
    pub slot: String,
}

impl Announcement {
    /// Parses the value of [`ATTRIBUTE`], as `Display` writes it.
    pub fn parse(text: &str) -> Option<Announcement> {
        let (fields, slot) = text.split_once(" slot=")?;
        let field = |name: &str| fields.split(' ').find_map(|field| field.strip_prefix(name));
        Some(Announcement {
            timeout_s: field("timeout=")?.parse().ok()?,
            disks: field("disks=")?.parse().ok()?,
            slot: slot.to_owned(),
        })
    }

    /// Whether the node fences itself by its watchdog alone, without poison pills.
    pub fn is_diskless(&self) -> bool {
        self.disks == 0
    }

    /// Whether the node still sees every poison pill after it has lost this many disks.
    pub fn runs_without(&self, lost_disks: usize) -> bool {
        self.disks.saturating_sub(lost_disks) >= disks_to_read(self.disks)
    }

    /// Whether the node is certain to see a poison pill from a fence device. `written` is the number of disks that the
    /// device is configured with, and `shared` is how many of those are also this node's disks.
    ///
    /// The device reports success once the pill is on a majority of its disks, and the node keeps running while it
    /// reads half of its own. The result is true if any two such sets have a disk in common.
    pub fn receives(&self, written: usize, shared: usize) -> bool {
        // At worst, the device's majority includes all the disks that the node does not share.
        let surely_written = (shared + majority(written)).saturating_sub(written);
        // The disks with the pill must overlap any set of disks that lets the node go on feeding.
        !self.is_diskless() && surely_written + disks_to_read(self.disks) > self.disks
    }
}

impl fmt::Display for Announcement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "timeout={} disks={} slot={}", self.timeout_s, self.disks, self.slot)
    }
}

/// The number of disks to which a poison pill must be written.
pub fn majority(disks: usize) -> usize {
    disks / 2 + 1
}

/// How many of its disks a node must be able to read to see a pill that is on any [`majority`] of them: half, rounded
/// up. The minimum of 1 keeps a node without disks from meeting this condition.
fn disks_to_read(disks: usize) -> usize {
    disks.div_ceil(2).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_announcement_is_read_back() {
        let armed = Announcement { timeout_s: 5, disks: 3, slot: "a slot=b".to_owned() };
        assert_eq!(Announcement::parse(&armed.to_string()), Some(armed));
        assert_eq!(Announcement::parse("timeout=x disks=0 slot=a"), None);
    }

    #[test]
    fn the_written_and_the_read_majority_must_share_a_disk() {
        for (disks, written, shared, receives) in [
            (1, 1, 1, true),
            (1, 1, 0, false),
            (1, 3, 1, false),
            (2, 1, 1, false),
            (2, 2, 2, true),
            (3, 1, 1, false),
            (3, 2, 2, true),
            (3, 3, 2, false),
            (3, 3, 3, true),
            (0, 1, 0, false),
        ] {
            let armed = Announcement { timeout_s: 5, disks, slot: String::new() };
            assert_eq!(armed.receives(written, shared), receives, "{disks} {written} {shared}");
        }
    }
}

//! Distinguishes the reboot of a peer from a copy of its running machine.
//!
//! A copy that counted as a reboot would have the cluster start the original's resources a second time. So another boot
//! replaces a session only after that has been silent for a while.

use crate::bugs::planted;
use crate::coverage::cover;

/// A machine that has rebooted was silent for longer than this. Half of `token` is the limit, so that the reboot is seen
/// before the node is lost.
const REBOOT_SILENCE_MS: u64 = 2000;

/// The kernel's identifier of one boot.
pub type Boot = [u8; 16];

/// The machine that has the session with this node.
#[derive(Debug, Clone)]
pub struct Incumbent {
    /// `None` for a peer of version 0.2.0, which sends no boot id.
    boot: Option<Boot>,
    heard_ms: u64,
    /// When another boot was first refused.
    contested_ms: Option<u64>,
}

/// The decision about a handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Admission {
    Admitted,
    /// The incumbent has not been silent for long enough.
    Deferred,
    /// The incumbent has kept sending, so both machines run.
    Duplicate,
}

impl Incumbent {
    pub fn new(now_ms: u64, boot: Option<Boot>) -> Incumbent {
        Incumbent { boot, heard_ms: now_ms, contested_ms: None }
    }

    /// Notes that a packet of the incumbent has arrived.
    pub fn on_packet(&mut self, now_ms: u64) {
        self.heard_ms = now_ms;
    }

    /// Whether a handshake from this boot may proceed.
    pub fn admit(&mut self, now_ms: u64, boot: Option<Boot>, token_ms: u64) -> Admission {
        let silence_ms = REBOOT_SILENCE_MS.min(token_ms / 2);
        let is_other = self.boot.zip(boot).is_some_and(|(known, other)| known != other);
        if !is_other || now_ms >= self.heard_ms + silence_ms || planted!(AdmitsCopies) {
            return Admission::Admitted;
        }
        if self.heard_ms <= *self.contested_ms.get_or_insert(now_ms) + silence_ms {
            return Admission::Deferred;
        }
        cover!(CopyRefused);
        Admission::Duplicate
    }
}

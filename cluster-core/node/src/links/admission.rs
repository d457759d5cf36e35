//! Distinguishes the reboot of a peer from a copy of its running machine.
//!
//! A copy that counted as a reboot would have the cluster start the original's resources a second time. So another boot
//! replaces a session only after the machine that has it has been silent for a while.

use crate::bugs::planted;
use crate::coverage::cover;

/// A machine that has rebooted was silent for longer than this. If half of `token` is shorter, that applies instead, so
/// that the reboot is seen before the node is lost.
const REBOOT_SILENCE_MS: u64 = 2000;

/// The kernel's identifier of one boot.
pub type Boot = [u8; 16];

/// The machine that has the session with this node.
#[derive(Debug, Clone)]
pub struct Incumbent {
    /// `None` if the peer sends no boot id.
    boot: Option<Boot>,
    /// When its last packet arrived.
    heard_at: u64,
    /// When another boot was first refused.
    contested_at: Option<u64>,
}

/// The decision about a handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// It is the same boot, or the incumbent has been silent for long enough to have rebooted.
    Admitted,
    /// The incumbent has not been silent for long enough.
    Deferred,
    /// The incumbent has kept sending, so both machines run.
    Duplicate,
}

impl Incumbent {
    /// For a machine that has just completed its handshake.
    pub fn new(now_ms: u64, boot: Option<Boot>) -> Incumbent {
        Incumbent { boot, heard_at: now_ms, contested_at: None }
    }

    /// Records that a packet of the incumbent has arrived.
    pub fn on_packet(&mut self, now_ms: u64) {
        self.heard_at = now_ms;
    }

    /// Decides whether a handshake from this boot may proceed, and records the time of the first refusal.
    pub fn admit(&mut self, now_ms: u64, boot: Option<Boot>, token_ms: u64) -> Admission {
        let silence_ms = REBOOT_SILENCE_MS.min(token_ms / 2);
        let is_other_boot = self.boot.zip(boot).is_some_and(|(incumbent, newcomer)| incumbent != newcomer);
        if !is_other_boot || now_ms >= self.heard_at + silence_ms || planted!(AdmitsCopies) {
            return Admission::Admitted;
        }
        let contested_at = *self.contested_at.get_or_insert(now_ms);
        if self.heard_at <= contested_at + silence_ms {
            return Admission::Deferred;
        }
        cover!(CopyRefused);
        Admission::Duplicate
    }
}

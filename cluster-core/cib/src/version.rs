//! The version of a CIB.

use std::fmt;

/// The version of a CIB. Versions are compared field by field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Version {
    /// Set by the administrator only.
    pub admin_epoch: u64,
    /// Incremented by each configuration change.
    pub epoch: u64,
    /// Incremented by each status change, and reset to 0 by a configuration change.
    pub num_updates: u64,
}

impl Version {
    pub fn new(admin_epoch: u64, epoch: u64, num_updates: u64) -> Version {
        Version { admin_epoch, epoch, num_updates }
    }

    /// `(admin_epoch, epoch)`, which identifies the configuration that a change was made from.
    pub fn base(self) -> (u64, u64) {
        (self.admin_epoch, self.epoch)
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.admin_epoch, self.epoch, self.num_updates)
    }
}

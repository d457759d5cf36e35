//! The host's files and processes, as all Rhapsody programs use them. Items that are hidden from this documentation can
//! change in any release.
//!
//! Start reading at [`Paths`], the table of paths. [`files`] writes files atomically, [`state`] reads them,
//! [`Process`] identifies a process despite pid reuse, and [`known_hosts`] has the hosts that can be contacted.
//!
//! Nothing here knows a protocol, and nothing is async.

pub mod accounts;
pub mod addresses;
pub mod awaited_disks;
pub mod cib_copy;
pub mod default_host;
mod distribution;
pub mod fence_marks;
pub mod files;
pub mod format;
pub mod home;
mod identity;
pub mod known_hosts;
pub mod last_engine;
pub mod names;
pub mod netlink;
mod paths;
mod process;
pub mod release;
pub mod reset;
pub mod shadow;
pub mod state;
pub mod system;
pub mod text_file;
pub mod unused_cib;

pub use paths::Paths;
pub use process::ExitWatch;
pub use process::Process;

use std::time::{SystemTime, UNIX_EPOCH};

/// Seconds since 1970, by the clock of this machine.
pub fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs())
}

//! The host's files and processes, as all Rhapsody programs use them. Items that are hidden from this documentation can
//! change in any release.
//!
//! Start reading at [`Paths`], the table of paths. [`files`] writes files atomically, [`state`] reads them,
//! [`Process`] identifies a process despite pid reuse, and [`known_hosts`] has the hosts that can be contacted.
//!
//! Nothing here knows a protocol, and nothing is async.

#[doc(hidden)]
pub mod accounts;
#[doc(hidden)]
pub mod addresses;
#[doc(hidden)]
pub mod awaited_disks;
#[doc(hidden)]
pub mod cib_copy;
#[doc(hidden)]
pub mod default_host;
mod distribution;
pub mod fence_marks;
pub mod files;
pub mod format;
#[doc(hidden)]
pub mod home;
mod identity;
pub mod known_hosts;
#[doc(hidden)]
pub mod last_engine;
#[doc(hidden)]
pub mod names;
pub mod netlink;
mod paths;
mod process;
pub mod release;
#[doc(hidden)]
pub mod reset;
#[doc(hidden)]
pub mod shadow;
pub mod state;
pub mod system;
pub mod text_file;
#[doc(hidden)]
pub mod unused_cib;

pub use paths::Paths;
#[doc(hidden)]
pub use process::ExitWatch;
pub use process::Process;

use std::time::{SystemTime, UNIX_EPOCH};

/// Seconds since 1970, by the clock of this machine.
pub fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs())
}

//! The host's files and processes, as all Rhapsody programs use them.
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
pub mod rotation;
pub mod shadow;
pub mod state;
pub mod system;
pub mod text_file;
pub mod unused_cib;

pub use paths::Paths;
pub use process::ExitWatch;
pub use process::Process;

/// Seconds since 1970, by the clock of this machine.
pub fn unix_seconds() -> u64 {
    now_ms() / 1000
}

/// Milliseconds since 1970, by the clock of this machine.
pub fn now_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis() as u64)
}

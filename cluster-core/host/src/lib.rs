//! What a host has for our programs: where things are, files that are written whole, processes that are
//! still the same ones, the hosts it may speak to.
//!
//! Nothing here knows what the files mean, and nothing is async.

mod distribution;
pub mod fence_marks;
pub mod files;
pub mod format;
pub mod known_hosts;
mod paths;
mod process;
pub mod system;
pub mod text_file;

pub use paths::Paths;
pub use process::Process;

use std::time::{SystemTime, UNIX_EPOCH};

/// Seconds since 1970, by the clock of this machine.
pub fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs())
}

//! Exit codes of init scripts, translated to those of OCF.

use crate::ocf;

// Pacemaker's extensions, from the range that LSB reserves for applications.
const NOT_INSTALLED: i32 = 150;
const INSUFFICIENT_PRIVILEGES: i32 = 151;

/// Translates the exit code of the `status` action.
pub fn status_rc(code: i32) -> i32 {
    match code {
        0 => ocf::SUCCESS,
        // Dead with a pid file, dead with a lock file, not running.
        1..=3 => ocf::NOT_RUNNING,
        _ => extension_rc(code),
    }
}

/// Translates the exit code of any other action.
pub fn action_rc(code: i32) -> i32 {
    match code {
        // Codes 0 to 7 mean the same for init scripts and in OCF.
        0..=7 => code,
        _ => extension_rc(code),
    }
}

/// Translates Pacemaker's extensions. Any other code is a generic error.
fn extension_rc(code: i32) -> i32 {
    match code {
        NOT_INSTALLED => ocf::ERR_INSTALLED,
        INSUFFICIENT_PRIVILEGES => ocf::ERR_PERM,
        _ => ocf::ERR_GENERIC,
    }
}

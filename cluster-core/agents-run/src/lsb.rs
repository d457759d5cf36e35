//! Exit codes of init scripts, translated to those of OCF.

const OK: i32 = 0;
const GENERIC: i32 = 1;
const PERM: i32 = 4;
const INSTALLED: i32 = 5;
const NOT_RUNNING: i32 = 7;

// Pacemaker's extensions, from the range that LSB reserves for applications.
const LSB_NOT_INSTALLED: i32 = 150;
const LSB_INSUFFICIENT_PRIVILEGES: i32 = 151;

/// Translates the exit code of the `status` action.
pub fn status_rc(code: i32) -> i32 {
    match code {
        0 => OK,
        // Dead with a pid file, dead with a lock file, not running.
        1..=3 => NOT_RUNNING,
        LSB_NOT_INSTALLED => INSTALLED,
        LSB_INSUFFICIENT_PRIVILEGES => PERM,
        _ => GENERIC,
    }
}

/// Translates the exit code of any other action.
pub fn action_rc(code: i32) -> i32 {
    match code {
        // Codes 0 to 7 mean the same for init scripts and in OCF.
        0..=7 => code,
        LSB_NOT_INSTALLED => INSTALLED,
        LSB_INSUFFICIENT_PRIVILEGES => PERM,
        _ => GENERIC,
    }
}

//! Formats exit codes, execution statuses, times and intervals, with the wording of Pacemaker 3.0.

use jiff::{Timestamp, ZonedDateTime};

/// The execution status of an agent that ran to its end, so that its exit code is meaningful.
pub(crate) const EXECUTION_DONE: i32 = 0;

/// The exit codes that agents and Pacemaker's programs share, as (code, name, meaning).
pub const EXITS: &[(i32, &str, &str)] = &[
    (0, "CRM_EX_OK", "OK"),
    (1, "CRM_EX_ERROR", "Error occurred"),
    (2, "CRM_EX_INVALID_PARAM", "Invalid parameter"),
    (3, "CRM_EX_UNIMPLEMENT_FEATURE", "Unimplemented"),
    (4, "CRM_EX_INSUFFICIENT_PRIV", "Insufficient privileges"),
    (5, "CRM_EX_NOT_INSTALLED", "Not installed"),
    (6, "CRM_EX_NOT_CONFIGURED", "Not configured"),
    (7, "CRM_EX_NOT_RUNNING", "Not running"),
    (8, "CRM_EX_PROMOTED", "Promoted"),
    (9, "CRM_EX_FAILED_PROMOTED", "Failed in promoted role"),
    (64, "CRM_EX_USAGE", "Incorrect usage"),
    (65, "CRM_EX_DATAERR", "Invalid data given"),
    (66, "CRM_EX_NOINPUT", "Input file not available"),
    (67, "CRM_EX_NOUSER", "User does not exist"),
    (68, "CRM_EX_NOHOST", "Host does not exist"),
    (69, "CRM_EX_UNAVAILABLE", "Necessary service unavailable"),
    (70, "CRM_EX_SOFTWARE", "Internal software bug"),
    (71, "CRM_EX_OSERR", "Operating system error occurred"),
    (72, "CRM_EX_OSFILE", "System file not available"),
    (73, "CRM_EX_CANTCREAT", "Cannot create output file"),
    (74, "CRM_EX_IOERR", "I/O error occurred"),
    (75, "CRM_EX_TEMPFAIL", "Temporary failure, try again"),
    (76, "CRM_EX_PROTOCOL", "Protocol violated"),
    (77, "CRM_EX_NOPERM", "Insufficient privileges"),
    (78, "CRM_EX_CONFIG", "Invalid configuration"),
    (100, "CRM_EX_FATAL", "Fatal error occurred, will not respawn"),
    (101, "CRM_EX_PANIC", "System panic required"),
    (102, "CRM_EX_DISCONNECT", "Not connected"),
    (103, "CRM_EX_OLD", "Update was older than existing configuration"),
    (104, "CRM_EX_DIGEST", "Digest mismatch"),
    (105, "CRM_EX_NOSUCH", "No such object"),
    (106, "CRM_EX_QUORUM", "Quorum required"),
    (107, "CRM_EX_UNSAFE", "Operation not safe"),
    (108, "CRM_EX_EXISTS", "Requested item already exists"),
    (109, "CRM_EX_MULTIPLE", "Multiple items match request"),
    (110, "CRM_EX_EXPIRED", "Requested item has expired"),
    (111, "CRM_EX_NOT_YET_IN_EFFECT", "Requested item is not yet in effect"),
    (112, "CRM_EX_INDETERMINATE", "Could not determine status"),
    (113, "CRM_EX_UNSATISFIED", "Not applicable under current conditions"),
    (114, "CRM_EX_NO_DC", "DC is not yet elected"),
    (124, "CRM_EX_TIMEOUT", "Timeout occurred"),
    (190, "CRM_EX_DEGRADED", "Service is active but might fail soon"),
    (191, "CRM_EX_DEGRADED_PROMOTED", "Service is promoted but might fail soon"),
    (193, "CRM_EX_NONE", "No exit status available"),
];

/// The meaning of an exit code.
pub fn exit(rc: i32) -> &'static str {
    EXITS.iter().find(|(code, ..)| *code == rc).map_or("Unknown exit status", |(.., text)| text)
}

/// The name of an execution status (`op-status` in the history).
pub fn execution(status: i32) -> &'static str {
    match status {
        -1 => "Pending",
        EXECUTION_DONE => "Done",
        1 => "Cancelled",
        2 => "Timed out",
        3 => "Not supported",
        4 => "Error",
        5 => "Hard error",
        6 => "Fatal error",
        7 => "Not installed",
        8 => "Internal communication failure",
        9 => "Cannot execute now",
        10 => "No fence device",
        11 => "CIB secrets unavailable",
        _ => "UNKNOWN!",
    }
}

/// Formats seconds since 1970 in the local time zone, as in `Fri Nov 20 21:33:31 2026`.
pub fn date(epoch: i64) -> String {
    let Some(time) = local_time(epoch) else { return epoch.to_string() };
    time.strftime("%a %b %e %H:%M:%S %Y").to_string()
}

/// Formats seconds since 1970 as `2026-11-20 21:33:31Z`, or as local time with its offset if the zone is not UTC.
pub fn iso_date(epoch: i64) -> String {
    let Some(time) = local_time(epoch) else { return epoch.to_string() };
    let format = if time.offset().seconds() == 0 { "%Y-%m-%d %H:%M:%SZ" } else { "%Y-%m-%d %H:%M:%S %:z" };
    time.strftime(format).to_string()
}

/// Returns `None` if `epoch` is outside the range of dates.
fn local_time(epoch: i64) -> Option<ZonedDateTime> {
    Some(Timestamp::from_second(epoch).ok()?.to_zoned_datetime(rhapsody_cib::time::local_zone()))
}

/// Formats a duration as `crm_mon` does: `30.160s`, `1m40s`, `1h`.
pub fn interval(ms: u64) -> String {
    const SECOND: u64 = 1000;
    let mut remaining = ms;
    let mut text = String::new();
    for (unit, letter) in [(86_400 * SECOND, 'd'), (3600 * SECOND, 'h'), (60 * SECOND, 'm')] {
        if remaining >= unit {
            text.push_str(&format!("{}{letter}", remaining / unit));
            remaining %= unit;
        }
    }
    match (remaining / SECOND, remaining % SECOND) {
        (0, 0) if !text.is_empty() => {}
        (0, 0) => text.push_str("0s"),
        (0, ms) => text.push_str(&format!("{ms}ms")),
        (seconds, 0) => text.push_str(&format!("{seconds}s")),
        (seconds, ms) => text.push_str(&format!("{seconds}.{ms:03}s")),
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_execution_statuses_read_as_those_of_crm_mon() {
        assert_eq!(
            [9, 10, 11].map(execution),
            ["Cannot execute now", "No fence device", "CIB secrets unavailable"]
        );
    }

    #[test]
    fn intervals_read_as_those_of_crm_mon() {
        for (ms, text) in [
            (0, "0s"),
            (500, "500ms"),
            (1000, "1s"),
            (1500, "1.500s"),
            (60_000, "1m"),
            (61_000, "1m1s"),
            (179_014, "2m59.014s"),
            (3_600_000, "1h"),
            (90_061_001, "1d1h1m1.001s"),
        ] {
            assert_eq!(interval(ms), text);
        }
    }
}

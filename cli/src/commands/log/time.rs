//! The times of `--since` and `--until`. All are in seconds since 1970.

use crate::failure::Failure;
use crate::options::Options;
use crate::target_file::now;
use rhapsody_cib::duration;
use rhapsody_cib::time::{civil, local_offset_s, parse_local};

pub const DAY_S: i64 = 86_400;

/// Converts to an unsigned timestamp. An earlier time becomes 0, because no journal goes further back.
pub fn to_timestamp(seconds: i64) -> u64 {
    u64::try_from(seconds).unwrap_or(0)
}

/// Parses the value of `option` as a date or as a duration before now.
pub fn from_option(options: &Options, option: &str) -> Result<Option<i64>, Failure> {
    let Some(text) = options.value(option) else { return Ok(None) };
    let seconds = parse_time(text, now()).ok_or_else(|| {
        Failure::Message(format!(
            "'{text}' is not a time for {option}, write it as \"YYYY-M-D H:M:S\" or as 2h"
        ))
    })?;
    Ok(Some(seconds))
}

/// Parses a local date and time, `today [TIME]`, `yesterday [TIME]`, a time of today, or `DURATION [ago]`.
fn parse_time(text: &str, now: i64) -> Option<i64> {
    match text.split_once(' ').unwrap_or((text, "0:0")) {
        ("today", time) => on_day_of(now, time),
        ("yesterday", time) => on_day_of(now - DAY_S, time),
        _ => parse_local(text).or_else(|| on_day_of(now, text)).or_else(|| duration_before(now, text)),
    }
}

/// Parses `time` as a time on the local day that contains `moment`.
fn on_day_of(moment: i64, time: &str) -> Option<i64> {
    let date = civil(moment, local_offset_s(moment))?.date();
    parse_local(&format!("{date} {time}"))
}

/// Parses a duration such as `2h` or `5 min ago`, and subtracts it from `now`.
fn duration_before(now: i64, text: &str) -> Option<i64> {
    let seconds = duration::parse_exact_ms(&text.trim_end_matches("ago").replace(' ', ""))? / 1000;
    now.checked_sub(i64::try_from(seconds).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_relative_times_are_parsed() {
        let now = parse_local("2026-1-10 9:00").unwrap();
        for (text, meant) in [
            ("3:15", "2026-1-10 3:15"),
            ("today", "2026-1-10"),
            ("yesterday 22:00", "2026-1-9 22:00"),
            ("5 min ago", "2026-1-10 8:55"),
            ("2h", "2026-1-10 7:00"),
        ] {
            assert_eq!(parse_time(text, now), parse_local(meant), "{text}");
        }
        assert_eq!(parse_time("soon", now), None);
    }
}

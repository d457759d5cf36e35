//! Converts between seconds since 1970 and ISO 8601 texts. No function here reads a clock.
//!
//! Formatting never fails: a time outside the years -9999 to 9999 is shown as its number of seconds.

pub mod input;
pub(crate) mod lenient;
mod read;
mod zone;

pub use read::{parse, parse_with_offset};
pub use zone::local_zone;
pub use zone::named_zone;

use crate::duration::Duration;
use jiff::civil::{Date, DateTime};
use jiff::tz::{Offset, TimeZone};
use jiff::{Span, Timestamp};

/// The civil date and time of a timestamp at this UTC offset.
pub fn civil(seconds: i64, utc_offset_s: i32) -> Option<DateTime> {
    let offset = Offset::from_seconds(utc_offset_s).ok()?;
    Some(offset.to_datetime(Timestamp::from_second(seconds).ok()?))
}

/// The timestamp of a civil date and time at this UTC offset.
fn timestamp(local_time: DateTime, utc_offset_s: i32) -> Option<i64> {
    Some(Offset::from_seconds(utc_offset_s).ok()?.to_timestamp(local_time).ok()?.as_second())
}

/// Formats a time like `2026-11-20 09:30:00Z`, as crm_simulate and crm_mon print times.
pub fn format_utc(seconds: i64) -> String {
    match civil(seconds, 0) {
        Some(time) => time.strftime("%Y-%m-%d %H:%M:%SZ").to_string(),
        None => seconds.to_string(),
    }
}

/// Formats a time like `Fri Nov 20 09:30:00 2026`, as in `cib-last-written`.
pub fn format_ctime(seconds: i64, utc_offset_s: i32) -> String {
    match civil(seconds, utc_offset_s) {
        Some(time) => time.strftime("%a %b %e %H:%M:%S %Y").to_string(),
        None => seconds.to_string(),
    }
}

/// The local time zone's UTC offset at the given time; 0 for a time outside the calendar.
pub fn local_offset_s(seconds: i64) -> i32 {
    offset_s(&local_zone(), seconds)
}

/// As [`local_offset_s`], for any zone.
pub fn offset_s(zone: &TimeZone, seconds: i64) -> i32 {
    Timestamp::from_second(seconds).map_or(0, |at| zone.to_offset(at).seconds())
}

/// Formats a time like `2026-11-20 09:30:00`, in the local time zone.
pub fn format_local(seconds: i64) -> String {
    match Timestamp::from_second(seconds) {
        Ok(time) => time.to_zoned_datetime(local_zone()).strftime("%Y-%m-%d %H:%M:%S").to_string(),
        Err(_) => seconds.to_string(),
    }
}

/// Parses a time like `2026-1-2 3:04:05` in the local time zone. The seconds, or the whole time of day, may be omitted.
pub fn parse_local(text: &str) -> Option<i64> {
    parse_in(&local_zone(), text)
}

/// As [`parse_local`], for any zone.
pub fn parse_in(zone: &TimeZone, text: &str) -> Option<i64> {
    let (date, time) = text.trim().split_once([' ', 'T']).unwrap_or((text.trim(), "0:0:0"));
    let mut date = date.splitn(3, '-');
    let mut time = time.trim().splitn(3, ':');
    let (year, month, day) =
        (date.next()?.parse().ok()?, date.next()?.parse().ok()?, date.next()?.parse().ok()?);
    let (hour, minute) = (time.next()?.parse().ok()?, time.next()?.parse().ok()?);
    let second = time.next().map_or(Ok(0), str::parse).ok()?;
    let civil = DateTime::new(year, month, day, hour, minute, second, 0).ok()?;
    Some(civil.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_second())
}

/// Adds a calendar duration: first years, then months (clamped to the month's last day), days and seconds. As in
/// Pacemaker, adding years keeps the day of the year, so a year after 31 March 2024 is 1 April 2025.
pub fn add(seconds: i64, duration: Duration, utc_offset_s: i32) -> Option<i64> {
    let start = civil(seconds, utc_offset_s)?;
    let mut date = start.date();
    if duration.years != 0 {
        let year = i64::from(date.year()).checked_add(duration.years)?;
        let new_year = Date::new(i16::try_from(year).ok()?, 1, 1).ok()?;
        let day = date.day_of_year().min(new_year.days_in_year());
        date = new_year.with().day_of_year(day).build().ok()?;
    }
    let days = Span::new().try_days(duration.days).ok()?;
    date = date.checked_add(Span::new().try_months(duration.months).ok()?).ok()?.checked_add(days).ok()?;
    timestamp(date.to_datetime(start.time()), utc_offset_s)?.checked_add(duration.seconds)
}

#[test]
fn durations_are_added_on_the_calendar() {
    for (start, duration, sum) in [
        ("2024-01-31", "P1MT1M", "2024-02-29 00:01:00Z"),
        ("2024-03-31", "P-1M", "2024-02-29 00:00:00Z"),
        ("2024-03-31", "P1Y", "2025-04-01 00:00:00Z"),
        ("2024-12-31", "P1Y", "2025-12-31 00:00:00Z"),
        ("2024-01-31", "P1Y1M", "2025-02-28 00:00:00Z"),
        ("2024-01-31", "P1M1D", "2024-03-01 00:00:00Z"),
        ("2024-12-31 23:59:59Z", "PT1S", "2025-01-01 00:00:00Z"),
    ] {
        let start = parse(start, 0, 0).unwrap();
        let end = add(start, crate::duration::iso(duration).unwrap(), 0).unwrap();
        assert_eq!(format_utc(end), sum, "{duration}");
    }
}

#[test]
fn a_sum_beyond_the_calendar_is_none() {
    assert_eq!(add(0, Duration { years: 9000, ..Duration::default() }, 0), None);
}

#[test]
fn ctime_applies_the_offset_and_pads_the_day() {
    assert_eq!(format_ctime(0, 3600), "Thu Jan  1 01:00:00 1970");
}

#[test]
fn a_zone_without_a_rule_has_summer_time() {
    let zone = zone::zone_without_rule("CET-1CEST").unwrap();
    let offset = |time: &str| zone.to_offset(time.parse().unwrap()).seconds();
    assert_eq!(["2030-01-15T12:00Z", "2030-07-15T12:00Z"].map(offset), [3600, 7200]);
}

//! Reads the dates that [`parse`](super::parse) refuses and Pacemaker 2.1.5 accepts. It skips the text that it does not
//! understand, so the result is often not the time that was meant.

use super::civil;
use super::read::{Scanner, is_time_alone};
use crate::duration::{DAY_S, HOUR_S, MINUTE_S};
use jiff::civil::{Date, ISOWeekDate, Weekday, date};

/// The last year of our calendar. A later one counts as this one, which is as far away for a rule.
const YEAR_MAX: i64 = 9999;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Lenient {
    /// Seconds since 1970.
    pub seconds: i64,
    /// Nothing that matters was skipped, as in `2030-01-01 10:00 UTC` or `9999-12-31`.
    pub is_as_meant: bool,
}

pub(crate) fn parse(text: &str, now: i64, utc_offset_s: i32) -> Option<Lenient> {
    let is_time_alone = is_time_alone(text);
    let (day, rest) =
        if is_time_alone { (civil(now, utc_offset_s)?.date(), text) } else { split_date(text)? };
    let time = match rest.strip_prefix([' ', 'T']).or(is_time_alone.then_some(rest)) {
        Some(time) => read_time(time, utc_offset_s)?,
        None => Lenient { seconds: 0, is_as_meant: rest.is_empty() },
    };
    let midnight = day.duration_since(date(1970, 1, 1)).as_secs();
    let has_century = day.year() >= 1000;
    Some(Lenient { seconds: midnight + time.seconds, is_as_meant: has_century && time.is_as_meant })
}

/// The date at the start of the text, and what follows it.
fn split_date(text: &str) -> Option<(Date, &str)> {
    let (year, rest) = split_number(text)?;
    let Some(rest) = rest.strip_prefix('-') else {
        let mut scanner = Scanner { rest: text };
        return Some((scanner.date()?, scanner.rest));
    };
    let year = year.min(YEAR_MAX) as i16;
    let small = |number: i64| i8::try_from(number).ok();
    if let Some(rest) = rest.strip_prefix('W') {
        let (week, rest) = split_number(rest)?;
        let (day, rest) = split_number(rest.strip_prefix('-')?)?;
        let day = Weekday::from_monday_one_offset(small(day)?).ok()?;
        return Some((ISOWeekDate::new(year, small(week)?, day).ok()?.date(), rest));
    }
    let (month_or_day, rest) = split_number(rest)?;
    if let Some((day, rest)) = rest.strip_prefix('-').and_then(split_number) {
        return Some((Date::new(year, small(month_or_day)?, small(day)?).ok()?, rest));
    }
    let day = Date::new(year, 1, 1).ok()?.with().day_of_year(month_or_day.try_into().ok()?).build().ok()?;
    Some((day, rest))
}

/// The number at the start of the text, which may have spaces and a plus before it, and what follows it.
fn split_number(text: &str) -> Option<(i64, &str)> {
    let text = text.trim_start_matches([' ', '+']);
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    Some((digits.parse().ok()?, rest))
}

/// Reads a time of day with its zone, as seconds since midnight UTC. The zone begins at a `Z` or after a space, and
/// every name of a zone means UTC.
fn read_time(text: &str, utc_offset_s: i32) -> Option<Lenient> {
    let mut scanner = Scanner { rest: text.strip_prefix('+').unwrap_or(text) };
    let seconds = scanner.time_of_day()?;
    let Some(zone_at) = scanner.rest.find('Z').or_else(|| scanner.rest.find(' ')) else {
        let is_as_meant = scanner.rest.is_empty() && !text.starts_with('+');
        return Some(Lenient { seconds: seconds - i64::from(utc_offset_s), is_as_meant });
    };
    let (skipped, zone) = scanner.rest.split_at(zone_at);
    let zone = zone.trim();
    let (offset_s, is_meant_zone) = match zone.strip_prefix(['+', '-']) {
        Some(digits) if zone.starts_with('-') => (-read_offset(digits)?, true),
        Some(digits) => (read_offset(digits)?, true),
        None if zone.starts_with(|c: char| c.is_ascii_digit()) => (read_offset(zone)?, false),
        None => (0, ["Z", "Zulu", "UTC", "GMT"].iter().any(|name| name.eq_ignore_ascii_case(zone))),
    };
    Some(Lenient { seconds: seconds - offset_s, is_as_meant: is_meant_zone && skipped.trim().is_empty() })
}

fn read_offset(text: &str) -> Option<i64> {
    let mut scanner = Scanner { rest: text };
    let hours = i64::from(scanner.number(2)?);
    scanner.skip(':');
    let minutes = i64::from(scanner.number(2).unwrap_or(0));
    Some(hours * HOUR_S + minutes * MINUTE_S).filter(|seconds| *seconds <= DAY_S && minutes < 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::format_utc;

    const TOKYO_S: i32 = 9 * 3600;

    /// The times are those that `iso8601` of Pacemaker 2.1.5 prints in Tokyo.
    #[test]
    fn what_is_not_understood_is_skipped() {
        for (text, expected, is_as_meant) in [
            ("2030-01-01 10:00:00 UTC", "2030-01-01 10:00:00Z", true),
            ("2030-01-01 10:00:00 +0100 CET", "2030-01-01 09:00:00Z", true),
            ("2030-01-01T10:00 Zulu", "2030-01-01 10:00:00Z", true),
            ("2030-01-001", "2030-01-01 00:00:00Z", true),
            ("2030-01-01 10:00:00 CET", "2030-01-01 10:00:00Z", false),
            ("2030-01-01 10:00:00 Europe/Zurich", "2030-01-01 10:00:00Z", false),
            ("2030-01-01 10:00:00 UTC+2", "2030-01-01 10:00:00Z", false),
            ("2030-01-01 10:00:00CET", "2030-01-01 01:00:00Z", false),
            ("2030-01-01 10:00 PM", "2030-01-01 10:00:00Z", false),
            ("2030-01-01 10:00:00 02:00", "2030-01-01 08:00:00Z", false),
            ("2030-01-01 10h30", "2030-01-01 01:00:00Z", false),
            ("2030-01-01 +02:00", "2029-12-31 17:00:00Z", false),
            ("2030-01-01_10:00", "2030-01-01 00:00:00Z", false),
            ("203001011000", "2030-01-01 00:00:00Z", false),
            ("2030-13x", "2030-01-13 00:00:00Z", false),
            ("2030-W01-1x", "2029-12-31 00:00:00Z", false),
            ("30-12-31", "0030-12-31 00:00:00Z", false),
            ("10:00 CET", "1970-01-01 10:00:00Z", false),
        ] {
            let read = parse(text, 0, TOKYO_S).unwrap_or_else(|| panic!("{text}"));
            assert_eq!(
                (format_utc(read.seconds).as_str(), read.is_as_meant),
                (expected, is_as_meant),
                "{text}"
            );
        }
    }

    #[test]
    fn the_end_of_the_calendar_is_a_time() {
        for text in ["9999-12-31", "9999-12-31 23:59:59", "10000-01-01"] {
            assert!(parse(text, 0, 0).is_some_and(|it| it.is_as_meant && it.seconds > 1 << 37), "{text}");
        }
    }

    #[test]
    fn some_texts_are_no_date_even_for_pacemaker() {
        for text in [
            "",
            "31.12.2030",
            "31-12-2030",
            "2030/01/01",
            "1700000000",
            "2030-02-30",
            "2030-01-01 noon",
            "2030-01-01 10:00 +25:00",
            "2030-01-01 10:00:00 +CET",
        ] {
            assert_eq!(parse(text, 0, 0), None, "{text}");
        }
    }
}

//! The durations and times of Rhapsody's own options and API fields. Those of the CIB and of the peers' tools keep
//! Pacemaker's rules, in [`crate::duration`] and [`super::parse`].
//!
//! A duration is `90`, `2h`, `1h30m`, `3d` or `P1D`. A time is `18:00`, `2030-01-31`, `2030-01-31 18:00` or
//! `tomorrow 6:00`, with an optional `Z`, `+02:00` or `Europe/Berlin`. A text with two likely meanings is refused.

use super::{add, format_utc, local_zone};
use crate::duration::{self, DAY_S, Duration};
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::{Offset, TimeZone};

/// The units that Pacemaker lacks, with their length in days.
const LONG_UNITS: [(&[&str], u64); 2] = [(&["d", "day", "days"], 1), (&["w", "week", "weeks"], 7)];
/// A number of this many digits may be a date or a timestamp.
const DATE_DIGITS: usize = 8;

/// Parses a duration into milliseconds. A plain number means seconds, and a month counts 30 days.
pub fn duration_ms(text: &str) -> Option<u64> {
    let ms = duration::parse_exact_ms(text).or_else(|| sum_of_parts(text.trim()))?;
    // Pacemaker's parser clamps a value that is too large.
    (ms < i64::MAX as u64).then_some(ms)
}

/// As [`duration_ms`], in whole seconds rounded up.
pub fn duration_s(text: &str) -> Option<u64> {
    duration_ms(text).map(|ms| ms.div_ceil(1000))
}

/// Adds up numbers that each have a unit.
fn sum_of_parts(mut text: &str) -> Option<u64> {
    let mut sum: u64 = 0;
    loop {
        let (number, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
        let rest = rest.trim_start();
        let (unit, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(rest.len()));
        let unit_ms = match LONG_UNITS.iter().find(|(names, _)| names.contains(&&*unit.to_lowercase())) {
            Some((_, days)) => days * DAY_S as u64 * 1000,
            None if unit.is_empty() => return None,
            None => duration::parse_exact_ms(&format!("1{unit}")).filter(|ms| *ms > 0)?,
        };
        sum = sum.checked_add(number.parse::<u64>().ok()?.checked_mul(unit_ms)?)?;
        text = rest.trim_start();
        if text.is_empty() {
            return Some(sum);
        }
    }
}

/// Parses the end of something, in seconds since 1970. A duration counts from `now`, and `18:00` is the next time that
/// the clock shows it. The caller checks that the end is in the future.
pub fn end(text: &str, now: i64) -> Result<i64, String> {
    Reader::local(now, false).moment(text)
}

/// As [`end`], for a lifetime. A plain number is refused, because it could mean days as well as seconds.
pub fn end_of_lifetime(text: &str, now: i64) -> Result<i64, String> {
    if is_number(text.trim()) {
        return Err(format!("'{}' needs a unit, such as 'min', 'h' or 'd'", text.escape_debug()));
    }
    end(text, now)
}

/// Parses a bound of a past period, in seconds since 1970. A duration counts back from `now`, and `18:00` is today.
pub fn past(text: &str, now: i64) -> Result<i64, String> {
    Reader::local(now, true).moment(text)
}

/// Rewrites the input of [`end`] for a machine in another time zone. A duration stays, so that the two clocks need not
/// agree, and so does an invalid text, which that machine refuses.
pub fn for_any_zone(text: &str, now: i64) -> Result<String, String> {
    match Reader::local(now, false).civil(text.trim()) {
        Some(time) => time.map(format_utc),
        None => Ok(text.to_owned()),
    }
}

/// Rewrites an ambiguous text for a forced request: `1800` means seconds, `5M` minutes, and a time at which the clocks
/// change has the earlier offset. Any other text stays.
pub fn forced(text: &str, now: i64, is_past: bool) -> String {
    Reader::local(now, is_past).forced(text)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

struct Reader {
    now: i64,
    /// The zone of a time that names none.
    zone: TimeZone,
    is_past: bool,
    accepts_clock_change: bool,
}

impl Reader {
    fn local(now: i64, is_past: bool) -> Self {
        Self { now, zone: local_zone(), is_past, accepts_clock_change: false }
    }

    fn forced(self, text: &str) -> String {
        let trimmed = text.trim();
        match trimmed.strip_suffix('M').map(str::trim_end) {
            _ if self.moment(text).is_ok() => text.to_owned(),
            Some(number) if is_number(number) => format!("{number}min"),
            _ if is_number(trimmed) => format!("{trimmed}s"),
            _ => match (Self { accepts_clock_change: true, ..self }).civil(trimmed) {
                Some(Ok(moment)) => format_utc(moment),
                _ => text.to_owned(),
            },
        }
    }

    fn moment(&self, text: &str) -> Result<i64, String> {
        let text = text.trim();
        let shown = text.escape_debug();
        let is_time_of_day = || text.len() == 4 && time(&format!("{}:{}", &text[..2], &text[2..])).is_some();
        if is_number(text) && (text.len() >= DATE_DIGITS || is_time_of_day()) {
            return Err(format!(
                "'{shown}' is ambiguous; write seconds as '{shown}s', and a time as '18:00' or '2030-01-31 18:00'"
            ));
        }
        if text.strip_suffix('M').is_some_and(|number| is_number(number.trim_end())) {
            return Err(format!("'{shown}' is ambiguous; write minutes as '5min', and months as 'P5M'"));
        }
        self.civil(text).or_else(|| self.relative(text).map(Ok)).unwrap_or_else(|| {
            Err(format!(
                "'{shown}' is neither a duration such as '1h30m' nor a time such as '18:00' or \
                 '2030-01-31 18:00 +01:00'"
            ))
        })
    }

    fn relative(&self, text: &str) -> Option<i64> {
        let text = text.strip_suffix("ago").filter(|_| self.is_past).unwrap_or(text);
        let exact = || Some(Duration { seconds: (duration_ms(text)? / 1000) as i64, ..Duration::default() });
        let length = duration::iso(text).or_else(exact).filter(|length| length.approximate_seconds() >= 0)?;
        let moment = add(self.now, if self.is_past { length.reversed() } else { length }, 0)?;
        Timestamp::from_second(moment).ok().map(|_| moment)
    }

    /// Returns `None` if the text is no date or time, and an error if it is one that does not name a single moment.
    fn civil(&self, text: &str) -> Option<Result<i64, String>> {
        if text == "now" {
            return Some(Ok(self.now));
        }
        let (local, zone) = split_zone(text).unwrap_or_else(|| (text, self.zone.clone()));
        let now = zone.to_datetime(Timestamp::from_second(self.now).ok()?);
        let wanted = match time(local) {
            Some(time) if !self.is_past && time <= now.time() => {
                now.date().tomorrow().ok()?.to_datetime(time)
            }
            Some(time) => now.date().to_datetime(time),
            None => {
                let (day, time_of_day) = local.split_once([' ', 'T']).unwrap_or((local, "0:0"));
                let day = match day {
                    "yesterday" => now.date().yesterday().ok()?,
                    "today" => now.date(),
                    "tomorrow" => now.date().tomorrow().ok()?,
                    day => date(day)?,
                };
                // A day has a beginning, even where the clocks change at midnight.
                if !local.contains(':') && time_of_day == "0:0" {
                    return Some(Ok(day.to_zoned_datetime(zone).ok()?.timestamp().as_second()));
                }
                day.to_datetime(time(time_of_day.trim())?)
            }
        };
        let moment = zone.to_ambiguous_timestamp(wanted);
        if moment.is_ambiguous() && !self.accepts_clock_change {
            return Some(Err(format!(
                "'{}' is ambiguous, because the clocks change then; add an offset such as '+01:00'",
                text.escape_debug()
            )));
        }
        Some(Ok(moment.compatible().ok()?.as_second()))
    }
}

/// Splits off the zone, if the text ends with one. Abbreviations such as `IST` are not unique, and so are no zone.
fn split_zone(text: &str) -> Option<(&str, TimeZone)> {
    if let Some(local) = ["Z", "UTC", "GMT"].iter().find_map(|name| text.strip_suffix(name)) {
        return Some((local.strip_suffix(" Etc/").unwrap_or(local).trim_end(), TimeZone::UTC));
    }
    if let Some((local, name)) = text.rsplit_once(' ').filter(|(_, name)| name.contains('/')) {
        return Some((local.trim_end(), TimeZone::get(name).ok()?));
    }
    // An offset follows a time of day, which keeps it apart from the hyphens of a date.
    let (local, offset) = text.split_at(text.rfind(['+', '-']).filter(|at| text[..*at].contains(':'))?);
    let digits = &offset[1..];
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };
    let length = time(&format!("{hours}:{minutes}"))?;
    let seconds = i32::from(length.hour()) * 3600 + i32::from(length.minute()) * 60;
    let offset = Offset::from_seconds(if offset.starts_with('-') { -seconds } else { seconds }).ok()?;
    Some((local.trim_end(), TimeZone::fixed(offset)))
}

/// Parses one or two digits.
fn small_number(text: &str) -> Option<i8> {
    text.parse().ok().filter(|_| text.len() <= 2 && is_number(text))
}

/// Parses `YYYY-M-D`.
fn date(text: &str) -> Option<Date> {
    let (year, rest) = text.split_once('-').filter(|(year, _)| year.len() == 4 && is_number(year))?;
    let (month, day) = rest.split_once('-')?;
    Date::new(year.parse().ok()?, small_number(month)?, small_number(day)?).ok()
}

/// Parses `H:M` or `H:M:S`. A fraction of a second is dropped.
fn time(text: &str) -> Option<Time> {
    let (hour, rest) = text.split_once(':')?;
    let (minute, second) = rest.split_once(':').unwrap_or((rest, "0"));
    let second = second.split_once('.').filter(|(_, fraction)| is_number(fraction)).map_or(second, |it| it.0);
    Time::new(small_number(hour)?, small_number(minute)?, small_number(second)?, 0).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-12-17 12:30:00 UTC.
    const NOW: i64 = 1_797_510_600;

    fn in_central_europe(is_past: bool) -> Reader {
        Reader { zone: TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap(), ..Reader::local(NOW, is_past) }
    }

    fn read(text: &str, is_past: bool) -> Result<String, String> {
        in_central_europe(is_past).moment(text).map(format_utc)
    }

    #[test]
    fn force_gives_an_ambiguous_text_one_meaning() {
        for (text, meant) in [
            ("1800", "1800s"),
            ("5M", "5min"),
            ("2027-10-31 2:30", "2027-10-31 00:30:00Z"),
            ("2027-3-28 2:30", "2027-03-28 01:30:00Z"),
            ("P5M", "P5M"),
            ("18:00", "18:00"),
            ("soon", "soon"),
        ] {
            assert_eq!(in_central_europe(false).forced(text), meant);
        }
    }

    #[test]
    fn a_duration_may_have_several_parts() {
        for (text, seconds) in [
            ("90", 90),
            ("2h", 7200),
            ("1h30m", 5400),
            ("1 h 30 min", 5400),
            ("2d", 172_800),
            ("1w1s", 604_801),
            ("P1D", 86_400),
            ("1500ms", 2),
        ] {
            assert_eq!(duration_s(text), Some(seconds), "{text}");
        }
        for text in
            ["", "h", "1h30", "1h 30 5s", "-1h", "1.5h", "1month", "1é", "99999999999999999999d", "18:00"]
        {
            assert_eq!(duration_s(text), None, "{text}");
        }
    }

    #[test]
    fn an_end_is_read_in_the_given_zone_or_else_in_the_local_one() {
        for (text, meant) in [
            ("3600", "2026-12-17 13:30:00Z"),
            ("1h30m", "2026-12-17 14:00:00Z"),
            ("P1M", "2027-01-17 12:30:00Z"),
            ("18:00", "2026-12-17 17:00:00Z"),
            ("13:00", "2026-12-18 12:00:00Z"),
            ("13:00Z", "2026-12-17 13:00:00Z"),
            ("tomorrow 6:00", "2026-12-18 05:00:00Z"),
            ("2026-12-31", "2026-12-30 23:00:00Z"),
            ("2027-7-1 18:00", "2027-07-01 16:00:00Z"),
            ("2026-12-31T18:00:05.123Z", "2026-12-31 18:00:05Z"),
            ("2026-12-31 18:00 UTC", "2026-12-31 18:00:00Z"),
            ("2026-12-31T18:00+05:30", "2026-12-31 12:30:00Z"),
            ("2026-12-31 18:00 -0800", "2027-01-01 02:00:00Z"),
            ("2027-10-31 2:30 +02", "2027-10-31 00:30:00Z"),
        ] {
            assert_eq!(read(text, false).as_deref(), Ok(meant), "{text}");
            assert_eq!(read(meant, false).as_deref(), Ok(meant), "its output is valid input");
        }
    }

    #[test]
    fn a_past_time_counts_back() {
        for (text, meant) in [
            ("3:15", "2026-12-17 02:15:00Z"),
            ("23:00", "2026-12-17 22:00:00Z"),
            ("today", "2026-12-16 23:00:00Z"),
            ("yesterday 22:00", "2026-12-16 21:00:00Z"),
            ("5 min ago", "2026-12-17 12:25:00Z"),
            ("1d", "2026-12-16 12:30:00Z"),
            ("P1D", "2026-12-16 12:30:00Z"),
        ] {
            assert_eq!(read(text, true).as_deref(), Ok(meant), "{text}");
        }
    }

    #[test]
    fn a_text_with_two_meanings_or_none_is_refused() {
        for text in ["20261231", "1798000000", "1800", "0600", "5M", "2027-10-31 2:30", "2027-3-28 2:30"] {
            assert!(read(text, false).unwrap_err().contains("ambiguous"), "{text}");
        }
        for text in
            ["", "soon", "2h ago", "31-12-26", "12/31/2026", "2026-02-30", "24:01", "18:00 IST", "PT-5S"]
        {
            assert!(read(text, false).unwrap_err().contains("neither"), "{text}");
        }
        assert!(end_of_lifetime("30", NOW).is_err() && end_of_lifetime("30d", NOW).is_ok());
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces =
            ["", "1", "18", "9999", "-", "+", ":", " ", "T", "Z", "é", "d", "P", "/", ".", "9999-12-31"];
        let mut random = fastrand::Rng::with_seed(78);
        for _ in 0..20_000 {
            let text: String = (0..random.usize(..9)).map(|_| pieces[random.usize(..pieces.len())]).collect();
            let is_duration = duration_ms(&text).is_some();
            for is_past in [false, true] {
                let moment = read(&text, is_past);
                assert!(!(is_duration && text.contains(':')), "{text:?} {moment:?}");
            }
        }
    }
}

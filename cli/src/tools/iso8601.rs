//! `iso8601`: parses and prints dates, periods and durations as the cluster's rules interpret them.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::printer::Printer;
use super::xml::add_text;
use rhapsody_cib::duration::{self, Duration};
use rhapsody_cib::time;

const OPTIONS: &[Opt] = &[
    ('n', "now", Arg::No),
    ('d', "date", Arg::Yes),
    ('p', "period", Arg::Yes),
    ('D', "duration", Arg::Yes),
    ('E', "expected", Arg::Yes),
    ('s', "seconds", Arg::No),
    ('S', "epoch", Arg::No),
    ('L', "local", Arg::No),
    ('O', "ordinal", Arg::No),
    ('W', "week", Arg::No),
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str = "Usage: iso8601 -n | -d DATE [-D DURATION] | -p PERIOD | -D DURATION  [-E TEXT]
  -E, --expected=TEXT  exit with 1 unless the result is this text
  -L, --local          in the zone the date was given in
  -O, --ordinal        with the day of the year
  -W, --week           with week and weekday
  -S, --epoch          in seconds since 1970
  -s, --seconds        in seconds since the year 1";

/// The seconds from the first day of year 1 to 1970.
const EPOCH_S: i64 = 62_135_596_800;

/// A point in time, and the zone that it was given in.
#[derive(Clone, Copy)]
struct Moment {
    /// Seconds since 1970.
    seconds: i64,
    utc_offset_s: i32,
}

impl Moment {
    fn now() -> Moment {
        let seconds = super::now();
        Moment { seconds, utc_offset_s: time::local_offset_s(seconds) }
    }

    /// Parses a date or a time. The parts that `text` omits come from `now`.
    fn parse(text: &str, now: Moment) -> Option<Moment> {
        let (seconds, utc_offset_s) = time::parse_with_offset(text, now.seconds, now.utc_offset_s)?;
        Some(Moment { seconds, utc_offset_s })
    }

    fn plus(self, duration: Duration) -> Option<Moment> {
        Some(Moment { seconds: time::add(self.seconds, duration, self.utc_offset_s)?, ..self })
    }
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let mut printer = Printer::new("iso8601", words, &args);
    let outcome = evaluate(&args, &mut printer);
    printer.finish(outcome)
}

/// Prints each given value, and the sum of the date and the duration. Compares the last date with `--expected`.
fn evaluate(args: &Args, printer: &mut Printer) -> Outcome {
    let now = Moment::now();
    let mut date = print_date(args, printer, now)?;
    let duration = args.value("duration").map(|text| print_duration(text, printer)).transpose()?;
    if let Some(text) = args.value("period") {
        print_period(text, args, printer, now)?;
    }
    if let (Some(start), Some(duration)) = (date, duration) {
        let end = start.plus(duration).ok_or_else(|| invalid("duration", &format_duration(duration)))?;
        printer.value("duration_ends", "Duration ends at", &format_in_own_zone(args, end));
        date = Some(end);
    }
    match (args.value("expected"), date) {
        (Some(expected), Some(date)) if format_time(args, date) != expected => Ok(Exit::Error),
        _ => Ok(Exit::Ok),
    }
}

/// Prints and returns the time of `--date` or `--now`, if either was given.
fn print_date(args: &Args, printer: &mut Printer, now: Moment) -> Result<Option<Moment>, Problem> {
    if let Some(text) = args.value("date").filter(|text| !text.eq_ignore_ascii_case("now")) {
        let date = Moment::parse(text, now).ok_or_else(|| invalid("date/time", text))?;
        printer.value("date", "Date", &format_time(args, date));
        Ok(Some(date))
    } else if args.has_any(&["now", "date"]) {
        printer.value("now", "Current date/time", &format_time(args, now));
        Ok(Some(now))
    } else {
        Ok(None)
    }
}

/// Parses, prints and returns a duration.
fn print_duration(text: &str, printer: &mut Printer) -> Result<Duration, Problem> {
    let duration = duration::iso(text).ok_or_else(|| invalid("duration", text))?;
    printer.value("duration", "Duration", &format_duration(duration));
    Ok(duration)
}

fn print_period(text: &str, args: &Args, printer: &mut Printer, now: Moment) -> Result<(), Problem> {
    let (start, end) = parse_period(text, now).ok_or_else(|| invalid("interval", text))?;
    let (start, end) = (format_time(args, start), format_time(args, end));
    printer.element("period", &format!("Period: {start} to {end}"), |doc, period| {
        add_text(doc, period, "start", &[], &start);
        add_text(doc, period, "end", &[], &end);
    });
    Ok(())
}

fn invalid(kind: &str, text: &str) -> Problem {
    Problem::new(Exit::InvalidParameter, format!("Invalid {kind} specified: {text}"))
}

/// Parses `START/END`, `START/DURATION`, `DURATION/END`, or a duration from now. Returns the start and the end.
fn parse_period(text: &str, now: Moment) -> Option<(Moment, Moment)> {
    let Some((first, second)) = text.split_once('/') else {
        return Some((now, now.plus(duration::iso(text)?)?));
    };
    if first.starts_with('P') {
        let end = Moment::parse(second, now)?;
        return Some((end.plus(duration::iso(first)?.reversed())?, end));
    }
    let start = Moment::parse(first, now)?;
    let end = if second.starts_with('P') {
        start.plus(duration::iso(second)?)?
    } else {
        Moment::parse(second, now)?
    };
    Some((start, end))
}

/// Formats a time in UTC, or with `--local` in its own zone.
fn format_time(args: &Args, moment: Moment) -> String {
    let utc_offset_s = if args.has("local") { moment.utc_offset_s } else { 0 };
    format_in_own_zone(args, Moment { utc_offset_s, ..moment })
}

/// Formats a time in the notation that the options request.
fn format_in_own_zone(args: &Args, Moment { seconds, utc_offset_s }: Moment) -> String {
    if args.has("seconds") {
        return (seconds + EPOCH_S).to_string();
    }
    if args.has("epoch") {
        return seconds.to_string();
    }
    let date_format = if args.has("week") {
        "%G-W%V-%u"
    } else if args.has("ordinal") {
        "%Y-%j"
    } else {
        "%Y-%m-%d"
    };
    let Some(civil) = time::civil(seconds, utc_offset_s) else { return seconds.to_string() };
    let text = civil.strftime(&format!("{date_format} %H:%M:%S")).to_string();
    if utc_offset_s == 0 {
        return text + "Z";
    }
    let sign = if utc_offset_s < 0 { '-' } else { '+' };
    let minutes = utc_offset_s.abs() / 60;
    format!("{text} {sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Formats a duration as the original tool does:
/// `   1 year  2 months  3 days 14706 seconds (4 hours 5 minutes 6 seconds)`.
fn format_duration(duration: Duration) -> String {
    let Duration { years, months, days, seconds } = duration;
    let mut text = String::new();
    for (number, unit, width) in [(years, "year", 4), (months, "month", 2), (days, "day", 2)] {
        if number != 0 {
            text += &format!("{number:>width$} {unit}{} ", plural(number));
        }
    }
    if seconds != 0 || text.is_empty() {
        text += &format!("{seconds} second{}", plural(seconds));
        if seconds.abs() >= 60 {
            text += &format!(" ({})", hours_minutes_seconds(seconds.abs()));
        }
    }
    text
}

/// Formats a number of seconds as in `4 hours 6 seconds`.
fn hours_minutes_seconds(seconds: i64) -> String {
    let parts: Vec<String> =
        [(seconds / 3600, "hour"), (seconds / 60 % 60, "minute"), (seconds % 60, "second")]
            .into_iter()
            .filter(|(number, _)| *number != 0)
            .map(|(number, unit)| format!("{number} {unit}{}", plural(number)))
            .collect();
    parts.join(" ")
}

fn plural(number: i64) -> &'static str {
    if number == 1 { "" } else { "s" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_formatted_as_by_the_original() {
        for (text, expected) in [
            ("P1Y2M3DT4H5M6S", "   1 year  2 months  3 days 14706 seconds (4 hours 5 minutes 6 seconds)"),
            ("P-1M", "-1 months "),
            ("P400D", "400 days "),
            ("PT-3600S", "-3600 seconds (1 hour)"),
            ("PT1S", "1 second"),
            ("P0D", "0 seconds"),
        ] {
            assert_eq!(format_duration(duration::iso(text).unwrap()), expected, "{text}");
        }
    }

    /// Parses a period at the beginning of 1970, and formats its start and its end.
    fn period(text: &str) -> Option<String> {
        let (start, end) = parse_period(text, Moment { seconds: 0, utc_offset_s: 0 })?;
        Some(format!("{} {}", time::format_utc(start.seconds), time::format_utc(end.seconds)))
    }

    #[test]
    fn periods_have_a_start_and_an_end() {
        for (text, expected) in [
            ("2024-01-01/2024-02-01", "2024-01-01 00:00:00Z 2024-02-01 00:00:00Z"),
            ("2024-01-01 00:00:00Z/P1M", "2024-01-01 00:00:00Z 2024-02-01 00:00:00Z"),
            ("P1M/2024-03-31", "2024-02-29 00:00:00Z 2024-03-31 00:00:00Z"),
            ("P1D", "1970-01-01 00:00:00Z 1970-01-02 00:00:00Z"),
        ] {
            assert_eq!(period(text).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn malformed_periods_are_refused() {
        for text in ["", "2019-01-01", "2019-01-01/", "PT2S/P1M", "/P1D", "P1Y/2019-02-29", "2019-01-01/P"] {
            assert_eq!(period(text), None, "{text}");
        }
    }
}

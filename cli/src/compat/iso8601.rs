//! `iso8601`: parses and prints dates, periods and durations as the cluster's rules interpret them.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::printer::Printer;
use rhapsody_cib::duration::{self, Duration};
use rhapsody_cib::time;
use std::time::{SystemTime, UNIX_EPOCH};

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

/// Seconds since 1970, and the UTC offset that the time was given with.
type Moment = (i64, i32);

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let mut printer = Printer::new("iso8601", words, &args);
    let exit = evaluate(&args, &mut printer);
    printer.finish(exit)
}

fn evaluate(args: &Args, printer: &mut Printer) -> Outcome {
    let invalid = |what: &str, text: &str| {
        Problem::new(Exit::INVALID_PARAMETER, format!("Invalid {what} specified: {text}"))
    };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_secs() as i64);
    let now = (now, time::local_offset_s(now));
    let is_now = |text: &str| text.eq_ignore_ascii_case("now");
    let mut date = None;
    if let Some(text) = args.value("date").filter(|text| !is_now(text)) {
        let given = time::parse_with_offset(text, now.0, now.1).ok_or_else(|| invalid("date/time", text))?;
        printer.value("date", "Date", &format_time(args, given, args.has("local")));
        date = Some(given);
    } else if args.has("now") || args.has("date") {
        printer.value("now", "Current date/time", &format_time(args, now, args.has("local")));
        date = Some(now);
    }
    let mut length = None;
    if let Some(text) = args.value("duration") {
        let given = duration::iso(text).ok_or_else(|| invalid("duration", text))?;
        printer.value("duration", "Duration", &format_duration(given));
        length = Some(given);
    }
    if let Some(text) = args.value("period") {
        let (start, end) = period(text, now).ok_or_else(|| invalid("interval", text))?;
        let [start, end] = [start, end].map(|moment| format_time(args, moment, args.has("local")));
        printer.element("period", &format!("Period: {start} to {end}"), |doc, element| {
            for (name, text) in [("start", &start), ("end", &end)] {
                let limit = doc.append(element, name);
                doc.set_text(limit, text);
            }
        });
    }
    if let (Some((start, offset)), Some(length)) = (date, length) {
        let end =
            time::add(start, length, offset).ok_or_else(|| invalid("duration", &format_duration(length)))?;
        printer.value("duration_ends", "Duration ends at", &format_time(args, (end, offset), true));
        date = Some((end, offset));
    }
    match (args.value("expected"), date) {
        (Some(expected), Some(date)) if format_time(args, date, args.has("local")) != expected => {
            Ok(Exit::Error)
        }
        _ => Ok(Exit::Ok),
    }
}

/// Formats a time as the options request.
fn format_time(args: &Args, (seconds, offset): Moment, local: bool) -> String {
    if args.has("seconds") {
        return (seconds + EPOCH_S).to_string();
    }
    if args.has("epoch") {
        return seconds.to_string();
    }
    let offset = if local { offset } else { 0 };
    let date = if args.has("week") {
        "%G-W%V-%u"
    } else if args.has("ordinal") {
        "%Y-%j"
    } else {
        "%Y-%m-%d"
    };
    let Some(civil) = time::civil(seconds, offset) else { return seconds.to_string() };
    let text = civil.strftime(&format!("{date} %H:%M:%S")).to_string();
    match offset {
        0 => text + "Z",
        _ => {
            let (sign, minutes) = (if offset < 0 { '-' } else { '+' }, offset.abs() / 60);
            format!("{text} {sign}{:02}:{:02}", minutes / 60, minutes % 60)
        }
    }
}

/// Parses `START/END`, `START/DURATION`, `DURATION/END`, or a duration from now.
fn period(text: &str, now: Moment) -> Option<(Moment, Moment)> {
    let date = |text: &str| time::parse_with_offset(text, now.0, now.1);
    let moved = |(seconds, offset): Moment, by| Some((time::add(seconds, by, offset)?, offset));
    let (first, second) = match text.split_once('/') {
        Some(parts) => parts,
        None => return Some((now, moved(now, duration::iso(text)?)?)),
    };
    if first.starts_with('P') {
        let end = date(second)?;
        return Some((moved(end, duration::iso(first)?.reversed())?, end));
    }
    let start = date(first)?;
    let end = if second.starts_with('P') { moved(start, duration::iso(second)?)? } else { date(second)? };
    Some((start, end))
}

/// Formats a duration as the original tool does:
/// `   1 year  2 months  3 days 14706 seconds (4 hours 5 minutes 6 seconds)`.
fn format_duration(duration: Duration) -> String {
    let counted = |number: i64, unit: &str| format!("{number} {unit}{}", if number == 1 { "" } else { "s" });
    let Duration { years, months, days, seconds } = duration;
    let mut text = String::new();
    for (number, unit, width) in [(years, "year", 4), (months, "month", 2), (days, "day", 2)] {
        if number != 0 {
            let digits = number.to_string().len();
            text += &format!("{:blanks$}{} ", "", counted(number, unit), blanks = width - digits.min(width));
        }
    }
    if seconds != 0 || text.is_empty() {
        text += &counted(seconds, "second");
        let size = seconds.abs();
        if size >= 60 {
            let parts = [(size / 3600, "hour"), (size / 60 % 60, "minute"), (size % 60, "second")];
            let parts: Vec<String> =
                parts.iter().filter(|(n, _)| *n != 0).map(|(n, unit)| counted(*n, unit)).collect();
            text += &format!(" ({})", parts.join(" "));
        }
    }
    text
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

    #[test]
    fn periods_have_a_start_and_an_end() {
        let period = |text: &str| {
            let (start, end) = period(text, (0, 0))?;
            Some(format!("{} {}", time::format_utc(start.0), time::format_utc(end.0)))
        };
        for (text, expected) in [
            ("2024-01-01/2024-02-01", "2024-01-01 00:00:00Z 2024-02-01 00:00:00Z"),
            ("2024-01-01 00:00:00Z/P1M", "2024-01-01 00:00:00Z 2024-02-01 00:00:00Z"),
            ("P1M/2024-03-31", "2024-02-29 00:00:00Z 2024-03-31 00:00:00Z"),
            ("P1D", "1970-01-01 00:00:00Z 1970-01-02 00:00:00Z"),
        ] {
            assert_eq!(period(text).as_deref(), Some(expected), "{text}");
        }
        for text in ["", "2019-01-01", "2019-01-01/", "PT2S/P1M", "/P1D", "P1Y/2019-02-29", "2019-01-01/P"] {
            assert_eq!(period(text), None, "{text}");
        }
    }
}

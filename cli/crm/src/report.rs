//! `report`: runs `cluster report` with crmsh's options and time formats.

use crate::delegated;
use crate::shell::{CommandResult, Shell};
use rhapsody_cib::time::{format_local, parse_local};

/// `report [-f <time>] [-t <time>] [<name>]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut arguments = translate_arguments(&words[1..], &today())?;
    if shell.settings.force {
        arguments.push("--force".to_owned());
    }
    delegated::run(shell, &["cluster", "report"], &arguments)
}

/// The local date, such as `2026-11-20`.
fn today() -> String {
    let now = rhapsody_host::unix_seconds() as i64;
    format_local(now).split(' ').next().unwrap_or_default().to_owned()
}

/// Returns the arguments of `cluster report`: the report's name, followed by the options.
fn translate_arguments(words: &[String], today: &str) -> Result<Vec<String>, String> {
    let mut arguments = Vec::new();
    let mut name = None;
    let mut words = words.iter();
    while let Some(word) = words.next() {
        match word.as_str() {
            "-f" | "--from" => {
                arguments.extend(["--from".to_owned(), time_value(word, words.next(), today)?])
            }
            "-t" | "--to" => arguments.extend(["--to".to_owned(), time_value(word, words.next(), today)?]),
            "--force" => arguments.push(word.clone()),
            _ if word.starts_with('-') => {
                return Err(format!("report: {word} is not there yet; there are -f, -t and --force"));
            }
            _ if name.is_none() => name = Some(word.clone()),
            _ => return Err(format!("report: Expected one name, not {word} as well")),
        }
    }
    arguments.insert(0, name.unwrap_or_else(|| format!("crm_report-{today}")));
    Ok(arguments)
}

/// Converts the value of a time option to the format of `cluster report`.
fn time_value(option: &str, value: Option<&String>, today: &str) -> Result<String, String> {
    let text = value.ok_or_else(|| format!("report: {option} needs a time"))?;
    parse_time(text, today).map(format_local).ok_or_else(|| {
        format!("report: '{text}' is not a time; write it as 14:30, 2pm or \"2026-11-20 14:30\"")
    })
}

/// Parses a time in one of crmsh's formats into seconds since 1970. Without a date, it is a time of `today`.
fn parse_time(text: &str, today: &str) -> Option<i64> {
    let text = text.trim().replace('/', "-");
    let (day, clock) = match text.split_once(' ') {
        Some((day, clock)) => (day, clock.trim()),
        None if text.contains('-') => (text.as_str(), "0:00"),
        None => (today, text.as_str()),
    };
    parse_local(&format!("{day} {}", to_24_hour_clock(clock)?))
}

/// Converts `2pm` or `2:30pm`. A time without `am` or `pm` is returned unchanged, but must have minutes.
fn to_24_hour_clock(clock: &str) -> Option<String> {
    let lowercase = clock.to_lowercase();
    let (digits, offset_hours) = match (lowercase.strip_suffix("am"), lowercase.strip_suffix("pm")) {
        (Some(digits), _) => (digits.trim(), 0),
        (_, Some(digits)) => (digits.trim(), 12),
        (None, None) => return clock.contains(':').then(|| clock.to_owned()),
    };
    let (hour, minute) = digits.split_once(':').unwrap_or((digits, "00"));
    let hour: u32 = hour.parse().ok().filter(|hour| (1..=12).contains(hour))?;
    Some(format!("{}:{minute}", hour % 12 + offset_hours))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Option<String> {
        parse_time(text, "2026-11-20").map(format_local)
    }

    #[test]
    fn crmsh_time_formats_are_parsed() {
        for (text, expected) in [
            ("14:30", "2026-11-20 14:30:00"),
            ("2pm", "2026-11-20 14:00:00"),
            ("12:05am", "2026-11-20 00:05:00"),
            ("12pm", "2026-11-20 12:00:00"),
            ("2007/9/5 12:30", "2007-09-05 12:30:00"),
            ("2007-9-5", "2007-09-05 00:00:00"),
        ] {
            assert_eq!(parse(text).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn invalid_times_are_rejected() {
        for text in ["", "14", "13pm", "25:00", "soon", "cts:133"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}

//! `report`: runs `cluster report` with crmsh's options and time formats.

use crate::delegated;
use crate::shell::{CommandResult, Failure, Shell};
use rhapsody_cib::time::{format_local, parse_local};
use std::time::{SystemTime, UNIX_EPOCH};

/// `report [-f <time>] [-t <time>] [<name>]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs() as i64);
    let today = format_local(now);
    let today = today.split(' ').next().unwrap_or_default();
    let mut arguments = Vec::new();
    let mut name = None;
    let mut rest = words[1..].iter();
    while let Some(word) = rest.next() {
        let option = match word.as_str() {
            "-f" | "--from" => "--from",
            "-t" | "--to" => "--to",
            "--force" => {
                arguments.push(word.clone());
                continue;
            }
            word if word.starts_with('-') => {
                return Err(format!("report: {word} is not there yet; there are -f, -t and --force").into());
            }
            word if name.is_none() => {
                name = Some(word.to_owned());
                continue;
            }
            word => return Err(format!("report: Expected one name, not {word} as well").into()),
        };
        let text = rest.next().ok_or_else(|| Failure::Text(format!("report: {word} needs a time")))?;
        let time = parse_time(text, today).ok_or_else(|| {
            format!("report: '{text}' is not a time; write it as 14:30, 2pm or \"2026-11-20 14:30\"")
        })?;
        arguments.extend([option.to_owned(), format_local(time)]);
    }
    arguments.insert(0, name.unwrap_or_else(|| format!("crm_report-{today}")));
    arguments.extend(shell.settings.force.then(|| "--force".to_owned()));
    delegated::run(shell, &["cluster", "report"], &arguments)
}

/// Parses a time in one of crmsh's formats. Without a date, it is a time of `today`.
fn parse_time(text: &str, today: &str) -> Option<i64> {
    let text = text.trim().replace('/', "-");
    let (day, clock) = match text.split_once(' ') {
        Some((day, clock)) => (day, clock.trim()),
        None if text.contains('-') => (text.as_str(), "0:00"),
        None => (today, text.as_str()),
    };
    let lower = clock.to_lowercase();
    let twelve_hour = lower.strip_suffix("am").map(|clock| (clock, 0)).or_else(|| {
        let clock = lower.strip_suffix("pm")?;
        Some((clock, 12))
    });
    let Some((clock, offset_hours)) = twelve_hour else {
        return parse_local(&format!("{day} {clock}")).filter(|_| clock.contains(':'));
    };
    let (hour, minute) = clock.trim().split_once(':').unwrap_or((clock.trim(), "00"));
    let hour: u32 = hour.parse().ok().filter(|hour| (1..=12).contains(hour))?;
    parse_local(&format!("{day} {}:{minute}", hour % 12 + offset_hours))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crmsh_time_formats_are_parsed() {
        let at = |text: &str| parse_time(text, "2026-11-20").map(format_local);
        for (text, expected) in [
            ("14:30", "2026-11-20 14:30:00"),
            ("2pm", "2026-11-20 14:00:00"),
            ("12:05am", "2026-11-20 00:05:00"),
            ("12pm", "2026-11-20 12:00:00"),
            ("2007/9/5 12:30", "2007-09-05 12:30:00"),
            ("2007-9-5", "2007-09-05 00:00:00"),
        ] {
            assert_eq!(at(text).as_deref(), Some(expected), "{text}");
        }
        for text in ["", "14", "13pm", "25:00", "soon", "cts:133"] {
            assert_eq!(at(text), None, "{text}");
        }
    }
}

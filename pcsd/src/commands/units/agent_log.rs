//! Reads why an OCF agent failed from this node's agents.log. Many agents log the cause, and give no exit reason.

use super::journal::{END_MARGIN_S, LINE_CHARS_MAX, LINES_MAX};
use rhapsody_cib::time::format_local;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

/// Only the end of the file is searched, and only the end of a long operation.
const TAIL_BYTES: u64 = 1 << 20;
const PERIOD_MAX_S: i64 = 60;

/// The last errors that the resource's agent logged during an operation, oldest first.
pub fn errors(path: &Path, resource: &str, began_s: i64, ended_s: i64) -> Vec<String> {
    match tail(path) {
        Ok(bytes) => select(&String::from_utf8_lossy(&bytes), resource, began_s, ended_s),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        Err(error) => vec![format!("cannot read {}: {error}", path.display())],
    }
}

fn tail(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let start = file.metadata()?.len().saturating_sub(TAIL_BYTES);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// A line reads `Jan 02 12:38:15  IPaddr2(vip)[1039]:    ERROR: ...`.
fn select(log: &str, resource: &str, began_s: i64, ended_s: i64) -> Vec<String> {
    let period = began_s.max(ended_s.saturating_sub(PERIOD_MAX_S))..=ended_s.saturating_add(END_MARGIN_S);
    let (times, tag) = (Vec::from_iter(period.map(day_and_time)), format!("({resource})["));
    let mut errors: Vec<String> = Vec::new();
    for (head, text) in log.lines().rev().filter_map(|line| line.split_once("ERROR: ")) {
        let text = text.chars().take(LINE_CHARS_MAX).collect();
        let is_wanted = head.contains(&tag) && times.iter().any(|time| head.contains(time.as_str()));
        if is_wanted && errors.len() < LINES_MAX && !errors.contains(&text) {
            errors.insert(0, text);
        }
    }
    errors
}

/// The part of a line's date that does not depend on the locale.
fn day_and_time(seconds: i64) -> String {
    format_local(seconds).rsplit('-').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_errors_of_that_operation_are_shown() {
        let lines = [
            (500, "vip", "ERROR: earlier"),
            (1000, "vip", "INFO: starting"),
            (1000, "vip", "ERROR: no interface"),
            (1001, "vip", "ERROR: no interface"),
            (1001, "vip2", "ERROR: another"),
            (1001, "vip", "ERROR: failed"),
        ];
        let log = lines
            .map(|(time, id, text)| format!("Jan {}  IPaddr2({id})[7]:    {text}\n", day_and_time(time)));
        assert_eq!(select(&log.concat(), "vip", 1000, 1001), ["no interface", "failed"]);
    }
}

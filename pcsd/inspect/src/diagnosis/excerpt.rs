//! Picks the newest errors from the lines of a log, without knowing its format, and counts their repetitions.

use super::words::{self, Level};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

const ERRORS_MAX: usize = 3;
/// A longer line is not quoted, because a secret could be cut in two before it is masked.
pub const LINE_BYTES_MAX: usize = 4096;
/// Stands for a line that is not shown.
pub const LONG_LINE: &str = "(a line that is too long to show)";
/// The time of a line is searched this far, and this much before it stands for the date.
const STAMP_BYTES: usize = 80;
const DATE_BYTES: usize = 11;
const UNIX_TIME_DIGITS: usize = 10;
/// The period in which repetitions show that an error goes on.
const RECENT_S: i64 = 300;
/// The error that has led to a grave line is searched this many lines before it.
const PRELUDE_LINES: usize = 4;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Entry {
    pub text: String,
    pub age_s: Option<i64>,
    pub priority: Option<u8>,
    /// systemd has written it about the unit.
    pub is_of_manager: bool,
}

impl Entry {
    pub fn new(text: &str) -> Entry {
        Entry { text: text.to_owned(), age_s: None, priority: None, is_of_manager: false }
    }

    /// An indented line, as in a stack trace, belongs to another one.
    pub fn is_continuation(&self) -> bool {
        self.text.starts_with([' ', '\t']) && !has_time(&self.text)
    }
}

/// The newest of the lines that are alike.
#[derive(Debug, Serialize, Deserialize)]
pub struct Line {
    pub text: String,
    pub level: Level,
    pub age_s: Option<i64>,
    pub count: usize,
    pub recent_count: usize,
    /// A later line reports a recovery.
    pub is_resolved: bool,
    /// The error just before a grave line, which often has its reason.
    #[serde(default)]
    pub prelude: Option<String>,
}

/// Whether the name is that of a log of requests.
pub fn has_requests(name: &str) -> bool {
    ["access", "audit", "slow", "query", "request"].iter().any(|word| name.contains(word))
}

/// Dates the lines of a file. The last one is as old as the file's last change, so no time zone is needed.
pub fn entries_of_file(text: &str, last_age_s: i64) -> Vec<Entry> {
    let mut stamp = None;
    let mut lines = Vec::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        // A line without a time continues the one before.
        stamp = time_of(line).or(stamp);
        lines.push((line, stamp));
    }
    let count = lines.len();
    let entry = |(index, (text, own)): (usize, (_, Option<Stamp>))| {
        let age_s = match (own, stamp) {
            (Some((date, time_s)), Some((last_date, last_s))) if date == last_date && time_s <= last_s => {
                Some(last_age_s.saturating_add(last_s - time_s))
            }
            _ => (index + 1 == count).then_some(last_age_s),
        };
        Entry { age_s, ..Entry::new(text) }
    };
    lines.into_iter().enumerate().map(entry).collect()
}

/// The text before a time, and its seconds since midnight. A Unix time has no such text.
type Stamp<'a> = (&'a [u8], i64);

pub fn has_time(line: &str) -> bool {
    time_of(line).is_some()
}

fn time_of(line: &str) -> Option<Stamp<'_>> {
    clock_time_of(line).or_else(|| unix_time_of(line))
}

/// Only the first word counts, because other numbers can have ten digits too.
fn unix_time_of(line: &str) -> Option<Stamp<'_>> {
    let word = line.strip_prefix('[').unwrap_or(line).split([':', '.', ']', ' ']).next()?;
    let is_time = word.len() == UNIX_TIME_DIGITS && word.bytes().all(|byte| byte.is_ascii_digit());
    Some((&[], word.parse().ok().filter(|_| is_time)?))
}

/// Finds the first `HH:MM:SS`.
fn clock_time_of(line: &str) -> Option<Stamp<'_>> {
    let head = &line.as_bytes()[..line.len().min(STAMP_BYTES)];
    // MariaDB pads the hour with a blank.
    let number =
        |digits: &[u8]| std::str::from_utf8(digits).ok()?.trim_start().parse::<u8>().ok().map(i64::from);
    head.windows(8).enumerate().find_map(|(at, window)| {
        let is_time = window[2] == b':' && window[5] == b':' && head.get(at + 8) != Some(&b':');
        let seconds = is_time.then(|| {
            Some(number(&window[..2])? * 3600 + number(&window[3..5])? * 60 + number(&window[6..])?)
        });
        Some((&head[at.saturating_sub(DATE_BYTES)..at], seconds??))
    })
}

/// The last other error in the second before the entry at `index`.
fn prelude(entries: &[Entry], index: usize) -> Option<String> {
    let own = &entries[index];
    let is_near =
        |it: &&Entry| it.age_s.zip(own.age_s).is_some_and(|(age_s, own_s)| age_s.abs_diff(own_s) <= 1);
    let is_other_error = |it: &&Entry| {
        it.text.len() <= LINE_BYTES_MAX
            && !it.is_continuation()
            && !words::is_of_request(&it.text)
            && !words::are_alike(&it.text, &own.text)
            && words::is_error(&words::own_words(&it.text))
    };
    let before = entries[..index].iter().rev().take(PRELUDE_LINES);
    before.take_while(is_near).find(is_other_error).map(|it| it.text.trim().to_owned())
}

/// Returns the newest errors, and the last line whatever it is. `entries` has the oldest first.
pub fn select(entries: &[Entry]) -> Vec<Line> {
    let (mut lines, mut positions, mut is_resolved) = (Vec::<Line>::new(), HashMap::new(), false);
    for (index, entry) in entries.iter().enumerate().rev().filter(|(_, it)| it.text.len() <= LINE_BYTES_MAX) {
        let key = words::words_of(words::without_request(&entry.text));
        let position = *positions.entry(key).or_insert_with_key(|key| {
            let (text, age_s) = (entry.text.trim().to_owned(), entry.age_s);
            let level =
                if entry.is_continuation() { Level::Other } else { words::level_of(&text, entry.priority) };
            let prelude = (level == Level::Grave).then(|| prelude(entries, index)).flatten();
            lines.push(Line { text, level, age_s, count: 0, recent_count: 0, is_resolved, prelude });
            is_resolved |= level == Level::Other && words::is_recovery(key);
            lines.len() - 1
        });
        let line = &mut lines[position];
        line.count += 1;
        // In a log without times, the repetitions of its last line are taken for recent.
        let is_undated = position == 0 && entries.iter().rev().nth(1).is_some_and(|it| it.age_s.is_none());
        line.recent_count += usize::from(entry.age_s.map_or(is_undated, |age_s| age_s <= RECENT_S));
    }
    // A flood of small errors must not hide a grave one, or a fault.
    let fault = lines.iter().position(|line| line.level == Level::Error && words::is_fault(&line.text));
    let grave = lines.iter().position(|line| line.level == Level::Grave);
    let (mut position, mut errors) = (0, 0);
    lines.retain(|line| {
        errors += usize::from(line.level != Level::Other);
        let is_kept = [Some(0), grave, fault].contains(&Some(position))
            || (line.level != Level::Other && errors <= ERRORS_MAX);
        position += 1;
        is_kept
    });
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(log: &str) -> Vec<(Level, usize, Option<i64>, bool)> {
        let lines = select(&entries_of_file(log, 2));
        lines.iter().map(|line| (line.level, line.count, line.age_s, line.is_resolved)).collect()
    }

    #[test]
    fn lines_that_differ_in_times_ids_and_requests_are_counted_as_one() {
        let log = "2026/01/03 10:00:09 [error] 5#5: yesterday\n\
                   2026/01/04 10:00:01 [alert] 7#7: *1 16 worker_connections are not enough, client: a, request: /x\n\
                   2026/01/04 10:00:05 [alert] 8#8: *2 16 worker_connections are not enough, client: b, request: /y\n\
                   2026/01/04 10:00:09 [notice] 9#9: signal process started\n";
        let expected = [
            (Level::Other, 1, Some(2), false),
            (Level::Grave, 2, Some(6), false),
            (Level::Error, 1, None, false),
        ];
        assert_eq!(selected(log), expected);
    }

    #[test]
    fn a_recovery_resolves_the_errors_before_it() {
        let log =
            "2026-01-04  9:00:00 FATAL: could not connect\n2026-01-04  9:01:00 LOG: started streaming WAL\n";
        assert_eq!(selected(log), [(Level::Other, 1, Some(2), false), (Level::Error, 1, Some(62), true)]);
    }

    #[test]
    fn neither_a_request_nor_a_part_of_a_word_is_an_error() {
        for line in ["a - \"GET /panic/error HTTP/1.1\" 200", "the zoom is alerting"] {
            assert_eq!(selected(line)[0].0, Level::Other, "{line}");
        }
    }

    #[test]
    fn the_reason_of_a_failed_start_is_not_hidden_by_what_surrounds_it() {
        let log = "# WARNING a save may fail\nTraceback (most recent call last):\nModuleNotFoundError: no module\n\
                   [ERROR] Aborting\napp.service: Failed with result 'exit-code'.\n";
        let lines = select(&entries_of_file(log, 0));
        let errors = lines.iter().filter(|line| line.level != Level::Other);
        assert_eq!(Vec::from_iter(errors.map(|line| &line.text)), ["ModuleNotFoundError: no module"]);
    }

    #[test]
    fn a_grave_line_keeps_the_error_that_has_led_to_it() {
        let log = "10:00:00 [WARNING] Server a is DOWN, reason: 404\n10:00:00 [ALERT] shop has no server available\n";
        assert!(select(&entries_of_file(log, 0))[0].prelude.as_ref().unwrap().ends_with("404"));
    }

    #[test]
    fn any_text_gives_a_few_of_its_own_lines() {
        let (mut rng, pieces) = (
            fastrand::Rng::with_seed(1),
            ["12:", "30", ":", "é", "\n", " ", "error", "panic", "x", "is up "],
        );
        for _ in 0..2000 {
            let log: String = (0..60).map(|_| pieces[rng.usize(..pieces.len())]).collect();
            let lines = select(&entries_of_file(&log, i64::MAX));
            assert!(
                lines.len() <= ERRORS_MAX + 3 && lines.iter().all(|line| log.contains(&line.text)),
                "{log}"
            );
        }
    }
}

//! Finds a unit's last failed run in its journal, and the lines that a log file has got meanwhile.

use super::excerpt::LONG_LINE;
use super::excerpt::{Entry, LINE_BYTES_MAX};
use serde::{Deserialize, Serialize};

/// systemd's `MESSAGE_ID`s, which are the same in all its versions and languages.
const STARTING: &str = "7d4958e842da4a758f6c1cdc7b36dcc5";
const STARTED: &str = "39f53479d3a045ac8e11786248231fbf";
const START_FAILED: &str = "be02cf6855d2428ba40df7e9d022f03d";
const STOPPING: &str = "de5b426a63be47a7b6ac3eaac82e2f6f";
const STOPPED: &str = "9d1aaa27d60140bd96365438aad20286";
const FAILED: &str = "d9b373ed55a64feb8242e02dbe79a49c";
const SUCCEEDED: &str = "7ad2d189f7e94e70a38c781354912448";
const RESTART_SCHEDULED: &str = "5eb03494b6584870a536b337290809b3";
const CONSUMED: &str = "ae8f7b866b0347b9af31fe1c80b127c0";

const LINES_MAX: usize = 150;
/// Of a log without times, only this many lines are taken for new.
const UNDATED_MAX: usize = 30;
/// A run that was longer than a start is explained only by its last seconds.
const START_MAX_S: i64 = 60;
const LAST_S: i64 = 10;
/// Times are rounded to seconds, and a log may be written a little late.
const MARGIN_S: i64 = 2;

/// An entry of the journal.
pub struct Record {
    pub entry: Entry,
    /// The invocation of the unit, if the journal knows it.
    pub invocation: Option<String>,
    pub message_id: String,
    pub job_result: String,
}

/// The ages of the beginning and of the end, in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Period {
    pub began_s: i64,
    pub ended_s: i64,
}

#[derive(Serialize, Deserialize)]
pub struct FailedRun {
    pub period: Period,
    /// Each log's name, and its lines of that period. They are not yet masked.
    pub logs: Vec<(String, Vec<Entry>)>,
}

impl Record {
    fn is(&self, ids: &[&str]) -> bool {
        ids.contains(&self.message_id.as_str())
    }

    /// systemd has not run the unit, because of another unit or of a condition.
    fn is_refusal(&self) -> bool {
        let text = self.entry.text.to_ascii_lowercase();
        ["dependency", "assert"].contains(&self.job_result.as_str())
            || (self.is(&[STARTED]) && text.contains("condition check") && text.contains("skipped"))
    }

    fn is_bookkeeping(&self) -> bool {
        !self.is_refusal()
            && self.is(&[STARTING, STARTED, START_FAILED, STOPPING, STOPPED, RESTART_SCHEDULED, CONSUMED])
    }
}

/// Splits the journal where a new invocation first appears. A process's last lines may follow the news of its end.
fn runs(records: &[Record]) -> Vec<&[Record]> {
    let (mut starts, mut seen) = (Vec::new(), Vec::new());
    for (index, record) in records.iter().enumerate() {
        let is_new = record.invocation.as_ref().is_some_and(|id| !seen.contains(&id));
        seen.extend(record.invocation.as_ref().filter(|_| is_new));
        if index == 0 || is_new || record.is_refusal() {
            starts.push(index);
        }
    }
    let ends = starts.iter().copied().skip(1).chain([records.len()]);
    starts.iter().zip(ends).map(|(start, end)| &records[*start..end]).collect()
}

/// The record with which the run has ended against the cluster's will.
fn failure_of(run: &[Record]) -> Option<&Record> {
    let first = |ids: &[&str]| run.iter().position(|record| record.is(ids));
    let failed = run.iter().position(|record| record.is(&[FAILED, START_FAILED]) || record.is_refusal());
    // The cluster stops a start that takes too long.
    let cancelled = first(&[STOPPED]).filter(|_| first(&[STARTING]).is_some() && first(&[STARTED]).is_none());
    let ended_by_itself = first(&[SUCCEEDED]).filter(|_| first(&[STOPPING]).is_none());
    failed.or(cancelled).or(ended_by_itself).map(|index| &run[index])
}

/// The last run if it has failed, or the one before it while the last one goes on. `records` has the oldest first.
pub fn last_failed(records: &[Record]) -> Option<(Period, Vec<Entry>)> {
    let mut runs = runs(records);
    let last = runs.pop()?;
    let goes_on = failure_of(last).is_none() && !last.iter().any(|record| record.is(&[STOPPED, SUCCEEDED]));
    let run = if goes_on { runs.pop()? } else { last };
    let (began_s, ended_s) = (run.first()?.entry.age_s?, failure_of(run)?.entry.age_s?);
    let has_worked = began_s - ended_s > START_MAX_S && run.iter().any(|record| record.is(&[STARTED]));
    let period = Period { began_s: if has_worked { ended_s + LAST_S } else { began_s }, ended_s };
    // That it has ended without an error is news only if nobody has stopped it.
    let is_stopped = run.iter().any(|record| record.is(&[STOPPED]));
    let entries = run
        .iter()
        .filter(|it| !(it.is_bookkeeping() || (is_stopped && it.is(&[SUCCEEDED]))))
        .map(|record| record.entry.clone());
    Some((period, within(&Vec::from_iter(entries), period)))
}

/// The lines of that period. `entries` has the oldest first.
pub fn within(entries: &[Entry], period: Period) -> Vec<Entry> {
    let ages = period.ended_s.saturating_sub(MARGIN_S)..=period.began_s.saturating_add(1);
    let is_within = |entry: &Entry| entry.age_s.is_some_and(|age_s| ages.contains(&age_s));
    let mut found = Vec::from_iter(entries.iter().filter(|entry| is_within(entry)));
    // In a log without times, only the last line has an age.
    if found.len() == 1 && entries.iter().rev().skip(1).all(|entry| entry.age_s.is_none()) {
        found = entries[entries.len().saturating_sub(UNDATED_MAX)..].iter().collect();
    }
    found.retain(|entry| !entry.text.trim().is_empty());
    let shown = |entry: &&Entry| {
        let text = if entry.text.len() > LINE_BYTES_MAX { LONG_LINE } else { &entry.text };
        Entry { text: text.to_owned(), ..**entry }
    };
    found[found.len().saturating_sub(LINES_MAX)..].iter().map(shown).collect()
}

#[cfg(test)]
mod tests {
    use super::super::excerpt::entries_of_file;
    use super::*;

    /// Each record is its age, its invocation, and a message id or a text.
    fn failed(records: &[(i64, &str, &str)]) -> Option<Vec<String>> {
        let record = |(age_s, invocation, text): &(i64, &str, &str)| Record {
            entry: Entry { age_s: Some(*age_s), ..Entry::new(text) },
            invocation: (!invocation.is_empty()).then(|| (*invocation).to_owned()),
            message_id: (*text).to_owned(),
            job_result: String::new(),
        };
        let (_, entries) = last_failed(&Vec::from_iter(records.iter().map(record)))?;
        Some(entries.into_iter().map(|entry| entry.text).filter(|text| text != FAILED).collect())
    }

    #[test]
    fn a_retry_does_not_hide_the_failed_run_and_an_older_run_is_not_part_of_it() {
        let records = [
            (50, "a", "old"),
            (50, "a", FAILED),
            (30, "b", STARTING),
            (20, "b", FAILED),
            (20, "", "late"),
            (5, "c", STARTING),
            (4, "c", "new"),
        ];
        assert_eq!(failed(&records).unwrap(), ["late"]);
    }

    #[test]
    fn a_stop_is_a_failure_only_if_the_start_had_not_ended() {
        let hung = [(9, "a", STARTING), (8, "a", "waiting"), (1, "a", STOPPED)];
        assert_eq!(failed(&hung).unwrap(), ["waiting"]);
        assert_eq!(
            failed(&[(20, "a", FAILED), (9, "b", STARTED), (1, "b", STOPPING), (1, "b", STOPPED)]),
            None
        );
    }

    #[test]
    fn an_old_error_does_not_explain_a_crash() {
        let records = [(900, "a", STARTED), (500, "a", "old"), (6, "a", "last"), (5, "a", FAILED)];
        assert_eq!(failed(&records).unwrap(), ["last"]);
    }

    #[test]
    fn a_file_gives_only_what_it_has_got_during_the_run() {
        let count =
            |log, age_s| within(&entries_of_file(log, age_s), Period { began_s: 9, ended_s: 5 }).len();
        assert_eq!(count("10:00:00 old\n10:01:00 new\n10:01:01 new\n", 5), 2);
        assert_eq!(count("1799137133: old\n1799137243: new\n[1799137244.5] new\n", 5), 2);
        assert_eq!((count("one\ntwo\n", 5), count("one\ntwo\n", 500)), (2, 0));
    }
}

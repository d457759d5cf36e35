//! What a check remembers between its calls, and where that is kept.

use super::cluster;
use super::state::State;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

/// All times count from 1970, and are 0 for "never".
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Record {
    pub state: State,
    /// Whether the check is down, and lets its resource run nevertheless.
    pub is_open: bool,
    pub passed_at_ms: u64,
    /// The end of the time for starting, after the service was restarted without its check.
    pub starting_until_ms: u64,
    /// When the scheduler was last asked whether another node could take over.
    pub asked_at_ms: u64,
    pub published_at_ms: u64,
    /// The published expiry of the service's certificate.
    pub expiry_s: u64,
}

pub fn now_ms() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis() as u64)
}

/// Whether `time_ms` is less than `span` away. That includes the future, so that a step of the clock delays nothing
/// for long.
pub fn is_within(span: Duration, time_ms: u64) -> bool {
    Duration::from_millis(now_ms().abs_diff(time_ms)) < span
}

impl Record {
    /// Version 0.3.0 saved only the state. A damaged text yields the default record.
    fn parse(text: &str) -> Record {
        Record::try_parse(text).unwrap_or_else(|| Record { state: State::parse(text), ..Record::default() })
    }

    fn try_parse(text: &str) -> Option<Record> {
        let mut fields = text.splitn(7, ' ');
        Some(Record {
            passed_at_ms: fields.next()?.parse().ok()?,
            starting_until_ms: fields.next()?.parse().ok()?,
            asked_at_ms: fields.next()?.parse().ok()?,
            published_at_ms: fields.next()?.parse().ok()?,
            expiry_s: fields.next()?.parse().ok()?,
            is_open: fields.next()?.parse().ok()?,
            state: State::parse(fields.next()?),
        })
    }

    fn to_text(&self) -> String {
        let Record {
            state,
            is_open,
            passed_at_ms,
            starting_until_ms,
            asked_at_ms,
            published_at_ms,
            expiry_s,
        } = self;
        let state = state.to_text();
        format!(
            "{passed_at_ms} {starting_until_ms} {asked_at_ms} {published_at_ms} {expiry_s} {is_open} {state}"
        )
    }
}

/// A file holds the record. While that cannot be written, as with a full `/run`, a private node attribute does.
pub struct Store {
    pub file: PathBuf,
    pub attribute: String,
}

impl Store {
    /// Without a record, the check counts as passing, and as having published nothing.
    pub fn load(&self) -> Record {
        let text = fs::read_to_string(&self.file).ok().filter(|text| !text.is_empty());
        Record::parse(&text.or_else(|| cluster::own_attribute(&self.attribute)).unwrap_or_default())
    }

    /// An error only loses the count, so it does not fail the check.
    pub fn save(&self, record: &Record) {
        let text = record.to_text();
        let Err(error) = rhapsody_host::files::write_volatile(&self.file, text.as_bytes(), 0o600) else {
            return;
        };
        eprintln!("cannot write {}: {error}", self.file.display());
        if cluster::set_private_attribute(&self.attribute, &text) {
            // An empty file needs no space, and still tells a probe that the check runs.
            let _ = fs::File::create(&self.file).map(drop).or_else(|_| fs::remove_file(&self.file));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_as_it_was_written() {
        let state = State::parse("true 0 true 3/3 HTTP status 503");
        let record = Record { state, is_open: true, passed_at_ms: 1, expiry_s: 5, ..Record::default() };
        assert_eq!(Record::parse(&record.to_text()), record);
    }

    #[test]
    fn the_count_of_an_older_agent_goes_on() {
        let record = Record::parse("false 2 true 2/3 no answer within 5s");
        assert_eq!(record.state.to_text(), "false 2 true 2/3 no answer within 5s");
        assert_eq!(Record::parse("1 2 many"), Record::default());
    }
}

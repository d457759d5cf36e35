//! What a check remembers between its calls, and where that is kept.

use super::budget::Results;
use super::cluster;
use super::state::State;
pub use rhapsody_host::now_ms;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

/// All times count from 1970, and are 0 for "never".
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Record {
    pub state: State,
    /// Whether a NodeCheck is down, and lets its resource run nevertheless.
    pub is_open: bool,
    pub results: Results,
    /// How long the start has waited for its pass.
    pub needed_ms: Option<u64>,
    /// Whether a remedy has led to this run of the service.
    pub follows_remedy: bool,
    /// Whether the budget was seen to be full, so that passes need not look at it.
    pub is_budget_full: bool,
    /// When the cluster was last asked what to do.
    pub asked_at_ms: u64,
    pub published_at_ms: u64,
    /// The published expiry of the service's certificate.
    pub expiry_s: u64,
}

/// Whether `time_ms` is less than `span` away. That includes the future, so that a step of the clock delays nothing
/// for long.
pub fn is_within(span: Duration, time_ms: u64) -> bool {
    Duration::from_millis(now_ms().abs_diff(time_ms)) < span
}

impl Record {
    /// Version 0.3.0 saved only the state, and 0.4.0 nothing before the semicolon. A damaged text yields the default.
    fn parse(text: &str) -> Record {
        Record::try_parse(text)
            .or_else(|| Record::try_parse(&format!("0 0 - false false ; {text}")))
            .unwrap_or_else(|| Record { state: State::parse(text), ..Record::default() })
    }

    fn try_parse(text: &str) -> Option<Record> {
        let fields: Vec<&str> = text.splitn(13, ' ').collect();
        let [
            started,
            up,
            needed,
            follows,
            full,
            ";",
            passed,
            starting,
            asked,
            published,
            expiry,
            open,
            state,
        ] = fields[..]
        else {
            return None;
        };
        Some(Record {
            results: Results {
                started_at_ms: started.parse().ok()?,
                up_since_ms: up.parse().ok()?,
                passed_at_ms: passed.parse().ok()?,
                starting_until_ms: starting.parse().ok()?,
            },
            needed_ms: needed.parse().ok(),
            follows_remedy: follows.parse().ok()?,
            is_budget_full: full.parse().ok()?,
            asked_at_ms: asked.parse().ok()?,
            published_at_ms: published.parse().ok()?,
            expiry_s: expiry.parse().ok()?,
            is_open: open.parse().ok()?,
            state: State::parse(state),
        })
    }

    fn to_text(&self) -> String {
        let Record {
            is_open, follows_remedy, is_budget_full, asked_at_ms, published_at_ms, expiry_s, ..
        } = self;
        let Results { started_at_ms, starting_until_ms, passed_at_ms, up_since_ms } = self.results;
        let needed = self.needed_ms.map_or("-".to_owned(), |ms| ms.to_string());
        let state = self.state.to_text();
        format!(
            "{started_at_ms} {up_since_ms} {needed} {follows_remedy} {is_budget_full} ; \
             {passed_at_ms} {starting_until_ms} {asked_at_ms} {published_at_ms} {expiry_s} {is_open} {state}"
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
        let results = Results { started_at_ms: 1, starting_until_ms: 2, passed_at_ms: 3, up_since_ms: 4 };
        let record =
            Record { state, is_open: true, results, needed_ms: Some(6), expiry_s: 5, ..Record::default() };
        assert_eq!(Record::parse(&record.to_text()), record);
    }

    #[test]
    fn the_count_of_an_older_agent_goes_on() {
        let record = Record::parse("false 2 true 2/3 no answer within 5s");
        assert_eq!(record.state.to_text(), "false 2 true 2/3 no answer within 5s");
        let record = Record::parse("7 0 0 8 0 false false 2 true 2/3 a ; b c d e f");
        assert_eq!((record.results.passed_at_ms, record.state.notice.as_str()), (7, "2/3 a ; b c d e f"));
        assert_eq!(Record::parse("1 2 many"), Record::default());
    }
}

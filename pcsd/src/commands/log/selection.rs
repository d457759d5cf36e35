//! Chooses the events of a log in bounded memory: the newest ones, and as many older ones about what was asked for.
//!
//! The client words the events and applies the exact filter. Its lines depend on earlier events, so a failover is kept
//! or dropped as a whole, and the rare events about members and fencing are always kept.

use super::event_filter::EventFilter;
use rhapsody_event_log::failover::Tracker;
use rhapsody_reports::core::{Event, EventData, Topic};
use serde_json::Value;
use std::collections::VecDeque;

pub struct Selection<'a> {
    /// See [`Search::about`](rhapsody_requests::journal::Search::about).
    about: Option<&'a [String]>,
    filter: &'a EventFilter,
    limit: usize,
    newest: VecDeque<Event>,
    older: VecDeque<Event>,
    tracker: Tracker,
    /// The older events of the failover in progress.
    undecided: Vec<Event>,
    /// The time of the last event that was wanted and did not fit.
    cut_ms: Option<u64>,
}

impl<'a> Selection<'a> {
    pub fn new(about: Option<&'a [String]>, filter: &'a EventFilter, limit: usize) -> Self {
        let (newest, older, tracker, undecided) = Default::default();
        Selection { about, filter, limit, newest, older, tracker, undecided, cut_ms: None }
    }

    pub fn push(&mut self, event: Event) {
        self.newest.push_back(event);
        if self.newest.len() > self.limit
            && let Some(event) = self.newest.pop_front()
        {
            match self.about {
                Some(names) => self.push_older(event, names),
                None => self.cut_ms = Some(event.wall_ms),
            }
        }
    }

    fn push_older(&mut self, mut event: Event, names: &[String]) {
        // Otherwise a search would confirm the guess of a secret.
        self.filter.apply(&mut event);
        let is_failover = !self.tracker.observe(&event).is_empty() || self.tracker.current().is_some();
        if !is_plain_attribute(&event.data()) || mentions(&event, names) {
            self.undecided.push(event);
        }
        if self.tracker.current().is_some() && self.undecided.len() < self.limit {
            return;
        }
        let is_wanted =
            (is_failover && names.is_empty()) || self.undecided.iter().any(|event| mentions(event, names));
        self.older.extend(self.undecided.drain(..).filter(|event| is_wanted || !is_frequent(&event.data())));
        let surplus = self.older.len().saturating_sub(self.limit);
        self.cut_ms = self.older.drain(..surplus).next_back().map(|event| event.wall_ms).or(self.cut_ms);
    }

    /// Returns the events, and the time until which some were left out.
    pub fn finish(self) -> (Vec<Event>, Option<u64>) {
        (self.older.into_iter().chain(self.undecided).chain(self.newest).collect(), self.cut_ms)
    }
}

/// Whether this is a change of an attribute that neither causes nor rules out a failover.
fn is_plain_attribute(data: &EventData) -> bool {
    matches!(data, EventData::Attribute { name, threshold: None, .. } if name != "shutdown")
}

fn is_frequent(data: &EventData) -> bool {
    matches!(data.topic(), Topic::Resource | Topic::Transition | Topic::Audit)
        || matches!(data, EventData::ConfigVersion { .. } | EventData::ElementChanged { .. })
}

fn mentions(event: &Event, names: &[String]) -> bool {
    has_word(&event.text, names) || value_has_word(&event.fields, names)
}

fn value_has_word(value: &Value, names: &[String]) -> bool {
    match value {
        Value::String(text) => has_word(text, names),
        Value::Array(items) => items.iter().any(|item| value_has_word(item, names)),
        Value::Object(fields) => fields.values().any(|field| value_has_word(field, names)),
        _ => false,
    }
}

/// A name also counts within `fail-count-web#start_0` or `web:1`.
fn has_word(text: &str, names: &[String]) -> bool {
    names.iter().flat_map(|name| text.match_indices(name.as_str())).any(|(at, name)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The positions of the selected commands and of the cut, with a limit of two.
    fn select(commands: &[&str], about: Option<&[String]>) -> (Vec<u64>, Option<u64>) {
        let filter = EventFilter::default();
        let mut selection = Selection::new(about, &filter, 2);
        for (wall_ms, command) in (0..).zip(commands) {
            let data = EventData::Command { user: "ann".to_owned(), command: (*command).to_owned() };
            selection.push(Event { wall_ms, ..Event::new("", data) });
        }
        let (events, cut_ms) = selection.finish();
        (events.iter().map(|event| event.wall_ms).collect(), cut_ms)
    }

    #[test]
    fn the_filter_comes_before_the_limit_and_a_cut_is_reported() {
        let web = ["web".to_owned()];
        assert_eq!(select(&["a", "b"], None), (vec![0, 1], None));
        assert_eq!(select(&["web", "a", "b"], None), (vec![1, 2], Some(0)));
        assert_eq!(select(&["stop web:1", "web2", "a", "b", "c"], Some(&web)), (vec![0, 3, 4], None));
        assert_eq!(select(&["web", "web", "a", "web", "b", "c"], Some(&web)), (vec![1, 3, 4, 5], Some(0)));
    }
}

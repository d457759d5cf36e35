//! Merges the journals of several nodes into one log.

use crate::{Line, Story};
use rhapsody_protocol::{Event, Topic};
use std::collections::BTreeMap;

/// Equal lines from different nodes within this time, which allows for clock skew, count as one event.
const DUPLICATE_WINDOW_MS: u64 = 5_000;

/// The name of a node, and its events.
type Journal<'a> = (&'a str, &'a [Event]);

/// A line of the merged log.
pub struct Entry<'a> {
    /// The node whose journal has the event.
    pub node: &'a str,
    pub event: &'a Event,
    pub line: Line,
}

impl<'a> Entry<'a> {
    pub fn new(node: &'a str, event: &'a Event, line: Line) -> Entry<'a> {
        Entry { node, event, line }
    }
}

/// Where and when a line was last added to the log.
struct Occurrence {
    journal: usize,
    wall_ms: u64,
}

/// Orders the lines of all journals by time. A line that several nodes have appears only once. Also returns the
/// formatter of the first journal, with which `--follow` continues.
pub fn merge<'a>(journals: impl Iterator<Item = Journal<'a>>) -> (Vec<Entry<'a>>, Story) {
    let journals: Vec<Journal<'a>> = journals.collect();
    let mut formatters: Vec<Story> = journals.iter().map(|_| Story::default()).collect();
    let mut occurrences: BTreeMap<String, Occurrence> = BTreeMap::new();
    let mut entries: Vec<Entry<'_>> = Vec::new();
    for (journal, event) in events_by_time(&journals) {
        // A failover spans several nodes, so every formatter must see the event. Only its own journal's makes lines.
        for (other, formatter) in formatters.iter_mut().enumerate() {
            if other != journal {
                formatter.overhear(event);
            }
        }
        for line in formatters[journal].tell(event) {
            let is_duplicate = occurrences.get(&line.text).is_some_and(|earlier| {
                earlier.journal != journal
                    && event.wall_ms.saturating_sub(earlier.wall_ms) <= DUPLICATE_WINDOW_MS
            });
            // A command is logged only where it was run, so two nodes have run two.
            if !is_duplicate || event.data().topic() == Topic::Audit {
                occurrences.insert(line.text.clone(), Occurrence { journal, wall_ms: event.wall_ms });
                entries.push(Entry { node: journals[journal].0, event, line });
            }
        }
        // The event may show that an earlier line was wrong, for example that a failover did not last. Replace that line.
        if let Some((disproved_text, correction)) = formatters[journal].take_withdrawn()
            && let Some(entry) = entries.iter_mut().rfind(|entry| entry.line.text == disproved_text)
        {
            entry.line = correction;
        }
    }
    (entries, formatters.into_iter().next().unwrap_or_default())
}

/// Returns the events to format, each with the index of its journal.
fn events_by_time<'a>(journals: &[Journal<'a>]) -> Vec<(usize, &'a Event)> {
    let mut events = Vec::new();
    for (index, &(_, journal)) in journals.iter().enumerate() {
        let needed = journal.iter().filter(|event| is_needed(event, journals));
        events.extend(needed.map(|event| (index, event)));
    }
    events.sort_by_key(|(_, event)| event.wall_ms);
    events
}

/// Returns whether the event belongs in the merged log.
///
/// A journal also has events that happened on other nodes. With a single journal, all are shown. With several, such an
/// event is dropped, unless it is about a resource and the journal of the node on which it happened is missing.
fn is_needed(event: &Event, journals: &[Journal<'_>]) -> bool {
    if !event.is_elsewhere() || journals.len() == 1 {
        return true;
    }
    event.resource().is_some() && journals.iter().all(|&(node, _)| event.node() != Some(node))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::test_event;
    use serde_json::json;

    #[test]
    fn the_logs_of_all_nodes_are_merged() {
        let view =
            |at: u64, members: &[&str]| test_event(at, "view_installed", json!({ "members": members }));
        let started = json!({
            "node": "n3", "resource": "web", "operation": "start", "phase": "done",
            "rc": 0, "exec_ms": 5,
        });
        let journals = [
            (
                "n1",
                vec![
                    view(0, &["n1", "n2", "n3"]),
                    view(10_000, &["n1", "n3"]),
                    test_event(10_100, "transition", json!({"phase": "start"})),
                    test_event(10_500, "transition", json!({"phase": "end"})),
                ],
            ),
            (
                "n3",
                vec![
                    view(1, &["n1", "n2", "n3"]),
                    view(10_001, &["n1", "n3"]),
                    test_event(10_200, "operation", started),
                ],
            ),
        ];
        let (entries, _) = merge(journals.iter().map(|(node, events)| (*node, &events[..])));
        let lines: Vec<String> =
            entries.iter().map(|entry| format!("{} {}", entry.node, entry.line.text)).collect();
        assert_eq!(
            lines,
            [
                "n1 Node n1 is online.",
                "n1 Node n2 is online.",
                "n1 Node n3 is online.",
                "n1 Node n2 is lost.",
                "n1 Start fail-over: node n2 is lost.",
                "n3 Resource web started on n3. (rc=0, 0.005 s)",
                "n1 Fail-over is complete after 0.200 s: web on n3.",
            ]
        );
    }
}

//! `log`: prints the cluster's events, with one short line for each.

use super::{Noun, Verb, usage};
use crate::Done;
use crate::compat::store::Store;
use crate::context::Context;
use crate::failure::Failure;
use crate::target_file::now;
use rhapsody_api::core::{Event, EventData, Topic};
use rhapsody_cib::time::{civil, local_offset_s, parse_local};
use rhapsody_cib::{Cib, duration};
use rhapsody_engine::session::Session;
use rhapsody_rest as rest;
use rhapsody_rest::journal::{Log, OfNode};
use rhapsody_story::{Line, Priority, Story};
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

pub const NOUN: Noun = Noun {
    name: "log",
    verbs: &[Verb {
        words: "",
        options: &[
            "--since",
            "--until",
            "--node",
            "--resource",
            "--all",
            "--follow",
            "--full",
            "--output-format",
            "--request-timeout",
        ],
        run,
    }],
};

const DAY_S: i64 = 86_400;
/// The timeout of one wait for an event with `--follow`. When it expires, the wait starts again.
const EVENT_TIMEOUT: Duration = Duration::from_secs(3600);
/// Equal lines from different nodes within this time, which allows for clock skew, count as one event.
const DUPLICATE_WINDOW_MS: u64 = 5_000;

/// One line of the JSON output.
#[derive(Serialize)]
struct JsonLine<'a> {
    wall_ms: u64,
    node: &'a str,
    priority: &'a str,
    text: &'a str,
    event: &'a str,
    fields: &'a serde_json::Value,
}

/// The filters and the output format.
struct Selection {
    node: Option<String>,
    /// The named resource, or the primitives in it.
    resources: Option<Vec<String>>,
    json: bool,
}

/// The lines to print. The line for the start of an operation is dropped when its result arrives.
#[derive(Default)]
struct Lines {
    entries: Vec<Option<(Priority, String)>>,
    /// The index of each operation's line, by node, resource and action.
    started: BTreeMap<(String, String, String), usize>,
}

impl Lines {
    fn add(&mut self, event: &Event, priority: Priority, text: String, keeps_all: bool) {
        match event.data() {
            _ if keeps_all => {}
            EventData::OperationStarted { node, resource, operation, .. } => {
                self.started.insert((node, resource, operation), self.entries.len());
            }
            EventData::OperationDone { node, resource, operation, .. } => {
                if let Some(index) = self.started.remove(&(node, resource, operation)) {
                    self.entries[index] = None;
                }
            }
            _ => {}
        }
        self.entries.push(Some((priority, text)));
    }
}

fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let value = |name: &str| context.options.value(name).map(str::to_owned);
    let selection = Selection {
        node: value("--node"),
        resources: value("--resource").map(|id| {
            // The log is also read while the cluster is down, and for resources that have been removed.
            let store = (!context.options.has("--host")).then(|| Store::open_ignoring_shadow("rhapsody log"));
            let cib = store.and_then(|store| store.ok()?.cib().ok());
            cib.and_then(|cib| primitives_in(&cib, &id)).unwrap_or_else(|| vec![id])
        }),
        json: context.format(&["text", "json"])? == "json",
    };
    let to = time(context, "--until")?;
    let from = time(context, "--since")?.unwrap_or(to.unwrap_or_else(now) - DAY_S);
    let (all, follow) = (context.options.has("--all"), context.options.has("--follow"));
    if follow && (all || to.is_some()) {
        return Err(Failure::message(
            "--follow goes on with what happens on this node; leave --all and --until out",
        ));
    }
    if to.is_some_and(|to| from > to) {
        return Err(Failure::message("--since is later than --until"));
    }
    let request = Log { from: to_timestamp(from), to: to_timestamp(to.unwrap_or_else(now)), all };
    let logs = context.run(rest::LOG, &request)?;
    let local_node = logs.first().map(|first| first.node.clone()).unwrap_or_default();
    let last_event = logs.first().and_then(|first| first.events.last()).map_or(0, |event| event.number);
    let mut formatter = Story::default();
    let mut lines = Lines::default();
    merge(&logs, &mut formatter, |node, event, line| {
        if let Some(text) = selection.format(node, event, line) {
            lines.add(event, line.priority, text, selection.json || context.options.has("--full"));
        }
    });
    for (priority, text) in lines.entries.into_iter().flatten() {
        selection.print(context, priority, &text);
    }
    if !follow {
        return Ok(());
    }
    context.flush()?;
    let failed = |error: rhapsody_client::ClientError| {
        Failure::Message(format!("cannot follow: {error}\nOnly root on a node of a running cluster can"))
    };
    let mut events =
        Session::connect("rhapsody log").and_then(|core| core.events(last_event)).map_err(failed)?;
    loop {
        let Some(event) = events.next(EVENT_TIMEOUT).map_err(failed)? else { continue };
        for line in formatter.tell(&event) {
            if let Some(text) = selection.format(&local_node, &event, &line) {
                selection.print(context, line.priority, &text);
            }
        }
        context.flush()?;
    }
}

/// Converts to an unsigned timestamp. An earlier time becomes 0, because no journal goes further back.
pub fn to_timestamp(seconds: i64) -> u64 {
    u64::try_from(seconds).unwrap_or(0)
}

/// Parses the value of `option` as a date or as a duration before now.
fn time(context: &Context, option: &str) -> Result<Option<i64>, Failure> {
    let Some(text) = context.options.value(option) else { return Ok(None) };
    let seconds = parse_time(text, now()).ok_or_else(|| {
        Failure::Message(format!(
            "'{text}' is not a time for {option}, write it as \"YYYY-M-D H:M:S\" or as 2h"
        ))
    })?;
    Ok(Some(seconds))
}

fn parse_time(text: &str, now: i64) -> Option<i64> {
    let on =
        |day: i64, time: &str| parse_local(&format!("{} {time}", civil(day, local_offset_s(day))?.date()));
    let ago = || {
        let seconds = duration::parse_exact_ms(&text.trim_end_matches("ago").replace(' ', ""))? / 1000;
        now.checked_sub(i64::try_from(seconds).ok()?)
    };
    match text.split_once(' ').unwrap_or((text, "0:0")) {
        ("today", time) => on(now, time),
        ("yesterday", time) => on(now - DAY_S, time),
        _ => parse_local(text).or_else(|| on(now, text)).or_else(ago),
    }
}

/// Returns the ids of the primitives in a resource.
fn primitives_in(cib: &Cib, id: &str) -> Option<Vec<String>> {
    let resource = cib.descendants(cib.resources()?).find(|element| cib.attr(*element, "id") == Some(id))?;
    let primitives = cib.descendants(resource).filter(|element| cib.name(*element) == "primitive");
    Some(primitives.filter_map(|element| cib.attr(element, "id")).map(str::to_owned).collect())
}

impl Selection {
    fn print(&self, context: &mut Context, priority: Priority, text: &str) {
        if self.json { context.line(text) } else { crate::colour::log_line(context, priority, text) }
    }

    /// Formats a line for printing, or returns `None` if the filters exclude it.
    fn format(&self, node: &str, event: &Event, line: &Line) -> Option<String> {
        let is_about = |subject: Option<&str>, wanted: &str| match subject {
            // `web:1` is an instance of `web`.
            Some(name) => name == wanted || name.split(':').next() == Some(wanted),
            None if has_several_subjects(event) => {
                line.text.split(' ').any(|word| word.trim_end_matches(['.', ',']) == wanted)
            }
            None => false,
        };
        let of_resource =
            self.resources.as_ref().is_none_or(|ids| ids.iter().any(|id| is_about(event.resource(), id)));
        let of_node =
            self.node.as_deref().is_none_or(|wanted| wanted == node || is_about(event.node(), wanted));
        if !(of_resource && of_node) {
            return None;
        }
        Some(match self.json {
            false => line.logged(event.wall_ms, node),
            true => {
                let (priority, text) = (line.priority.as_str(), line.text.as_str());
                let json = JsonLine {
                    wall_ms: event.wall_ms,
                    node,
                    priority,
                    text,
                    event: &event.code,
                    fields: &event.fields,
                };
                serde_json::to_string(&json).unwrap_or_default()
            }
        })
    }
}

/// Returns whether each line of the event names its own nodes or resources.
fn has_several_subjects(event: &Event) -> bool {
    let data = event.data();
    matches!(data, EventData::ViewInstalled { .. } | EventData::Change { .. })
        || data.topic() == Topic::Transition
}

/// Merges the logs of all nodes by time, and passes a line that several nodes have to `emit` only once. `first`
/// receives the formatter of the first node, for `--follow`.
fn merge(logs: &[OfNode], first: &mut Story, mut emit: impl FnMut(&str, &Event, &Line)) {
    let mut formatters: Vec<Story> = logs.iter().map(|_| Story::default()).collect();
    let mut events: Vec<(usize, &Event)> = logs
        .iter()
        .enumerate()
        .flat_map(|(index, log)| log.events.iter().map(move |event| (index, event)))
        .collect();
    // A node's own record is used. Other nodes' copies of its operations are used only if its log is missing.
    events.retain(|(_, event)| {
        let is_missing =
            || event.resource().is_some() && logs.iter().all(|log| event.node() != Some(&log.node));
        !event.is_elsewhere() || logs.len() == 1 || is_missing()
    });
    events.sort_by_key(|(_, event)| event.wall_ms);
    // For each text, the node that logged it first and the time.
    let mut first_logged: BTreeMap<String, (usize, u64)> = BTreeMap::new();
    let mut lines: Vec<(usize, &Event, Line)> = Vec::new();
    for (index, event) in events {
        for (other, formatter) in formatters.iter_mut().enumerate() {
            if other != index {
                formatter.overhear(event);
            }
        }
        for line in formatters[index].tell(event) {
            let is_duplicate = first_logged.get(&line.text).is_some_and(|(first_node, then)| {
                *first_node != index && event.wall_ms.saturating_sub(*then) <= DUPLICATE_WINDOW_MS
            });
            if !is_duplicate {
                first_logged.insert(line.text.clone(), (index, event.wall_ms));
                lines.push((index, event, line));
            }
        }
        if let Some((wrong, right)) = formatters[index].take_withdrawn()
            && let Some((_, _, line)) = lines.iter_mut().rfind(|(_, _, line)| line.text == wrong)
        {
            *line = right;
        }
    }
    lines.iter().for_each(|(index, event, line)| emit(&logs[*index].node, event, line));
    if !formatters.is_empty() {
        *first = formatters.swap_remove(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn event(wall_ms: u64, code: &str, fields: serde_json::Value) -> Event {
        Event { number: 1, wall_ms, mono_ms: 0, code: code.into(), text: String::new(), fields }
    }

    #[test]
    fn the_logs_of_all_nodes_are_merged() {
        let view = |at: u64, members: &[&str]| event(at, "view_installed", json!({ "members": members }));
        let started = json!({"node": "n3", "resource": "web", "operation": "start", "phase": "done", "rc": 0, "exec_ms": 5});
        let found = [
            OfNode {
                node: "n1".into(),
                events: vec![
                    view(0, &["n1", "n2", "n3"]),
                    view(10_000, &["n1", "n3"]),
                    event(10_100, "transition", json!({"phase": "start"})),
                    event(10_500, "transition", json!({"phase": "end"})),
                ],
            },
            OfNode {
                node: "n3".into(),
                events: vec![
                    view(1, &["n1", "n2", "n3"]),
                    view(10_001, &["n1", "n3"]),
                    event(10_200, "operation", started),
                ],
            },
        ];
        let mut lines = Vec::new();
        merge(&found, &mut Story::default(), |node, _, line| lines.push(format!("{node} {}", line.text)));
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

    #[test]
    fn only_unfinished_operations_keep_their_start_line() {
        let mut lines = Lines::default();
        for (resource, phase) in [("a", "start"), ("b", "start"), ("a", "done")] {
            let fields =
                json!({"node": "n1", "resource": resource, "operation": "start", "phase": phase, "rc": 0});
            lines.add(&event(0, "operation", fields), Priority::Info, format!("{resource} {phase}"), false);
        }
        assert_eq!(
            Vec::from_iter(lines.entries.into_iter().flatten().map(|(_, text)| text)),
            ["b start", "a done"]
        );
    }

    #[test]
    fn dates_and_relative_times_are_parsed() {
        let now = parse_local("2026-1-10 9:00").unwrap();
        for (text, meant) in [
            ("3:15", "2026-1-10 3:15"),
            ("today", "2026-1-10"),
            ("yesterday 22:00", "2026-1-9 22:00"),
            ("5 min ago", "2026-1-10 8:55"),
            ("2h", "2026-1-10 7:00"),
        ] {
            assert_eq!(parse_time(text, now), parse_local(meant), "{text}");
        }
        assert_eq!(parse_time("soon", now), None);
    }

    #[test]
    fn the_node_filter_shows_the_loss_of_that_node() {
        let lost = event(0, "view_installed", json!({"members": ["n1"], "before": ["n1", "n2", "n3"]}));
        let wanted = Selection { node: Some("n2".into()), resources: None, json: false };
        let lines = Story::default().tell(&lost);
        let shown: String = lines.iter().filter_map(|line| wanted.format("n1", &lost, line)).collect();
        assert!(shown.contains("Node n2 is lost.") && !shown.contains("n3"), "{shown}");
    }
}

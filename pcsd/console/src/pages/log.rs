//! The journal, formatted as by `rhapsody log`, with the newest entry first.

use super::{Page, history_page, service};
use crate::state::Tone;
use crate::widgets::{self, base_id, count, filter, time};
use crate::{Context, Error};
use maud::{Html, html};
use rhapsody_event_log::{Line, Priority, Story};
use rhapsody_reports::core::{Event, EventData, Topic};
use rhapsody_requests::journal::{EVENTS_MAX, Log};
use std::cmp::Reverse;

/// The most entries that a page shows.
const ENTRIES_MAX: usize = 500;
/// The number of entries on the overview.
const RECENT_ENTRIES: usize = 7;
/// How far back failures and changes are listed.
const HISTORY_DAYS: usize = 30;
const SECONDS_PER_DAY: u64 = 86_400;
/// Entries with the same text within this time are shown once.
const DUPLICATE_WINDOW_MS: u64 = 1000;

/// One event of the journal, formatted.
struct Entry {
    time_ms: u64,
    /// The resource that the event names in a field of its own.
    resource: Option<String>,
    /// Whether the event records an audited command or a change of the configuration.
    is_change: bool,
    /// Whether this is routine progress, which the overview's board and timeline already show.
    is_progress: bool,
    /// The most urgent priority of the lines.
    priority: Priority,
    lines: Vec<Line>,
}

impl Entry {
    /// Returns `None` if the formatter has no lines for the event.
    fn new(event: &Event, formatter: &mut Story) -> Option<Entry> {
        let lines = formatter.tell(event);
        let priority = lines.iter().map(|line| line.priority).min()?;
        let data = event.data();
        let is_start = matches!(data, EventData::OperationStarted { .. } | EventData::FenceStarted { .. });
        Some(Entry {
            time_ms: event.wall_ms,
            resource: event.resource().map(|id| base_id(id).to_owned()),
            is_progress: !is_problem(priority) && (is_start || data.topic() == Topic::Transition),
            is_change: data.topic() == Topic::Audit || matches!(data, EventData::ElementChanged { .. }),
            priority,
            lines,
        })
    }

    /// Changes and transitions name their resources only in the text.
    fn is_about(&self, ids: &[String]) -> bool {
        if let Some(resource) = &self.resource {
            return ids.contains(resource);
        }
        let is_delimiter = |c: char| c.is_whitespace() || "'(),:;".contains(c);
        let mut words = self.lines.iter().flat_map(|line| line.text.split(is_delimiter));
        words.any(|word| ids.iter().any(|id| id == word.trim_end_matches('.')))
    }

    fn duplicates(&self, other: &Entry) -> bool {
        self.lines == other.lines && self.time_ms.abs_diff(other.time_ms) < DUPLICATE_WINDOW_MS
    }
}

/// Whether this is a warning or an error. As in syslog, a more urgent priority is smaller.
fn is_problem(priority: Priority) -> bool {
    priority <= Priority::Warning
}

/// The journals to read, and how far back.
#[derive(Clone, Copy)]
struct Scope {
    days: usize,
    all_nodes: bool,
}

impl Scope {
    const LAST_DAY: Scope = Scope { days: 1, all_nodes: false };
}

/// Reads the entries of the journals, newest first. Also returns whether older events of the period are left out.
fn read(context: &Context, Scope { days, all_nodes }: Scope) -> Result<(Vec<Entry>, bool), Error> {
    let request = Log {
        from: context.now.saturating_sub(days as u64 * SECONDS_PER_DAY),
        // Includes the events of the current second.
        to: context.now + 1,
        all: all_nodes,
    };
    let (mut entries, mut is_cut) = (Vec::new(), false);
    for journal in context.query(rhapsody_requests::LOG, &request)? {
        is_cut |= journal.events.len() >= EVENTS_MAX;
        let mut formatter = Story::default();
        entries.extend(journal.events.iter().filter_map(|event| Entry::new(event, &mut formatter)));
    }
    // The sort is stable, so this puts the later of two entries with the same time first.
    entries.reverse();
    entries.sort_by_key(|entry| Reverse(entry.time_ms));
    Ok((entries, is_cut))
}

pub fn page(context: &Context) -> Result<Page, Error> {
    filtered_page(context, "Log", Scope::LAST_DAY, |_| true)
}

pub fn failures(context: &Context) -> Result<Page, Error> {
    let scope = Scope { days: HISTORY_DAYS, all_nodes: false };
    filtered_page(context, "Failures", scope, |entry| is_problem(entry.priority))
}

pub fn changes(context: &Context) -> Result<Page, Error> {
    // A change is recorded on the node where it was requested.
    filtered_page(context, "Changes", Scope { days: HISTORY_DAYS, all_nodes: true }, |entry| entry.is_change)
}

fn filtered_page(
    context: &Context,
    title: &str,
    scope: Scope,
    is_listed: fn(&Entry) -> bool,
) -> Result<Page, Error> {
    let (mut entries, is_cut) = read(context, scope)?;
    entries.retain(is_listed);
    // With Pacemaker, every node records a change.
    entries.dedup_by(|entry, previous| entry.duplicates(previous));
    let content = html! {
        div.card {
            div.heading {
                p.muted {
                    "From " @if scope.all_nodes { "all nodes that answer" } @else { (context.node) }
                    ", going back up to " (count(scope.days, "day")) "."
                    @if is_cut {
                        " Only the newest " (EVENTS_MAX) " events were read; " code { "rhapsody log" } " finds older ones."
                    }
                    @if entries.len() > ENTRIES_MAX {
                        " These are the newest " (ENTRIES_MAX) " of " (entries.len()) " entries."
                    }
                }
                div.buttons { (filter("Filter")) }
            }
            (render_entries(&entries, ENTRIES_MAX))
        }
    };
    Ok(history_page(title, content))
}

/// The list of recent events on the overview, or on the page of a resource.
pub fn recent(context: &Context, resource: Option<&str>) -> Html {
    let ids = resource.map(|id| match context.cluster() {
        Ok(cluster) => service::ids_within(cluster.cib, id),
        Err(_) => vec![id.to_owned()],
    });
    let scope = if ids.is_some() { Scope { days: HISTORY_DAYS, all_nodes: false } } else { Scope::LAST_DAY };
    match read(context, scope) {
        Ok((mut entries, _)) => {
            entries.retain(|entry| !entry.is_progress && ids.as_ref().is_none_or(|ids| entry.is_about(ids)));
            render_entries(&entries, RECENT_ENTRIES)
        }
        Err(error) => widgets::error(&error),
    }
}

fn render_entries(entries: &[Entry], limit: usize) -> Html {
    let tone = |priority| match priority {
        Priority::Error => Tone::Bad,
        Priority::Warning => Tone::Warn,
        Priority::Notice | Priority::Info => Tone::Idle,
    };
    html! {
        @if entries.is_empty() { p.empty { "Nothing was recorded." } }
        ol.log {
            @for entry in entries.iter().take(limit) {
                li data-filter {
                    (time(entry.time_ms / 1000))
                    div.mark.(tone(entry.priority)) {
                        div { @for line in &entry.lines { p { (line.text) } } }
                    }
                }
            }
        }
    }
}

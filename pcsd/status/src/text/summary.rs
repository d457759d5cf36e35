//! The "Cluster Summary" section as text.

use super::{Colours, write_list};
use crate::lines::{Line, count, summary as wording};
use crate::show::{Section, Show};
use crate::types::{Status, Summary};
use crate::words;

pub(crate) const MAINTENANCE_BANNER: &str = concat!(
    "\n              *** Resource management is DISABLED ***\n",
    "  The cluster will not attempt to start, stop or recover services\n",
);
const STOP_ALL_BANNER: &str = concat!(
    "\n    *** Resource management is DISABLED ***\n",
    "  The cluster will keep all resources stopped\n",
);

/// The summary, followed by a banner if resource management is disabled. Empty if `show` selects neither.
pub fn text(status: &Status, show: &Show) -> String {
    let summary = &status.summary;
    let lines: Vec<Line> = items(summary, show).into_iter().map(Line::new).collect();
    let mut text = String::new();
    if !lines.is_empty() {
        text.push_str("Cluster Summary:\n");
        write_list(&mut text, &lines, 0, Colours::Off);
    }
    if show.sections.has(Section::MaintenanceMode) {
        if summary.maintenance_mode {
            text.push_str(MAINTENANCE_BANNER);
        } else if summary.stop_all_resources {
            text.push_str(STOP_ALL_BANNER);
        }
    }
    text
}

fn items(summary: &Summary, show: &Show) -> Vec<String> {
    let mut items = Vec::new();
    if show.sections.has(Section::Stack) {
        items.push(format!("Stack: {}", wording::stack(summary, show)));
    }
    if show.sections.has(Section::Dc) {
        items.push(format!("Current DC: {}", dc_and_quorum(summary, show)));
    }
    if show.sections.has(Section::Times) {
        items.push(format!("Last updated: {}", words::date(summary.last_update)));
        items.push(format!("Last change:  {}", wording::last_change(&summary.last_change)));
    }
    if show.sections.has(Section::Counts) {
        items.push(format!("{} configured", count(summary.nodes_configured, "node")));
        items.push(resource_counts(summary));
    }
    items.extend(show.note.clone());
    if show.sections.has(Section::Options) {
        items.extend(wording::options(summary).map(str::to_owned));
    }
    items
}

fn dc_and_quorum(summary: &Summary, show: &Show) -> String {
    let Some(dc) = &summary.dc else { return "NONE".to_owned() };
    let mixed = if dc.mixed_version { "MIXED-VERSION " } else { "" };
    let quorum = if summary.quorate { "with quorum" } else { "WITHOUT quorum" };
    format!("{} - {mixed}partition {quorum}", wording::dc_with_version(dc, show))
}

fn resource_counts(summary: &Summary) -> String {
    let mut notes = Vec::new();
    if summary.resources_disabled > 0 {
        notes.push(format!("{} DISABLED", summary.resources_disabled));
    }
    if summary.resources_blocked > 0 {
        notes.push(format!("{} BLOCKED from further action due to failure", summary.resources_blocked));
    }
    let notes = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join(", ")) };
    format!("{} configured{notes}", count(summary.resources_configured, "resource instance"))
}

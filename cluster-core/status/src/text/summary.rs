//! The "Cluster Summary" section as text.

use super::write;
use crate::lines::{Line, count};
use crate::show::{Section, Show};
use crate::types::{LastChange, Status};
use crate::words;

pub fn text(status: &Status, show: &Show) -> String {
    let summary = &status.summary;
    let has = |section| show.sections.has(section);
    let mut lines = Vec::new();
    if has(Section::Stack) {
        let stack = show.stack.as_deref().or(summary.stack.as_deref()).unwrap_or("unknown");
        lines.push(format!("Stack: {stack}"));
    }
    if has(Section::Dc) {
        lines.push(dc(status, show));
    }
    if has(Section::Times) {
        lines.push(format!("Last updated: {}", words::date(summary.last_update)));
        lines.push(format!("Last change:  {}", summary.last_change.text_line()));
    }
    if has(Section::Counts) {
        lines.push(format!("{} configured", count(summary.nodes_configured, "node")));
        lines.push(resources(status));
    }
    lines.extend(show.note.clone());
    if has(Section::Options) {
        lines.extend(summary.option_lines().map(str::to_owned));
    }
    let mut text = String::new();
    if !lines.is_empty() {
        text.push_str("Cluster Summary:\n");
        write(&mut text, &lines.into_iter().map(Line::new).collect::<Vec<_>>(), 0);
    }
    if has(Section::MaintenanceMode) {
        text.push_str(management_banner(summary.maintenance_mode, summary.stop_all_resources));
    }
    text
}

/// The banner that is shown when resource management is disabled.
pub(crate) fn management_banner(maintenance: bool, stop_all: bool) -> &'static str {
    match (maintenance, stop_all) {
        (true, _) => {
            "\n              *** Resource management is DISABLED ***\n  The cluster will not attempt to start, stop or \
             recover services\n"
        }
        (false, true) => {
            "\n    *** Resource management is DISABLED ***\n  The cluster will keep all resources stopped\n"
        }
        (false, false) => "",
    }
}

fn dc(status: &Status, show: &Show) -> String {
    let Some(dc) = &status.summary.dc else { return "Current DC: NONE".to_owned() };
    let id = if show.detail && dc.id != dc.name { format!(" ({})", dc.id) } else { String::new() };
    let mixed = if dc.mixed_version { "MIXED-VERSION " } else { "" };
    let quorum = if status.summary.quorate { "with quorum" } else { "WITHOUT quorum" };
    let version = dc.version.as_deref().unwrap_or("unknown");
    format!("Current DC: {}{id} (version {version}) - {mixed}partition {quorum}", dc.name)
}

impl LastChange {
    pub(crate) fn text_line(&self) -> String {
        let mut line = self.time.clone();
        for (word, value) in [("by", &self.user), ("via", &self.client), ("on", &self.origin)] {
            if !value.is_empty() {
                line.push_str(&format!(" {word} {value}"));
            }
        }
        line
    }
}

fn resources(status: &Status) -> String {
    let summary = &status.summary;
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

//! The "Cluster Summary" and "Config Options" sections as HTML.

use super::{section, span};
use crate::lines::count;
use crate::show::{Section, Show};
use crate::types::{Status, Summary};
use crate::words;

pub fn html(status: &Status, show: &Show) -> String {
    let summary = &status.summary;
    let has = |section| show.sections.has(section);
    let item = |label: &str, value: String| format!("<li>\n{}{value}\n</li>\n", span("bold", label));
    let mut items = String::new();
    if has(Section::Stack) {
        let stack = show.stack.as_deref().or(summary.stack.as_deref()).unwrap_or("unknown");
        items += &item("Stack: ", span("", stack));
    }
    if has(Section::Dc) {
        items += &item("Current DC: ", dc(status, show));
    }
    if has(Section::Times) {
        items += &item("Last updated: ", span("", &words::date(summary.last_update)));
        items += &item("Last change: ", span("", &summary.last_change.text_line()));
    }
    if has(Section::Counts) {
        let nodes = format!("{} configured", count(summary.nodes_configured, "node"));
        items += &format!("<li>{}</li>\n<li>{}</li>\n", span("", &nodes), resources(summary));
    }
    items += &show.note.iter().map(|note| format!("<li>{}</li>\n", span("", note))).collect::<String>();
    let mut html = if items.is_empty() { String::new() } else { section("Cluster Summary", &items) };
    if has(Section::Options) {
        let mut options: String =
            summary.option_lines().map(|option| format!("<li>{option}</li>\n")).collect();
        options += &management(summary);
        html += &section("Config Options", &options);
    }
    html
}

fn dc(status: &Status, show: &Show) -> String {
    let Some(dc) = &status.summary.dc else { return span("warning", "NONE") };
    let id = if show.detail && dc.id != dc.name { format!(" ({})", dc.id) } else { String::new() };
    let version = dc.version.as_deref().unwrap_or("unknown");
    let mut html = span("", &format!("{}{id} (version {version}) -", dc.name));
    if dc.mixed_version {
        html += &span("warning", " MIXED-VERSION");
    }
    html += &span("", " partition");
    html += &if status.summary.quorate { span("", " with") } else { span("warning", " WITHOUT") };
    html + &span("", " quorum")
}

fn resources(summary: &Summary) -> String {
    let configured = format!("{} configured", count(summary.resources_configured, "resource instance"));
    let (disabled, blocked) = (summary.resources_disabled, summary.resources_blocked);
    let blocked_span = span("bold", "BLOCKED") + &span("", " from further action due to failure)");
    match (disabled, blocked) {
        (0, 0) => span("", &configured),
        (0, _) => span("", &format!("{configured} ({blocked} ")) + &blocked_span,
        (_, 0) => {
            span("", &format!("{configured} ({disabled} ")) + &span("bold", "DISABLED") + &span("", ")")
        }
        _ => {
            let disabled = span("", &format!("{configured} ({disabled} ")) + &span("bold", "DISABLED");
            disabled + &span("", &format!(", {blocked} ")) + &blocked_span
        }
    }
}

fn management(summary: &Summary) -> String {
    let (state, explanation) = match (summary.maintenance_mode, summary.stop_all_resources) {
        (true, _) => ("DISABLED", " (the cluster will not attempt to start, stop, or recover services)"),
        (false, true) => ("STOPPED", " (the cluster will keep all resources stopped)"),
        (false, false) => return "<li>Resource management: enabled</li>\n".to_owned(),
    };
    format!(
        "<li>\n{}{}{}\n</li>\n",
        span("", "Resource management: "),
        span("bold", state),
        span("", explanation)
    )
}

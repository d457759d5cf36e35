//! The "Cluster Summary" and "Config Options" sections as HTML.

use super::markup::{item, section, span, styled};
use crate::lines::{count, summary as wording};
use crate::show::{Section, Show};
use crate::types::{Status, Summary};
use crate::words;

pub fn sections(status: &Status, show: &Show) -> String {
    let summary = &status.summary;
    let items = summary_items(summary, show);
    let mut html = if items.is_empty() { String::new() } else { section("Cluster Summary", &items) };
    if show.sections.has(Section::Options) {
        let options = wording::options(summary).map(item).concat() + &management_item(summary);
        html += &section("Config Options", &options);
    }
    html
}

fn summary_items(summary: &Summary, show: &Show) -> String {
    let mut html = String::new();
    if show.sections.has(Section::Stack) {
        html += &labelled_item("Stack: ", &span(wording::stack(summary, show)));
    }
    if show.sections.has(Section::Dc) {
        html += &labelled_item("Current DC: ", &dc_and_quorum(summary, show));
    }
    if show.sections.has(Section::Times) {
        html += &labelled_item("Last updated: ", &span(&words::date(summary.last_update)));
        html += &labelled_item("Last change: ", &span(&wording::last_change(&summary.last_change)));
    }
    if show.sections.has(Section::Counts) {
        html += &item(&span(&format!("{} configured", count(summary.nodes_configured, "node"))));
        html += &item(&resource_counts(summary));
    }
    if let Some(note) = &show.note {
        html += &item(&span(note));
    }
    html
}

fn labelled_item(label: &str, value_html: &str) -> String {
    format!("<li>\n{}{value_html}\n</li>\n", styled("bold", label))
}

fn dc_and_quorum(summary: &Summary, show: &Show) -> String {
    let Some(dc) = &summary.dc else { return styled("warning", "NONE") };
    let mut html = span(&format!("{} -", wording::dc_with_version(dc, show)));
    if dc.mixed_version {
        html += &styled("warning", " MIXED-VERSION");
    }
    let with_or_without = if summary.quorate { span(" with") } else { styled("warning", " WITHOUT") };
    html + &span(" partition") + &with_or_without + &span(" quorum")
}

/// The number of resource instances, followed in parentheses by those that are disabled or blocked.
fn resource_counts(summary: &Summary) -> String {
    let configured = format!("{} configured", count(summary.resources_configured, "resource instance"));
    let opening = |number: usize| span(&format!("{configured} ({number} "));
    let disabled_html = styled("bold", "DISABLED");
    let blocked_html = styled("bold", "BLOCKED") + &span(" from further action due to failure)");
    match (summary.resources_disabled, summary.resources_blocked) {
        (0, 0) => span(&configured),
        (0, blocked) => opening(blocked) + &blocked_html,
        (disabled, 0) => opening(disabled) + &disabled_html + &span(")"),
        (disabled, blocked) => {
            opening(disabled) + &disabled_html + &span(&format!(", {blocked} ")) + &blocked_html
        }
    }
}

fn management_item(summary: &Summary) -> String {
    let (state, explanation) = if summary.maintenance_mode {
        ("DISABLED", " (the cluster will not attempt to start, stop, or recover services)")
    } else if summary.stop_all_resources {
        ("STOPPED", " (the cluster will keep all resources stopped)")
    } else {
        return item("Resource management: enabled");
    };
    format!("<li>\n{}{}{}\n</li>\n", span("Resource management: "), styled("bold", state), span(explanation))
}

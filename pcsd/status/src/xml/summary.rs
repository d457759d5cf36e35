//! Writes the `summary` element: the DC, the last change, the counts and the cluster options.

use super::{add, bool_text};
use crate::show::{Section, Show};
use crate::types::Summary;
use crate::words;
use rhapsody_xml::{Document, Element};

pub(super) fn summary_xml(doc: &mut Document, parent: Element, summary: &Summary, show: &Show) {
    let element = doc.append(parent, "summary");
    if show.sections.has(Section::Stack) {
        add(doc, element, "stack", &[("type", summary.stack.as_deref().unwrap_or("unknown"))]);
    }
    if show.sections.has(Section::Dc) {
        dc_xml(doc, element, summary);
    }
    if show.sections.has(Section::Times) {
        times_xml(doc, element, summary);
    }
    if show.sections.has(Section::Counts) {
        counts_xml(doc, element, summary);
    }
    if show.sections.has(Section::Options) {
        options_xml(doc, element, summary);
    }
}

fn dc_xml(doc: &mut Document, parent: Element, summary: &Summary) {
    let Some(dc) = &summary.dc else {
        add(doc, parent, "current_dc", &[("present", "false")]);
        return;
    };
    let attributes = [
        ("present", "true"),
        ("version", dc.version.as_deref().unwrap_or("")),
        ("name", &dc.name),
        ("id", &dc.id),
        ("with_quorum", bool_text(summary.quorate)),
        ("mixed_version", bool_text(dc.mixed_version)),
    ];
    add(doc, parent, "current_dc", &attributes);
}

fn times_xml(doc: &mut Document, parent: Element, summary: &Summary) {
    add(doc, parent, "last_update", &[("time", &words::date(summary.last_update))]);
    let change = &summary.last_change;
    let attributes = [
        ("time", change.time.as_str()),
        ("user", &change.user),
        ("client", &change.client),
        ("origin", &change.origin),
    ];
    add(doc, parent, "last_change", &attributes);
}

fn counts_xml(doc: &mut Document, parent: Element, summary: &Summary) {
    add(doc, parent, "nodes_configured", &[("number", &summary.nodes_configured.to_string())]);
    let resources = doc.append(parent, "resources_configured");
    doc.set_attr(resources, "number", &summary.resources_configured.to_string());
    doc.set_attr(resources, "disabled", &summary.resources_disabled.to_string());
    doc.set_attr(resources, "blocked", &summary.resources_blocked.to_string());
}

fn options_xml(doc: &mut Document, parent: Element, summary: &Summary) {
    let fencing = bool_text(summary.stonith_enabled);
    let timeout = summary.stonith_timeout_ms.to_string();
    let options = [
        ("fencing-enabled", fencing),
        ("fencing-timeout-ms", timeout.as_str()),
        ("symmetric-cluster", bool_text(summary.symmetric_cluster)),
        ("no-quorum-policy", summary.no_quorum_policy),
        ("maintenance-mode", bool_text(summary.maintenance_mode)),
        ("stop-all-resources", bool_text(summary.stop_all_resources)),
        ("priority-fencing-delay-ms", &summary.priority_fencing_delay_ms.to_string()),
        // The former names of the two fencing options.
        ("stonith-enabled", fencing),
        ("stonith-timeout-ms", &timeout),
    ];
    add(doc, parent, "cluster_options", &options);
}

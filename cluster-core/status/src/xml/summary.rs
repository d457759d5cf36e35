//! Writes the `summary` element: the DC, the last change, the counts and the cluster options.

use super::{add, yes};
use crate::show::{Section, Show};
use crate::types::Status;
use crate::words;
use rhapsody_xml::{Document, Element};

impl Status {
    pub(super) fn summary_xml(&self, doc: &mut Document, root: Element, show: &Show) {
        let summary = &self.summary;
        let at = add(doc, root, "summary", &[]);
        let has = |section| show.sections.has(section);
        if has(Section::Stack) {
            add(doc, at, "stack", &[("type", summary.stack.as_deref().unwrap_or("unknown"))]);
        }
        if has(Section::Dc) {
            self.dc_xml(doc, at);
        }
        if has(Section::Times) {
            add(doc, at, "last_update", &[("time", &words::date(summary.last_update))]);
            let change = &summary.last_change;
            let values = [
                ("time", change.time.as_str()),
                ("user", &change.user),
                ("client", &change.client),
                ("origin", &change.origin),
            ];
            add(doc, at, "last_change", &values);
        }
        if has(Section::Counts) {
            add(doc, at, "nodes_configured", &[("number", &summary.nodes_configured.to_string())]);
            let resources = add(doc, at, "resources_configured", &[]);
            for (name, number) in [
                ("number", summary.resources_configured),
                ("disabled", summary.resources_disabled),
                ("blocked", summary.resources_blocked),
            ] {
                doc.set_attr(resources, name, &number.to_string());
            }
        }
        if has(Section::Options) {
            self.options_xml(doc, at);
        }
    }

    fn dc_xml(&self, doc: &mut Document, at: Element) {
        let summary = &self.summary;
        match &summary.dc {
            None => add(doc, at, "current_dc", &[("present", "false")]),
            Some(dc) => add(
                doc,
                at,
                "current_dc",
                &[
                    ("present", "true"),
                    ("version", dc.version.as_deref().unwrap_or("")),
                    ("name", &dc.name),
                    ("id", &dc.id),
                    ("with_quorum", yes(summary.quorate)),
                    ("mixed_version", yes(dc.mixed_version)),
                ],
            ),
        };
    }

    fn options_xml(&self, doc: &mut Document, at: Element) {
        let summary = &self.summary;
        let fencing = yes(summary.stonith_enabled);
        let timeout = summary.stonith_timeout_ms.to_string();
        let options = [
            ("fencing-enabled", fencing),
            ("fencing-timeout-ms", timeout.as_str()),
            ("symmetric-cluster", yes(summary.symmetric_cluster)),
            ("no-quorum-policy", summary.no_quorum_policy),
            ("maintenance-mode", yes(summary.maintenance_mode)),
            ("stop-all-resources", yes(summary.stop_all_resources)),
            ("priority-fencing-delay-ms", &summary.priority_fencing_delay_ms.to_string()),
            ("stonith-enabled", fencing),
            ("stonith-timeout-ms", &timeout),
        ];
        add(doc, at, "cluster_options", &options);
    }
}

//! Writes the `summary` element: the DC, the last change, the counts and the cluster options.

use super::{add, bool_text};
use crate::show::{Section, Show};
use crate::types::Status;
use crate::words;
use rhapsody_xml::{Document, Element};

impl Status {
    pub(super) fn summary_xml(&self, doc: &mut Document, root: Element, show: &Show) {
        let summary = &self.summary;
        let element = add(doc, root, "summary", &[]);
        let has = |section| show.sections.has(section);
        if has(Section::Stack) {
            add(doc, element, "stack", &[("type", summary.stack.as_deref().unwrap_or("unknown"))]);
        }
        if has(Section::Dc) {
            self.dc_xml(doc, element);
        }
        if has(Section::Times) {
            add(doc, element, "last_update", &[("time", &words::date(summary.last_update))]);
            let change = &summary.last_change;
            let values = [
                ("time", change.time.as_str()),
                ("user", &change.user),
                ("client", &change.client),
                ("origin", &change.origin),
            ];
            add(doc, element, "last_change", &values);
        }
        if has(Section::Counts) {
            add(doc, element, "nodes_configured", &[("number", &summary.nodes_configured.to_string())]);
            let resources = add(doc, element, "resources_configured", &[]);
            for (name, number) in [
                ("number", summary.resources_configured),
                ("disabled", summary.resources_disabled),
                ("blocked", summary.resources_blocked),
            ] {
                doc.set_attr(resources, name, &number.to_string());
            }
        }
        if has(Section::Options) {
            self.options_xml(doc, element);
        }
    }

    fn dc_xml(&self, doc: &mut Document, parent: Element) {
        let summary = &self.summary;
        match &summary.dc {
            None => add(doc, parent, "current_dc", &[("present", "false")]),
            Some(dc) => add(
                doc,
                parent,
                "current_dc",
                &[
                    ("present", "true"),
                    ("version", dc.version.as_deref().unwrap_or("")),
                    ("name", &dc.name),
                    ("id", &dc.id),
                    ("with_quorum", bool_text(summary.quorate)),
                    ("mixed_version", bool_text(dc.mixed_version)),
                ],
            ),
        };
    }

    fn options_xml(&self, doc: &mut Document, parent: Element) {
        let summary = &self.summary;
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
            ("stonith-enabled", fencing),
            ("stonith-timeout-ms", &timeout),
        ];
        add(doc, parent, "cluster_options", &options);
    }
}

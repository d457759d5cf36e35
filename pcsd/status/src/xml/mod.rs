//! Renders the status like `crm_mon --output-as=xml`, in API version 2.42 of Pacemaker 3.0. That version has
//! everything that earlier versions have, so tools written for those can read it.

mod constraints;
mod fencing;
mod history;
mod nodes;
mod resources;
mod result;
mod summary;

pub use fencing::fence_event_xml;
pub(crate) use history::{HistoryDetail, failures_xml, histories_xml};
pub(crate) use nodes::{attributes_xml, node_xml};
pub(crate) use resources::entry_xml;
pub use result::{XML_API, finish_result, result_document};

use crate::show::{Section, Sections, Show};
use crate::types::Status;
use rhapsody_xml::{Document, Element};

impl Status {
    /// Renders the whole `<pacemaker-result>` document. `request` is the command line.
    pub fn xml(&self, request: &str, show: &Show) -> String {
        let mut doc = result_document(request);
        let root = doc.root();
        self.write_xml(&mut doc, root, show);
        finish_result(doc, 0, &[])
    }

    /// Like [`Status::xml`], but always valid by the schema of Pacemaker 2.1.5, whichever engine the cluster runs.
    pub fn xml_of_2_1(&self, request: &str, show: &Show) -> String {
        let mut doc = result_document(request);
        let root = doc.root();
        self.write_xml(&mut doc, root, show);
        restrict_to_2_1(&mut doc, root);
        finish_result(doc, 0, &[])
    }

    /// The legacy format of `crm_mon --as-xml`, which agents still use.
    pub fn xml_of_old(&self, show: &Show) -> String {
        let mut doc = Document::new("crm_mon");
        let root = doc.root();
        doc.set_attr(root, "version", "2.1.5");
        self.write_xml(&mut doc, root, show);
        doc.to_xml()
    }

    /// Appends the sections that `show` selects to `parent`.
    pub fn write_xml(&self, doc: &mut Document, parent: Element, show: &Show) {
        if show.sections.any(Sections::SUMMARY.with(Sections::of(Section::Options))) {
            summary::summary_xml(doc, parent, &self.summary, show);
        }
        if show.sections.has(Section::Nodes) {
            nodes::nodes_xml(doc, parent, self, show);
        }
        if show.sections.has(Section::Resources) {
            resources::resources_xml(doc, parent, self, show);
        }
        if show.sections.has(Section::Attributes) {
            attributes_xml(doc, parent, &self.node_attributes);
        }
        if show.sections.has(Section::Operations) {
            histories_xml(doc, parent, &self.node_history, HistoryDetail::Operations);
        } else if show.sections.has(Section::Failcounts) {
            histories_xml(doc, parent, &self.node_history, HistoryDetail::FailCounts);
        }
        if show.sections.has(Section::Failures) {
            failures_xml(doc, parent, &self.failures);
        }
        if show.sections.any(Sections::FENCING_ALL) {
            fencing::fence_history_xml(doc, parent, &self.fencing);
        }
        if show.sections.has(Section::Tickets) {
            constraints::tickets_xml(doc, parent, &self.tickets);
        }
        if show.sections.has(Section::Bans) {
            constraints::bans_xml(doc, parent, &self.bans);
        }
        // The embedded engine has the feature set of Pacemaker 2.1.5.
        if self.is_embedded_engine() {
            restrict_to_2_1(doc, parent);
        }
    }

    /// Appends only the resources to `parent`, without an element around them.
    pub fn write_entries_xml(&self, doc: &mut Document, parent: Element, show: &Show) {
        for entry in &self.resources {
            entry_xml(doc, parent, entry, show);
        }
    }
}

/// Removes the attributes that the schema of Pacemaker 2.1.5 does not allow.
fn restrict_to_2_1(doc: &mut Document, root: Element) {
    let elements: Vec<Element> = doc.descendants(root).collect();
    for element in elements {
        let is_newer: fn(&str) -> bool = match doc.name(element) {
            "cluster_options" => |name| name.starts_with("fencing-"),
            "ticket" => |name| !["id", "status", "standby", "last-granted"].contains(&name),
            "resource" | "group" | "clone" | "bundle" | "resource_history" => {
                |name| ["removed", "maintenance", "description"].contains(&name)
            }
            _ => continue,
        };
        let names = doc.attrs(element).map(|(name, _)| name.to_owned()).filter(|name| is_newer(name));
        for name in names.collect::<Vec<_>>() {
            doc.remove_attr(element, &name);
        }
    }
}

/// Appends an element with attributes.
pub(crate) fn add(doc: &mut Document, parent: Element, name: &str, attributes: &[(&str, &str)]) -> Element {
    let element = doc.append(parent, name);
    set_attributes(doc, element, attributes);
    element
}

fn set_attributes(doc: &mut Document, element: Element, attributes: &[(&str, &str)]) {
    for (name, value) in attributes {
        doc.set_attr(element, name, value);
    }
}

/// Sets an attribute if there is a value for it.
pub(crate) fn set_optional(doc: &mut Document, element: Element, name: &str, value: Option<&str>) {
    if let Some(value) = value {
        doc.set_attr(element, name, value);
    }
}

pub(crate) fn bool_text(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}

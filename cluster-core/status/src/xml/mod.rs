//! Renders the status like `crm_mon --output-as=xml`, in API version 2.42 of Pacemaker 3.0. That version has
//! everything that earlier versions have, so tools written for those can read it.

mod history;
mod resources;
mod summary;

use crate::show::{Section, Sections, Show};
use crate::types::{Health, Node, NodeKind, Status};
use crate::words;
use rhapsody_protocol::{FenceEvent, FenceState};
use rhapsody_xml::{Document, Element};

pub(crate) use history::{failure_xml, history_xml};
pub(crate) use resources::entry_xml;

/// The version of Pacemaker's XML that is written.
pub const XML_API: &str = "2.42";

/// Appends an element with attributes.
pub(crate) fn add(doc: &mut Document, parent: Element, name: &str, attributes: &[(&str, &str)]) -> Element {
    let element = doc.append(parent, name);
    for (name, value) in attributes {
        doc.set_attr(element, name, value);
    }
    element
}

pub(crate) fn bool_text(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}

/// Creates the `<pacemaker-result>` document with which every tool's XML begins. `request` is the command line.
pub fn result_document(request: &str) -> Document {
    let mut doc = Document::new("pacemaker-result");
    let root = doc.root();
    doc.set_attr(root, "api-version", XML_API);
    doc.set_attr(root, "request", request);
    doc
}

/// Appends the exit status and the errors to a result document, and serializes it.
pub fn finish_result(mut doc: Document, code: i32, errors: &[String]) -> String {
    let root = doc.root();
    let status =
        add(&mut doc, root, "status", &[("code", &code.to_string()), ("message", words::exit(code))]);
    if !errors.is_empty() {
        let list = add(&mut doc, status, "errors", &[]);
        for error in errors {
            let element = add(&mut doc, list, "error", &[]);
            doc.set_text(element, error);
        }
    }
    let mut text = doc.to_xml();
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text
}

/// Removes what the schema of Pacemaker 2.1.5 does not allow. Our clusters have that release's feature set.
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

impl Status {
    /// Renders the whole `<pacemaker-result>` document. `request` is the command line.
    pub fn xml(&self, request: &str, show: &Show) -> String {
        let mut doc = result_document(request);
        let root = doc.root();
        self.sections_xml(&mut doc, root, show);
        finish_result(doc, 0, &[])
    }

    /// The whole document, valid by the schema of Pacemaker 2.1.5 whichever cluster it describes.
    pub fn xml_of_2_1(&self, request: &str, show: &Show) -> String {
        let mut doc = result_document(request);
        let root = doc.root();
        self.sections_xml(&mut doc, root, show);
        restrict_to_2_1(&mut doc, root);
        finish_result(doc, 0, &[])
    }

    /// The legacy format of `crm_mon --as-xml`, which agents still use.
    pub fn xml_of_old(&self, show: &Show) -> String {
        let mut doc = Document::new("crm_mon");
        let root = doc.root();
        doc.set_attr(root, "version", "2.1.5");
        self.sections_xml(&mut doc, root, show);
        doc.to_xml()
    }

    /// Writes the sections below an element of another document.
    pub fn write_xml(&self, doc: &mut Document, parent: Element, show: &Show) {
        self.sections_xml(doc, parent, show);
    }

    /// Writes only the resources.
    pub fn write_entries_xml(&self, doc: &mut Document, parent: Element, show: &Show) {
        self.resources.iter().for_each(|entry| entry_xml(doc, parent, entry, show));
    }

    /// Appends the selected sections to `root`. An empty list is omitted, except for the resource list of a filtered
    /// status.
    fn sections_xml(&self, doc: &mut Document, root: Element, show: &Show) {
        let shows = |section| show.sections.has(section);
        if show.sections.any(Sections::SUMMARY.with(Sections::of(Section::Options))) {
            self.summary_xml(doc, root, show);
        }
        if shows(Section::Nodes) {
            let nodes = add(doc, root, "nodes", &[]);
            for node in &self.nodes {
                let element = node_xml(doc, nodes, node);
                if show.by_node {
                    self.running_xml(doc, element, node, show);
                }
            }
        }
        let entries: Vec<_> =
            self.resources.iter().filter(|entry| !show.by_node || !entry.is_all_active()).collect();
        if shows(Section::Resources) && (self.is_part || !entries.is_empty()) {
            let resources = add(doc, root, "resources", &[]);
            entries.into_iter().for_each(|entry| entry_xml(doc, resources, entry, show));
        }
        if shows(Section::Attributes) {
            self.attributes_xml(doc, root);
        }
        if shows(Section::Operations) || shows(Section::Failcounts) {
            self.histories_xml(doc, root, shows(Section::Operations));
        }
        if shows(Section::Failures) && !self.failures.is_empty() {
            let failures = add(doc, root, "failures", &[]);
            self.failures.iter().for_each(|failure| failure_xml(doc, failures, failure));
        }
        if show.sections.any(Sections::FENCING_ALL) {
            self.fencing_xml(doc, root);
        }
        if shows(Section::Tickets) {
            self.tickets_xml(doc, root);
        }
        if shows(Section::Bans) {
            self.bans_xml(doc, root);
        }
        if self.is_embedded_engine() {
            restrict_to_2_1(doc, root);
        }
    }

    fn running_xml(&self, doc: &mut Document, parent: Element, node: &Node, show: &Show) {
        let primitives: Vec<_> = self.resources.iter().flat_map(|entry| entry.primitives()).collect();
        let show = Show { description: true, ..show.clone() };
        for id in &node.resources {
            if let Some(rsc) = primitives.iter().find(|rsc| rsc.instance == *id) {
                resources::resource_xml(doc, parent, rsc, &show);
            }
        }
    }

    /// Writes the node histories: with their operations, or otherwise only the fail counts.
    pub(crate) fn histories_xml(&self, doc: &mut Document, root: Element, operations: bool) {
        if self.node_history.is_empty() {
            return;
        }
        let history = add(doc, root, "node_history", &[]);
        for node in &self.node_history {
            let mut node = node.clone();
            if operations {
                node.resources.retain(|r| !r.operations.is_empty());
            } else {
                node.resources.retain(|r| r.fail_count > 0);
                node.resources.iter_mut().for_each(|r| r.operations.clear());
            }
            if !node.resources.is_empty() {
                history_xml(doc, history, &node);
            }
        }
    }

    fn fencing_xml(&self, doc: &mut Document, root: Element) {
        if self.fencing.is_empty() {
            return;
        }
        let list = add(doc, root, "fence_history", &[("status", "0")]);
        for event in &self.fencing {
            fence_event_xml(doc, list, event);
        }
    }

    fn bans_xml(&self, doc: &mut Document, root: Element) {
        if self.bans.is_empty() {
            return;
        }
        let bans = add(doc, root, "bans", &[]);
        for ban in &self.bans {
            let promoted = bool_text(ban.promoted_only);
            let weight = ban.weight.to_string();
            let element =
                add(doc, bans, "ban", &[("id", &ban.id), ("resource", &ban.resource), ("node", &ban.node)]);
            for (name, value) in
                [("weight", weight.as_str()), ("promoted-only", promoted), ("master_only", promoted)]
            {
                doc.set_attr(element, name, value);
            }
        }
    }

    pub(crate) fn attributes_xml(&self, doc: &mut Document, root: Element) {
        if self.node_attributes.is_empty() {
            return;
        }
        let list = add(doc, root, "node_attributes", &[]);
        for node in &self.node_attributes {
            let node_element = add(doc, list, "node", &[("name", &node.node)]);
            for attribute in &node.attributes {
                let element = add(
                    doc,
                    node_element,
                    "attribute",
                    &[("name", &attribute.name), ("value", &attribute.value)],
                );
                if let Some(expected) = attribute.expected {
                    doc.set_attr(element, "expected", &expected.to_string());
                }
            }
        }
    }

    fn tickets_xml(&self, doc: &mut Document, root: Element) {
        if self.tickets.is_empty() {
            return;
        }
        let list = add(doc, root, "tickets", &[]);
        for ticket in &self.tickets {
            let status = if ticket.granted { "granted" } else { "revoked" };
            let values =
                [("id", ticket.id.as_str()), ("status", status), ("standby", bool_text(ticket.standby))];
            let element = add(doc, list, "ticket", &values);
            for (name, value) in &ticket.attributes {
                doc.set_attr(element, name, value);
            }
            if let Some(time) = ticket.last_granted {
                doc.set_attr(element, "last-granted", &words::date(time));
            }
        }
    }
}

pub(crate) fn node_xml(doc: &mut Document, parent: Element, node: &Node) -> Element {
    let health = match node.health {
        Health::Green => "green",
        Health::Yellow => "yellow",
        Health::Red => "red",
    };
    let kind = match node.kind {
        NodeKind::Member => "member",
        NodeKind::Remote | NodeKind::Guest => "remote",
    };
    let element = add(doc, parent, "node", &[("name", &node.name), ("id", &node.id)]);
    for (name, value) in [
        ("online", bool_text(node.online)),
        ("standby", bool_text(node.standby)),
        ("standby_onfail", bool_text(node.standby_onfail)),
        ("maintenance", bool_text(node.maintenance)),
        ("pending", bool_text(node.pending)),
        ("unclean", bool_text(node.unclean)),
        ("health", health),
    ] {
        doc.set_attr(element, name, value);
    }
    if let Some(feature_set) = &node.feature_set {
        doc.set_attr(element, "feature_set", feature_set);
    }
    for (name, value) in [
        ("shutdown", bool_text(node.shutdown)),
        ("expected_up", bool_text(node.expected_up)),
        ("is_dc", bool_text(node.is_dc)),
        ("resources_running", &node.resources.len().to_string()),
        ("type", kind),
    ] {
        doc.set_attr(element, name, value);
    }
    if let Some(container) = &node.id_as_resource {
        doc.set_attr(element, "id_as_resource", container);
    }
    element
}

/// Appends one fencing event to `parent`.
pub fn fence_event_xml(doc: &mut Document, parent: Element, event: &FenceEvent) {
    let element = add(doc, parent, "fence_event", &[("action", &event.action), ("target", &event.target)]);
    let completed = event.completed.map(words::iso_date);
    let pending = (event.state == FenceState::Pending).then(|| "1".to_owned());
    for (name, value) in [
        ("client", Some(event.client.as_str())),
        ("origin", Some(&event.origin)),
        ("status", Some(event.state.as_str())),
        ("extended-status", pending.as_deref()),
        ("delegate", event.delegate.as_deref()),
        ("completed", completed.as_deref()),
    ] {
        if let Some(value) = value {
            doc.set_attr(element, name, value);
        }
    }
}

//! Formats a simulation as XML, for `simulate --output-as=xml`.

use crate::build::{nodes, resources};
use crate::show::Show;
use crate::types::Status;
use crate::xml::{
    HistoryDetail, add, attributes_xml, bool_text, entry_xml, failures_xml, finish_result, histories_xml,
    node_xml, result_document, set_optional,
};
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::place::{Amounts, ScoreLine, UTILIZATION_FUNCTION};
use rhapsody_scheduler::simulate::{InjectedAttribute, Modification, Output, Step, When};
use rhapsody_scheduler::summary::{Change, ResourceChange};
use rhapsody_xml::{Document, Element};

/// Collects the output of a simulation as a `<pacemaker-result>` document.
pub struct SimulationXml {
    doc: Document,
    /// The name of the element that holds the requested scores.
    scores_element: &'static str,
    /// Each status includes the node attributes.
    attributes: bool,
    /// Each status includes the fail counts and the failures.
    failcounts: bool,
}

impl SimulationXml {
    /// `request` is the command line, which the document repeats. `scores` and `utilization` say which of the two the
    /// simulation reports.
    pub fn new(request: &str, scores: bool, utilization: bool) -> SimulationXml {
        let doc = result_document(request);
        let scores_element = match (scores, utilization) {
            (true, true) => "allocations_utilizations",
            (false, true) => "utilizations",
            _ => "allocations",
        };
        SimulationXml { doc, scores_element, attributes: false, failcounts: false }
    }

    /// Selects whether each status includes node attributes and fail counts.
    pub fn with(mut self, attributes: bool, failcounts: bool) -> SimulationXml {
        (self.attributes, self.failcounts) = (attributes, failcounts);
        self
    }

    /// Completes the document with a successful status, and serializes it.
    pub fn finish(self) -> String {
        finish_result(self.doc, 0, &[])
    }

    /// Appends a top-level element.
    fn add_section(&mut self, name: &str) -> Element {
        let root = self.doc.root();
        self.doc.append(root, name)
    }

    fn add_attributes_and_failcounts(&mut self, parent: Element, doc: &Document, cluster: &Cluster) {
        // This cannot fail, because the simulation has already read the document as a CIB.
        let Ok(cib) = Cib::try_from(doc.clone()) else { return };
        let status = Status::of(&cib, cluster, cluster.now);
        if self.attributes {
            attributes_xml(&mut self.doc, parent, &status.node_attributes);
        }
        if self.failcounts {
            histories_xml(&mut self.doc, parent, &status.node_history, HistoryDetail::FailCounts);
            failures_xml(&mut self.doc, parent, &status.failures);
        }
    }
}

impl Output for SimulationXml {
    fn remark(&mut self, _: &str) {}

    fn status(&mut self, when: When, doc: &Document, cluster: &Cluster) {
        let section = self.add_section(match when {
            When::Before => "cluster_status",
            When::After => "revised_cluster_status",
        });
        let node_list = self.doc.append(section, "nodes");
        for node in nodes(doc, cluster) {
            node_xml(&mut self.doc, node_list, &node);
        }
        let resource_list = self.doc.append(section, "resources");
        for entry in resources(doc, cluster) {
            entry_xml(&mut self.doc, resource_list, &entry, &Show::default());
        }
        if self.attributes || self.failcounts {
            self.add_attributes_and_failcounts(section, doc, cluster);
        }
    }

    fn modifications(&mut self, modifications: &[Modification]) {
        let section = self.add_section("modifications");
        for modification in modifications {
            add_modification(&mut self.doc, section, modification);
        }
    }

    fn scores(&mut self, lines: &[ScoreLine]) {
        let section = self.add_section(self.scores_element);
        for line in lines {
            add_score(&mut self.doc, section, line);
        }
    }

    fn summary(&mut self, changes: &[Change]) {
        let section = self.add_section("actions");
        for change in changes {
            add_change(&mut self.doc, section, change);
        }
    }

    fn steps(&mut self, steps: &[Step]) {
        let section = self.add_section("transition");
        for step in steps {
            add_step(&mut self.doc, section, step);
        }
    }
}

fn add_modification(doc: &mut Document, parent: Element, modification: &Modification) {
    match modification {
        Modification::Quorum(value) => doc.set_attr(parent, "quorum", value),
        Modification::Watchdog(value) => doc.set_attr(parent, "watchdog", value),
        Modification::NodeUp(node) => add_node_modification(doc, parent, "Online", node),
        Modification::NodeDown(node) => add_node_modification(doc, parent, "Offline", node),
        Modification::NodeFail(node) => add_node_modification(doc, parent, "Failing", node),
        Modification::Grant(ticket) => add_ticket_modification(doc, parent, "Granting", ticket),
        Modification::Revoke(ticket) => add_ticket_modification(doc, parent, "Revoking", ticket),
        Modification::Standby(ticket) => add_ticket_modification(doc, parent, "Standby", ticket),
        Modification::Activate(ticket) => add_ticket_modification(doc, parent, "Activating", ticket),
        Modification::Operation(spec) => {
            add(doc, parent, "inject_spec", &[("spec", spec)]);
        }
        Modification::Attribute(injected) => add_injected_attribute(doc, parent, injected),
    }
}

fn add_node_modification(doc: &mut Document, parent: Element, action: &str, node: &str) {
    add(doc, parent, "modify_node", &[("action", action), ("node", node)]);
}

fn add_ticket_modification(doc: &mut Document, parent: Element, action: &str, ticket: &str) {
    add(doc, parent, "modify_ticket", &[("action", action), ("ticket", ticket)]);
}

fn add_score(doc: &mut Document, parent: Element, line: &ScoreLine) {
    match line {
        ScoreLine::Allocation { function, resource, node, score } => {
            let score = Score(*score).to_string();
            let values = [("function", *function), ("node", node), ("score", &score), ("id", resource)];
            add(doc, parent, "node_weight", &values);
        }
        ScoreLine::Promotion { resource, node, score } => {
            let score = Score(*score).to_string();
            let element = add(doc, parent, "promotion_score", &[("id", resource), ("score", &score)]);
            set_optional(doc, element, "node", node.as_deref());
        }
        ScoreLine::Capacity { comment, node, amounts } => {
            let element = add(doc, parent, "capacity", &[("node", node), ("comment", comment)]);
            add_amounts(doc, element, amounts);
        }
        ScoreLine::Utilization { resource, node, amounts } => {
            let values =
                [("resource", resource.as_str()), ("node", node), ("function", UTILIZATION_FUNCTION)];
            let element = add(doc, parent, "utilization", &values);
            add_amounts(doc, element, amounts);
        }
    }
}

/// Appends one element for each utilization attribute, named after it.
fn add_amounts(doc: &mut Document, parent: Element, amounts: &Amounts) {
    for (name, amount) in amounts {
        let element = doc.append(parent, name);
        doc.set_text(element, &amount.to_string());
    }
}

fn add_step(doc: &mut Document, parent: Element, step: &Step) {
    match step {
        Step::Pseudo { task, node } => {
            let element = add(doc, parent, "pseudo_action", &[("task", task)]);
            set_optional(doc, element, "node", node.as_deref());
        }
        Step::Fencing { target, action } => {
            add(doc, parent, "fencing_action", &[("target", target), ("op", action)]);
        }
        Step::Cluster { task, resource, node } => {
            let element = add(doc, parent, "cluster_action", &[("task", task), ("node", node)]);
            set_optional(doc, element, "id", resource.as_deref());
        }
        Step::Resource { resource, task, interval_ms, node } => {
            let values = [("resource", resource.as_str()), ("op", task), ("node", node)];
            let element = add(doc, parent, "rsc_action", &values);
            if *interval_ms > 0 {
                doc.set_attr(element, "interval", &interval_ms.to_string());
            }
        }
        Step::Attribute(injected) => add_injected_attribute(doc, parent, injected),
        // The schema has no elements for these.
        Step::Failed { .. } | Step::Incomplete => {}
    }
}

fn add_injected_attribute(doc: &mut Document, parent: Element, injected: &InjectedAttribute) {
    let values = [
        ("name", injected.name.as_str()),
        ("value", &injected.value),
        ("node_path", "/node_state"),
        ("cib_node", &injected.node_id),
    ];
    add(doc, parent, "inject_attr", &values);
}

fn add_change(doc: &mut Document, parent: Element, change: &Change) {
    match change {
        Change::Fence { task, node, reason, .. } => {
            let reason = reason.as_deref().unwrap_or("");
            add(doc, parent, "node_action", &[("task", task), ("node", node), ("reason", reason)]);
        }
        Change::Resource(change) => add_resource_change(doc, parent, change),
    }
}

/// A move has `source` and `dest`; every other change has `node`.
fn add_resource_change(doc: &mut Document, parent: Element, change: &ResourceChange) {
    let action = change.change.to_ascii_lowercase();
    let element = add(doc, parent, "rsc_action", &[("action", &action), ("resource", &change.id)]);
    match (&change.from, &change.to) {
        (Some(from), Some(to)) if from != to => {
            doc.set_attr(element, "source", from);
            doc.set_attr(element, "dest", to);
        }
        (Some(node), _) | (None, Some(node)) => doc.set_attr(element, "node", node),
        (None, None) => {}
    }
    if change.needs_role() {
        doc.set_attr(element, "role", change.role.as_str());
        if change.role != change.next_role && change.to.is_some() {
            doc.set_attr(element, "next-role", change.next_role.as_str());
        }
    }
    set_optional(doc, element, "reason", change.reason.as_deref());
    if change.is_blocked {
        doc.set_attr(element, "blocked", bool_text(true));
    }
}

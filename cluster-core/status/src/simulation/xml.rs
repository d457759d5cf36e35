//! Formats a simulation as XML, for `simulate --output-as=xml`.

use crate::build::{nodes, resources};
use crate::show::Show;
use crate::types::Status;
use crate::xml::{add, bool_text, entry_xml, failure_xml, finish_result, node_xml, result_document};
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::place::{Amounts, ScoreLine, UTILIZATION_FUNCTION};
use rhapsody_scheduler::simulate::{InjectedAttribute, Modification, Output, Step, When};
use rhapsody_scheduler::summary::{Change, ResourceChange};
use rhapsody_xml::{Document, Element};

/// Builds the document while a simulation goes on.
pub struct SimulationXml {
    doc: Document,
    /// The name of the element that holds the requested scores.
    scores: &'static str,
    /// Whether each status includes node attributes and fail counts.
    attributes: bool,
    failcounts: bool,
}

impl SimulationXml {
    /// `request` is the command line, which the document repeats. `scores` and `utilization` say which of the two the
    /// simulation reports.
    pub fn new(request: &str, scores: bool, utilization: bool) -> SimulationXml {
        let doc = result_document(request);
        let scores = match (scores, utilization) {
            (true, true) => "allocations_utilizations",
            (false, true) => "utilizations",
            _ => "allocations",
        };
        SimulationXml { doc, scores, attributes: false, failcounts: false }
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

    fn amounts(&mut self, parent: Element, amounts: &Amounts) {
        for (name, amount) in amounts {
            let element = self.doc.append(parent, name);
            self.doc.set_text(element, &amount.to_string());
        }
    }
}

impl Output for SimulationXml {
    fn remark(&mut self, _: &str) {}

    fn status(&mut self, when: When, doc: &Document, cluster: &Cluster) {
        let name = match when {
            When::Before => "cluster_status",
            When::After => "revised_cluster_status",
        };
        let (root, out) = (self.doc.root(), &mut self.doc);
        let parent = add(out, root, name, &[]);
        let list = add(out, parent, "nodes", &[]);
        nodes(doc, cluster).iter().for_each(|node| {
            node_xml(out, list, node);
        });
        let list = add(out, parent, "resources", &[]);
        resources(doc, cluster).iter().for_each(|entry| entry_xml(out, list, entry, &Show::default()));
        if !self.attributes && !self.failcounts {
            return;
        }
        let Ok(cib) = Cib::try_from(doc.clone()) else { return };
        let status = Status::of(&cib, cluster, cluster.now);
        if self.attributes {
            status.attributes_xml(out, parent);
        }
        if self.failcounts {
            status.histories_xml(out, parent, false);
            if !status.failures.is_empty() {
                let failures = add(out, parent, "failures", &[]);
                status.failures.iter().for_each(|failure| failure_xml(out, failures, failure));
            }
        }
    }

    fn modifications(&mut self, modifications: &[Modification]) {
        let (root, doc) = (self.doc.root(), &mut self.doc);
        let parent = add(doc, root, "modifications", &[]);
        for modification in modifications {
            let node = |doc: &mut Document, action, node: &str| {
                add(doc, parent, "modify_node", &[("action", action), ("node", node)]);
            };
            let ticket = |doc: &mut Document, action, ticket: &str| {
                add(doc, parent, "modify_ticket", &[("action", action), ("ticket", ticket)]);
            };
            match modification {
                Modification::Quorum(value) => doc.set_attr(parent, "quorum", value),
                Modification::Watchdog(value) => doc.set_attr(parent, "watchdog", value),
                Modification::NodeUp(name) => node(doc, "Online", name),
                Modification::NodeDown(name) => node(doc, "Offline", name),
                Modification::NodeFail(name) => node(doc, "Failing", name),
                Modification::Grant(id) => ticket(doc, "Granting", id),
                Modification::Revoke(id) => ticket(doc, "Revoking", id),
                Modification::Standby(id) => ticket(doc, "Standby", id),
                Modification::Activate(id) => ticket(doc, "Activating", id),
                Modification::Operation(spec) => {
                    add(doc, parent, "inject_spec", &[("spec", spec)]);
                }
                Modification::Attribute(injected) => add_injected_attribute(doc, parent, injected),
            }
        }
    }

    fn scores(&mut self, lines: &[ScoreLine]) {
        let root = self.doc.root();
        let parent = add(&mut self.doc, root, self.scores, &[]);
        for line in lines {
            match line {
                ScoreLine::Allocation { function, resource, node, score } => {
                    let score = Score(*score).to_string();
                    let values =
                        [("function", *function), ("node", node), ("score", &score), ("id", resource)];
                    add(&mut self.doc, parent, "node_weight", &values);
                }
                ScoreLine::Promotion { resource, node, score } => {
                    let score = Score(*score).to_string();
                    let element =
                        add(&mut self.doc, parent, "promotion_score", &[("id", resource), ("score", &score)]);
                    if let Some(node) = node {
                        self.doc.set_attr(element, "node", node);
                    }
                }
                ScoreLine::Capacity { comment, node, amounts } => {
                    let element =
                        add(&mut self.doc, parent, "capacity", &[("node", node), ("comment", comment)]);
                    self.amounts(element, amounts);
                }
                ScoreLine::Utilization { resource, node, amounts } => {
                    let values =
                        [("resource", resource.as_str()), ("node", node), ("function", UTILIZATION_FUNCTION)];
                    let element = add(&mut self.doc, parent, "utilization", &values);
                    self.amounts(element, amounts);
                }
            }
        }
    }

    fn summary(&mut self, changes: &[Change]) {
        let (root, doc) = (self.doc.root(), &mut self.doc);
        let parent = add(doc, root, "actions", &[]);
        for change in changes {
            match change {
                Change::Fence { task, node, reason, .. } => {
                    let reason = reason.as_deref().unwrap_or("");
                    add(doc, parent, "node_action", &[("task", task), ("node", node), ("reason", reason)]);
                }
                Change::Resource(change) => add_resource_change(doc, parent, change),
            }
        }
    }

    fn steps(&mut self, steps: &[Step]) {
        let (root, doc) = (self.doc.root(), &mut self.doc);
        let parent = add(doc, root, "transition", &[]);
        for step in steps {
            match step {
                Step::Pseudo { task, node } => {
                    let element = add(doc, parent, "pseudo_action", &[("task", task)]);
                    if let Some(node) = node {
                        doc.set_attr(element, "node", node);
                    }
                }
                Step::Fencing { target, action } => {
                    add(doc, parent, "fencing_action", &[("target", target), ("op", action)]);
                }
                Step::Cluster { task, resource, node } => {
                    let element = add(doc, parent, "cluster_action", &[("task", task), ("node", node)]);
                    if let Some(resource) = resource {
                        doc.set_attr(element, "id", resource);
                    }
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
    if let Some(reason) = &change.reason {
        doc.set_attr(element, "reason", reason);
    }
    if change.is_blocked {
        doc.set_attr(element, "blocked", bool_text(true));
    }
}

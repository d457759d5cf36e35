//! Writes into a status section: node states, operation histories, fail counts, tickets.

use crate::observe::rc;
use rhapsody_xml::{Document, Element};
use rustc_hash::{FxHashMap, FxHashSet};

/// The status section of a document, with an index of its node states and histories.
pub struct History<'a> {
    doc: &'a mut Document,
    root: Element,
    states: FxHashMap<String, Element>,
    histories: FxHashMap<(String, String), Element>,
    deleted: Deleted,
    now: i64,
}

/// Entries that a `delete` made obsolete, by node and resource. Like crm_simulate, a simulation's status
/// still shows them; the CIB it leaves does not have them, or every later run would delete them again.
pub type Deleted = FxHashMap<(String, String), FxHashSet<String>>;

/// A resource as its history names it.
pub struct Agent<'a> {
    pub name: &'a str,
    pub class: &'a str,
    pub provider: Option<&'a str>,
    pub agent: &'a str,
}

/// The result of one operation.
pub struct Outcome<'a> {
    pub task: &'a str,
    pub interval_ms: u64,
    pub rc: i32,
    pub expected: i32,
    /// The id of the action. If `None`, the call id is used.
    pub action: Option<u32>,
    /// The id of the entry where it does not follow from the operation.
    pub entry: Option<String>,
    pub exit_reason: &'a str,
    pub digest: Option<String>,
    /// Additional attributes of the entry.
    pub extra_attributes: Vec<(&'static str, String)>,
}

impl Outcome<'_> {
    /// Whether the result is also recorded as the last failure, and counted.
    pub fn is_failure(&self) -> bool {
        let found_stopped = self.rc == rc::NOT_RUNNING && self.interval_ms == 0 && self.task == "monitor";
        self.rc != self.expected && self.rc != rc::OK && !found_stopped
    }
}

impl<'a> History<'a> {
    pub fn new(doc: &'a mut Document, now: i64) -> History<'a> {
        let root = doc.root();
        let root = child(doc, root, "status");
        let mut history = History {
            doc,
            root,
            states: FxHashMap::default(),
            histories: FxHashMap::default(),
            deleted: Deleted::default(),
            now,
        };
        history.index();
        history
    }

    fn index(&mut self) {
        let states: Vec<Element> = self.doc.children_named(self.root, "node_state").collect();
        for state in states {
            let name =
                self.doc.attr(state, "uname").or_else(|| self.doc.attr(state, "id")).map(str::to_owned);
            let Some(name) = name else { continue };
            if let Some(resources) =
                self.doc.child(state, "lrm").and_then(|lrm| self.doc.child(lrm, "lrm_resources"))
            {
                let histories: Vec<Element> = self.doc.children_named(resources, "lrm_resource").collect();
                for e in histories {
                    if let Some(id) = self.doc.attr(e, "id").map(str::to_owned) {
                        self.histories.insert((name.clone(), id), e);
                    }
                }
            }
            self.states.insert(name, state);
        }
    }

    fn state(&mut self, node: &str, id: &str) -> Element {
        if let Some(state) = self.states.get(node) {
            return *state;
        }
        let state = self.doc.append(self.root, "node_state");
        self.doc.set_attr(state, "id", id);
        self.doc.set_attr(state, "uname", node);
        self.states.insert(node.to_owned(), state);
        state
    }

    /// Sets `in_ccm`, `crmd`, `join` and `expected` of a node state.
    pub fn set_node(&mut self, node: &str, id: &str, values: [&str; 4]) {
        let state = self.state(node, id);
        for (name, value) in ["in_ccm", "crmd", "join", "expected"].into_iter().zip(values) {
            self.doc.set_attr(state, name, value);
        }
    }

    /// Marks the node as offline and clean, and erases its history and transient attributes.
    pub fn node_down(&mut self, node: &str, id: &str) {
        self.set_node(node, id, ["false", "offline", "down", "down"]);
        let state = self.state(node, id);
        for name in ["lrm", "transient_attributes"] {
            if let Some(e) = self.doc.child(state, name) {
                self.doc.remove(e);
            }
        }
        self.histories.retain(|(owner, _), _| owner != node);
        self.deleted.retain(|(owner, _), _| owner != node);
    }

    /// Marks the history of a resource on a node as deleted.
    pub fn delete(&mut self, node: &str, resource: &str) {
        let key = (node.to_owned(), resource.to_owned());
        let Some(history) = self.histories.get(&key) else { return };
        let entries = self.doc.children_named(*history, "lrm_rsc_op");
        let ids = entries.filter_map(|e| self.doc.attr(e, "id").map(str::to_owned)).collect();
        self.deleted.insert(key, ids);
    }

    pub fn take_deleted(&mut self) -> Deleted {
        std::mem::take(&mut self.deleted)
    }

    /// Removes the deleted entries from the document.
    pub fn drop_deleted(&mut self, deleted: &Deleted) {
        for (key, ids) in deleted {
            let Some(history) = self.histories.get(key).copied() else { continue };
            let entries: Vec<Element> = self.doc.children_named(history, "lrm_rsc_op").collect();
            for e in entries {
                if self.doc.attr(e, "id").is_some_and(|id| ids.contains(id)) {
                    self.doc.remove(e);
                }
            }
            if self.doc.child(history, "lrm_rsc_op").is_none() {
                self.doc.remove(history);
                self.histories.remove(key);
            }
        }
    }

    /// Records a result. A failure is also recorded as the last failure.
    pub fn record(&mut self, node: &str, node_id: &str, agent: &Agent, outcome: &Outcome) {
        let key = (node.to_owned(), agent.name.to_owned());
        let history = match self.histories.get(&key) {
            Some(e) => *e,
            None => {
                let state = self.state(node, node_id);
                let lrm = child(self.doc, state, "lrm");
                let resources = child(self.doc, lrm, "lrm_resources");
                let e = self.doc.append(resources, "lrm_resource");
                self.doc.set_attr(e, "id", agent.name);
                self.name_agent(e, agent);
                self.histories.insert(key.clone(), e);
                e
            }
        };
        if self.deleted.contains_key(&key) {
            // The history starts again, possibly with another agent.
            self.name_agent(history, agent);
        }
        let entries: Vec<Element> = self.doc.children_named(history, "lrm_rsc_op").collect();
        let last_call_id = entries
            .iter()
            .filter_map(|e| self.doc.attr(*e, "call-id").and_then(|text| text.parse::<i64>().ok()))
            .max()
            .unwrap_or(0)
            .max(0);
        let mut ids = Vec::new();
        if outcome.is_failure() {
            ids.push(format!("{}_last_failure_0", agent.name));
        }
        match &outcome.entry {
            Some(id) => ids.push(id.clone()),
            // A recurring operation that failed leaves the record of its success alone.
            None if outcome.interval_ms > 0 && outcome.is_failure() => {}
            None if outcome.interval_ms > 0 => {
                ids.push(format!("{}_{}_{}", agent.name, outcome.task, outcome.interval_ms));
            }
            None => ids.push(format!("{}_last_0", agent.name)),
        }
        for id in ids {
            let op = match entries.iter().find(|e| self.doc.attr(**e, "id") == Some(id.as_str())) {
                Some(e) => *e,
                None => self.doc.append(history, "lrm_rsc_op"),
            };
            if let Some(old) = self.deleted.get_mut(&key) {
                old.remove(&id);
            }
            self.write(op, id, agent.name, last_call_id + 1, outcome);
        }
    }

    fn name_agent(&mut self, history: Element, agent: &Agent) {
        self.doc.set_attr(history, "class", agent.class);
        match agent.provider {
            Some(provider) => self.doc.set_attr(history, "provider", provider),
            None => {
                self.doc.remove_attr(history, "provider");
            }
        }
        self.doc.set_attr(history, "type", agent.agent);
    }

    fn write(&mut self, op: Element, id: String, name: &str, call: i64, outcome: &Outcome) {
        let (rc, expected, interval) = (outcome.rc, outcome.expected, outcome.interval_ms);
        let action = outcome.action.map_or(call, i64::from);
        // Like crm_simulate, write transition number -1 and a placeholder for the DC's UUID.
        let values = [
            ("id", id),
            ("operation_key", format!("{name}_{}_{interval}", outcome.task)),
            ("operation", outcome.task.to_owned()),
            ("transition-key", format!("{action}:-1:{expected}:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx")),
            (
                "transition-magic",
                format!("0:{rc};{action}:-1:{expected}:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"),
            ),
            ("call-id", call.to_string()),
            ("rc-code", rc.to_string()),
            ("op-status", "0".to_owned()),
            ("interval", interval.to_string()),
            ("last-rc-change", self.now.to_string()),
        ];
        for (name, value) in &values {
            self.doc.set_attr(op, name, value);
        }
        if !outcome.exit_reason.is_empty() {
            self.doc.set_attr(op, "exit-reason", outcome.exit_reason);
        }
        for (name, value) in &outcome.extra_attributes {
            self.doc.set_attr(op, name, value);
        }
        if let Some(digest) = &outcome.digest {
            self.doc.set_attr(op, "op-digest", digest);
        }
        for old in ["op-force-restart", "op-restart-digest", "op-secure-params", "op-secure-digest"] {
            self.doc.remove_attr(op, old);
        }
    }

    /// Sets a transient attribute of a node.
    pub fn set_attribute(&mut self, node: &str, node_id: &str, name: &str, value: &str) {
        let block = self.attributes(node, node_id);
        rhapsody_cib::nvpair::set(self.doc, block, name, value);
    }

    /// A transient attribute of a node.
    pub fn attribute(&mut self, node: &str, node_id: &str, name: &str) -> Option<String> {
        let block = self.attributes(node, node_id);
        rhapsody_cib::nvpair::get(self.doc, block, name).map(str::to_owned)
    }

    fn attributes(&mut self, node: &str, node_id: &str) -> Element {
        let state = self.state(node, node_id);
        let transient = child(self.doc, state, "transient_attributes");
        if !self.doc.has_attr(transient, "id") {
            self.doc.set_attr(transient, "id", node_id);
        }
        let block = child(self.doc, transient, "instance_attributes");
        if !self.doc.has_attr(block, "id") {
            self.doc.set_attr(block, "id", &format!("status-{node_id}"));
        }
        block
    }

    pub fn set_ticket(&mut self, id: &str, name: &str, value: &str) {
        let tickets = child(self.doc, self.root, "tickets");
        let existing: Vec<Element> = self.doc.children_named(tickets, "ticket_state").collect();
        let existing = existing.into_iter().find(|ticket| self.doc.attr(*ticket, "id") == Some(id));
        let ticket = existing.unwrap_or_else(|| {
            let ticket = self.doc.append(tickets, "ticket_state");
            self.doc.set_attr(ticket, "id", id);
            ticket
        });
        self.doc.set_attr(ticket, name, value);
    }
}

/// Returns the child of that name, and creates it if it is missing.
fn child(doc: &mut Document, parent: Element, name: &str) -> Element {
    match doc.child(parent, name) {
        Some(existing) => existing,
        None => doc.append(parent, name),
    }
}

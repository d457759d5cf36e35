//! Reads the `<op>` entries of a resource (Pacemaker Explained, "Resource Operations").

use super::Role;
use crate::Issue;
use rhapsody_cib::{boolean, duration, nvpair, rules};
use rhapsody_xml::{Document, Element};
use smol_str::SmolStr;

/// An action of a resource agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Task {
    Start,
    Stop,
    Monitor,
    Promote,
    Demote,
    MigrateTo,
    MigrateFrom,
    Reload,
    Notify,
    /// An action without special meaning to the scheduler. Its name is in the XML element.
    Other,
}

impl Task {
    pub fn parse(name: &str) -> Task {
        match name {
            "start" => Task::Start,
            "stop" => Task::Stop,
            "monitor" => Task::Monitor,
            "promote" => Task::Promote,
            "demote" => Task::Demote,
            "migrate_to" => Task::MigrateTo,
            "migrate_from" => Task::MigrateFrom,
            "reload" | "reload-agent" => Task::Reload,
            "notify" => Task::Notify,
            _ => Task::Other,
        }
    }
}

/// One `<op>`.
#[derive(Debug, Clone)]
pub struct Operation {
    /// `None` for an operation of an implicit resource.
    pub element: Option<Element>,
    pub name: SmolStr,
    pub interval_ms: u64,
    pub role: Option<Role>,
    pub enabled: bool,
    /// Set only for an implicit resource. Use [`super::Config::operation_meta`] to get the effective timeout.
    pub implicit_timeout_ms: Option<u64>,
}

/// The response to a failure, from the mildest to the most severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnFail {
    Ignore,
    /// Demote the instance without stopping it.
    Demote,
    Restart,
    /// Recover the container that the resource is in.
    RestartContainer,
    /// For a remote connection: fence its node if possible, and reconnect.
    Reconnect,
    /// `on-fail=migrate`: recover the resource on another node.
    Ban,
    /// Do nothing more with the resource.
    Block,
    /// Stop the resource, and do not start it elsewhere.
    Stop,
    /// Put the node into standby.
    Standby,
    Fence,
}

impl OnFail {
    pub(super) fn parse(text: &str) -> Option<OnFail> {
        Some(match text.to_ascii_lowercase().as_str() {
            "ignore" | "nothing" => OnFail::Ignore,
            "demote" => OnFail::Demote,
            "restart" => OnFail::Restart,
            "restart-container" => OnFail::RestartContainer,
            "migrate" => OnFail::Ban,
            "block" => OnFail::Block,
            "stop" => OnFail::Stop,
            "standby" => OnFail::Standby,
            "fence" => OnFail::Fence,
            _ => return None,
        })
    }

    /// Whether this response is valid for the operation.
    pub(super) fn is_valid_for(self, task: Task, interval_ms: u64, role: Option<Role>) -> bool {
        match self {
            OnFail::Demote => {
                task == Task::Promote
                    || (task == Task::Monitor && interval_ms > 0 && role == Some(Role::Promoted))
            }
            // Both responses need the stop that has just failed.
            OnFail::Standby | OnFail::Stop => task != Task::Stop,
            _ => true,
        }
    }
}

impl Operation {
    pub(super) fn implicit(name: &str, interval_ms: u64, implicit_timeout_ms: Option<u64>) -> Operation {
        Operation {
            element: None,
            name: name.into(),
            interval_ms,
            role: None,
            enabled: true,
            implicit_timeout_ms,
        }
    }

    pub(super) fn is_recurring_monitor(&self) -> bool {
        self.enabled && self.name == "monitor" && self.interval_ms > 0
    }

    /// Whether this operation takes the place of a template's. `Started`, `Unpromoted` and no role count as equal.
    fn replaces(&self, inherited: &Operation) -> bool {
        let role = |op: &Operation| op.role.filter(|role| !matches!(role, Role::Started | Role::Unpromoted));
        self.name == inherited.name && role(self) == role(inherited)
    }
}

/// The operations of a primitive, then those of its template that it does not replace.
pub(super) fn read(
    doc: &Document,
    primitive: Element,
    template: Option<Element>,
    fencing: bool,
    issues: &mut Vec<Issue>,
) -> Vec<Operation> {
    let mut operations_of = |owner: Element| -> Vec<Operation> {
        let blocks =
            doc.children_named(owner, "operations").filter_map(|block| rules::referenced(doc, block));
        let entries = blocks.flat_map(|block| doc.children_named(block, "op"));
        entries.filter_map(|op| read_operation(doc, op, fencing, issues)).collect()
    };
    let mut operations = operations_of(primitive);
    let mut inherited = template.map(operations_of).unwrap_or_default();
    inherited.retain(|template_op| !operations.iter().any(|op| op.replaces(template_op)));
    operations.append(&mut inherited);
    operations
}

/// Reads an `<op>`, and warns about a missing name or an unusable `on-fail`. Other invalid values count as unset without
/// a warning: the interval is then 0, the operation is for any role, and it is enabled.
fn read_operation(
    doc: &Document,
    element: Element,
    fencing: bool,
    issues: &mut Vec<Issue>,
) -> Option<Operation> {
    let id = doc.attr(element, "id").unwrap_or_default();
    let mut warn = |problem: String| issues.push(Issue::warning(id, format!("Operation '{id}' {problem}")));
    let Some(name) = doc.attr(element, "name") else {
        warn("is ignored: it has no name".to_owned());
        return None;
    };
    let interval = doc.attr(element, "interval").unwrap_or("0");
    // The interval is capped, because the entries of a history hold it in 32 bits.
    let interval_ms = duration::parse_ms(interval).unwrap_or(0).min(u32::MAX.into());
    let role = doc.attr(element, "role").and_then(Role::parse);
    if let Some(text) = doc.attr(element, "on-fail") {
        let task = Task::parse(name);
        match OnFail::parse(text).filter(|on_fail| on_fail.is_valid_for(task, interval_ms, role)) {
            None => warn(format!("has its default on-fail: '{text}' is not valid for it")),
            Some(OnFail::Fence) if !fencing => {
                warn("has on-fail=stop in place of 'fence' because fencing is disabled".to_owned());
            }
            Some(_) => {}
        }
    }
    let enabled = setting(doc, element, "enabled").and_then(boolean::parse).unwrap_or(true);
    Some(Operation {
        element: Some(element),
        name: name.into(),
        interval_ms,
        role,
        enabled,
        implicit_timeout_ms: None,
    })
}

/// An attribute of an `<op>`, which may also be written as a meta-attribute.
pub(super) fn setting<'a>(doc: &'a Document, op: Element, name: &str) -> Option<&'a str> {
    doc.attr(op, name).or_else(|| nvpair::value(doc, op, "meta_attributes", name))
}

//! Checks the operations of a primitive against the actions in its agent's metadata.

use super::Findings;
use crate::nvpairs;
use crate::suggest::hint;
use rhapsody_agents_catalog::Metadata;
use rhapsody_cib::{Cib, duration};
use rhapsody_xml::Element;

/// Operations that are accepted for every agent, even if its metadata does not list them.
const STANDARD_OPERATIONS: [&str; 12] = [
    "start",
    "stop",
    "monitor",
    "promote",
    "demote",
    "notify",
    "reload",
    "reload-agent",
    "migrate_to",
    "migrate_from",
    "meta-data",
    "validate-all",
];

/// The settings of an `op` element, as they are written.
#[derive(Default)]
struct Operation<'a> {
    name: &'a str,
    role: Option<&'a str>,
    interval: Option<&'a str>,
    timeout: Option<&'a str>,
    /// Whether the operation sets `trace_ra`.
    is_traced: bool,
}

impl<'a> Operation<'a> {
    fn read(cib: &'a Cib, op: Element) -> Operation<'a> {
        Operation {
            name: cib.attr(op, "name").unwrap_or_default(),
            role: cib.attr(op, "role"),
            interval: cib.attr(op, "interval"),
            timeout: cib.attr(op, "timeout"),
            is_traced: cib.descendants(op).any(|pair| cib.attr(pair, "name") == Some("trace_ra")),
        }
    }

    /// A missing or invalid interval counts as 0.
    fn interval_ms(&self) -> u64 {
        self.interval.and_then(duration::parse_ms).unwrap_or(0)
    }
}

/// Reports unknown operations, unsuitable intervals, and timeouts below those that the agent advises.
pub fn check(cib: &Cib, resource: Element, id: &str, metadata: &Metadata, findings: &mut Findings) {
    let ops = cib.child(resource, "operations").into_iter().flat_map(|list| cib.children_named(list, "op"));
    let operations: Vec<Operation> = ops.map(|op| Operation::read(cib, op)).collect();
    for (index, operation) in operations.iter().enumerate() {
        check_name(operation.name, id, metadata, findings);
        check_timeout(cib, operation, id, metadata, findings);
        check_interval(operation, &operations[..index], id, findings);
    }
    // The cluster runs these even if they are not configured, with the default timeout.
    for name in ["start", "stop"] {
        if !operations.iter().any(|operation| operation.name == name) {
            check_timeout(cib, &Operation { name, ..Operation::default() }, id, metadata, findings);
        }
    }
}

fn check_name(name: &str, id: &str, metadata: &Metadata, findings: &mut Findings) {
    if !STANDARD_OPERATIONS.contains(&name) && !metadata.has_action(name) {
        let suggestion = hint(name, STANDARD_OPERATIONS);
        findings.error(format!("{id}: Action '{name}' not found in Resource Agent meta-data{suggestion}"));
    }
}

/// Warns if the operation's timeout, or else the default one, is shorter than the agent advises.
fn check_timeout(cib: &Cib, operation: &Operation, id: &str, metadata: &Metadata, findings: &mut Findings) {
    let Some(timeout) = operation.timeout.or_else(|| default_timeout(cib)) else { return };
    let Some(advised) = advised_timeout(metadata, operation) else { return };
    if let (Some(timeout_ms), Some(advised_ms)) = (duration::parse_ms(timeout), duration::parse_ms(advised))
        && timeout_ms < advised_ms
    {
        let origin = if operation.timeout.is_some() { "specified" } else { "default" };
        let name = operation.name;
        findings.warn(format!(
            "{id}: {origin} timeout {timeout} for {name} is smaller than the advised {advised}"
        ));
    }
}

/// Returns the timeout of the agent's action for the operation's role, or else of its first action of that name.
fn advised_timeout<'a>(metadata: &'a Metadata, operation: &Operation) -> Option<&'a str> {
    let mut actions = metadata.actions.iter().filter(|action| action.name == operation.name);
    let for_role = actions.clone().find(|action| action.role.as_deref() == operation.role);
    for_role.or_else(|| actions.next())?.timeout.as_deref()
}

/// Returns the timeout from `op_defaults`, ignoring sets that have a rule.
fn default_timeout(cib: &Cib) -> Option<&str> {
    let mut unconditional_sets =
        cib.children(cib.op_defaults()?).filter(|set| cib.child(*set, "rule").is_none());
    unconditional_sets.find_map(|set| cib.attr(nvpairs::find(cib, set, "timeout")?, "value"))
}

/// Warns about a monitor that does not recur, a repeat of an `earlier` operation, and an action that must not recur.
fn check_interval(operation: &Operation, earlier: &[Operation], id: &str, findings: &mut Findings) {
    let (name, interval_ms) = (operation.name, operation.interval_ms());
    if interval_ms == 0 {
        // `resource trace ID probe` adds a monitor with interval 0 on purpose.
        if name == "monitor" && !operation.is_traced {
            findings.warn(format!("{id}: interval in {name} should be larger than 0"));
        }
    } else if earlier.iter().any(|other| other.name == name && other.interval_ms() == interval_ms) {
        let interval = operation.interval.unwrap_or_default();
        findings.warn(format!("{id}: interval in {name} must be unique, {interval} occurs twice"));
    } else if matches!(name, "start" | "stop" | "promote" | "demote") {
        findings.warn(format!("{id}: interval in {name} must be 0"));
    }
}

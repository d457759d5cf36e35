//! Checks a resource's operations, adds the agent's defaults, and writes them to the CIB.

use crate::options::{Kind, Table};
use crate::reports::Reports;
use crate::values::{self, INTERVAL_HINT};
use crate::work::Work;
use crate::{ids, nvset};
use indexmap::IndexMap;
use rhapsody_agents_catalog::Metadata;
use rhapsody_api::messages;
use rhapsody_xml::{Document, Element};

/// One operation as it was written: `name` and its options.
pub type OperationOptions = IndexMap<String, String>;

const OPTIONS: &[&str] = &[
    "OCF_CHECK_LEVEL",
    "description",
    "enabled",
    "id",
    "interval",
    "interval-origin",
    "name",
    "on-fail",
    "record-pending",
    "role",
    "start-delay",
    "timeout",
];
const ON_FAIL: &[&str] =
    &["block", "demote", "fence", "ignore", "restart", "restart-container", "standby", "stop"];
const BOOLEAN: Kind =
    Kind::Fits(|text| values::TRUTHS.iter().any(|word| word.eq_ignore_ascii_case(text)), values::TRUTH_HINT);
const DURATION: Kind = Kind::Fits(values::is_duration, INTERVAL_HINT);
/// The options with typed values, in the order in which pcs reports their errors.
const VALUES: &Table = &[
    ("on-fail", Kind::OneOf(ON_FAIL)),
    ("record-pending", BOOLEAN),
    ("enabled", BOOLEAN),
    ("interval", DURATION),
    ("timeout", DURATION),
    ("start-delay", DURATION),
];
/// The roles that an operation can have, by their current names.
pub const ROLES: &[&str] = &["Promoted", "Started", "Stopped", "Unpromoted"];
/// Actions of an agent that the cluster never schedules by itself.
const NEVER_DEFAULT: &[&str] = &["meta-data", "metadata", "status", "validate-all"];

fn option<'a>(operation: &'a OperationOptions, name: &str) -> Option<&'a str> {
    operation.get(name).map(String::as_str)
}

/// Checks the operations that a user gave, and replaces legacy role names.
pub fn check(work: &mut Work<'_>, given: &mut [OperationOptions], metadata: Option<&Metadata>, force: bool) {
    for operation in given.iter_mut() {
        if let Some(role) = operation.get("role").cloned()
            && let Some(canonical) = values::role(&role)
        {
            if values::is_old_role(&role) {
                work.reports.deprecation(messages::deprecated_option_value("role", &role, canonical));
            }
            operation.insert("role".to_owned(), canonical.to_owned());
        }
        check_options(operation, &mut work.reports);
    }
    let names: Vec<String> = given.iter().filter_map(|operation| operation.get("name").cloned()).collect();
    if let Some(metadata) = metadata {
        let mut allowed: Vec<&str> = metadata.actions.iter().map(|action| action.name.as_str()).collect();
        // The cluster starts and stops a fence device without running its agent, so the metadata may omit these
        // actions.
        if metadata.name.starts_with("stonith:") {
            allowed.extend(["start", "stop"].into_iter().filter(|name| !metadata.has_action(name)));
        }
        check_names(&names, &allowed, force, &mut work.reports);
    }
    if given.iter().any(|operation| option(operation, "on-fail") == Some("demote")) && !work.failed() {
        // `on-fail=demote` was added in this schema.
        work.require_schema((3, 4));
    }
    check_repeated(work, given);
}

/// Warns of each operation's name, because the actions of an absent agent are unknown.
pub fn check_of_absent_agent(work: &mut Work<'_>, given: &[OperationOptions]) {
    let names: Vec<String> = given.iter().filter_map(|operation| operation.get("name").cloned()).collect();
    check_names(&names, &[], true, &mut work.reports);
}

fn check_names(names: &[String], allowed: &[&str], force: bool, reports: &mut Reports) {
    let mut reported: Vec<&String> = Vec::new();
    for name in names {
        if !allowed.contains(&name.as_str()) && !reported.contains(&name) {
            reported.push(name);
            let message = match allowed {
                [] => messages::invalid_option_value_without_hint("operation name", name),
                _ => messages::invalid_option_value("operation name", name, allowed),
            };
            reports.forceable(force, message);
        }
    }
}

fn check_options(operation: &OperationOptions, reports: &mut Reports) {
    if !operation.contains_key("name") {
        reports.error(messages::required_options_are_missing("resource operation", &["name"]));
    }
    let invalid: Vec<String> =
        operation.keys().filter(|name| !OPTIONS.contains(&name.as_str())).cloned().collect();
    if !invalid.is_empty() {
        reports.error(messages::invalid_options("resource operation", &invalid, OPTIONS));
    }
    if let Some(role) = option(operation, "role") {
        Kind::OneOf(ROLES).check("role", values::role(role).unwrap_or(role), reports);
    }
    for (name, kind) in VALUES {
        if let Some(value) = option(operation, name) {
            kind.check(name, value, reports);
        }
    }
    if operation.contains_key("interval-origin") && operation.contains_key("start-delay") {
        reports.error(messages::mutually_exclusive_pair(
            "resource operation",
            "interval-origin",
            "start-delay",
        ));
    }
    if let Some(id) = option(operation, "id")
        && let Some(message) = ids::problem(id, "operation id")
    {
        reports.error(message);
    }
}

fn same_action(left: &OperationOptions, right: &OperationOptions) -> bool {
    left.get("name") == right.get("name")
}

/// Reports operations that have the same name and interval.
fn check_repeated(work: &mut Work<'_>, given: &[OperationOptions]) {
    let mut intervals_by_action: IndexMap<(String, u64), Vec<String>> = IndexMap::new();
    for operation in given {
        let name = option(operation, "name").unwrap_or_default().to_owned();
        let interval = option(operation, "interval").map_or_else(|| default_interval(&name), str::to_owned);
        let Some(ms) = values::interval_ms(&interval) else { continue };
        intervals_by_action.entry((name, ms)).or_default().push(interval);
    }
    let repeated: Vec<(String, Vec<String>)> = intervals_by_action
        .into_iter()
        .filter(|(_, intervals)| intervals.len() > 1)
        .map(|((name, _), intervals)| (name, intervals))
        .collect();
    if !repeated.is_empty() {
        work.error(messages::resource_operation_interval_duplication(&repeated));
    }
}

/// The interval of an operation that has none: only a monitor recurs.
pub(crate) fn default_interval(name: &str) -> String {
    if name == "monitor" { "60s".to_owned() } else { "0s".to_owned() }
}

/// The operations of a new resource: the given ones, and the agent's defaults for the other actions.
pub fn complete(
    work: &mut Work<'_>,
    given: Vec<OperationOptions>,
    metadata: Option<&Metadata>,
    with_defaults: bool,
) -> Vec<OperationOptions> {
    let mut operations: Vec<OperationOptions> = given;
    let mut defaults = default_operations(metadata, with_defaults);
    defaults.retain(|default| !operations.iter().any(|operation| same_action(operation, default)));
    make_intervals_unique(work, &mut defaults);
    operations.extend(defaults);
    if !operations.iter().any(|operation| option(operation, "name") == Some("monitor")) {
        let mut monitor = OperationOptions::new();
        monitor.insert("name".to_owned(), "monitor".to_owned());
        operations.push(monitor);
    }
    for operation in &mut operations {
        let name = option(operation, "name").unwrap_or_default().to_owned();
        if !operation.contains_key("interval") {
            operation.insert("interval".to_owned(), default_interval(&name));
        }
    }
    operations.sort_by(|left, right| left.get("name").cmp(&right.get("name")));
    operations
}

/// The operations that the agent's metadata recommends. Without `all_actions`, and for fence agents, only the monitors.
pub(crate) fn default_operations(metadata: Option<&Metadata>, all_actions: bool) -> Vec<OperationOptions> {
    let Some(metadata) = metadata else { return Vec::new() };
    let stonith = metadata.name.starts_with("stonith:");
    let mut operations = Vec::new();
    for action in &metadata.actions {
        let is_default = if stonith || !all_actions {
            action.name == "monitor"
        } else {
            !NEVER_DEFAULT.contains(&action.name.as_str())
        };
        if !is_default {
            continue;
        }
        let mut operation = OperationOptions::new();
        operation.insert("name".to_owned(), action.name.clone());
        let interval = action.interval.clone().unwrap_or_else(|| default_interval(&action.name));
        operation.insert("interval".to_owned(), interval);
        for (name, value) in
            [("timeout", &action.timeout), ("role", &action.role), ("start-delay", &action.start_delay)]
        {
            if let Some(value) = value {
                operation.insert(name.to_owned(), value.clone());
            }
        }
        if let Some(depth) = action.depth.as_ref().filter(|depth| *depth != "0") {
            operation.insert("OCF_CHECK_LEVEL".to_owned(), depth.clone());
        }
        operations.push(operation);
    }
    operations
}

/// If an agent's defaults repeat an action's interval, adds seconds until it is unique.
fn make_intervals_unique(work: &mut Work<'_>, defaults: &mut [OperationOptions]) {
    let mut used: Vec<(String, u64)> = Vec::new();
    for operation in defaults {
        let name = option(operation, "name").unwrap_or_default().to_owned();
        let interval = option(operation, "interval").unwrap_or_default().to_owned();
        let Some(mut ms) = values::interval_ms(&interval) else { continue };
        let original_ms = ms;
        while used.contains(&(name.clone(), ms)) {
            ms = ms.saturating_add(1000);
        }
        if ms != original_ms {
            let adapted = (ms / 1000).to_string();
            work.warning(messages::resource_operation_interval_adapted(&name, &interval, &adapted));
            operation.insert("interval".to_owned(), adapted);
        }
        used.push((name, ms));
    }
}

/// The attributes of an `op`, in the order in which other tools write them.
const ATTRIBUTES: &[&str] = &[
    "name",
    "interval",
    "description",
    "start-delay",
    "interval-origin",
    "timeout",
    "enabled",
    "record-pending",
    "role",
    "on-fail",
];

/// Writes one operation below `operations`.
pub fn append(
    doc: &mut Document,
    operations: Element,
    resource: &str,
    operation: &OperationOptions,
) -> Element {
    let name = option(operation, "name").unwrap_or_default();
    let interval = option(operation, "interval").unwrap_or("0s");
    let id = match option(operation, "id") {
        Some(id) => id.to_owned(),
        None => ids::free(doc, &format!("{resource}-{name}-interval-{}", ids::sanitized_part(interval))),
    };
    let op = doc.append(operations, "op");
    set_attributes(doc, op, operation);
    doc.set_attr(op, "id", &id);
    if let Some(level) = option(operation, "OCF_CHECK_LEVEL").filter(|level| !level.is_empty()) {
        nvset::create(
            doc,
            op,
            "instance_attributes",
            None,
            &[("OCF_CHECK_LEVEL".to_owned(), level.to_owned())],
        );
    }
    op
}

/// Gives an existing `op` these options. It keeps its id, and whatever else is nested in it.
pub fn rewrite(doc: &mut Document, op: Element, operation: &OperationOptions) {
    const LEVEL: &str = "OCF_CHECK_LEVEL";
    set_attributes(doc, op, operation);
    match option(operation, LEVEL).filter(|level| !level.is_empty()) {
        Some(level) => nvset::update(doc, op, "instance_attributes", &[(LEVEL.to_owned(), level.to_owned())]),
        None => nvset::unset(doc, op, "instance_attributes", LEVEL),
    }
}

fn set_attributes(doc: &mut Document, op: Element, operation: &OperationOptions) {
    let schema = doc.attr(doc.root(), "validate-with").map(str::to_owned);
    for attribute in ATTRIBUTES {
        match option(operation, attribute) {
            Some(role) if *attribute == "role" => {
                doc.set_attr(op, attribute, &values::role_for_schema(role, schema.as_deref()))
            }
            Some(value) => doc.set_attr(op, attribute, value),
            None if *attribute == "id" => {}
            None => drop(doc.remove_attr(op, attribute)),
        }
    }
}

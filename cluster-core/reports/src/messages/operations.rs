//! Messages about the operations of a resource: duplicates, missing ones, and their intervals.

use crate::Message;
use crate::code;
use std::collections::BTreeMap;

/// The attributes of an operation, including its id.
pub type OpAttributes<'a> = BTreeMap<&'a str, &'a str>;

/// `existing` are the operations of that name that the resource has.
pub fn operation_already_exists(resource: &str, name: &str, existing: &[OpAttributes<'_>]) -> Message {
    let text = format!(
        "operation {name} already specified for {resource}, use --force to override:\n{}",
        operation_lines(existing)
    );
    Message::new(code::OPERATION_ALREADY_EXISTS, text)
        .with("resource_id", resource)
        .with("operation_name", name)
        .with("operations", existing)
}

/// As [`operation_already_exists`], when the interval is the same too. This cannot be forced.
pub fn operation_already_exists_with_interval(
    resource: &str,
    name: &str,
    seconds: u64,
    existing: &[OpAttributes<'_>],
) -> Message {
    let text = format!(
        "operation {name} with interval {seconds}s already specified for {resource}:\n{}",
        operation_lines(existing)
    );
    Message { message: text, ..operation_already_exists(resource, name, existing) }.with("interval", seconds)
}

/// `options` are the attributes that were searched for, besides the name.
pub fn operation_not_found(resource: &str, name: &str, options: &[(&str, &str)]) -> Message {
    let pairs = options.iter().map(|(name, value)| format!(" {name}={value}"));
    let text = format!("Unable to find operation matching: {name}{}", pairs.collect::<String>());
    Message::new(code::OPERATION_NOT_FOUND, text)
        .with("resource_id", resource)
        .with("operation_name", name)
        .with("options", options.iter().copied().collect::<BTreeMap<_, _>>())
}

/// `repeated` has each operation name with the spellings of its duplicated interval.
pub fn resource_operation_interval_duplication(repeated: &[(String, Vec<String>)]) -> Message {
    let mut duplications: BTreeMap<&str, Vec<&[String]>> = BTreeMap::new();
    let mut text = String::from("multiple specification of the same operation with the same interval:");
    for (name, intervals) in repeated {
        text += &format!("\n{name} with intervals {}", intervals.join(", "));
        duplications.entry(name).or_default().push(intervals);
    }
    Message::new(code::RESOURCE_OPERATION_INTERVAL_DUPLICATION, text).with("duplications", duplications)
}

pub fn resource_operation_interval_adapted(operation: &str, original: &str, adapted: &str) -> Message {
    let text = format!(
        "changing a {operation} operation interval from {original} to {adapted} to make the operation unique"
    );
    Message::new(code::RESOURCE_OPERATION_INTERVAL_ADAPTED, text)
        .with("operation_name", operation)
        .with("original_interval", original)
        .with("adapted_interval", adapted)
}

fn operation_lines(operations: &[OpAttributes<'_>]) -> String {
    operations.iter().map(operation_line).collect::<Vec<_>>().join("\n")
}

/// Formats an operation as "monitor interval=10s timeout=20s (r-monitor-interval-10s)".
fn operation_line(operation: &OpAttributes<'_>) -> String {
    let attribute = |name: &str| operation.get(name).copied().unwrap_or_default();
    let others = operation.iter().filter(|(name, _)| !matches!(**name, "id" | "name"));
    let mut options: Vec<String> = others.map(|(name, value)| format!("{name}={value}")).collect();
    options.sort();
    format!("{} {} ({})", attribute("name"), options.join(" "), attribute("id"))
}

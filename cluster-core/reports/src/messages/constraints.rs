//! Messages about invalid, missing and duplicate constraints, and about their rules.

use super::{as_strs, quoted};
use crate::Message;
use crate::code;
use std::collections::BTreeMap;

pub fn cannot_order_in_group() -> Message {
    let text = "Cannot create an order constraint for resources in the same group";
    Message::new(code::CANNOT_ORDER_IN_GROUP, text)
}

pub fn colocation_with_unpromotable_clone(id: &str) -> Message {
    let text = format!("clone '{id}' is not promotable, so it has no promoted instance to colocate with");
    Message::new(code::COLOCATION_WITH_UNPROMOTABLE_CLONE, text).with("resource_id", id)
}

pub fn colocation_with_itself(id: &str) -> Message {
    let text = format!("a colocation of '{id}' with itself has no effect");
    Message::new(code::COLOCATION_WITH_ITSELF, text).with("resource_id", id)
}

pub fn order_does_not_demote(first: &str, then: &str) -> Message {
    let text =
        format!("this order delays the promotion of '{then}', but does not demote it when '{first}' stops");
    Message::new(code::ORDER_DOES_NOT_DEMOTE, text).with("first", first).with("then", then)
}

pub fn service_without_mount(ids: &[String], directory: &str, is_enabled: bool) -> Message {
    let (when, advice) = match is_enabled {
        true => ("", "give it another mount there in the same batch"),
        false => (" once enabled", "tie it to a mount there before you enable it"),
    };
    let (services, point) = (quoted(ids), directory.escape_debug());
    let text = format!(
        "after this change, {services} could run without the mount on {point}{when}, and write to the disk below it; \
         {advice}, or check that it keeps no files there"
    );
    without_mount(text, ids, directory)
}

/// The services lose a mount, and their parameters name only other ones.
pub fn service_keeps_other_mounts(ids: &[String], directory: &str) -> Message {
    let (services, point) = (quoted(ids), directory.escape_debug());
    let text = format!(
        "{services} no longer has the mount on {point}, which its parameters do not name; check that the service's \
         own configuration keeps no files there"
    );
    without_mount(text, ids, directory)
}

/// The change enables services that have lost their mount while they were disabled.
pub fn service_enabled_without_mount(ids: &[String], directory: &str) -> Message {
    let (services, point) = (quoted(ids), directory.escape_debug());
    let text = format!(
        "{services} has lost its mount on {point} while it was disabled, and could write to the disk below it; first \
         tie it to a Filesystem there, with a group or with a colocation and an order, or check that it keeps no \
         files there"
    );
    without_mount(text, ids, directory)
}

fn without_mount(text: String, ids: &[String], directory: &str) -> Message {
    Message::new(code::SERVICE_WITHOUT_MOUNT, text)
        .with("resource_ids", ids.to_vec())
        .with("directory", directory)
}

pub fn disk_in_two_mounts(disk: &str, ids: &[&str]) -> Message {
    let ids = Vec::from_iter(ids.iter().map(|it| it.to_string()));
    let text = format!(
        "after this change, {} could mount {} on different nodes, which destroys its file system; put them in one \
         group, or keep one disabled until 'rhapsody constraint colocation add' has tied them",
        quoted(&ids),
        disk.escape_debug()
    );
    Message::new(code::DISK_IN_TWO_MOUNTS, text).with("resource_ids", ids).with("device", disk)
}

pub fn disk_mounted_at_boot(id: &str, disk: &str, node: &str, point: &str) -> Message {
    let text = format!(
        "{node} mounts {} of '{id}' at each boot, also while another node has it, which destroys its file system; \
         give the entry for {} in /etc/fstab the option noauto, and run 'systemctl daemon-reload' there",
        disk.escape_debug(),
        point.escape_debug()
    );
    Message::new(code::DISK_USED_ELSEWHERE, text)
        .with("resource_id", id)
        .with("device", disk)
        .with("node", node)
}

/// The `ids` name the disk in different ways.
pub fn disk_has_two_names(disk: &str, ids: &[&str]) -> Message {
    Message { code: code::DISK_USED_ELSEWHERE.as_str().to_owned(), ..disk_in_two_mounts(disk, ids) }
}

pub fn disk_not_examined(node: &str, reason: &str) -> Message {
    let text = format!("Unable to tell whether {node} mounts the new disk at boot: {reason}");
    Message::new(code::DISK_NOT_EXAMINED, text).with("node", node).with("reason", reason)
}

pub fn mount_not_tied(id: &str) -> Message {
    let text = format!(
        "after this change, '{id}' lacks its colocation with the promoted mirror or its order after the promotion, \
         so its mount can fail"
    );
    Message::new(code::MOUNT_NOT_TIED, text).with("resource_id", id)
}

/// `reason` says which node has that copy.
pub fn only_good_copy(reason: &str) -> Message {
    let text = format!("{reason}; without that copy, the services on the mirror have no data");
    Message::new(code::ONLY_GOOD_COPY, text).with("reason", reason)
}

pub fn drbd_constraint_removed(id: &str) -> Message {
    let text = format!(
        "this change removes the constraint '{id}', with which DRBD bars a stale copy; unless the resync has ended, \
         that copy can be promoted and newer data lost"
    );
    Message::new(code::DRBD_CONSTRAINT_CHANGED, text).with("id", id)
}

pub fn drbd_constraint_written(id: &str) -> Message {
    let text = format!(
        "this change writes the constraint '{id}', with which DRBD bars a stale copy; if it is from an earlier outage, \
         it can bar the good copy and allow a stale one"
    );
    Message::new(code::DRBD_CONSTRAINT_CHANGED, text).with("id", id)
}

pub fn drbd_constraint_ignored(id: &str) -> Message {
    let text = format!(
        "the constraint '{id}' is not applied, because DRBD's handlers own it; remove it from the file"
    );
    Message::new(code::DRBD_CONSTRAINT_IGNORED, text).with("id", id)
}

pub fn order_does_not_await_clone(id: &str) -> Message {
    let text = format!("with require-all=false, the next set waits only until clone '{id}' begins to start");
    Message::new(code::ORDER_DOES_NOT_AWAIT_CLONE, text).with("resource_id", id)
}

/// `weight` is the name and value of the constraint's kind or score.
pub fn constraint_adding(first: &str, then: &str, weight: (&str, &str), options: &[(&str, &str)]) -> Message {
    let words: Vec<String> = options.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let (name, value) = weight;
    let text = format!("Adding {first} {then} ({name}: {value}) (Options: {})", words.join(" "));
    let options: BTreeMap<_, _> = options.iter().copied().chain([weight]).collect();
    Message::new(code::CONSTRAINT_ADDING, text)
        .with("first", first)
        .with("then", then)
        .with("options", options)
}

pub fn constraint_not_found(id: &str) -> Message {
    Message::new(code::CONSTRAINT_NOT_FOUND, format!("Unable to find constraint - '{id}'")).with("id", id)
}

/// No constraint of this type names the resources.
pub fn constraint_not_found_of_resources(constraint_type: &str, resources: &[impl AsRef<str>]) -> Message {
    let list_name = if constraint_type == "order" { "ordering" } else { constraint_type };
    Message::new(code::CONSTRAINT_NOT_FOUND, format!("No matching resources found in {list_name} list"))
        .with("constraint_type", constraint_type)
        .with("resource_ids", as_strs(resources))
}

pub fn duplicate_constraints_exist(ids: &[String]) -> Message {
    Message::new(code::DUPLICATE_CONSTRAINTS_EXIST, "Duplicate constraint already exists")
        .with("constraint_ids", ids)
}

/// As [`duplicate_constraints_exist`], with one line for each duplicate.
pub fn duplicate_constraints_exist_shown(ids: &[String], lines: &[String]) -> Message {
    let text = format!("duplicate constraint already exists\n  {}", lines.join("\n  "));
    Message { message: text, ..duplicate_constraints_exist(ids) }
}

pub fn duplicate_constraints_list(ids: &[String]) -> Message {
    Message::new(code::DUPLICATE_CONSTRAINTS_LIST, format!("Duplicate constraints: {}", ids.join(", ")))
        .with("constraint_ids", ids)
}

pub fn location_node_existence_not_checked() -> Message {
    let text = "Node names are not checked without a live cluster";
    Message::new(code::LOCATION_NODE_EXISTENCE_NOT_CHECKED, text)
}

/// `parent_type` is `clone` or `bundle`.
pub fn resource_for_constraint_is_multiinstance(resource: &str, parent_type: &str, parent: &str) -> Message {
    let text = format!(
        "{resource} is part of a {parent_type}; name the {parent_type} {parent} in the constraint instead"
    );
    Message::new(code::RESOURCE_FOR_CONSTRAINT_IS_MULTIINSTANCE, text)
        .with("resource_id", resource)
        .with("parent_type", parent_type)
        .with("parent_id", parent)
}

// Rules.

/// `expression_type` is the type's name in the JSON form of constraints: `RSC_EXPRESSION`, `OP_EXPRESSION`, or
/// `EXPRESSION` for a test of a node attribute.
pub fn rule_expression_not_allowed(expression_type: &str) -> Message {
    let keywords = match expression_type {
        "RSC_EXPRESSION" => "Keyword 'resource'",
        "OP_EXPRESSION" => "Keyword 'op'",
        _ => "Keywords 'defined', 'not_defined', 'eq', 'ne', 'gte', 'gt', 'lte' and 'lt'",
    };
    let text = format!("{keywords} cannot be used in a rule in this command");
    Message::new(code::RULE_EXPRESSION_NOT_ALLOWED, text).with("expression_type", expression_type)
}

pub fn rule_expression_options_duplication(names: &[&String]) -> Message {
    let text = format!("Duplicate options in a single (sub)expression: {}", quoted(names));
    Message::new(code::RULE_EXPRESSION_OPTIONS_DUPLICATION, text).with("duplicate_option_list", names)
}

/// The text shows the rule with a caret under the error. Columns are counted from 1.
pub fn rule_expression_parse_error(rule: &str, column: usize) -> Message {
    const SHOWN_CHARS_MAX: usize = 200;
    // A long rule is cut to a window that is centred on the error, but does not extend past the rule's end.
    let length = rule.chars().count();
    let skipped = column.saturating_sub(SHOWN_CHARS_MAX / 2).min(length.saturating_sub(SHOWN_CHARS_MAX));
    let excerpt: String = rule.chars().skip(skipped).take(SHOWN_CHARS_MAX).collect();
    let subject = if length > SHOWN_CHARS_MAX { "The text".to_owned() } else { format!("'{rule}'") };
    let dashes = "-".repeat(column.saturating_sub(skipped + 1));
    let text = format!(
        "{subject} is not a valid rule expression, parse error near or after line 1 column {column}\n  \
         {excerpt}\n  {dashes}^"
    );
    Message::new(code::RULE_EXPRESSION_PARSE_ERROR, text)
        .with("rule_string", rule)
        .with("line_number", 1)
        .with("column_number", column)
}

/// `unit` names what is counted, such as "words" or "levels of nesting".
pub fn rule_expression_too_large(limit: usize, unit: &str) -> Message {
    let text = format!("the rule exceeds the limit of {limit} {unit}");
    Message::new(code::RULE_EXPRESSION_TOO_LARGE, text).with("limit", limit).with("unit", unit)
}

pub fn rule_expression_since_greater_than_until(since: &str, until: &str) -> Message {
    let text = format!("Since '{since}' is not sooner than until '{until}'");
    Message::new(code::RULE_EXPRESSION_SINCE_GREATER_THAN_UNTIL, text)
        .with("since", since)
        .with("until", until)
}

//! Messages about the CIB as a whole: reading, upgrading and pushing it, and removing its elements.

use super::{as_strs, plural, prefixed_reason, quoted};
use crate::Message;
use crate::code;
use std::collections::BTreeMap;
use std::fmt::Display;

// Reading.

pub fn cib_load_error(reason: impl Display) -> Message {
    prefixed_reason(code::CIB_LOAD_ERROR, "the live CIB cannot be read: ", reason)
}

pub fn cib_load_error_scope_missing(scope: &str, allowed: &[&str]) -> Message {
    let text = format!("invalid CIB scope '{scope}', use one of: {}", allowed.join(", "));
    Message::new(code::CIB_LOAD_ERROR_SCOPE_MISSING, text).with("scope", scope).with("allowed", allowed)
}

pub fn cib_cannot_find_mandatory_section(section: &str) -> Message {
    let text = format!("the CIB has no section '{section}'");
    Message::new(code::CIB_CANNOT_FIND_MANDATORY_SECTION, text).with("section", section)
}

pub fn cib_seen_in_part(user: &str) -> Message {
    let text = format!("this is a part of the configuration: the ACLs hide the rest from '{user}'");
    Message::new(code::CIB_SEEN_IN_PART, text).with("user", user)
}

// Upgrading.

/// The schema was upgraded because another change needed it.
pub fn cib_upgrade_successful() -> Message {
    Message::new(code::CIB_UPGRADE_SUCCESSFUL, "CIB has been upgraded to the latest schema version.")
}

/// The schema was upgraded on request.
pub fn cluster_cib_upgrade_successful() -> Message {
    Message::new(code::CIB_UPGRADE_SUCCESSFUL, "Cluster CIB has been upgraded to latest version")
}

// Changing and removing elements.

pub fn cib_element_description_not_supported(id: &str, element_type: &str) -> Message {
    let text = format!("'{id}' is a {element_type}, which cannot have a description");
    Message::new(code::CIB_ELEMENT_DESCRIPTION_NOT_SUPPORTED, text)
        .with("id", id)
        .with("current_type", element_type)
}

pub fn cib_remove_resources(ids: &[impl AsRef<str>]) -> Message {
    let text = format!("Removing resource{}: {}", plural(ids.len(), "", "s"), quoted(ids));
    Message::new(code::CIB_REMOVE_RESOURCES, text).with("id_list", as_strs(ids))
}

/// `elements` maps each id to its type as users know it, such as `resource` or `constraint`.
pub fn cib_remove_dependant_elements(elements: &BTreeMap<String, String>) -> Message {
    let mut names: Vec<String> = elements.iter().map(|(id, kind)| format!("{kind} '{id}'")).collect();
    names.sort();
    Message::new(
        code::CIB_REMOVE_DEPENDANT_ELEMENTS,
        format!("Removing dependant elements: {}", names.join(", ")),
    )
    .with("id_type_map", elements)
}

/// A constraint is removed together with the resource that it refers to.
pub fn cib_remove_dependant_constraint(constraint: &str) -> Message {
    Message::new(code::CIB_REMOVE_DEPENDANT_ELEMENTS, format!("Removing Constraint - {constraint}"))
        .with("constraint_id", constraint)
}

pub fn cannot_check_resources_stopped_before_deletion(ids: &[String]) -> Message {
    let text = format!(
        "Without a live cluster it is unknown whether resource{} {} {} stopped. One that still runs when \
         this configuration is pushed becomes an orphan.",
        plural(ids.len(), "", "s"),
        quoted(ids),
        plural(ids.len(), "is", "are")
    );
    Message::new(code::CANNOT_CHECK_RESOURCES_STOPPED_BEFORE_DELETION, text).with("resource_id_list", ids)
}

pub fn stopping_resources_before_deleting_skipped() -> Message {
    let text = "Nothing is stopped first: this command changes a file, not a live cluster";
    Message::new(code::STOPPING_RESOURCES_BEFORE_DELETING_SKIPPED, text)
}

// Pushing.

pub fn cib_push_nothing() -> Message {
    let text = "The new CIB is the same as the original CIB, nothing to push.";
    Message::new(code::CIB_PUSH_NOTHING, text)
}

pub fn cib_push_error_scope_and_diff() -> Message {
    Message::new(code::CIB_PUSH_ERROR, "Cannot use both scope and diff-against")
}

/// `input` names the input, such as "new cib".
pub fn cib_push_error_unreadable(input: &str, reason: &str) -> Message {
    Message::new(code::CIB_PUSH_ERROR, format!("unable to parse {input}: {reason}"))
        .with("file", input)
        .with("reason", reason)
}

pub fn cib_push_error_difference(reason: &str) -> Message {
    prefixed_reason(code::CIB_PUSH_ERROR, "the difference does not apply to the CIB: ", reason)
}

pub fn cib_push_error_scope_missing(scope: &str) -> Message {
    let text = format!("unable to push cib, scope '{scope}' not present in new cib");
    Message::new(code::CIB_PUSH_ERROR, text).with("scope", scope)
}

/// The versions have the form `admin_epoch.epoch`, such as "0.12".
pub fn cib_push_error_older(pushed: &str, existing: &str) -> Message {
    let text = format!(
        "Unable to push the CIB: its version ({pushed}) is older than the cluster's ({existing}). Repeat \
         your change on a fresh copy from 'rhapsody cluster cib', or add --config to roll back to \
         an unedited copy"
    );
    Message::new(code::CIB_PUSH_ERROR, text).with("pushed_version", pushed).with("current_version", existing)
}

/// `last_written` and `copy_written` are the times of the last write, as recorded in the live CIB and in the copy.
pub fn cib_push_error_changed_meanwhile(last_written: &str, copy_written: &str) -> Message {
    let text = format!(
        "Unable to push the CIB: the cluster's configuration changed ({last_written}) after this copy was \
         taken ({copy_written}), and the push would undo that. Push only your changes with \
         diff-against=ORIGINAL, or add --config to roll back to an unedited copy"
    );
    Message::new(code::CIB_PUSH_ERROR, text)
        .with("last_written", last_written)
        .with("last_written_in_copy", copy_written)
}

/// The text lists only the first problems; the payload has all of them.
pub fn cib_push_error_invalid(problems: &[impl AsRef<str>]) -> Message {
    const SHOWN_MAX: usize = 10;
    let mut lines: Vec<String> =
        problems.iter().take(SHOWN_MAX).map(|problem| format!("  {}", problem.as_ref())).collect();
    if problems.len() > SHOWN_MAX {
        lines.push(format!("  and {} more", problems.len() - SHOWN_MAX));
    }
    let text = format!("the CIB to push is not valid, nothing was changed:\n{}", lines.join("\n"));
    Message::new(code::CIB_PUSH_ERROR, text).with("problems", as_strs(problems))
}

/// `problems` are the first schema violations that the change would introduce.
pub fn cib_push_error_problems(problems: &[String]) -> Message {
    let text = format!(
        "Unable to update cib: the update does not conform to the configured schema\n  {}",
        problems.join("\n  ")
    );
    Message::new(code::CIB_PUSH_ERROR, text).with("problems", problems)
}

/// The user forced an option that no schema allows.
pub fn cib_push_error_schema() -> Message {
    let text = "Unable to update cib: the update does not conform to the configured schema";
    Message::new(code::CIB_PUSH_ERROR, text)
}

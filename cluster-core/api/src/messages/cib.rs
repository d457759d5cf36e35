//! Messages about the CIB as a whole: properties, defaults, removal of elements, and rejected changes.

use super::{list, plural, quoted};
use crate::Message;
use crate::code;
use std::collections::BTreeMap;

pub fn cib_element_description_not_supported(id: &str, what: &str) -> Message {
    let text = format!("'{id}' is a {what}, which cannot have a description");
    Message::new(code::CIB_ELEMENT_DESCRIPTION_NOT_SUPPORTED, text).with("id", id).with("current_type", what)
}

/// `problems` are the first schema violations that the change would introduce.
pub fn cib_push_error_problems(problems: &[String]) -> Message {
    let text = format!(
        "Unable to update cib: the update does not conform to the configured schema\n  {}",
        problems.join("\n  ")
    );
    Message::new(code::CIB_PUSH_ERROR, text).with("problems", problems)
}

pub fn cib_upgrade_successful() -> Message {
    Message::new(code::CIB_UPGRADE_SUCCESSFUL, "CIB has been upgraded to the latest schema version.")
}

/// `name` is empty if the secret is the address of an alert recipient.
pub fn secret_is_hidden(name: &str, owner: &str) -> Message {
    let what = if name.is_empty() { "the address of a recipient" } else { name };
    let text = format!(
        "{what} of '{owner}' is '****', the placeholder that read-only users see for a secret; give the \
         real value"
    );
    Message::new(code::SECRET_IS_HIDDEN, text).with("option_name", name).with("owner_id", owner)
}

// Properties.

pub fn cannot_do_action_with_absent_property(names: &[String], set: &str) -> Message {
    let text = format!(
        "Cannot remove {} {}, {} not present in property set '{set}'",
        plural(names.len(), "property", "properties"),
        quoted(names),
        plural(names.len(), "it is", "they are")
    );
    Message::new(code::CANNOT_DO_ACTION_WITH_ABSENT_PROPERTY, text)
        .with("property_names", names)
        .with("property_set_id", set)
}

pub fn no_stonith_means_would_be_left_due_to_properties(name: &str, value: &str) -> Message {
    let text = format!(
        "{name}={value} turns fencing off: after the loss of a node, a resource may run in two places or \
         not be recovered"
    );
    Message::new(code::NO_STONITH_MEANS_WOULD_BE_LEFT_DUE_TO_PROPERTIES, text)
        .with("property_name", name)
        .with("property_value", value)
}

pub fn quorum_ignored(nodes: usize) -> Message {
    let text = format!(
        "no-quorum-policy=ignore is not safe with {nodes} nodes: after a network split every partition \
         keeps running, so a resource may be active in several of them, even with fencing"
    );
    Message::new(code::QUORUM_IGNORED, text).with("node_count", nodes)
}

pub fn property_without_effect(name: &str) -> Message {
    let text = format!("{name} is stored, but has no effect unless Pacemaker runs the cluster");
    Message::new(code::PROPERTY_WITHOUT_EFFECT, text).with("property_name", name)
}

/// `wait_for_all` was turned off in a two-node cluster.
pub fn pair_without_waiting() -> Message {
    let text = "with wait_for_all=0 a node of a two-node cluster has quorum as soon as it starts: if it \
                cannot reach its peer, it fences it, and changes made there may be lost";
    Message::new(code::PAIR_WITHOUT_WAITING, text)
}

// Defaults.

pub fn cib_nvset_ambiguous_provide_nvset_id(ids: &[String]) -> Message {
    let text =
        format!("There is more than one set of defaults; choose one with 'set update': {}", quoted(ids));
    Message::new(code::CIB_NVSET_AMBIGUOUS_PROVIDE_NVSET_ID, text).with("nvset_ids", ids)
}

pub fn defaults_can_be_overridden() -> Message {
    let text = "A value that is set on a resource takes precedence over these defaults";
    Message::new(code::DEFAULTS_CAN_BE_OVERRIDDEN, text)
}

// Removal.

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

/// `elements` maps each id to its type as users know it, such as `resource` or `constraint`.
pub fn cib_remove_dependant_elements(elements: &BTreeMap<String, String>) -> Message {
    let mut names: Vec<String> = elements.iter().map(|(id, what)| format!("{what} '{id}'")).collect();
    names.sort();
    Message::new(
        code::CIB_REMOVE_DEPENDANT_ELEMENTS,
        format!("Removing dependant elements: {}", names.join(", ")),
    )
    .with("id_type_map", elements)
}

pub fn stopping_resources_before_deleting_skipped() -> Message {
    let text = "Nothing is stopped first: this command changes a file, not a live cluster";
    Message::new(code::STOPPING_RESOURCES_BEFORE_DELETING_SKIPPED, text)
}

pub fn cluster_cib_upgrade_successful() -> Message {
    Message::new(code::CIB_UPGRADE_SUCCESSFUL, "Cluster CIB has been upgraded to latest version")
}

pub fn cib_push_nothing() -> Message {
    let text = "The new CIB is the same as the original CIB, nothing to push.";
    Message::new(code::CIB_PUSH_NOTHING, text)
}

pub fn cib_push_error_scope_and_diff() -> Message {
    Message::new(code::CIB_PUSH_ERROR, "Cannot use both scope and diff-against")
}

/// `what` names the input, such as "new cib".
pub fn cib_push_error_unreadable(what: &str, reason: &str) -> Message {
    Message::new(code::CIB_PUSH_ERROR, format!("unable to parse {what}: {reason}"))
        .with("file", what)
        .with("reason", reason)
}

pub fn cib_push_error_difference(reason: &str) -> Message {
    Message::new(code::CIB_PUSH_ERROR, format!("the difference does not fit the CIB: {reason}"))
        .with("reason", reason)
}

pub fn cib_push_error_scope_missing(scope: &str) -> Message {
    let text = format!("unable to push cib, scope '{scope}' not present in new cib");
    Message::new(code::CIB_PUSH_ERROR, text).with("scope", scope)
}

/// The versions have the form `admin_epoch.epoch`, such as "0.12".
pub fn cib_push_error_older(pushed: &str, existing: &str) -> Message {
    let text = format!(
        "Unable to push the CIB: its version ({pushed}) is older than the cluster's ({existing}). Repeat \
         your change on a fresh copy from 'rhapsody cluster cib', or add --config to overwrite the \
         configuration regardless of its version"
    );
    Message::new(code::CIB_PUSH_ERROR, text).with("pushed_version", pushed).with("current_version", existing)
}

/// `last_written` and `copy_written` are the times of the last write, as recorded in the live CIB and in the copy.
pub fn cib_push_error_changed_meanwhile(last_written: &str, copy_written: &str) -> Message {
    let text = format!(
        "Unable to push the CIB: the cluster's configuration changed ({last_written}) after this copy was taken \
         ({copy_written}), and the push would undo that. Push only your changes with diff-against=ORIGINAL, or \
         add --config to overwrite the configuration anyway"
    );
    Message::new(code::CIB_PUSH_ERROR, text)
        .with("last_written", last_written)
        .with("last_written_in_copy", copy_written)
}

pub fn cib_push_error_invalid(problems: &[impl AsRef<str>]) -> Message {
    const SHOWN_MAX: usize = 10;
    let mut lines: Vec<String> =
        problems.iter().take(SHOWN_MAX).map(|problem| format!("  {}", problem.as_ref())).collect();
    if problems.len() > SHOWN_MAX {
        lines.push(format!("  and {} more", problems.len() - SHOWN_MAX));
    }
    let text = format!("the CIB to push is not valid, nothing was changed:\n{}", lines.join("\n"));
    Message::new(code::CIB_PUSH_ERROR, text).with("problems", list(problems))
}

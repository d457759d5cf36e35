//! Messages about cluster properties, and about the defaults of resources and operations.

use super::{plural, quoted};
use crate::Message;
use crate::code;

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

/// `in_force` is the name and value that the set `by_set` has for the property.
pub fn property_overridden(name: &str, by_set: &str, in_force: (&str, &str)) -> Message {
    let (by_name, by_value) = in_force;
    let text = format!(
        "The change of {name} has no effect, because {by_name}={by_value} in the set '{by_set}' is in force; \
         change that with 'crm_attribute --set-name {by_set} --name {by_name} --update VALUE'"
    );
    overridden("crm_config", name, text)
}

pub fn property_set_not_in_effect(name: &str, set: &str) -> Message {
    let text = format!("The change of {name} has no effect until the rule of the set '{set}' passes");
    overridden("crm_config", name, text)
}

/// The value in force is not shown, because it may be a password.
pub fn setting_overridden(owner: &str, name: &str, by_set: &str) -> Message {
    let text = format!(
        "The change of {name} in '{owner}' has no effect, because the value in the set '{by_set}' is in force"
    );
    overridden(owner, name, text)
}

fn overridden(owner: &str, name: &str, text: String) -> Message {
    Message::new(code::SETTING_OVERRIDDEN, &text)
        .with("owner", owner)
        .with("option_name", name)
        .with("reason", text)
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

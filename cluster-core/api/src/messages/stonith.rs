//! Messages about fence devices and fencing levels.

use super::{deprecated_option, listed};
use crate::Message;
use crate::code::{self, Code};

pub fn no_stonith_means_would_be_left() -> Message {
    let text = "No enabled fence device would be left, so the cluster could not recover from a lost node \
                or a failed stop";
    Message::new(code::NO_STONITH_MEANS_WOULD_BE_LEFT, text)
}

pub fn fencing_test_failed(node: &str, reason: &str) -> Message {
    let text = format!("Fencing test of node '{node}' failed: {reason}");
    Message::new(code::FENCING_TEST_FAILED, text).with("node", node).with("reason", reason)
}

pub fn fencing_test_refused(reason: &str) -> Message {
    Message::new(code::FENCING_TEST_REFUSED, format!("No node was fenced: {reason}")).with("reason", reason)
}

/// `kind` is `race`, `timeout`, `device` or `quorum`.
pub fn fencing_at_risk(kind: &str, text: String) -> Message {
    Message::new(code::FENCING_AT_RISK, text).with("kind", kind)
}

/// A prediction of `cluster check`, in a dry run or before a stop.
pub fn service_at_risk(text: String) -> Message {
    Message::new(code::SERVICE_AT_RISK, text)
}

/// Setting `action` makes every fence action the same.
pub fn stonith_deprecated_action() -> Message {
    let message = deprecated_option("stonith", "action", &["pcmk_off_action", "pcmk_reboot_action"]);
    Message { code: code::STONITH_DEPRECATED_ACTION.as_str().to_owned(), ..message }
}

pub fn stonith_resources_do_not_exist(ids: &[String]) -> Message {
    let text = format!("Stonith resource(s) {} do not exist", listed(ids));
    Message::new(code::STONITH_RESOURCES_DO_NOT_EXIST, text).with("stonith_ids", ids)
}

/// `target` is the type (`node`, `pattern` or `attribute`) and the value of the level's target.
pub fn cib_fencing_level_already_exists(level: &str, target: (&str, &str), devices: &[String]) -> Message {
    fencing_level_message(
        code::CIB_FENCING_LEVEL_ALREADY_EXISTS,
        Some(level),
        Some(target),
        devices,
        "already exists",
    )
}

/// The text repeats the search criteria that were given.
pub fn cib_fencing_level_does_not_exist(
    level: Option<&str>,
    target: Option<(&str, &str)>,
    devices: &[String],
) -> Message {
    fencing_level_message(code::CIB_FENCING_LEVEL_DOES_NOT_EXIST, level, target, devices, "does not exist")
}

fn fencing_level_message(
    code: Code,
    level: Option<&str>,
    target: Option<(&str, &str)>,
    devices: &[String],
    predicate: &str,
) -> Message {
    let mut text = String::from("Fencing level");
    if let Some((_, value)) = target {
        text += &format!(" for '{value}'");
    }
    if let Some(level) = level {
        text += &format!(" at level '{level}'");
    }
    if !devices.is_empty() {
        text += &format!(" with device(s) {}", listed(devices));
    }
    Message::new(code, format!("{text} {predicate}"))
        .with("level", level)
        .with("target_type", target.map(|(kind, _)| kind))
        .with("target_value", target.map(|(_, value)| value))
        .with("devices", devices)
}

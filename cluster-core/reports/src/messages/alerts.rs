//! Messages about alerts: their recipients, and tests of them.

use crate::Message;
use crate::code;

pub fn cib_alert_recipient_already_exists(alert: &str, recipient: &str) -> Message {
    let text = format!("Recipient '{recipient}' in alert '{alert}' already exists");
    Message::new(code::CIB_ALERT_RECIPIENT_ALREADY_EXISTS, text)
        .with("alert", alert)
        .with("recipient", recipient)
}

pub fn cib_alert_recipient_value_invalid(recipient: &str) -> Message {
    let text = format!("Recipient value '{recipient}' is not valid.");
    Message::new(code::CIB_ALERT_RECIPIENT_VALUE_INVALID, text).with("recipient", recipient)
}

pub fn alert_test_succeeded(id: &str) -> Message {
    Message::new(code::ALERT_TEST_SUCCEEDED, format!("sent to '{id}'")).with("id", id)
}

pub fn alert_test_failed(id: &str, reason: &str) -> Message {
    Message::new(code::ALERT_TEST_FAILED, format!("not sent to '{id}': {reason}"))
        .with("id", id)
        .with("reason", reason)
}

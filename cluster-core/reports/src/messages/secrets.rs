//! Messages about secret parameters: those that are hidden from a user, and those that are stored outside the CIB.

use super::reason_only;
use crate::Message;
use crate::code;

/// `hidden` is the placeholder that replaces a secret.
pub fn secrets_are_hidden(hidden: &str) -> Message {
    let text = format!(
        "'{hidden}' stands in place of passwords and other secrets, which only users with write \
         permission see"
    );
    Message::new(code::SECRETS_ARE_HIDDEN, text).with("hidden", hidden)
}

/// `name` is empty if the secret is the address of an alert recipient.
pub fn secret_is_hidden(name: &str, owner: &str) -> Message {
    let subject = if name.is_empty() { "the address of a recipient" } else { name };
    let text = format!(
        "{subject} of '{owner}' is '****', the placeholder that read-only users see for a secret; give the \
         real value"
    );
    Message::new(code::SECRET_IS_HIDDEN, text).with("option_name", name).with("owner_id", owner)
}

/// A secret parameter cannot be read, stored or distributed.
pub fn secret_error(reason: &str) -> Message {
    reason_only(code::SECRET_ERROR, reason)
}

/// A parameter has been moved from the CIB into a secret.
pub fn secret_in_checkpoints() -> Message {
    let text = "Earlier checkpoints, scheduler inputs and backups still have the value that was in the CIB";
    Message::new(code::SECRET_IN_CHECKPOINTS, text)
}

pub fn secrets_not_sent() -> Message {
    Message::new(
        code::SECRETS_NOT_SENT,
        "The node is offline, and gets the secrets when its rhapsody-pcsd is back",
    )
}

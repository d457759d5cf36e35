//! Messages of `volume`. None has the text of DRBD's file, because that holds a secret.

use super::reason_only;
use crate::Message;
use crate::code;

pub fn volume_refused(reason: &str) -> Message {
    reason_only(code::VOLUME_REFUSED, reason)
}

pub fn volume_failed(reason: &str) -> Message {
    reason_only(code::VOLUME_FAILED, reason)
}

pub fn volume_not_confirmed() -> Message {
    let reason = "the request must have the 'identities' of the disks from a dry run; \
                  they are missing, or a disk has changed since";
    reason_only(code::VOLUME_NOT_CONFIRMED, reason)
}

/// `description` names the commands that finish or abandon the creation.
pub fn volume_unfinished(description: &str) -> Message {
    reason_only(code::VOLUME_UNFINISHED, description)
}

pub fn volume_changed(description: &str) -> Message {
    reason_only(code::VOLUME_CHANGED, description)
}

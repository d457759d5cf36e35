//! Writes the fencing history as XML.

use super::{add, set_optional};
use crate::words;
use rhapsody_protocol::{FenceEvent, FenceState};
use rhapsody_xml::{Document, Element};

/// The `status` of `<fence_history>` is the exit code of reading the history.
const HISTORY_READ_OK: &str = "0";
/// The `extended-status` of an event that is still pending.
const EXTENDED_STATUS_PENDING: &str = "1";

/// Appends `<fence_history>`, unless it would be empty.
pub(super) fn fence_history_xml(doc: &mut Document, parent: Element, events: &[FenceEvent]) {
    if events.is_empty() {
        return;
    }
    let list = add(doc, parent, "fence_history", &[("status", HISTORY_READ_OK)]);
    for event in events {
        fence_event_xml(doc, list, event);
    }
}

/// Appends one fencing event to `parent`.
pub fn fence_event_xml(doc: &mut Document, parent: Element, event: &FenceEvent) {
    let attributes = [
        ("action", event.action.as_str()),
        ("target", &event.target),
        ("client", &event.client),
        ("origin", &event.origin),
        ("status", event.state.as_str()),
    ];
    let element = add(doc, parent, "fence_event", &attributes);
    if event.state == FenceState::Pending {
        doc.set_attr(element, "extended-status", EXTENDED_STATUS_PENDING);
    }
    set_optional(doc, element, "delegate", event.delegate.as_deref());
    set_optional(doc, element, "completed", event.completed.map(words::iso_date).as_deref());
}

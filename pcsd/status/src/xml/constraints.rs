//! Writes tickets and bans as XML.

use super::{add, bool_text};
use crate::types::{Ban, Ticket};
use crate::words;
use rhapsody_xml::{Document, Element};

/// Appends `<tickets>`, unless it would be empty.
pub(super) fn tickets_xml(doc: &mut Document, parent: Element, tickets: &[Ticket]) {
    if tickets.is_empty() {
        return;
    }
    let list = doc.append(parent, "tickets");
    for ticket in tickets {
        let status = if ticket.granted { "granted" } else { "revoked" };
        let attributes =
            [("id", ticket.id.as_str()), ("status", status), ("standby", bool_text(ticket.standby))];
        let element = add(doc, list, "ticket", &attributes);
        for (name, value) in &ticket.attributes {
            doc.set_attr(element, name, value);
        }
        if let Some(time) = ticket.last_granted {
            doc.set_attr(element, "last-granted", &words::date(time));
        }
    }
}

/// Appends `<bans>`, unless it would be empty.
pub(super) fn bans_xml(doc: &mut Document, parent: Element, bans: &[Ban]) {
    if bans.is_empty() {
        return;
    }
    let list = doc.append(parent, "bans");
    for ban in bans {
        let attributes = [
            ("id", ban.id.as_str()),
            ("resource", &ban.resource),
            ("node", &ban.node),
            ("weight", &ban.weight.to_string()),
            ("promoted-only", bool_text(ban.promoted_only)),
            // The former name of `promoted-only`.
            ("master_only", bool_text(ban.promoted_only)),
        ];
        add(doc, list, "ban", &attributes);
    }
}

//! Converts changes of the tickets in a CIB's status section into requests for the core.

use rhapsody_cib::{Cib, Element};
use rhapsody_reports::core::Request;
use std::collections::BTreeMap;

type Attributes = BTreeMap<String, String>;

/// The new value of each changed attribute of a ticket. `None` deletes the attribute.
pub type Changes = BTreeMap<String, Option<String>>;

/// Returns the `ticket_state` elements.
pub fn states(cib: &Cib) -> Vec<Element> {
    section(cib).into_iter().flat_map(|tickets| cib.children_named(tickets, "ticket_state")).collect()
}

/// Returns a request for each ticket that differs in `new`, and resets the tickets of `new` to those of `old`.
pub fn take_changes(old: &Cib, new: &mut Cib) -> Vec<Request> {
    let (before, after) = (attributes_by_ticket(old), attributes_by_ticket(new));
    let mut requests: Vec<Request> = before
        .keys()
        .filter(|ticket| !after.contains_key(*ticket))
        .map(|ticket| Request::SetTicket { ticket: ticket.clone(), values: None })
        .collect();
    for (ticket, current) in &after {
        let previous = before.get(ticket);
        if previous != Some(current) {
            let changes = changed_attributes(previous.unwrap_or(&Attributes::new()), current);
            requests.push(Request::SetTicket { ticket: ticket.clone(), values: Some(changes) });
        }
    }
    if !requests.is_empty() {
        restore_section(old, new);
    }
    requests
}

fn section(cib: &Cib) -> Option<Element> {
    cib.child(cib.status()?, "tickets")
}

fn attributes_by_ticket(cib: &Cib) -> BTreeMap<String, Attributes> {
    let mut by_ticket = BTreeMap::new();
    for state in states(cib) {
        let Some(id) = cib.attr(state, "id") else { continue };
        let attributes: Attributes = cib
            .attrs(state)
            .filter(|(name, _)| *name != "id")
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
        by_ticket.insert(id.to_owned(), attributes);
    }
    by_ticket
}

fn changed_attributes(previous: &Attributes, current: &Attributes) -> Changes {
    let removed =
        previous.keys().filter(|name| !current.contains_key(*name)).map(|name| (name.clone(), None));
    let set = current
        .iter()
        .filter(|(name, value)| previous.get(*name) != Some(*value))
        .map(|(name, value)| (name.clone(), Some(value.clone())));
    removed.chain(set).collect()
}

/// Replaces the `tickets` section of `new` with that of `old`.
fn restore_section(old: &Cib, new: &mut Cib) {
    let status = new.status_mut();
    // If `new` has no such section, the old one is appended.
    let position = section(new).map_or(usize::MAX, |tickets| new.position(tickets));
    if let Some(tickets) = section(new) {
        new.remove(tickets);
    }
    if let Some(tickets) = section(old) {
        new.copy_from(status, position, old, tickets);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(tickets: &str) -> Cib {
        let text = format!("<cib><configuration/><status><node_state id='1'/>{tickets}</status></cib>");
        Cib::parse(&text).unwrap()
    }

    #[test]
    fn changed_tickets_become_requests_and_leave_no_patch() {
        let old =
            cib("<tickets><ticket_state id='T' granted='true' owner='x'/><ticket_state id='U'/></tickets>");
        let mut new = cib("<tickets><ticket_state id='T' granted='false'/><ticket_state id='V'/></tickets>");
        let values = BTreeMap::from([("granted".into(), Some("false".into())), ("owner".into(), None)]);
        let set = |ticket: &str, values| Request::SetTicket { ticket: ticket.to_owned(), values };
        let requests = take_changes(&old, &mut new);
        assert_eq!(requests, [set("U", None), set("T", Some(values)), set("V", Some(BTreeMap::new()))]);
        assert_eq!(rhapsody_cib::patch::diff(&old, &new), None);
    }

    #[test]
    fn the_first_ticket_leaves_no_empty_section_in_the_patch() {
        let (old, mut new) = (cib(""), cib("<tickets><ticket_state id='T'/></tickets>"));
        assert_eq!(take_changes(&old, &mut new).len(), 1);
        assert_eq!(rhapsody_cib::patch::diff(&old, &new), None);
    }
}

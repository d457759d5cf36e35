//! Converts changes of the tickets in a CIB's status section into requests for the core.

use rhapsody_api::core::Request;
use rhapsody_cib::{Cib, Element};
use std::collections::BTreeMap;

/// Returns the `ticket_state` elements.
pub fn states(cib: &Cib) -> Vec<Element> {
    let section = cib.status().and_then(|status| cib.child(status, "tickets"));
    section.into_iter().flat_map(|tickets| cib.children_named(tickets, "ticket_state")).collect()
}

fn attributes_by_ticket(cib: &Cib) -> BTreeMap<String, BTreeMap<String, String>> {
    let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
    let attributes = |e: Element| cib.attrs(e).filter(|(name, _)| *name != "id").map(owned).collect();
    states(cib).into_iter().filter_map(|e| Some((cib.attr(e, "id")?.to_owned(), attributes(e)))).collect()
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
        let removed = previous
            .into_iter()
            .flat_map(|previous| previous.keys())
            .filter(|name| !current.contains_key(*name));
        let mut values: BTreeMap<String, Option<String>> = removed.map(|name| (name.clone(), None)).collect();
        let is_new = |(name, value): &(&String, &String)| {
            previous.and_then(|previous| previous.get(*name)) != Some(*value)
        };
        values.extend(current.iter().filter(is_new).map(|(name, value)| (name.clone(), Some(value.clone()))));
        if previous.is_none() || !values.is_empty() {
            requests.push(Request::SetTicket { ticket: ticket.clone(), values: Some(values) });
        }
    }
    if !requests.is_empty() {
        let section = |cib: &Cib| cib.status().and_then(|status| cib.child(status, "tickets"));
        let status = new.status_mut();
        let position = section(new).map_or(usize::MAX, |e| new.position(e));
        if let Some(tickets) = section(new) {
            new.remove(tickets);
        }
        if let Some(tickets) = section(old) {
            new.copy_from(status, position, old, tickets);
        }
    }
    requests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_tickets_become_requests_and_leave_no_patch() {
        let cib = |tickets: &str| {
            let text = format!("<cib><configuration/><status><node_state id='1'/>{tickets}</status></cib>");
            Cib::parse(&text).unwrap()
        };
        let old =
            cib("<tickets><ticket_state id='T' granted='true' owner='x'/><ticket_state id='U'/></tickets>");
        let mut new = cib("<tickets><ticket_state id='T' granted='false'/><ticket_state id='V'/></tickets>");
        let values = BTreeMap::from([("granted".into(), Some("false".into())), ("owner".into(), None)]);
        let set = |ticket: &str, values| Request::SetTicket { ticket: ticket.to_owned(), values };
        let requests = take_changes(&old, &mut new);
        assert_eq!(requests, [set("U", None), set("T", Some(values)), set("V", Some(BTreeMap::new()))]);
        assert_eq!(rhapsody_cib::patch::diff(&old, &new), None);
        // The first ticket also creates the `tickets` section.
        let (old, mut new) = (cib(""), cib("<tickets><ticket_state id='T'/></tickets>"));
        assert_eq!(take_changes(&old, &mut new).len(), 1);
        assert_eq!(rhapsody_cib::patch::diff(&old, &new), None);
    }
}

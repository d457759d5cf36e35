//! Tickets of geo-clusters: granted and taken from outside, known to all members, kept until they stop.

use super::{Context, Replica};
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::{Cib, kept};
use rhapsody_cib::Element;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tickets {
    /// When they were last changed, to find the newer of two.
    pub touched: (ViewId, u64),
    /// Attributes by ticket.
    states: BTreeMap<String, BTreeMap<String, String>>,
}

impl Tickets {
    /// Changes a ticket; without `values` it is forgotten.
    pub fn set(
        &mut self,
        ticket: &str,
        values: Option<&BTreeMap<String, Option<String>>>,
        touched: (ViewId, u64),
    ) {
        self.touched = touched;
        let Some(values) = values else {
            self.states.remove(ticket);
            return;
        };
        let state = self.states.entry(ticket.to_owned()).or_default();
        for (name, value) in values {
            match value {
                Some(value) => state.insert(name.clone(), value.clone()),
                None => state.remove(name),
            };
        }
    }

    /// As Pacemaker writes them.
    pub fn render(&self, cib: &mut Cib, status: Element) {
        if self.states.is_empty() {
            return;
        }
        let all = cib.append(status, "tickets");
        for (ticket, values) in &self.states {
            let state = cib.append(all, "ticket_state");
            cib.set_attr(state, "id", ticket);
            for (name, value) in values.iter().filter(|(name, _)| *name != "id") {
                cib.set_attr(state, name, value);
            }
        }
    }
}

const KEY: &str = "tickets";

impl Replica {
    /// Saved in case the processes of all members restart at once.
    pub(super) fn save_tickets(&mut self, cx: &mut Context) {
        let tickets = &self.status.tickets;
        if *tickets != Tickets::default() {
            cx.remember(KEY, Some(kept::write(tickets)));
        }
    }

    pub(super) fn restore_tickets(&mut self, remembered: &BTreeMap<String, Vec<u8>>) {
        cover!(TicketsRestored, remembered.contains_key(KEY));
        self.status.tickets = remembered.get(KEY).and_then(|kept| kept::read(kept)).unwrap_or_default();
    }
}

/// What a change does to a ticket, for people.
pub fn told(values: Option<&BTreeMap<String, Option<String>>>) -> &'static str {
    let Some(values) = values else { return "is forgotten" };
    let value = |name: &str| values.get(name).and_then(Option::as_deref);
    match (value("granted"), value("standby")) {
        (Some("true"), _) => "is granted",
        (Some(_), _) => "is revoked",
        (None, Some("true")) => "is in standby",
        (None, Some(_)) => "is active",
        (None, None) => "was changed",
    }
}

#[cfg(test)]
mod tests {
    use crate::Input;
    use crate::testing::{SingleNode, action};
    use rhapsody_protocol::Request;
    use std::collections::BTreeMap;

    fn set(one: &mut SingleNode, values: Option<&str>) -> String {
        let pair = |text: &str| {
            let (name, value) = text.split_once('=').unwrap();
            (name.to_owned(), (!value.is_empty()).then(|| value.to_owned()))
        };
        let values = values.map(|text| text.split(' ').map(pair).collect::<BTreeMap<_, _>>());
        one.give(Input::Request { id: 1, request: Request::SetTicket { ticket: "T".into(), values } });
        let text = one.node.cib().to_xml();
        let at = text.find("<ticket_state").unwrap_or(text.len());
        text[at..].split("/>").next().unwrap_or_default().to_owned()
    }

    #[test]
    fn ticket_change_triggers_the_scheduler() {
        let mut one = SingleNode::new("<resources/>");
        one.plan(vec![action(1, "start", "a", "")]);
        one.ends(0);
        one.pass(100);
        assert_eq!(
            set(&mut one, Some("granted=true owner=x")),
            "<ticket_state id=\"T\" granted=\"true\" owner=\"x\""
        );
        assert!(one.asked.is_some());
        assert_eq!(set(&mut one, Some("granted=false owner=")), "<ticket_state id=\"T\" granted=\"false\"");
        // Another view of the same members knows it, too.
        one.give(Input::Request { id: 2, request: Request::ExpectedVotes { votes: 1 } });
        one.pass(1000);
        assert!(one.node.cib().to_xml().contains("<ticket_state id=\"T\""));
        assert_eq!(set(&mut one, None), "");
    }
}

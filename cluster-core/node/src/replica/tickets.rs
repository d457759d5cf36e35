//! The tickets of geo-clusters. An external client grants and revokes them. All members hold them in memory, until the
//! cluster stops.

use super::{Context, Replica};
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::{Cib, NodeId, kept};
use rhapsody_cib::{Element, boolean};
use rhapsody_protocol::EventData;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The state of all tickets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tickets {
    /// The position of the last change, which decides the newer of two copies.
    pub touched: (ViewId, u64),
    /// Attributes by ticket.
    states: BTreeMap<String, BTreeMap<String, String>>,
    /// The restrictions that `states` has taken into account: the latest of each ticket, kind and proposer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    restrictions: Vec<Restriction>,
}

type Values = BTreeMap<String, Option<String>>;

/// A revocation or standby without quorum. In a merge it overrides every grant that did not know of it, because another
/// site may hold the ticket by then.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Restriction {
    ticket: String,
    values: Values,
    /// The position of its entry.
    #[serde(rename = "made")]
    made_at: (ViewId, u64),
}

impl Restriction {
    fn supersedes(&self, other: &Restriction) -> bool {
        let kind = |restriction: &Restriction| (restriction.made_at.0.proposer, flags(&restriction.values));
        self.ticket == other.ticket && kind(self) == kind(other) && self.made_at >= other.made_at
    }
}

/// The values that a change gives to `granted` and `standby`.
fn flags(values: &Values) -> [Option<bool>; 2] {
    ["granted", "standby"].map(|name| Some(values.get(name)?.as_deref().is_some_and(boolean::is_true)))
}

/// Whether a change can stop resources, and can start none.
pub(crate) fn is_restriction(values: &Values) -> bool {
    matches!(flags(values), [Some(false), None | Some(true)] | [None, Some(true)])
}

impl Tickets {
    /// Applies a restriction. `touched` is not advanced, because the rest of a minority's table may be out of date.
    pub(super) fn restrict(&mut self, ticket: &str, values: &Values, made_at: (ViewId, u64)) {
        let new = Restriction { ticket: ticket.to_owned(), values: values.clone(), made_at };
        self.set(ticket, Some(values), self.touched);
        self.restrictions.retain(|old| !new.supersedes(old));
        self.restrictions.push(new);
    }

    /// Keeps the newer of the two tables, and applies the restrictions that it has missed.
    pub(super) fn merge(&mut self, other: &Tickets) {
        let mut older = other.clone();
        if older.touched > self.touched {
            std::mem::swap(self, &mut older);
        }
        for missed in older.restrictions {
            if !self.restrictions.iter().any(|known| known.supersedes(&missed)) {
                self.restrict(&missed.ticket, &missed.values, missed.made_at);
            }
        }
    }

    /// Whether the change repeats the current `granted` value. booth grants a ticket again whenever it extends the
    /// lease.
    fn is_renewal(&self, ticket: &str, values: &Values) -> bool {
        let granted = self.states.get(ticket).and_then(|state| state.get("granted"));
        granted.is_some_and(|granted| flags(values) == [Some(boolean::is_true(granted)), None])
    }

    /// Changes a ticket, or deletes it if `values` is `None`.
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

    /// Renders the tickets as Pacemaker writes them.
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
    /// Logs a change of a ticket, unless it is a renewal. Call it before the change is applied.
    pub(super) fn log_ticket(&self, cx: &mut Context, dc: NodeId, ticket: &str, values: Option<&Values>) {
        if !values.is_some_and(|values| self.status.tickets.is_renewal(ticket, values)) {
            let data = EventData::Ticket { ticket: ticket.to_owned(), values: values.cloned() };
            cx.output(cx.event_of(dc, format!("ticket {ticket} {}", told(values)), data));
        }
    }

    /// Saves the tickets, in case the processes of all members restart at once.
    pub(super) fn save_tickets(&mut self, cx: &mut Context) {
        let tickets = &self.status.tickets;
        if *tickets != Tickets::default() {
            cx.remember(KEY, Some(kept::write(tickets)));
        }
    }

    pub(super) fn restore_tickets(&mut self, remembered: &BTreeMap<String, Vec<u8>>) {
        cover!(TicketsRestored, remembered.contains_key(KEY));
        self.status.tickets = remembered.get(KEY).and_then(|bytes| kept::read(bytes)).unwrap_or_default();
    }
}

/// Describes a change of a ticket, for the log.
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

    fn set(single: &mut SingleNode, values: Option<&str>) -> String {
        let pair = |text: &str| {
            let (name, value) = text.split_once('=').unwrap();
            (name.to_owned(), (!value.is_empty()).then(|| value.to_owned()))
        };
        let values = values.map(|text| text.split(' ').map(pair).collect::<BTreeMap<_, _>>());
        single.handle(Input::Request { id: 1, request: Request::SetTicket { ticket: "T".into(), values } });
        let text = single.node.cib().to_xml();
        let at = text.find("<ticket_state").unwrap_or(text.len());
        text[at..].split("/>").next().unwrap_or_default().to_owned()
    }

    #[test]
    fn a_revocation_without_quorum_overrides_only_the_grants_that_missed_it() {
        let granted = |value: &str| BTreeMap::from([("granted".to_owned(), Some(value.to_owned()))]);
        let view = |counter| (super::ViewId { counter, proposer: 1 }, 0);
        let merged = |a: &super::Tickets, b: &super::Tickets| {
            let (mut ab, mut ba) = (a.clone(), b.clone());
            ab.merge(b);
            ba.merge(a);
            assert_eq!(ab, ba);
            ab
        };
        let mut majority = super::Tickets::default();
        for ticket in ["T", "U"] {
            majority.set(ticket, Some(&granted("true")), view(1));
        }
        let mut minority = majority.clone();
        minority.restrict("T", &granted("false"), view(9));
        majority.set("T", Some(&granted("true")), view(2));
        majority.set("U", Some(&granted("false")), view(3));
        let mut all = merged(&majority, &minority);
        assert!(all.states.values().all(|state| state["granted"] == "false"));
        all.set("T", Some(&granted("true")), view(10));
        assert_eq!(merged(&all, &minority).states["T"]["granted"], "true");
        assert!(super::is_restriction(&granted("no")) && !super::is_restriction(&granted("yes")));
    }

    #[test]
    fn ticket_change_triggers_the_scheduler() {
        let mut single = SingleNode::new("<resources/>");
        single.run_transition(vec![action(1, "start", "a", "")]);
        single.finish_last(0);
        single.advance(100);
        assert_eq!(
            set(&mut single, Some("granted=true owner=x")),
            "<ticket_state id=\"T\" granted=\"true\" owner=\"x\""
        );
        assert!(single.schedule_request.is_some());
        assert_eq!(
            set(&mut single, Some("granted=false owner=")),
            "<ticket_state id=\"T\" granted=\"false\""
        );
        // The ticket survives a new view of the same members.
        single.handle(Input::Request { id: 2, request: Request::ExpectedVotes { votes: 1 } });
        single.advance(1000);
        assert!(single.node.cib().to_xml().contains("<ticket_state id=\"T\""));
        assert_eq!(set(&mut single, None), "");
    }
}

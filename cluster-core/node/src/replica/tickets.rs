//! The tickets of geo-clusters. An external client grants and revokes them. All members hold them in memory, until the
//! cluster stops.

use super::facts::Mark;
use super::{Context, Replica};
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::{Cib, NodeId, kept};
use rhapsody_cib::{Element, boolean};
use rhapsody_protocol::EventData;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The key that saves [`Tickets`] for the next node process.
const TICKETS_KEY: &str = "tickets";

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

/// A change of a ticket's attributes. `None` deletes one.
type Values = BTreeMap<String, Option<String>>;

/// A revocation or standby without quorum. In a merge it overrides every grant that did not know of it, because another
/// site may hold the ticket by then.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Restriction {
    ticket: String,
    values: Values,
    /// The position of its entry.
    #[serde(rename = "made")]
    made_at: Mark,
}

impl Restriction {
    fn proposer(&self) -> NodeId {
        let (view, _) = self.made_at;
        view.proposer
    }

    /// Whether this is the same restriction as `other`, or a later repetition in a view of the same proposer.
    fn supersedes(&self, other: &Restriction) -> bool {
        self.ticket == other.ticket
            && self.proposer() == other.proposer()
            && Flags::set_by(&self.values) == Flags::set_by(&other.values)
            && self.made_at >= other.made_at
    }
}

/// The attributes that decide whether a ticket's resources may run. `None` if a change leaves one as it is.
#[derive(PartialEq)]
struct Flags {
    granted: Option<bool>,
    standby: Option<bool>,
}

impl Flags {
    /// A deleted attribute counts as false.
    fn set_by(values: &Values) -> Flags {
        let flag = |name: &str| Some(values.get(name)?.as_deref().is_some_and(boolean::is_true));
        Flags { granted: flag("granted"), standby: flag("standby") }
    }
}

/// Whether a change can stop resources, and can start none.
pub(crate) fn is_restriction(values: &Values) -> bool {
    let Flags { granted, standby } = Flags::set_by(values);
    let can_stop = granted == Some(false) || standby == Some(true);
    let can_start = granted == Some(true) || standby == Some(false);
    can_stop && !can_start
}

impl Tickets {
    /// Applies a restriction. `touched` is not advanced, because the rest of a minority's table may be out of date.
    pub(super) fn restrict(&mut self, ticket: &str, values: &Values, made_at: Mark) {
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
            if !self.restrictions.iter().any(|applied| applied.supersedes(&missed)) {
                self.restrict(&missed.ticket, &missed.values, missed.made_at);
            }
        }
    }

    /// Whether the change repeats the current `granted` value. booth grants a ticket again whenever it extends the
    /// lease.
    fn is_renewal(&self, ticket: &str, values: &Values) -> bool {
        let granted = self.states.get(ticket).and_then(|state| state.get("granted"));
        granted.is_some_and(|granted| {
            Flags::set_by(values) == Flags { granted: Some(boolean::is_true(granted)), standby: None }
        })
    }

    /// Whether the ticket is granted, and not in standby.
    pub fn is_active(&self, ticket: &str) -> bool {
        let is_set = |name: &str| {
            self.states.get(ticket).and_then(|state| state.get(name)).is_some_and(|it| boolean::is_true(it))
        };
        is_set("granted") && !is_set("standby")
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
        let tickets = cib.append(status, "tickets");
        for (ticket, values) in &self.states {
            let state = cib.append(tickets, "ticket_state");
            cib.set_attr(state, "id", ticket);
            for (name, value) in values.iter().filter(|(name, _)| *name != "id") {
                cib.set_attr(state, name, value);
            }
        }
    }
}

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
            cx.remember(TICKETS_KEY, Some(kept::write(tickets)));
        }
    }

    pub(super) fn restore_tickets(&mut self, remembered: &BTreeMap<String, Vec<u8>>) {
        cover!(TicketsRestored, remembered.contains_key(TICKETS_KEY));
        self.status.tickets =
            remembered.get(TICKETS_KEY).and_then(|bytes| kept::read(bytes)).unwrap_or_default();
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
    use super::*;
    use crate::Input;
    use crate::testing::{SingleNode, action};
    use rhapsody_protocol::Request;

    /// Parses `name=value` pairs. An empty value is a deletion.
    fn values(text: &str) -> Values {
        let parse_pair = |pair: &str| {
            let (name, value) = pair.split_once('=').unwrap();
            (name.to_owned(), (!value.is_empty()).then(|| value.to_owned()))
        };
        text.split(' ').map(parse_pair).collect()
    }

    fn in_view(counter: u64) -> Mark {
        (ViewId { counter, proposer: 1 }, 0)
    }

    /// Merges two copies, and checks that their order does not matter.
    fn merged(one: &Tickets, other: &Tickets) -> Tickets {
        let (mut forward, mut backward) = (one.clone(), other.clone());
        forward.merge(other);
        backward.merge(one);
        assert_eq!(forward, backward);
        forward
    }

    #[test]
    fn a_revocation_without_quorum_overrides_only_the_grants_that_missed_it() {
        let (grant, revoke) = (values("granted=true"), values("granted=false"));
        let mut majority = Tickets::default();
        majority.set("T", Some(&grant), in_view(1));
        majority.set("U", Some(&grant), in_view(1));
        let mut minority = majority.clone();
        minority.restrict("T", &revoke, in_view(9));
        majority.set("T", Some(&grant), in_view(2));
        majority.set("U", Some(&revoke), in_view(3));

        let mut healed = merged(&majority, &minority);
        assert!(healed.states.values().all(|state| state["granted"] == "false"));

        healed.set("T", Some(&grant), in_view(10));
        assert_eq!(merged(&healed, &minority).states["T"]["granted"], "true");
    }

    #[test]
    fn a_revocation_is_a_restriction_and_a_grant_is_not() {
        assert!(is_restriction(&values("granted=no")));
        assert!(!is_restriction(&values("granted=yes")));
    }

    /// Changes or deletes the ticket `T`. Returns its element in the CIB without the closing `/>`, or an empty string.
    fn set_ticket(single: &mut SingleNode, change: Option<&str>) -> String {
        let request = Request::SetTicket { ticket: "T".into(), values: change.map(values) };
        single.handle(Input::Request { id: 1, request });
        let xml = single.node.cib().to_xml();
        let start = xml.find("<ticket_state").unwrap_or(xml.len());
        xml[start..].split("/>").next().unwrap_or_default().to_owned()
    }

    #[test]
    fn ticket_change_reaches_the_cib_and_the_scheduler_and_outlasts_the_view() {
        let mut single = SingleNode::new("<resources/>");
        single.run_transition(vec![action(1, "start", "a", "")]);
        single.finish_last(0);
        single.advance(100);

        let granted = set_ticket(&mut single, Some("granted=true owner=x"));
        assert_eq!(granted, r#"<ticket_state id="T" granted="true" owner="x""#);
        assert!(single.schedule_request.is_some());
        let revoked = set_ticket(&mut single, Some("granted=false owner="));
        assert_eq!(revoked, r#"<ticket_state id="T" granted="false""#);

        // Setting the expected votes forms a new view of the same members.
        single.handle(Input::Request { id: 2, request: Request::ExpectedVotes { votes: 1 } });
        single.advance(1000);
        assert!(single.node.cib().to_xml().contains(r#"<ticket_state id="T""#));
        assert_eq!(set_ticket(&mut single, None), "");
    }
}

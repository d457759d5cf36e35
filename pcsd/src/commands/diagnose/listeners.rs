//! The step "Something listens there".

use rhapsody_inspect::diagnosis::notes::{Notes, Step, Weight};
use rhapsody_inspect::diagnosis::sockets::Listener;
use std::net::IpAddr;

/// The most sockets that a line lists.
const LISTED_MAX: usize = 6;

/// The sockets of one program on one node. They are unknown if its processes were not found.
pub struct OfProgram<'a> {
    pub id: &'a str,
    pub node: &'a str,
    pub listeners: Option<&'a [Listener]>,
}

/// An address at which clients expect the programs of a node.
pub struct Expected<'a> {
    pub ip: IpAddr,
    pub node: &'a str,
    /// It is in one group with a program, and not only beside it.
    pub is_in_group: bool,
}

/// `reached` has the ports at which another node has got an answer.
pub fn judge(notes: &mut Notes, programs: &[OfProgram], expected: &[Expected], reached: &[u16]) {
    for OfProgram { id, node, listeners } in programs {
        let Some(listeners) = listeners else { continue };
        match listeners {
            [] => notes.add(Step::Listener, Weight::Detail, format!("{id} listens on no port on {node}")),
            _ => notes.add(
                Step::Listener,
                Weight::Sound,
                format!("{id} listens on {} on {node}", list(*listeners)),
            ),
        }
        listeners.iter().for_each(|listener| judge_queue(notes, id, node, listener));
    }
    let mut nodes: Vec<&str> = expected.iter().map(|it| it.node).collect();
    nodes.dedup();
    for node in nodes {
        let here: Vec<&OfProgram> = programs.iter().filter(|it| it.node == node).collect();
        let addresses: Vec<&Expected> = expected.iter().filter(|it| it.node == node).collect();
        if !here.is_empty() {
            judge_reach(notes, &here, &addresses, reached);
        }
    }
}

fn judge_queue(notes: &mut Notes, id: &str, node: &str, listener: &Listener) {
    let Some(queue) = &listener.queue else { return };
    let (first, last) =
        (queue.samples.first().copied().unwrap_or(0), queue.samples.last().copied().unwrap_or(0));
    let (address, limit) = (listener.address, queue.limit);
    // The kernel takes one more than the limit.
    if queue.samples.iter().all(|waiting| *waiting > limit) {
        let text =
            format!("the accept queue of {id} at {address} on {node} is full: {last} connections wait");
        notes.add(Step::Listener, Weight::Symptom, format!("{text}, and its limit is {limit}"));
    } else if first > 0 && queue.samples.is_sorted() {
        let text =
            format!("{id} does not accept its connections at {address} on {node}: {last} stay in the queue");
        // One or two may be the health checks of a node that is busy.
        let weight = if last > 2 { Weight::Guess } else { Weight::Hint };
        notes.add(Step::Listener, weight, format!("{text}. It may hang, or all its workers are busy"));
    }
}

fn judge_reach(notes: &mut Notes, programs: &[&OfProgram], addresses: &[&Expected], reached: &[u16]) {
    let (node, ips) =
        (addresses[0].node, Vec::from_iter(addresses.iter().map(|it| it.ip.to_string())).join(" or "));
    let ids = Vec::from_iter(programs.iter().map(|it| it.id)).join(", ");
    let all: Vec<&Listener> = programs.iter().flat_map(|it| it.listeners.unwrap_or_default()).collect();
    let (serving, other): (Vec<&Listener>, Vec<&Listener>) =
        all.into_iter().partition(|listener| addresses.iter().any(|it| listener.takes(it.ip)));
    if !serving.is_empty() {
        let closed: Vec<&Listener> = serving
            .iter()
            .copied()
            .filter(|it| it.is_closed && !reached.contains(&it.address.port()))
            .collect();
        if !closed.is_empty() {
            // One closed port among open ones is often meant for the nodes alone.
            let weight = if closed.len() == serving.len() { Weight::Guess } else { Weight::Hint };
            let text =
                format!("the firewall of {node} seems to block {}; see 'nft list ruleset'", list(closed));
            notes.add(Step::Listener, weight, text);
        }
    } else if !reached.is_empty() {
        notes.add(Step::Listener, Weight::Detail, format!("another program or a translation serves {ips}"));
    } else if programs.iter().any(|it| it.listeners.is_none()) {
        notes.add(Step::Listener, Weight::Doubt, format!("no socket that was found on {node} serves {ips}"));
    } else if other.is_empty() {
        notes.add(
            Step::Listener,
            Weight::Guess,
            format!("no process of {ids} listens on a port of {ips} on {node}"),
        );
    } else {
        let weight = if addresses.iter().any(|it| it.is_in_group) { Weight::Cause } else { Weight::Guess };
        notes.add(
            Step::Listener,
            weight,
            format!("{ids} listens only on {} on {node}, and not on {ips}", list(other)),
        );
    }
}

fn list<'a>(listeners: impl IntoIterator<Item = &'a Listener>) -> String {
    let name = |it: &Listener| format!("{}{}", it.address, if it.is_tcp { "" } else { " (UDP)" });
    let mut names: Vec<String> = listeners.into_iter().map(name).collect();
    names.dedup();
    let more = names.len().saturating_sub(LISTED_MAX);
    names.truncate(LISTED_MAX);
    names.join(", ") + &if more > 0 { format!(" and {more} more") } else { String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_inspect::diagnosis::sockets::Queue;

    fn listener(address: &str, samples: &[u32]) -> Listener {
        let queue = Some(Queue { samples: samples.to_vec(), limit: 5 });
        Listener {
            address: address.parse().unwrap(),
            is_tcp: true,
            is_v6_only: false,
            is_closed: false,
            queue,
        }
    }

    fn judged(listeners: Option<&[Listener]>, reached: &[u16]) -> Weight {
        let mut notes = Notes::default();
        let expected = Expected { ip: "192.0.2.1".parse().unwrap(), node: "n1", is_in_group: true };
        judge(&mut notes, &[OfProgram { id: "web", node: "n1", listeners }], &[expected], reached);
        notes.0.iter().map(|note| note.weight).min().unwrap()
    }

    #[test]
    fn a_socket_must_take_the_address_of_the_service() {
        for (address, weight) in [
            ("0.0.0.0:80", Weight::Sound),
            ("[::]:80", Weight::Sound),
            ("192.0.2.1:80", Weight::Sound),
            ("192.0.2.2:80", Weight::Cause),
            ("127.0.0.1:80", Weight::Cause),
        ] {
            assert_eq!(judged(Some(&[listener(address, &[0])]), &[]), weight, "{address}");
        }
        assert_eq!(
            judged(Some(&[Listener { is_v6_only: true, ..listener("[::]:80", &[0]) }]), &[]),
            Weight::Cause
        );
        assert_eq!(judged(Some(&[listener("127.0.0.1:80", &[0])]), &[80]), Weight::Sound);
        assert_eq!((judged(Some(&[]), &[]), judged(None, &[])), (Weight::Guess, Weight::Doubt));
    }

    #[test]
    fn only_a_queue_that_does_not_shrink_is_blamed() {
        for (samples, weight) in [
            ([6, 6, 6], Weight::Symptom),
            ([3, 3, 4], Weight::Guess),
            ([6, 2, 6], Weight::Sound),
            ([0, 1, 4], Weight::Sound),
        ] {
            assert_eq!(judged(Some(&[listener("0.0.0.0:80", &samples)]), &[]), weight, "{samples:?}");
        }
    }

    #[test]
    fn an_answer_from_outside_acquits_the_firewall() {
        let closed = [Listener { is_closed: true, ..listener("0.0.0.0:80", &[0]) }];
        assert_eq!(
            (judged(Some(&closed), &[]), judged(Some(&closed), &[80])),
            (Weight::Guess, Weight::Sound)
        );
    }
}

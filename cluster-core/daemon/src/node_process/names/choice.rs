//! Chooses the address of each link that corosync.conf gives by name.
//!
//! An answer for this node's own name deserves little trust. While DNS is away, `myhostname` answers with all addresses
//! of the machine, and the peers would not find a node that has moved to one of those.

use crate::links::{Addresses, State, address_of};
use crate::node_process::setup::Endpoints;
use rhapsody_node::NodeId;
use rhapsody_node::links::Link;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

/// The addresses of each host name.
pub type Answers = BTreeMap<String, Vec<SocketAddr>>;

/// What the lookups have found.
#[derive(Clone, Default)]
pub struct Resolved {
    /// The name server's latest answers.
    pub(super) fresh: Answers,
    /// Its last successful ones, perhaps from before this process.
    pub(super) cached: Answers,
    /// The addresses of this machine. `None` if they cannot be read.
    pub(super) local: Option<BTreeSet<IpAddr>>,
}

impl Resolved {
    pub(super) fn fresh(&self, name: &str) -> Vec<SocketAddr> {
        self.fresh.get(name).cloned().unwrap_or_default()
    }

    fn latest(&self, name: &str) -> Vec<SocketAddr> {
        let fresh = self.fresh.get(name).filter(|addresses| !addresses.is_empty());
        fresh.or(self.cached.get(name)).cloned().unwrap_or_default()
    }

    pub(super) fn is_local(&self, address: &SocketAddr) -> bool {
        address.ip().is_loopback() || self.local.as_ref().is_none_or(|local| local.contains(&address.ip()))
    }
}

pub struct Choice<'a> {
    pub local_id: NodeId,
    pub endpoints: &'a Endpoints,
    pub resolved: &'a Resolved,
    /// The addresses that have last worked.
    pub working: &'a Addresses,
    /// The names for which this node's start is over.
    pub settled: &'a BTreeSet<String>,
}

impl Choice<'_> {
    /// The addresses to use next. A link that has one and `is_kept` stays as it is.
    pub fn addresses(&self, in_use: &Addresses, is_kept: impl Fn(Link) -> bool) -> Addresses {
        let mut next = in_use.clone();
        let open = self
            .endpoints
            .named_links()
            .filter(|(link, _)| address_of(in_use, *link).is_none() || !is_kept(*link));
        let (own, peers): (Vec<_>, Vec<_>) = open.partition(|((id, _), _)| *id == self.local_id);
        for (link, name) in own {
            set(&mut next, link, self.own_address(link.1, name, address_of(in_use, link)));
        }
        for (link, name) in peers {
            let own = address_of(&next, (self.local_id, link.1));
            let address = self
                .pick_like(link.1, self.resolved.fresh(name), own)
                .or(address_of(in_use, link))
                .or_else(|| self.pick_like(link.1, self.resolved.latest(name), own))
                .or(address_of(self.working, link));
            set(&mut next, link, address);
        }
        next
    }

    fn own_address(&self, link: usize, name: &str, in_use: Option<SocketAddr>) -> Option<SocketAddr> {
        let (answers, working) =
            (self.resolved.latest(name), address_of(self.working, (self.local_id, link)));
        let names =
            || self.endpoints.named_links().filter(|(other, _)| other.1 == link).map(|(_, name)| name);
        let starts_with_names =
            !self.settled.contains(name) && names().all(|name| !self.resolved.fresh(name).is_empty());
        let stored = if starts_with_names {
            // A site whose names have all left a family cannot come up in it.
            working.filter(|stored| {
                names().flat_map(|name| self.resolved.fresh(name)).any(|it| it.is_ipv4() == stored.is_ipv4())
                    || self.resolved.is_local(stored)
                    || self.peer_address(link).is_some_and(|peer| peer.is_ipv4() == stored.is_ipv4())
            })
        } else {
            working.or(in_use)
        };
        let Some(stored) = stored else { return self.first_own_address(link, answers, starts_with_names) };
        let is_renumbered = starts_with_names && answers.iter().all(|it| it.ip() != stored.ip());
        if self.resolved.is_local(&stored) && !is_renumbered {
            return Some(stored);
        }
        let may_move_to = |new: &SocketAddr| {
            self.resolved.is_local(new)
                && new.is_ipv4() == stored.is_ipv4()
                && !is_link_local(new)
                && (!new.ip().is_loopback() || stored.ip().is_loopback())
        };
        self.endpoints.pick(link, answers.into_iter().filter(may_move_to)).or(Some(stored))
    }

    /// Without a stored address, the peers show which kind of address the link has.
    fn first_own_address(
        &self,
        link: usize,
        mut answers: Vec<SocketAddr>,
        has_names: bool,
    ) -> Option<SocketAddr> {
        let peer = self.peer_address(link);
        if !peer.as_ref().map_or(has_names, is_link_local) {
            answers.retain(|address| !is_link_local(address));
        }
        self.pick_like(link, answers, peer)
    }

    /// The address of any peer on this link.
    fn peer_address(&self, link: usize) -> Option<SocketAddr> {
        let all = self.endpoints.addresses(|name| self.resolved.latest(name));
        all.keys().filter(|id| **id != self.local_id).find_map(|id| address_of(&all, (*id, link)))
    }

    /// Prefers the family of the link's other end, because a socket reaches only its own.
    fn pick_like(
        &self,
        link: usize,
        answers: Vec<SocketAddr>,
        other_end: Option<SocketAddr>,
    ) -> Option<SocketAddr> {
        let alike =
            answers.iter().copied().filter(|it| other_end.is_some_and(|end| end.is_ipv4() == it.is_ipv4()));
        self.endpoints.pick(link, alike).or_else(|| self.endpoints.pick(link, answers))
    }
}

/// Whether a node's address on a link works. This node's own does if the link reaches any peer.
pub fn works(state: &State, local_id: NodeId, (id, link): Link) -> bool {
    state.up.keys().any(|peer| (*peer == id || id == local_id) && state.is_up((*peer, link)))
}

/// Whether the link has worked at this address. A peer may have come and gone between two looks at the links.
pub fn has_worked(state: &State, local_id: NodeId, link: Link, address: &SocketAddr) -> bool {
    if link.0 == local_id {
        works(state, local_id, link)
    } else {
        state.sources.get(&link) == Some(&address.ip())
    }
}

pub fn set(addresses: &mut Addresses, (id, link): Link, address: Option<SocketAddr>) {
    if let Some(slot) = addresses.get_mut(&id).and_then(|links| links.get_mut(link)) {
        *slot = address;
    }
}

fn is_link_local(address: &SocketAddr) -> bool {
    match address.ip() {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 3] = ["n1", "n2", "n3"];

    /// A bare number is the last byte of an address in 10.0.0.0/24.
    fn list(text: &str) -> Vec<SocketAddr> {
        let ip = |word: &str| word.parse().or_else(|_| format!("10.0.0.{word}").parse()).unwrap();
        text.split_whitespace().map(|word| SocketAddr::new(ip(word), 5405)).collect()
    }

    /// Commas separate the nodes.
    fn nodes(text: &str) -> Addresses {
        (1..).zip(text.split(',')).map(|(id, word)| (id, vec![list(word).pop()])).collect()
    }

    /// The choice of n1, which is starting if it has no address in use.
    fn choose(working: &str, in_use: &str, local: &str, answers: &str, state: &State) -> Addresses {
        let fresh: Answers = NAMES.map(str::to_owned).into_iter().zip(answers.split(',').map(list)).collect();
        let endpoints = &Endpoints::of_names(&NAMES[..fresh.len()]);
        let local = Some(list(local).iter().map(SocketAddr::ip).collect());
        let resolved = &Resolved { fresh, local, ..Resolved::default() };
        let settled = &BTreeSet::from_iter((!in_use.starts_with(',')).then(|| "n1".to_owned()));
        Choice { local_id: 1, endpoints, resolved, working: &nodes(working), settled }
            .addresses(&nodes(in_use), |link| works(state, 1, link))
    }

    #[test]
    fn a_peer_that_has_left_has_worked_where_it_was_last_heard() {
        let [heard, other] = [12, 99].map(|host| SocketAddr::from(([192, 0, 2, host], 5405)));
        let state = State { sources: [((2, 0), heard.ip())].into(), ..State::default() };
        assert!(has_worked(&state, 1, (2, 0), &heard));
        assert!(!has_worked(&state, 1, (2, 0), &other));
    }

    #[test]
    fn dns_results_never_remove_a_working_link() {
        let state = State { up: BTreeMap::from([(2, vec![true]), (3, vec![false])]), ..State::default() };
        let next = |in_use, answers| choose(",,", in_use, "7", answers, &state);
        assert_eq!(next("1,2,3", ",,"), nodes("1,2,3"), "the name server is down");
        assert_eq!(next("1,2,3", "7,8,9"), nodes("1,2,9"), "node 3 may have moved");
        assert_eq!(next(",,", "1,2,"), nodes("1,2,"), "the first lookup");
    }

    #[test]
    fn a_node_leaves_its_own_address_only_for_a_reason() {
        let (all, others) = ("fe80::1 fd00::1 7 1", "fe80::1 fd00::1 169.254.0.1 127.0.0.2");
        for (why, in_use, local, own, peer, expected) in [
            ("myhostname in a split", "1,2", all, all, "", "1,2"),
            ("myhostname at a start", ",", all, all, "", "1,2"),
            ("a new record while it runs", "1,2", all, "7", "2", "1,2"),
            ("a new record without the peer's", ",", all, "7", "", "1,2"),
            ("a new record at a start", ",", all, "7", "8", "7,8"),
            ("a wrong record at a start", ",", "1", "99", "2", "1,2"),
            ("the machine is renumbered", "1,2", "7", "7", "", "7,2"),
            ("the address is back", "7,2", all, all, "", "1,2"),
            ("only other kinds are left", "1,2", others, others, "", "1,2"),
            ("the same at a start", ",", others, "fe80::1 fd00::1", "2", "1,2"),
            ("IPv6 records are added", ",", all, "fd00::1 1", "fd00::2 2", "1,2"),
            ("the site has left IPv4", ",", others, "fd00::1", "fd00::2", "fd00::1,fd00::2"),
        ] {
            let chosen = choose("1,2", in_use, local, &format!("{own},{peer}"), &State::default());
            assert_eq!(chosen, nodes(expected), "{why}");
        }
    }

    #[test]
    fn a_first_address_is_of_the_kind_that_the_peers_have() {
        let first = |answers| choose(",", ",", "", answers, &State::default());
        assert_eq!(first("fe80::1 fd00::1 1,2"), nodes("1,2"));
        assert_eq!(first("fe80::1,"), nodes(","));
        assert_eq!(first("169.254.0.1,169.254.0.2"), nodes("169.254.0.1,169.254.0.2"));
    }
}

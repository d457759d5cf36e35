//! Reports a link that is down while its peer is reachable on another one. The cluster keeps working, so the loss of
//! redundancy would otherwise go unnoticed.

use super::Shell;
use crate::links::interfaces::interface_of;
use crate::links::packet::Dropped;
use rhapsody_node::NodeId;
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// The node attribute from which the status reads the numbers of a node's failed links.
const LINKS_DOWN_ATTRIBUTE: &str = "#links-down";
/// The node attribute with the state of each link to each peer: `n2/eth1/up n2/eth2/dead`.
const LINKS_ATTRIBUTE: &str = "#links";
const CHECK_INTERVAL_MS: u64 = 1000;
const WARNING_INTERVAL_MS: u64 = 600_000;
/// A shorter silence of a link is not reported.
const SILENCE_MIN_MS: u64 = 5000;
/// Fewer packets with another authkey between two checks cause no warning.
const WRONG_KEY_PACKETS_MIN: u64 = 3;

#[derive(Default)]
pub struct LinkWatch {
    check_at: u64,
    /// The number of packets with another authkey at the last check.
    wrong_key_packets: u64,
    /// Packets with another authkey are not reported again before this time.
    next_warning_at: u64,
    silent: BTreeMap<(NodeId, usize), Silent>,
    /// Links that are known to lose long datagrams.
    drop_long: Vec<(NodeId, usize)>,
    /// The interface of each local address. It is looked up only once, because the loop must not wait for the kernel.
    interfaces: BTreeMap<IpAddr, Option<String>>,
}

struct Silent {
    since: u64,
    is_reported: bool,
}

#[derive(Debug, PartialEq)]
pub struct Change {
    pub peer: NodeId,
    pub link: usize,
    pub up: bool,
}

impl LinkWatch {
    pub fn deadline(&self) -> u64 {
        self.check_at
    }

    /// Returns the links whose reported state changes. `peers` has the state of each link, or `None` if it is not
    /// configured.
    pub fn check(&mut self, now: u64, peers: &BTreeMap<NodeId, Vec<Option<bool>>>) -> Vec<Change> {
        self.check_at = now + CHECK_INTERVAL_MS;
        let mut changes = Vec::new();
        // A peer with no working link is lost, and membership reports that.
        let is_reachable = |peer: &NodeId| peers.get(peer).is_some_and(|links| links.contains(&Some(true)));
        self.silent.retain(|(peer, _), _| is_reachable(peer));
        for (peer, links) in peers.iter().filter(|(peer, _)| is_reachable(peer)) {
            for (link, up) in links.iter().enumerate() {
                let key = (*peer, link);
                if *up == Some(false) {
                    let silent = self.silent.entry(key).or_insert(Silent { since: now, is_reported: false });
                    if !silent.is_reported && now >= silent.since + SILENCE_MIN_MS {
                        silent.is_reported = true;
                        changes.push(Change { peer: *peer, link, up: false });
                    }
                } else if self.silent.remove(&key).is_some_and(|silent| silent.is_reported) && up.is_some() {
                    changes.push(Change { peer: *peer, link, up: true });
                }
            }
        }
        changes
    }

    /// Whether to warn of packets with another authkey. `count` is their total so far. A few are normal during a
    /// change of the key.
    pub fn should_warn_of_wrong_key(&mut self, now: u64, count: u64) -> bool {
        let exceeds_threshold =
            count >= std::mem::replace(&mut self.wrong_key_packets, count) + WRONG_KEY_PACKETS_MIN;
        let is_due = exceeds_threshold && now >= self.next_warning_at;
        if is_due {
            self.next_warning_at = now + WARNING_INTERVAL_MS;
        }
        is_due
    }

    /// The value of [`LINKS_ATTRIBUTE`], from this node's `links` and their interfaces. There is none for a single
    /// link, which is up whenever its peer is online. The loss of a node must not change the value, or its transition
    /// would be computed twice.
    fn links_attribute(&self, peers: &[(NodeId, &str)], links: &[(usize, Option<String>)]) -> Option<String> {
        let mut words = Vec::new();
        for (link, interface) in links {
            let is_alone = links.iter().filter(|(_, other)| other == interface).count() == 1;
            let name = interface.clone().filter(|_| is_alone).unwrap_or_else(|| format!("link{link}"));
            for (peer, node) in peers {
                let is_dead = self.silent.get(&(*peer, *link)).is_some_and(|silent| silent.is_reported);
                words.push(format!("{node}/{name}/{}", if is_dead { "dead" } else { "up" }));
            }
        }
        (links.len() > 1 && !words.is_empty()).then(|| words.join(" "))
    }

    /// The numbers of the links that were reported as down, without duplicates.
    pub fn down(&self) -> Vec<usize> {
        let mut links: Vec<usize> =
            self.silent.iter().filter(|(_, silent)| silent.is_reported).map(|((_, link), _)| *link).collect();
        links.sort_unstable();
        links.dedup();
        links
    }
}

impl Shell {
    /// Reports changes of the links as events, and publishes their state in node attributes.
    pub fn check_links(&mut self, now_ms: u64) {
        let state = self.links.state();
        let wrong_key_packets = state.dropped.get(Dropped::WrongKey.name()).copied().unwrap_or(0);
        if self.link_watch.should_warn_of_wrong_key(now_ms, wrong_key_packets) {
            let text = "another node does not have the authkey of this one, and they cannot connect: copy \
                        /etc/corosync/authkey from a node that works, and start the cluster there again";
            self.event(text.to_owned(), EventData::WrongAuthkey {});
        }
        let already_reported = std::mem::replace(&mut self.link_watch.drop_long, state.drop_long.clone());
        for (peer, link) in state.drop_long.iter().filter(|link| !already_reported.contains(link)) {
            let node = self.setup.nodes.iter().find(|node| node.id == *peer).map_or("", |node| &node.name);
            let text = format!(
                "link {link} to {node} loses long datagrams and counts as down; check the MTU along its path"
            );
            self.event(text, EventData::Link { node: node.to_owned(), link: *link, up: false });
        }
        let mut up = state.up;
        let own_addresses = self.setup.written.get(&self.setup.id);
        let peers = self.setup.written.iter().filter_map(|(id, peer_addresses)| {
            let up = up.remove(id)?;
            let is_configured = |link| {
                [own_addresses, Some(peer_addresses)]
                    .iter()
                    .flatten()
                    .all(|links| links.get(link).is_some_and(Option::is_some))
            };
            Some((
                *id,
                up.into_iter().enumerate().map(|(link, up)| is_configured(link).then_some(up)).collect(),
            ))
        });
        for change in self.link_watch.check(now_ms, &peers.collect()) {
            let node =
                self.setup.nodes.iter().find(|node| node.id == change.peer).map_or("", |node| &node.name);
            let (link, port) = (change.link, self.setup.ports.get(change.link).copied().unwrap_or_default());
            let text = if change.up {
                format!("link {link} to {node} is up again")
            } else {
                format!("link {link} to {node} is down (udp port {port})")
            };
            self.event(text, EventData::Link { node: node.to_owned(), link, up: change.up });
        }
        let down: Vec<String> = self.link_watch.down().iter().map(usize::to_string).collect();
        let down = (!down.is_empty()).then(|| down.join(" "));
        let links = self.own_links(&state.bound);
        let others = self.setup.nodes.iter().filter(|node| node.id != self.setup.id);
        let others: Vec<_> = others.map(|node| (node.id, node.name.as_str())).collect();
        for (name, value) in [
            (LINKS_DOWN_ATTRIBUTE, down),
            (LINKS_ATTRIBUTE, self.link_watch.links_attribute(&others, &links)),
        ] {
            // The request is repeated until it has taken effect, because it may be lost between two views.
            if self.driver.node().own_attribute(name) != value.as_deref() {
                let input = self.own_attribute(name, value);
                self.driver.on_input(super::now(), input);
            }
        }
    }

    /// The numbers of this node's links, with the interface of each address that could be bound.
    fn own_links(&mut self, bound: &[bool]) -> Vec<(usize, Option<String>)> {
        let interfaces = &mut self.link_watch.interfaces;
        let mut links = Vec::new();
        for (link, address) in self.addresses.get(&self.setup.id).into_iter().flatten().enumerate() {
            let Some(address) = address.map(|address| address.ip()) else { continue };
            if bound.get(link) == Some(&true) {
                interfaces.entry(address).or_insert_with(|| interface_of(address));
            }
            links.push((link, interfaces.get(&address).cloned().flatten()));
        }
        links
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_link_is_reported_once_while_another_one_works() {
        let mut watch = LinkWatch::default();
        let peers = |up: [Option<bool>; 2]| BTreeMap::from([(2, up.to_vec())]);
        let change = |up| vec![Change { peer: 2, link: 1, up }];
        let broken = peers([Some(true), Some(false)]);
        assert_eq!(watch.check(0, &broken), []);
        assert_eq!(watch.check(5000, &broken), change(false));
        assert_eq!((watch.check(9000, &broken), watch.down()), (vec![], vec![1]));
        assert_eq!((watch.check(10_000, &peers([Some(true); 2])), watch.down()), (change(true), vec![]));
        assert!(!watch.should_warn_of_wrong_key(0, 2) && watch.should_warn_of_wrong_key(1000, 9));
        assert!(!watch.should_warn_of_wrong_key(2000, 19) && watch.should_warn_of_wrong_key(700_000, 29));
        // The peer is lost, or does not have the link.
        for peers in [peers([Some(false); 2]), peers([Some(true), None])] {
            assert_eq!((watch.check(20_000, &peers), watch.check(30_000, &peers)), (vec![], vec![]));
        }
    }

    #[test]
    fn several_links_are_named_by_their_interfaces() {
        let mut watch = LinkWatch::default();
        watch.silent.insert((2, 1), Silent { since: 0, is_reported: true });
        let links_attribute = |names: &[&str]| {
            let links: Vec<_> = names.iter().map(|name| Some((*name).to_owned())).enumerate().collect();
            watch.links_attribute(&[(2, "n2")], &links)
        };
        assert_eq!(links_attribute(&["eth1", "eth2"]).unwrap(), "n2/eth1/up n2/eth2/dead");
        assert_eq!(links_attribute(&["eth1", "eth1"]).unwrap(), "n2/link0/up n2/link1/dead");
        assert_eq!(links_attribute(&["eth1"]), None);
    }
}

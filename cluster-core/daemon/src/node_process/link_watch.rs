//! Notices single links that carry nothing while the peer is reached on another one. The cluster goes on,
//! and without a word nobody would know that it stands on one leg.

use super::Shell;
use crate::links::interfaces::interface_of;
use crate::links::packet::Dropped;
use rhapsody_node::NodeId;
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// The status knows by this name which links of a node carry nothing.
const LINKS_DOWN: &str = "#links-down";
/// And by this one how each link to each other node is: `n2/eth1/up n2/eth2/dead`.
const LINKS: &str = "#links";
const LOOK_MS: u64 = 1000;
const TELL_AGAIN_MS: u64 = 600_000;
/// A link that is silent for a shorter time is not worth a line.
const PATIENCE_MS: u64 = 5000;

#[derive(Default)]
pub struct LinkWatch {
    look_at: u64,
    /// Packets that were made with another authkey, up to the last look.
    strange: u64,
    /// Until then that need not be told again.
    told_until: u64,
    silent: BTreeMap<(NodeId, usize), Silent>,
    /// Links that are known to lose long datagrams.
    drop_long: Vec<(NodeId, usize)>,
    /// Of our addresses; the kernel is asked once, for the loop must not wait for it.
    interfaces: BTreeMap<IpAddr, Option<String>>,
}

struct Silent {
    since: u64,
    told: bool,
}

#[derive(Debug, PartialEq)]
pub struct Change {
    pub peer: NodeId,
    pub link: usize,
    pub up: bool,
}

impl LinkWatch {
    pub fn deadline(&self) -> u64 {
        self.look_at
    }

    /// `up`: whether each link of a peer carries; `None` for those that it does not have.
    pub fn look(&mut self, now: u64, peers: &BTreeMap<NodeId, Vec<Option<bool>>>) -> Vec<Change> {
        self.look_at = now + LOOK_MS;
        let mut changes = Vec::new();
        // A peer that is heard on no link is lost, which is told elsewhere.
        let reached = |peer: &NodeId| peers.get(peer).is_some_and(|links| links.contains(&Some(true)));
        self.silent.retain(|(peer, _), _| reached(peer));
        for (peer, links) in peers.iter().filter(|(peer, _)| reached(peer)) {
            for (link, up) in links.iter().enumerate() {
                let key = (*peer, link);
                if *up == Some(false) {
                    let silent = self.silent.entry(key).or_insert(Silent { since: now, told: false });
                    if !silent.told && now >= silent.since + PATIENCE_MS {
                        silent.told = true;
                        changes.push(Change { peer: *peer, link, up: false });
                    }
                } else if self.silent.remove(&key).is_some_and(|silent| silent.told) && up.is_some() {
                    changes.push(Change { peer: *peer, link, up: true });
                }
            }
        }
        changes
    }

    /// Whether somebody goes on sending what is made with another authkey; `count`: such packets so far. A few
    /// come when the key is changed.
    pub fn hears_strangers(&mut self, now: u64, count: u64) -> bool {
        let many = count >= std::mem::replace(&mut self.strange, count) + 3;
        let tells = many && now >= self.told_until;
        if tells {
            self.told_until = now + TELL_AGAIN_MS;
        }
        tells
    }

    /// The value of [`LINKS`]; `links`: ours, with their interfaces. A single link is up as long as the other
    /// node is online. The loss of a node changes nothing here, or the plan for it would be made twice.
    fn each(&self, peers: &[(NodeId, &str)], links: &[(usize, Option<String>)]) -> Option<String> {
        let mut words = Vec::new();
        for (link, interface) in links {
            let is_alone = links.iter().filter(|(_, other)| other == interface).count() == 1;
            let name = interface.clone().filter(|_| is_alone).unwrap_or_else(|| format!("link{link}"));
            for (peer, node) in peers {
                let is_dead = self.silent.get(&(*peer, *link)).is_some_and(|silent| silent.told);
                words.push(format!("{node}/{name}/{}", if is_dead { "dead" } else { "up" }));
            }
        }
        (links.len() > 1 && !words.is_empty()).then(|| words.join(" "))
    }

    /// Links that are known to carry nothing, each once.
    pub fn down(&self) -> Vec<usize> {
        let mut links: Vec<usize> =
            self.silent.iter().filter(|(_, silent)| silent.told).map(|((_, link), _)| *link).collect();
        links.sort_unstable();
        links.dedup();
        links
    }
}

impl Shell {
    /// Tells of links that carry nothing, here and by a mark that everybody sees.
    pub fn look_at_links(&mut self, now_ms: u64) {
        let state = self.links.state();
        let strange = state.dropped.get(Dropped::WrongKey.name()).copied().unwrap_or(0);
        if self.link_watch.hears_strangers(now_ms, strange) {
            let text = "another node does not have the authkey of this one, and they cannot connect: copy \
                        /etc/corosync/authkey from a node that works, and start the cluster there again";
            self.event(text.to_owned(), EventData::WrongAuthkey {});
        }
        let known = std::mem::replace(&mut self.link_watch.drop_long, state.drop_long.clone());
        for (peer, link) in state.drop_long.iter().filter(|link| !known.contains(link)) {
            let node = self.setup.nodes.iter().find(|node| node.id == *peer).map_or("", |node| &node.name);
            let text = format!(
                "link {link} to {node} loses long datagrams and counts as down; check the MTU along its path"
            );
            self.event(text, EventData::Link { node: node.to_owned(), link: *link, up: false });
        }
        let mut up = state.up;
        let here = self.setup.written.get(&self.setup.id);
        let peers = self.setup.written.iter().filter_map(|(id, there)| {
            let up = up.remove(id)?;
            let is_there = |link| {
                [here, Some(there)].iter().flatten().all(|links| links.get(link).is_some_and(Option::is_some))
            };
            Some((*id, up.into_iter().enumerate().map(|(link, up)| is_there(link).then_some(up)).collect()))
        });
        for change in self.link_watch.look(now_ms, &peers.collect()) {
            let node =
                self.setup.nodes.iter().find(|node| node.id == change.peer).map_or("", |node| &node.name);
            let (link, port) = (change.link, self.setup.ports.get(change.link).copied().unwrap_or_default());
            let text = match change.up {
                true => format!("link {link} to {node} is up again"),
                false => format!("link {link} to {node} is down (udp port {port})"),
            };
            self.event(text, EventData::Link { node: node.to_owned(), link, up: change.up });
        }
        let down: Vec<String> = self.link_watch.down().iter().map(usize::to_string).collect();
        let down = (!down.is_empty()).then(|| down.join(" "));
        let links = self.own_links(&state.bound);
        let others = self.setup.nodes.iter().filter(|node| node.id != self.setup.id);
        let others: Vec<_> = others.map(|node| (node.id, node.name.as_str())).collect();
        for (name, value) in [(LINKS_DOWN, down), (LINKS, self.link_watch.each(&others, &links))] {
            // Asked again until it is there: a request may get lost between two views.
            if self.driver.node().own_attribute(name) != value.as_deref() {
                let input = self.own_attribute(name, value);
                self.driver.on_input(super::now(), input);
            }
        }
    }

    /// Their numbers, and the interfaces where their addresses were seen.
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
    fn a_silent_link_is_told_once_as_long_as_another_one_carries() {
        let mut watch = LinkWatch::default();
        let peers = |up: [Option<bool>; 2]| BTreeMap::from([(2, up.to_vec())]);
        let change = |up| vec![Change { peer: 2, link: 1, up }];
        let broken = peers([Some(true), Some(false)]);
        assert_eq!(watch.look(0, &broken), []);
        assert_eq!(watch.look(5000, &broken), change(false));
        assert_eq!((watch.look(9000, &broken), watch.down()), (vec![], vec![1]));
        assert_eq!((watch.look(10_000, &peers([Some(true); 2])), watch.down()), (change(true), vec![]));
        assert!(!watch.hears_strangers(0, 2) && watch.hears_strangers(1000, 9));
        assert!(!watch.hears_strangers(2000, 19) && watch.hears_strangers(700_000, 29));
        // The node is gone, or never had the link.
        for peers in [peers([Some(false); 2]), peers([Some(true), None])] {
            assert_eq!((watch.look(20_000, &peers), watch.look(30_000, &peers)), (vec![], vec![]));
        }
    }

    #[test]
    fn several_links_are_named_by_their_interfaces() {
        let mut watch = LinkWatch::default();
        watch.silent.insert((2, 1), Silent { since: 0, told: true });
        let each = |names: &[&str]| {
            let links: Vec<_> = names.iter().map(|name| Some((*name).to_owned())).enumerate().collect();
            watch.each(&[(2, "n2")], &links)
        };
        assert_eq!(each(&["eth1", "eth2"]).unwrap(), "n2/eth1/up n2/eth2/dead");
        assert_eq!(each(&["eth1", "eth1"]).unwrap(), "n2/link0/up n2/link1/dead");
        assert_eq!(each(&["eth1"]), None);
    }
}

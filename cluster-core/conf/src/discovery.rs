//! The form of yesterday: no nodelist, but a network in which the nodes find each other.
//!
//! What they have found is a nodelist like any other, but for the number behind `found`: it says that
//! nobody has written the list, and which of two is newer. With it the file means what it would mean if
//! somebody had written it.

use crate::settings::{interfaces, link_number, yes};
use crate::support::is_legacy;
use crate::{Conf, Node, Section, defaults};
use std::net::Ipv4Addr;

/// More are not taken: whoever has so many has a list of them.
const NODES_MAX: usize = 32;
/// Where neither `mcastaddr` nor anything else says where the others listen.
const GROUP: Ipv4Addr = Ipv4Addr::new(239, 255, 1, 1);
/// The key in a nodelist that nobody has written.
pub(crate) const FOUND: &str = "found";
/// Totem options that a nodelist replaces, or that are written anew.
const REPLACED: [&str; 8] = [
    "version",
    "cluster_name",
    "transport",
    "crypto_cipher",
    "crypto_hash",
    "secauth",
    "nodeid",
    "clear_node_high_bit",
];

/// Where the others are looked for, by one link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Search {
    pub link: u8,
    /// `bindnetaddr`: a network, or an address in it.
    pub network: Ipv4Addr,
    pub port: u16,
    pub ttl: u8,
    pub callers: Callers,
}

/// Who hears when one calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Callers {
    Group(Ipv4Addr),
    Broadcast,
    Members(Vec<Ipv4Addr>),
}

/// The nodes that have found each other.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Found {
    pub version: u64,
    /// By id.
    pub nodes: Vec<Node>,
}

/// corosync.conf with the nodes that were found, where it leaves them to be found; else as it is. It is a
/// file that somebody could have written, so that whoever gets it may write it.
pub fn in_force(text: String, found: Option<&str>) -> String {
    let Some(found) = found.and_then(|found| Found::of(&Conf::parse(found).ok()?)) else { return text };
    match Conf::parse(&text) {
        Ok(conf) if conf.name_search().is_some() => conf.with_names(&found).canonical(),
        Ok(conf) if !conf.searches().is_empty() => {
            let mut conf = conf.with_found(&found);
            conf.remove("nodelist", FOUND);
            conf.canonical()
        }
        _ => text,
    }
}

impl Conf {
    /// Where to look for the nodes; nowhere if they are listed with their names.
    pub fn searches(&self) -> Vec<Search> {
        if self.root().sections("nodelist").any(|list| list.sections("node").next().is_some()) {
            return Vec::from_iter(self.name_search());
        }
        let mut searches: Vec<Search> = interfaces(self).filter_map(search).collect();
        searches.sort_by_key(|search| search.link);
        searches.dedup_by_key(|search| search.link);
        searches
    }

    /// The number that a node has by this file when nothing lists it: `nodeid`, else its address.
    pub fn derived_id(&self, address: Ipv4Addr) -> u32 {
        let given = self.get("totem", "nodeid").and_then(|id| id.parse().ok()).filter(|id| *id > 0);
        given.unwrap_or_else(|| self.id_of_address(address))
    }

    pub(crate) fn id_of_address(&self, address: Ipv4Addr) -> u32 {
        let positive = self.get("totem", "clear_node_high_bit").and_then(yes) == Some(true);
        if positive { u32::from(address) & 0x7fff_ffff } else { u32::from(address) }
    }

    /// This file in today's form, with these nodes.
    pub fn with_found(&self, found: &Found) -> Conf {
        if self.name_search().is_some() {
            return self.with_named_only(found);
        }
        let settings = self.settings();
        let mut conf = Conf::new();
        let totem = conf.root_mut().add_section("totem");
        totem.set("version", "2");
        if let Some(name) = &settings.cluster_name {
            totem.set("cluster_name", name);
        }
        totem.set("transport", "knet");
        totem.set("crypto_cipher", &settings.crypto.cipher);
        totem.set("crypto_hash", &settings.crypto.hash);
        for (key, value) in self.root().sections("totem").flat_map(Section::pairs) {
            if !REPLACED.contains(&key) && !is_legacy(&format!("totem.{key}")) {
                totem.set(key, value);
            }
        }
        totem.set("config_version", &(settings.config_version + found.version).to_string());
        let searches = self.searches();
        for search in searches.iter().filter(|s| s.port != defaults::PORT + u16::from(s.link)) {
            let interface = totem.add_section("interface");
            interface.set("linknumber", &search.link.to_string());
            interface.set("mcastport", &search.port.to_string());
        }
        conf.root_mut().push_section(found.section());
        let kept = ["quorum", "logging", "system", "resources", "uidgid", "qb"];
        for section in self.root().all_sections().filter(|section| kept.contains(&section.name())) {
            conf.root_mut().push_section(section.clone());
        }
        self.count(&mut conf, found, &searches);
        conf
    }

    /// Votes: of as many nodes as are expected or were seen, whichever is more, so that of two halves
    /// that know each other not both go on.
    fn count(&self, conf: &mut Conf, found: &Found, searches: &[Search]) {
        let votes = found.nodes.len();
        let given = self.get("quorum", "expected_votes").and_then(|votes| votes.parse().ok()).unwrap_or(0);
        let two = self.get("quorum", "two_node").and_then(yes) == Some(true);
        let members = searches.iter().map(|search| match &search.callers {
            Callers::Members(members) => members.len(),
            _ => 0,
        });
        let expected = members.max().unwrap_or(0).max(given).max(votes).max(if two { 2 } else { 0 });
        conf.set("quorum", "provider", "corosync_votequorum");
        conf.remove("quorum", "expected_votes");
        if expected > votes {
            conf.set("quorum", "expected_votes", &expected.to_string());
        }
        if expected != 2 {
            conf.remove("quorum", "two_node");
        }
    }
}

fn search(interface: &Section) -> Option<Search> {
    let address = |text: &str| text.parse::<Ipv4Addr>().ok();
    let members: Vec<Ipv4Addr> =
        interface.sections("member").filter_map(|member| address(member.get("memberaddr")?)).collect();
    let callers = if !members.is_empty() {
        Callers::Members(members)
    } else if interface.get("broadcast").and_then(yes) == Some(true) {
        Callers::Broadcast
    } else {
        Callers::Group(interface.get("mcastaddr").and_then(address).unwrap_or(GROUP))
    };
    Some(Search {
        link: link_number(interface)?,
        network: address(interface.get("bindnetaddr")?)?,
        port: interface.get("mcastport").and_then(|port| port.parse().ok()).unwrap_or(defaults::PORT),
        ttl: interface.get("ttl").and_then(|ttl| ttl.parse().ok()).unwrap_or(1),
        callers,
    })
}

impl Found {
    /// The nodelist of this file, if nobody has written it.
    pub fn of(conf: &Conf) -> Option<Found> {
        let version = conf.get("nodelist", FOUND)?.parse().ok()?;
        Some(Found { version, nodes: conf.settings().nodes })
    }

    pub fn to_text(&self) -> String {
        let mut conf = Conf::new();
        conf.root_mut().push_section(self.section());
        conf.canonical()
    }

    fn section(&self) -> Section {
        let mut list = Section::new("nodelist");
        list.set(FOUND, &self.version.to_string());
        for node in &self.nodes {
            let section = list.add_section("node");
            for (link, address) in &node.addresses {
                section.set(&format!("ring{link}_addr"), address);
            }
            section.set("name", &node.name);
            section.set("nodeid", &node.id.to_string());
            if node.votes != 1 {
                section.set("quorum_votes", &node.votes.to_string());
            }
        }
        list
    }

    /// This machine, as it is now; what it was before is gone.
    pub fn stand(&mut self, me: Node) {
        if self.nodes.contains(&me) {
            return;
        }
        self.nodes.retain(|node| !conflict(node, &me));
        self.insert(me);
        self.version += 1;
    }

    /// Takes what a node says that it knows; whether that changes anything here. A node that was not heard
    /// of for long (`silent`) gives way to one that has taken its name or address.
    pub fn hear(&mut self, heard: &Found, speaker: u32, silent: impl Fn(u32) -> bool) -> bool {
        let before = self.clone();
        for node in &heard.nodes {
            let speaks = node.id == speaker;
            let gives_way = |old: &Node| speaks && (old.id == speaker || silent(old.id));
            let stays = self.nodes.iter().any(|old| conflict(old, node) && !gives_way(old));
            if stays || self.nodes.contains(node) {
                continue;
            }
            self.nodes.retain(|old| !conflict(old, node));
            if self.nodes.len() < NODES_MAX {
                self.insert(node.clone());
            }
        }
        // A changed list is newer than both it was made of; equal lists get equal numbers.
        let (same, newest) = (self.nodes == heard.nodes, self.version.max(heard.version));
        self.version = match (self.nodes != before.nodes, same) {
            (true, true) => heard.version.max(before.version + 1),
            (true, false) => newest + 1,
            (false, true) => newest,
            (false, false) => before.version,
        };
        *self != before
    }

    fn insert(&mut self, node: Node) {
        self.nodes.push(node);
        self.nodes.sort_by_key(|node| node.id);
    }
}

/// They cannot both be in one list.
fn conflict(one: &Node, other: &Node) -> bool {
    one.id == other.id
        || one.name == other.name
        || one.addresses.iter().any(|address| other.addresses.contains(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u32, name: &str) -> Node {
        Node { id, name: name.into(), addresses: vec![(0, format!("10.0.0.{id}"))], votes: 1 }
    }

    fn alone(id: u32, name: &str) -> Found {
        let mut found = Found::default();
        found.stand(node(id, name));
        found
    }

    /// Whoever speaks first, and whatever gets lost, all end with one list of one number.
    #[test]
    fn all_come_to_the_same_list() {
        for order in [[0, 1, 2], [2, 0, 1], [1, 0, 2], [2, 1, 0]] {
            let mut all = [alone(1, "a"), alone(2, "b"), alone(3, "c")];
            for _ in 0..4 {
                for speaker in order {
                    let said = all[speaker].clone();
                    // The last hears the first only through the second.
                    let hears = |other: usize| other != speaker && other.abs_diff(speaker) < 2;
                    for other in (0..3).filter(|other| hears(*other)) {
                        all[other].hear(&said, speaker as u32 + 1, |_| false);
                    }
                }
            }
            assert_eq!(all[0].nodes.len(), 3);
            assert!(all.iter().all(|found| *found == all[0]), "{all:?}");
            let last = all[0].clone();
            assert!(!all[1].hear(&last, 1, |_| false), "and then it is quiet");
        }
    }

    #[test]
    fn a_name_belongs_to_who_has_it() {
        let mut all = alone(1, "a");
        all.hear(&alone(2, "b"), 2, |_| false);
        let before = all.clone();
        assert!(!all.hear(&alone(7, "b"), 7, |_| false), "it is heard of");
        assert_eq!(all, before);
        assert!(all.hear(&alone(7, "b"), 7, |id| id == 2), "the machine has another address now");
        assert_eq!(all.nodes, [node(1, "a"), node(7, "b")]);
        assert!(all.version > before.version);
        assert!(!all.hear(&before, 1, |_| false), "who has the old one yet does not bring it back");
    }

    #[test]
    fn the_text_says_all() {
        let mut found = alone(1, "a");
        found.hear(&alone(2, "b"), 2, |_| false);
        let again = Found::of(&Conf::parse(&found.to_text()).unwrap()).unwrap();
        assert_eq!(again, found);
        assert_eq!(Found::of(&Conf::parse("nodelist {\n}\n").unwrap()), None);
    }
}

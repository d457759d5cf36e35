//! Reports a link that loses packets, or is down while its peer is reachable on another one. The cluster keeps working,
//! so the fault would otherwise go unnoticed.

use super::Shell;
use super::lossy_links::{LossyLinks, Verdict};
use crate::links::interfaces::interface_of;
use crate::links::packet::Dropped;
use rhapsody_node::NodeId;
use rhapsody_node::links::{Link, LinkLoss};
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// The node attribute from which the status reads the numbers of a node's failed links.
const LINKS_DOWN_ATTRIBUTE: &str = "#links-down";
/// The same for its lossy links.
const LINKS_LOSSY_ATTRIBUTE: &str = "#links-lossy";
/// The node attribute with the state of each link to each peer: `n2/eth1/up n2/eth2/dead`.
const LINKS_ATTRIBUTE: &str = "#links";
const CHECK_INTERVAL_MS: u64 = 1000;
/// The shortest interval between warnings of another authkey.
const WARNING_INTERVAL_MS: u64 = 600_000;
/// A shorter silence of a link is not reported.
const SILENCE_MIN_MS: u64 = 5000;
/// Fewer packets with another authkey between two checks cause no warning.
const WRONG_KEY_PACKETS_MIN: u64 = 3;

/// For each peer, whether each of its links is up. `None` stands for a link that is not configured.
type PeerLinkStates = BTreeMap<NodeId, Vec<Option<bool>>>;

/// The state of the links as last reported. All times are on the monotonic clock.
#[derive(Default)]
pub struct LinkWatch {
    /// The time of the next check.
    check_at_ms: u64,
    /// The number of packets with another authkey at the last check.
    wrong_key_packets: u64,
    /// Packets with another authkey are not reported again before this time.
    next_warning_at_ms: u64,
    /// The links that are down while their peer is reachable.
    silent: BTreeMap<Link, Silent>,
    /// Links that are known to lose long datagrams.
    dropping_long: Vec<Link>,
    lossy: LossyLinks,
    /// The interface of each local address. It is looked up only once, because the loop must not wait for the kernel.
    interfaces: BTreeMap<IpAddr, Option<String>>,
}

/// A link that is down. It is reported once that has lasted for [`SILENCE_MIN_MS`].
struct Silent {
    since_ms: u64,
    is_reported: bool,
}

/// A link that has to be reported as down, or as up again.
#[derive(Debug, PartialEq)]
struct Change {
    peer: NodeId,
    link: usize,
    up: bool,
}

/// A link of this node.
struct LocalLink {
    number: usize,
    /// `None` until its address has been bound.
    interface: Option<String>,
}

impl LinkWatch {
    pub fn deadline(&self) -> u64 {
        self.check_at_ms
    }

    /// Records the present state of the links, and schedules the next check. Returns the changes to report: links that
    /// have now been down for [`SILENCE_MIN_MS`], and links that were reported as down and are up again.
    fn update(&mut self, now_ms: u64, peers: &PeerLinkStates) -> Vec<Change> {
        self.check_at_ms = now_ms + CHECK_INTERVAL_MS;
        let mut changes = Vec::new();
        // A peer with no working link is lost, and membership reports that.
        let is_reachable = |peer: &NodeId| peers.get(peer).is_some_and(|links| links.contains(&Some(true)));
        self.silent.retain(|(peer, _), _| is_reachable(peer));
        for (peer, links) in peers.iter().filter(|(peer, _)| is_reachable(peer)) {
            for (link, up) in links.iter().enumerate() {
                let key = (*peer, link);
                if *up == Some(false) {
                    let silent =
                        self.silent.entry(key).or_insert(Silent { since_ms: now_ms, is_reported: false });
                    if !silent.is_reported && now_ms >= silent.since_ms + SILENCE_MIN_MS {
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

    /// Records `count`, the total of packets with another authkey so far. Returns true if the caller should warn of
    /// them, and then stays false for [`WARNING_INTERVAL_MS`]. A few such packets are normal during a change of the key.
    fn track_wrong_key_packets(&mut self, now_ms: u64, count: u64) -> bool {
        let last_count = std::mem::replace(&mut self.wrong_key_packets, count);
        let is_due = count >= last_count + WRONG_KEY_PACKETS_MIN && now_ms >= self.next_warning_at_ms;
        if is_due {
            self.next_warning_at_ms = now_ms + WARNING_INTERVAL_MS;
        }
        is_due
    }

    /// The value of [`LINKS_ATTRIBUTE`], from the ids and names of the `peers`. `None` if there is no peer, or only one
    /// link, which is up whenever its peer is online. A link is named by its interface, or by its number if the
    /// interface is unknown or has several links.
    ///
    /// The links of a lost peer are listed as `up`. Otherwise the loss of a node would also change this attribute, and
    /// that change would make the DC compute the failover a second time.
    fn links_attribute(&self, peers: &[(NodeId, &str)], links: &[LocalLink]) -> Option<String> {
        let mut words = Vec::new();
        for link in links {
            let is_shared = links.iter().filter(|other| other.interface == link.interface).count() > 1;
            let name = match &link.interface {
                Some(interface) if !is_shared => interface.clone(),
                _ => format!("link{}", link.number),
            };
            for (peer, node) in peers {
                let is_dead = self.silent.get(&(*peer, link.number)).is_some_and(|silent| silent.is_reported);
                words.push(format!("{node}/{name}/{}", if is_dead { "dead" } else { "up" }));
            }
        }
        (links.len() > 1 && !words.is_empty()).then(|| words.join(" "))
    }

    /// The numbers of the links that were reported as down, without duplicates.
    fn links_down(&self) -> Vec<usize> {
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
        self.report_wrong_key(now_ms, wrong_key_packets);
        self.report_links_dropping_long(&state.dropping_long);
        self.track_working_addresses(&state);
        let peers = self.configured_link_states(state.up);
        for change in self.link_watch.update(now_ms, &peers) {
            self.report_link_change(&change);
        }
        self.report_loss(now_ms, &state.loss, &peers);
        self.publish_link_attributes(&state.bound);
    }

    fn report_wrong_key(&mut self, now_ms: u64, wrong_key_packets: u64) {
        if self.link_watch.track_wrong_key_packets(now_ms, wrong_key_packets) {
            let text = "another node does not have the authkey of this one, and they cannot connect: copy \
                        /etc/corosync/authkey from a node that works, and start the cluster there again";
            self.publish_event(text.to_owned(), EventData::WrongAuthkey {});
        }
    }

    /// Reports the links that have begun to lose long datagrams since the last check.
    fn report_links_dropping_long(&mut self, links: &[Link]) {
        let already_reported = std::mem::replace(&mut self.link_watch.dropping_long, links.to_vec());
        for &(peer, link) in links.iter().filter(|link| !already_reported.contains(link)) {
            let node = self.link_peer_name(peer);
            let text = format!(
                "link {link} to {node} loses long datagrams and counts as down; check the MTU along its path"
            );
            self.publish_event(text, EventData::Link { node, link, up: false });
        }
    }

    fn report_loss(&mut self, now_ms: u64, measured: &[(Link, LinkLoss)], peers: &PeerLinkStates) {
        self.link_watch.lossy.retain(measured);
        for &((peer, link), loss) in measured {
            if peers.get(&peer).and_then(|links| links.get(link)) != Some(&Some(true)) {
                continue;
            }
            let Some(verdict) = self.link_watch.lossy.update(now_ms, (peer, link), loss) else { continue };
            let node = self.link_peer_name(peer);
            let text = match verdict {
                // The figure would mislead, because most of its period is from before the fault.
                Verdict::Avoided => format!("link {link} to {node} loses packets, so a better link is used"),
                Verdict::Lossy => format!("link {link} to {node} loses {}% of its packets", loss.percent),
                Verdict::Sound => format!("link {link} to {node} is sound again"),
            };
            self.publish_event(text, EventData::Link { node, link, up: verdict != Verdict::Avoided });
        }
    }

    fn report_link_change(&mut self, change: &Change) {
        let Change { peer, link, up } = *change;
        let node = self.link_peer_name(peer);
        let text = if up {
            format!("link {link} to {node} is up again")
        } else {
            let port = self.setup.ports.get(link).copied().unwrap_or_default();
            format!("link {link} to {node} is down (udp port {port})")
        };
        self.publish_event(text, EventData::Link { node, link, up });
    }

    /// Empty for a node that is no longer in the nodelist.
    fn link_peer_name(&self, peer: NodeId) -> String {
        self.setup.nodes.iter().find(|node| node.id == peer).map(|node| node.name.clone()).unwrap_or_default()
    }

    /// Restricts `up` to the configured peers, and to the links that have an address at both ends.
    pub(super) fn configured_link_states(&self, up: BTreeMap<NodeId, Vec<bool>>) -> PeerLinkStates {
        let local_addresses = self.setup.written.get(&self.setup.id);
        let has_address =
            |addresses: &[Option<String>], link: usize| matches!(addresses.get(link), Some(Some(_)));
        let mut peers = PeerLinkStates::new();
        for (peer, links) in up {
            let Some(peer_addresses) = self.setup.written.get(&peer) else { continue };
            let is_configured = |link: usize| {
                has_address(peer_addresses, link)
                    && local_addresses.is_none_or(|local| has_address(local, link))
            };
            let states =
                links.into_iter().enumerate().map(|(link, is_up)| is_configured(link).then_some(is_up));
            peers.insert(peer, states.collect());
        }
        peers
    }

    /// Sets the node attributes of the links. `bound` has, for each link, whether its address is bound.
    fn publish_link_attributes(&mut self, bound: &[bool]) {
        let links = self.local_links(bound);
        let others = self.setup.nodes.iter().filter(|node| node.id != self.setup.id);
        let others: Vec<_> = others.map(|node| (node.id, node.name.as_str())).collect();
        for (name, value) in [
            (LINKS_DOWN_ATTRIBUTE, number_list(self.link_watch.links_down())),
            (LINKS_LOSSY_ATTRIBUTE, number_list(self.link_watch.lossy.numbers())),
            (LINKS_ATTRIBUTE, self.link_watch.links_attribute(&others, &links)),
        ] {
            // The request is repeated until it has taken effect, because it may be lost between two views.
            self.set_attribute_if_changed(name, value);
        }
    }

    /// The links that have an address on this node. Looks up the interfaces of the addresses that are newly bound.
    fn local_links(&mut self, bound: &[bool]) -> Vec<LocalLink> {
        let interfaces = &mut self.link_watch.interfaces;
        let mut links = Vec::new();
        for (link, address) in self.addresses.get(&self.setup.id).into_iter().flatten().enumerate() {
            let Some(address) = address.map(|address| address.ip()) else { continue };
            if bound.get(link) == Some(&true) {
                interfaces.entry(address).or_insert_with(|| interface_of(address));
            }
            links.push(LocalLink { number: link, interface: interfaces.get(&address).cloned().flatten() });
        }
        links
    }
}

/// The value of an attribute with these link numbers; `None` without any.
fn number_list(links: impl IntoIterator<Item = usize>) -> Option<String> {
    let words: Vec<String> = links.into_iter().map(|link| link.to_string()).collect();
    (!words.is_empty()).then(|| words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const UP: Option<bool> = Some(true);
    const DOWN: Option<bool> = Some(false);
    const NOT_CONFIGURED: Option<bool> = None;

    fn links_to_n2(states: [Option<bool>; 2]) -> PeerLinkStates {
        BTreeMap::from([(2, states.to_vec())])
    }

    #[test]
    fn a_silent_link_is_reported_once_while_another_one_works() {
        let mut watch = LinkWatch::default();
        let degraded = links_to_n2([UP, DOWN]);
        assert_eq!(watch.update(0, &degraded), []);
        assert_eq!(watch.update(SILENCE_MIN_MS, &degraded), [Change { peer: 2, link: 1, up: false }]);
        assert_eq!(watch.update(9000, &degraded), []);
        assert_eq!(watch.links_down(), [1]);
        assert_eq!(watch.update(10_000, &links_to_n2([UP, UP])), [Change { peer: 2, link: 1, up: true }]);
        assert!(watch.links_down().is_empty());
    }

    #[test]
    fn a_lost_peer_and_an_unconfigured_link_are_not_reported() {
        let mut watch = LinkWatch::default();
        for peers in [links_to_n2([DOWN, DOWN]), links_to_n2([UP, NOT_CONFIGURED])] {
            assert_eq!(watch.update(20_000, &peers), []);
            assert_eq!(watch.update(30_000, &peers), []);
        }
    }

    #[test]
    fn warnings_of_another_authkey_need_several_packets_and_are_rare() {
        let mut watch = LinkWatch::default();
        assert!(!watch.track_wrong_key_packets(0, 2), "too few packets");
        assert!(watch.track_wrong_key_packets(1000, 9));
        assert!(!watch.track_wrong_key_packets(2000, 19), "too soon after the last warning");
        assert!(watch.track_wrong_key_packets(700_000, 29));
    }

    #[test]
    fn several_links_are_named_by_their_interfaces() {
        let mut watch = LinkWatch::default();
        watch.silent.insert((2, 1), Silent { since_ms: 0, is_reported: true });
        let links_attribute = |names: &[&str]| {
            let links: Vec<_> = names
                .iter()
                .enumerate()
                .map(|(number, name)| LocalLink { number, interface: Some((*name).to_owned()) })
                .collect();
            watch.links_attribute(&[(2, "n2")], &links)
        };
        assert_eq!(links_attribute(&["eth1", "eth2"]).unwrap(), "n2/eth1/up n2/eth2/dead");
        assert_eq!(links_attribute(&["eth1", "eth1"]).unwrap(), "n2/link0/up n2/link1/dead");
        assert_eq!(links_attribute(&["eth1"]), None);
    }
}

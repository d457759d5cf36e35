//! Connection slots. Each source has its own quota, so that nodes, root's tools and other users always find one.
//! Users on a node share its address: there, the oldest connection without a node's token is evicted.

use crate::app::App;
use crate::{cluster_files, corosync};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};

/// The most local connections of root.
const ROOT_MAX: usize = 512;
/// The most local connections of one other user, and of all other users together.
const USER_MAX: usize = 64;
const USERS_MAX: usize = 256;
/// How long the addresses of the nodes are cached.
const NODES_CACHE_TIME: Duration = Duration::from_secs(5);

/// The origin of a connection, to which a quota applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Source {
    Node(IpAddr),
    Network(IpAddr),
    User(u32),
}

/// Maps an address to the network that counts as one source. A host can use a whole IPv6 /64, and a local user all of
/// 127.0.0.0/8.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !((1 << 64) - 1)).into(),
        address if address.is_loopback() => Ipv4Addr::LOCALHOST.into(),
        address => address,
    }
}

#[derive(Default)]
pub struct Slots {
    taken: Mutex<HashMap<Source, usize>>,
    next_number: AtomicU64,
    /// The connections from nodes' addresses that have not shown a node's token, the oldest first.
    unauthenticated: Mutex<BTreeMap<u64, (Source, Arc<Notify>)>>,
    total: watch::Sender<usize>,
    nodes: Mutex<Option<(Instant, BTreeSet<IpAddr>)>>,
}

/// A slot that is taken until this is dropped.
pub struct Slot {
    slots: Arc<Slots>,
    source: Source,
    number: u64,
    released: AtomicBool,
    /// Closes the slot's connection when notified.
    pub close: Arc<Notify>,
}

impl Slot {
    /// Protects a connection from eviction, once it has shown the token of a node.
    pub fn protect(&self) {
        self.slots.unauthenticated().remove(&self.number);
    }

    /// Frees the slot. The connection may stay open under another limit.
    pub fn release(&self) {
        if self.released.swap(true, Ordering::Relaxed) {
            return;
        }
        self.protect();
        let mut taken = self.slots.taken();
        if let Some(count) = taken.get_mut(&self.source) {
            *count -= 1;
            if *count == 0 {
                taken.remove(&self.source);
            }
        }
        self.slots.total.send_modify(|total| *total -= 1);
    }
}

impl Slots {
    fn unauthenticated(&self) -> MutexGuard<'_, BTreeMap<u64, (Source, Arc<Notify>)>> {
        self.unauthenticated.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn evict_oldest(&self, source: Source) -> bool {
        let mut unauthenticated = self.unauthenticated();
        let oldest =
            unauthenticated.iter().find(|(_, (other, _))| *other == source).map(|(number, _)| *number);
        oldest
            .and_then(|number| unauthenticated.remove(&number))
            .map(|(_, close)| close.notify_one())
            .is_some()
    }

    fn taken(&self) -> MutexGuard<'_, HashMap<Source, usize>> {
        self.taken.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn of_address(self: &Arc<Self>, address: IpAddr, app: &App) -> Option<Slot> {
        let address = address.to_canonical();
        let limits = &app.settings.limits;
        let source = match self.is_node(address, app) {
            true => Source::Node(address),
            false => Source::Network(network(address)),
        };
        self.take(source, limits.connections_per_address, limits.connections)
    }

    pub fn of_user(self: &Arc<Self>, uid: u32) -> Option<Slot> {
        match uid {
            0 => self.take(Source::User(0), ROOT_MAX, ROOT_MAX),
            uid => self.take(Source::User(uid), USER_MAX, USERS_MAX),
        }
    }

    /// Takes a slot, within the limit of the source and that of its group: all other hosts, or all users but root.
    /// Nodes form no group.
    fn take(self: &Arc<Self>, source: Source, source_max: usize, group_max: usize) -> Option<Slot> {
        let mut taken = self.taken();
        let shares = |other: &Source| match (source, other) {
            (Source::Network(_), Source::Network(_)) => true,
            (Source::User(uid), Source::User(other)) => (uid == 0) == (*other == 0),
            _ => false,
        };
        let of_group: usize = taken.iter().filter(|(other, _)| shares(other)).map(|(_, count)| count).sum();
        let of_source = taken.get(&source).copied().unwrap_or(0);
        if of_group >= group_max || (of_source >= source_max && !self.evict_oldest(source)) {
            return None;
        }
        taken.insert(source, of_source + 1);
        self.total.send_modify(|total| *total += 1);
        let (number, close) = (self.next_number.fetch_add(1, Ordering::Relaxed), Arc::<Notify>::default());
        if matches!(source, Source::Node(_)) {
            self.unauthenticated().insert(number, (source, close.clone()));
        }
        Some(Slot { slots: self.clone(), source, number, released: AtomicBool::new(false), close })
    }

    fn is_node(&self, address: IpAddr, app: &App) -> bool {
        let mut nodes = self.nodes.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        match &*nodes {
            Some((cached_at, addresses)) if cached_at.elapsed() < NODES_CACHE_TIME => {
                addresses.contains(&address)
            }
            _ => {
                let addresses = addresses_of_nodes(app);
                let is_listed = addresses.contains(&address);
                *nodes = Some((Instant::now(), addresses));
                is_listed
            }
        }
    }

    pub async fn all_released(&self) {
        let _ = self.total.subscribe().wait_for(|total| *total == 0).await;
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.release();
    }
}

/// Returns the nodes' literal addresses. Nodes that are listed by name share the quota of all hosts.
fn addresses_of_nodes(app: &App) -> BTreeSet<IpAddr> {
    let of_links =
        corosync::membership(app).unwrap_or_default().nodes.into_iter().flat_map(|node| node.addresses);
    let names = cluster_files::node_names(app);
    let known = app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    let of_hosts = known.into_iter().filter(|(name, _)| names.contains(name));
    let of_hosts = of_hosts.flat_map(|(_, host)| host.dest_list).map(|destination| destination.addr);
    let all =
        of_links.chain(of_hosts).filter_map(|text| text.trim_matches(['[', ']']).parse::<IpAddr>().ok());
    all.map(|address| address.to_canonical()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn local_users_cannot_exhaust_their_nodes_connections() {
        let (slots, node) = (Arc::new(Slots::default()), Source::Node("192.0.2.1".parse().unwrap()));
        let [own, users] = [(); 2].map(|()| slots.take(node, 2, 5).unwrap());
        own.protect();
        let next = slots.take(node, 2, 5).unwrap();
        users.close.notified().await;
        drop(users);
        next.protect();
        assert!(slots.take(node, 2, 5).is_none());
    }

    #[test]
    fn connections_are_limited_per_host_and_user() {
        let slots = Arc::new(Slots::default());
        let host = |text: &str| Source::Network(network(text.parse().unwrap()));
        assert_eq!(host("2001:db8::1"), host("2001:db8::2:3"));
        assert_ne!(host("2001:db8:0:1::1"), host("2001:db8::1"));
        assert_eq!(host("::ffff:192.0.2.1"), host("192.0.2.1"));
        assert_eq!(host("127.0.1.1"), host("127.3.2.1"));
        let mut kept: Vec<Slot> =
            (0..9).map_while(|n| slots.take(host(&format!("2001:db8::{n}")), 3, 5)).collect();
        assert_eq!(kept.len(), 3, "one host with many addresses");
        kept.extend((0..9).map_while(|n| slots.take(host(&format!("192.0.2.{n}")), 3, 5)));
        assert_eq!(kept.len(), 5, "all hosts together");
        assert!(slots.take(Source::Node("192.0.2.1".parse().unwrap()), 3, 5).is_some());
        let users: Vec<Slot> = (0..300).map_while(|_| slots.of_user(1000)).collect();
        assert_eq!(users.len(), USER_MAX);
        assert!(slots.of_user(1001).is_some() && slots.of_user(0).is_some());
        drop((kept, users));
        assert!(slots.taken().is_empty() && slots.take(host("192.0.2.1"), 1, 1).is_some());
    }
}

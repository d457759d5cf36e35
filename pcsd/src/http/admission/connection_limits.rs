//! Limits the open connections. Each source has its own quota, so that nodes, root's tools and other users always find
//! a free slot.
//!
//! The users on a node share its address. So when that address has no slot left, its oldest connection that has not
//! shown a node's token is closed.

use crate::app::App;
use crate::auth::throttle::network;
use crate::local::{cluster_files, corosync};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};

/// The local connections of root, which is a group of its own.
const ROOT_QUOTA: Quota = Quota { source_max: 512, group_max: 512 };
/// The local connections of the other users.
const USER_QUOTA: Quota = Quota { source_max: 64, group_max: 256 };
const ROOT_UID: u32 = 0;
const NODE_ADDRESSES_LIFETIME: Duration = Duration::from_secs(5);

/// The most connections of one source, and of all sources in [its group](Source::shares_group) together.
#[derive(Clone, Copy)]
struct Quota {
    source_max: usize,
    group_max: usize,
}

/// The origin of a connection, to which a quota applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Source {
    /// An address of a cluster node.
    Node(IpAddr),
    /// The [`network`] of any other host.
    Network(IpAddr),
    /// The uid of a local user on the unix socket.
    User(u32),
}

impl Source {
    /// The groups are: all hosts other than nodes, root, and all other users. Nodes are in no group.
    fn shares_group(self, other: Source) -> bool {
        match (self, other) {
            (Source::Network(_), Source::Network(_)) => true,
            (Source::User(uid), Source::User(other_uid)) => (uid == ROOT_UID) == (other_uid == ROOT_UID),
            _ => false,
        }
    }
}

/// The slots of all open connections.
#[derive(Default)]
pub struct Slots {
    /// The number of slots that each source has taken.
    taken: Mutex<HashMap<Source, usize>>,
    next_number: AtomicU64,
    /// The evictable connections by their slot's number, so the oldest is first.
    evictable: Mutex<BTreeMap<u64, Evictable>>,
    /// The number of all taken slots.
    total: watch::Sender<usize>,
    node_addresses: Mutex<Option<CachedAddresses>>,
}

/// A connection from a node's address that has not shown a node's token.
struct Evictable {
    source: Source,
    close: Arc<Notify>,
}

struct CachedAddresses {
    read_at: Instant,
    addresses: BTreeSet<IpAddr>,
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
        lock(&self.slots.evictable).remove(&self.number);
    }

    /// Frees the slot. The connection may stay open under another limit.
    pub fn release(&self) {
        if self.released.swap(true, Ordering::Relaxed) {
            return;
        }
        lock(&self.slots.evictable).remove(&self.number);
        let mut taken = lock(&self.slots.taken);
        if let Some(count) = taken.get_mut(&self.source) {
            *count -= 1;
            if *count == 0 {
                taken.remove(&self.source);
            }
        }
        self.slots.total.send_modify(|total| *total -= 1);
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.release();
    }
}

impl Slots {
    /// Takes a slot for a TCP connection. Returns `None` if the quota is used up.
    pub fn of_address(self: &Arc<Self>, address: IpAddr, app: &App) -> Option<Slot> {
        let address = address.to_canonical();
        let source = if self.is_node(address, app) {
            Source::Node(address)
        } else {
            Source::Network(network(address))
        };
        let limits = &app.settings.limits;
        self.take(source, Quota { source_max: limits.connections_per_address, group_max: limits.connections })
    }

    /// Takes a slot for a connection on the unix socket. Returns `None` if the quota is used up.
    pub fn of_user(self: &Arc<Self>, uid: u32) -> Option<Slot> {
        self.take(Source::User(uid), if uid == ROOT_UID { ROOT_QUOTA } else { USER_QUOTA })
    }

    /// Waits until no slot is taken.
    pub async fn all_released(&self) {
        let _ = self.total.subscribe().wait_for(|total| *total == 0).await;
    }

    fn take(self: &Arc<Self>, source: Source, quota: Quota) -> Option<Slot> {
        let mut taken = lock(&self.taken);
        let group_count: usize =
            taken.iter().filter(|(other, _)| source.shares_group(**other)).map(|(_, count)| count).sum();
        let source_count = taken.get(&source).copied().unwrap_or(0);
        if group_count >= quota.group_max || (source_count >= quota.source_max && !self.evict_oldest(source))
        {
            return None;
        }
        taken.insert(source, source_count + 1);
        self.total.send_modify(|total| *total += 1);

        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let close = Arc::new(Notify::new());
        if matches!(source, Source::Node(_)) {
            lock(&self.evictable).insert(number, Evictable { source, close: close.clone() });
        }
        Some(Slot { slots: self.clone(), source, number, released: AtomicBool::new(false), close })
    }

    /// Closes the oldest evictable connection of the source. Returns whether it had one.
    fn evict_oldest(&self, source: Source) -> bool {
        let mut evictable = lock(&self.evictable);
        let oldest =
            evictable.iter().find(|(_, connection)| connection.source == source).map(|(number, _)| *number);
        let Some(connection) = oldest.and_then(|number| evictable.remove(&number)) else { return false };
        connection.close.notify_one();
        true
    }

    fn is_node(&self, address: IpAddr, app: &App) -> bool {
        let mut cache = lock(&self.node_addresses);
        cache.take_if(|cached| cached.read_at.elapsed() >= NODE_ADDRESSES_LIFETIME);
        let cached = cache.get_or_insert_with(|| CachedAddresses {
            addresses: addresses_of_nodes(app),
            read_at: Instant::now(),
        });
        cached.addresses.contains(&address)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the nodes' literal addresses, from corosync.conf and the known hosts. Nodes that are listed only by name
/// share the quota of all hosts.
fn addresses_of_nodes(app: &App) -> BTreeSet<IpAddr> {
    let nodes = corosync::membership(app).unwrap_or_default().nodes;
    let link_addresses = nodes.into_iter().flat_map(|node| node.addresses);
    let names = cluster_files::node_names(app);
    let known_hosts = app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    let pcsd_addresses = known_hosts
        .into_iter()
        .filter(|(name, _)| names.contains(name))
        .flat_map(|(_, host)| host.dest_list)
        .map(|destination| destination.addr);
    link_addresses
        .chain(pcsd_addresses)
        .filter_map(|text| text.trim_matches(['[', ']']).parse::<IpAddr>().ok())
        .map(|address| address.to_canonical())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUOTA: Quota = Quota { source_max: 3, group_max: 5 };

    fn host(address: &str) -> Source {
        Source::Network(network(address.parse().unwrap()))
    }

    fn node() -> Source {
        Source::Node("192.0.2.1".parse().unwrap())
    }

    #[tokio::test]
    async fn local_users_cannot_exhaust_their_nodes_connections() {
        let slots = Arc::new(Slots::default());
        let quota = Quota { source_max: 2, ..QUOTA };
        let first_of_node = slots.take(node(), quota).unwrap();
        let of_local_user = slots.take(node(), quota).unwrap();
        first_of_node.protect();

        let second_of_node = slots.take(node(), quota).unwrap();
        of_local_user.close.notified().await;
        drop(of_local_user);
        second_of_node.protect();
        assert!(slots.take(node(), quota).is_none());
    }

    #[test]
    fn the_addresses_that_one_host_can_use_are_one_source() {
        assert_eq!(host("2001:db8::1"), host("2001:db8::2:3"));
        assert_ne!(host("2001:db8:0:1::1"), host("2001:db8::1"));
        assert_eq!(host("::ffff:192.0.2.1"), host("192.0.2.1"));
        assert_eq!(host("127.0.1.1"), host("127.3.2.1"));
    }

    #[test]
    fn connections_are_limited_per_host_and_user() {
        let slots = Arc::new(Slots::default());
        let mut held: Vec<Slot> =
            (0..9).map_while(|n| slots.take(host(&format!("2001:db8::{n}")), QUOTA)).collect();
        assert_eq!(held.len(), QUOTA.source_max, "one host with many addresses");
        held.extend((0..9).map_while(|n| slots.take(host(&format!("192.0.2.{n}")), QUOTA)));
        assert_eq!(held.len(), QUOTA.group_max, "all hosts together");
        assert!(slots.take(node(), QUOTA).is_some());

        let of_one_user: Vec<Slot> = (0..300).map_while(|_| slots.of_user(1000)).collect();
        assert_eq!(of_one_user.len(), USER_QUOTA.source_max);
        assert!(slots.of_user(1001).is_some() && slots.of_user(ROOT_UID).is_some());

        drop((held, of_one_user));
        assert!(lock(&slots.taken).is_empty());
        assert!(slots.take(host("192.0.2.1"), Quota { source_max: 1, group_max: 1 }).is_some());
    }
}

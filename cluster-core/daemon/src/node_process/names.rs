//! Resolves the host names in corosync.conf. This runs on a thread, because a name server may be slow, and is
//! repeated, because a node may return with another address. A working link keeps its address, whatever the name
//! server returns.

use super::setup::{self, HostNames, Setup, WrittenAddresses};
use super::{LoopEvent, Shell};
use crate::links::{Addresses, LINKS_MAX};
use crate::{log, threads};
use rhapsody_node::NodeId;
use rhapsody_node::driver::OWN_KEYS;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::SyncSender;
use std::time::Duration;

/// Host names in corosync.conf are looked up again this often.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(30);
/// The interval while a name is unresolved.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const STACK_BYTES: usize = 512 << 10;

impl Shell {
    /// Gives the result of a lookup to the links, unless it is for an earlier corosync.conf.
    pub fn handle_addresses(&mut self, generation: u64, resolved: &Addresses) {
        let next = merge_resolved(self.setup.id, &self.addresses, resolved, &self.links.state().up);
        if self.name_resolver.is_current(generation) && next != self.addresses {
            self.remember_addresses(&next);
            self.links.set_addresses(next);
        }
    }

    /// Records the addresses in use, and has the executor store them for the next node process.
    pub fn remember_addresses(&mut self, addresses: &Addresses) {
        self.addresses.clone_from(addresses);
        self.executor.remember(addresses_key(), serde_json::to_string(addresses).ok());
    }
}

/// The key under which the executor stores the addresses in use.
pub fn addresses_key() -> String {
    format!("{OWN_KEYS}addresses")
}

/// Fills in unresolved addresses from the last process. A new process must reach its peers within `token`, and the
/// name server may be down just then. `remembered` is the JSON that the executor has stored. If it is missing or
/// unreadable, the names stay unresolved until the first lookup.
pub fn with_remembered(mut addresses: Addresses, remembered: Option<&str>) -> Addresses {
    let remembered: Addresses =
        remembered.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    for (id, links) in &mut addresses {
        for (address, before) in links.iter_mut().zip(remembered.get(id).into_iter().flatten()) {
            *address = address.or(*before);
        }
    }
    addresses
}

/// Takes the newly resolved addresses only for links that do not work. `up` has the working links of each peer.
fn merge_resolved(
    local_id: NodeId,
    in_use: &Addresses,
    resolved: &Addresses,
    up: &BTreeMap<NodeId, Vec<bool>>,
) -> Addresses {
    let mut next = in_use.clone();
    for (id, links) in &mut next {
        for (link, address) in links.iter_mut().enumerate() {
            // This node's own address works if the link reaches any peer.
            let works =
                up.iter().any(|(peer, up)| (peer == id || *id == local_id) && up.get(link) == Some(&true));
            if address.is_none() || !works {
                *address = resolved.get(id).and_then(|links| *links.get(link)?).or(*address);
            }
        }
    }
    next
}

pub struct NameResolver {
    to_loop: SyncSender<LoopEvent>,
    /// Counts the versions of corosync.conf. The thread of an earlier version ends when this changes.
    generation: Arc<AtomicU64>,
}

impl NameResolver {
    pub fn new(to_loop: SyncSender<LoopEvent>) -> NameResolver {
        NameResolver { to_loop, generation: Arc::default() }
    }

    fn is_current(&self, generation: u64) -> bool {
        self.generation.load(Ordering::SeqCst) == generation
    }

    /// Starts a thread that resolves the names of `setup` periodically. The thread for the previous file ends.
    pub fn watch(&self, setup: &Setup, in_use: &Addresses) {
        let generation = self.generation.fetch_add(1, Ordering::SeqCst) + 1;
        if !setup.has_names() {
            return;
        }
        let lookups = Lookups {
            local_id: setup.id,
            written: setup.written.clone(),
            ports: setup.ports,
            ip_version: setup.ip_version.clone(),
            generation,
            current_generation: self.generation.clone(),
            to_loop: self.to_loop.clone(),
        };
        let is_all_resolved = unresolved_names(&setup.written, in_use).is_empty();
        let started = threads::spawn("names", STACK_BYTES, move || {
            if is_all_resolved {
                // Gives the links time to show whether they work.
                std::thread::sleep(RESOLVE_INTERVAL);
            }
            lookups.repeat();
        });
        if let Err(error) = started {
            log::error(format!("cannot look up names: {error}"));
        }
    }
}

/// The thread that looks up the names of one version of corosync.conf.
struct Lookups {
    local_id: NodeId,
    written: WrittenAddresses,
    ports: [u16; LINKS_MAX],
    ip_version: String,
    generation: u64,
    current_generation: Arc<AtomicU64>,
    to_loop: SyncSender<LoopEvent>,
}

impl Lookups {
    /// Sends each result to the loop, until another version of the file is in force.
    fn repeat(&self) {
        let mut last_result = None;
        while self.current_generation.load(Ordering::SeqCst) == self.generation {
            let host_names = HostNames::LookUp { ip_version: &self.ip_version };
            let addresses = setup::resolve(&self.written, &self.ports, host_names);
            let unresolved = unresolved_names(&self.written, &addresses);
            if last_result.as_ref() != Some(&addresses) {
                last_result = Some(addresses.clone());
                self.log_problems(&addresses, &unresolved);
            }
            if self.to_loop.send(LoopEvent::Addresses { generation: self.generation, addresses }).is_err() {
                return;
            }
            std::thread::sleep(if unresolved.is_empty() { RESOLVE_INTERVAL } else { RETRY_INTERVAL });
        }
    }

    fn log_problems(&self, addresses: &Addresses, unresolved: &[&str]) {
        if let Some(loopback) = unreachable_loopback(self.local_id, addresses) {
            log::error(format!(
                "this node's address in corosync.conf resolves to {loopback} here, where no other node \
                 reaches it; give the name its real address in /etc/hosts and start the cluster again"
            ));
        }
        if !unresolved.is_empty() {
            let names = unresolved.join(", ");
            log::warning(format!("cannot look up {names}; addresses that are known stay in use"));
        }
    }
}

/// The names in `written` that have no address. Both maps must have the same nodes and links.
fn unresolved_names<'a>(written: &'a WrittenAddresses, addresses: &Addresses) -> Vec<&'a str> {
    let links = written.values().flatten().zip(addresses.values().flatten());
    links.filter(|(_, address)| address.is_none()).filter_map(|(name, _)| name.as_deref()).collect()
}

/// Returns this node's address if it is a loopback address in a cluster of several machines. Debian's installer maps
/// the machine's own name to one.
fn unreachable_loopback(id: NodeId, addresses: &Addresses) -> Option<IpAddr> {
    let loopback =
        addresses.get(&id)?.iter().flatten().map(|address| address.ip()).find(IpAddr::is_loopback)?;
    let mut others = addresses.iter().filter(|(node, _)| **node != id).flat_map(|(_, links)| links).flatten();
    others.any(|address| !address.ip().is_loopback()).then_some(loopback)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds the addresses of nodes 1 to 3 from the last byte of each. 0 means unresolved.
    fn hosts(last_bytes: [u8; 3]) -> Addresses {
        (1..)
            .zip(last_bytes)
            .map(|(id, host)| (id, vec![(host > 0).then(|| ([10, 0, 0, host], 5405).into())]))
            .collect()
    }

    #[test]
    fn dns_results_never_remove_a_working_link() {
        // Node 1 reaches node 2, but not node 3.
        let up = BTreeMap::from([(2, vec![true]), (3, vec![false])]);
        let merge = |in_use, resolved| merge_resolved(1, &hosts(in_use), &hosts(resolved), &up);
        assert_eq!(merge([1, 2, 3], [0, 0, 0]), hosts([1, 2, 3]), "the name server is down");
        assert_eq!(merge([1, 2, 3], [7, 8, 9]), hosts([1, 2, 9]), "node 3 may have moved");
        assert_eq!(merge([0, 0, 0], [1, 2, 0]), hosts([1, 2, 0]), "the first lookup");
    }

    #[test]
    fn a_new_process_begins_with_the_addresses_of_the_last() {
        let remembered = serde_json::to_string(&hosts([1, 2, 3])).unwrap();
        assert_eq!(with_remembered(hosts([0, 0, 9]), Some(&remembered)), hosts([1, 2, 9]));
    }
}

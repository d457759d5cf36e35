//! Resolves the host names in corosync.conf. This runs on a thread, because a name server may be slow, and is
//! repeated, because a node may return with another address. A working link keeps its address, whatever the name
//! server answers.

use super::setup::{self, Setup};
use super::{LoopEvent, Shell};
use crate::links::Addresses;
use crate::log;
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
/// The key under which the executor stores the addresses in use.
pub const ADDRESSES_KEY: &str = "addresses";

impl Shell {
    pub fn handle_addresses(&mut self, generation: u64, resolved: &Addresses) {
        let next = merge_resolved(self.setup.id, &self.addresses, resolved, &self.links.state().up);
        if self.names.is_current(generation) && next != self.addresses {
            self.remember_addresses(&next);
            self.links.set_addresses(next);
        }
    }

    pub fn remember_addresses(&mut self, addresses: &Addresses) {
        self.addresses.clone_from(addresses);
        self.executor.remember(format!("{OWN_KEYS}{ADDRESSES_KEY}"), serde_json::to_string(addresses).ok());
    }
}

/// Fills in unresolved addresses from the last process. A new process must reach its peers within `token`, and the
/// name server may be down just then.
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
    known: &Addresses,
    resolved: &Addresses,
    up: &BTreeMap<NodeId, Vec<bool>>,
) -> Addresses {
    let mut next = known.clone();
    for (id, links) in &mut next {
        for (link, address) in links.iter_mut().enumerate() {
            let works =
                up.iter().any(|(peer, up)| (peer == id || *id == local_id) && up.get(link) == Some(&true));
            if address.is_none() || !works {
                *address = resolved.get(id).and_then(|links| *links.get(link)?).or(*address);
            }
        }
    }
    next
}

pub struct Names {
    to_loop: SyncSender<LoopEvent>,
    /// Counts the versions of corosync.conf. The thread of an earlier version ends when this changes.
    generation: Arc<AtomicU64>,
}

impl Names {
    pub fn new(to_loop: SyncSender<LoopEvent>) -> Names {
        Names { to_loop, generation: Arc::default() }
    }

    fn is_current(&self, generation: u64) -> bool {
        self.generation.load(Ordering::SeqCst) == generation
    }

    /// Starts a thread that resolves the names of `setup` periodically. The thread for the previous file ends.
    pub fn watch(&self, setup: &Setup, known: &Addresses) {
        let own_generation = self.generation.fetch_add(1, Ordering::SeqCst) + 1;
        if !setup.has_names() {
            return;
        }
        let (id, written, ports) = (setup.id, setup.written.clone(), setup.ports);
        let ip_version = setup.ip_version.clone();
        let (to_loop, generation) = (self.to_loop.clone(), self.generation.clone());
        let is_all_resolved = unresolved(&written, known).is_empty();
        let work = move || {
            if is_all_resolved {
                // Gives the links time to show whether they work.
                std::thread::sleep(RESOLVE_INTERVAL);
            }
            let mut last = None;
            while generation.load(Ordering::SeqCst) == own_generation {
                let addresses = setup::resolve(&written, &ports, Some(&ip_version));
                let unresolved = unresolved(&written, &addresses);
                if last.as_ref() != Some(&addresses) {
                    last = Some(addresses.clone());
                    if let Some(loopback) = unreachable_loopback(id, &addresses) {
                        log::error(format!(
                            "this node's address in corosync.conf resolves to {loopback} here, where no other node \
                             reaches it; give the name its real address in /etc/hosts and start the cluster again"
                        ));
                    }
                    if !unresolved.is_empty() {
                        log::warning(format!(
                            "cannot look up {}; addresses that are known stay in use",
                            unresolved.join(", ")
                        ));
                    }
                }
                if to_loop.send(LoopEvent::Addresses { generation: own_generation, addresses }).is_err() {
                    return;
                }
                std::thread::sleep(if unresolved.is_empty() { RESOLVE_INTERVAL } else { RETRY_INTERVAL });
            }
        };
        let thread = std::thread::Builder::new().name("names".to_owned()).stack_size(512 << 10);
        if let Err(error) = thread.spawn(work) {
            log::error(format!("cannot look up names: {error}"));
        }
    }
}

fn unresolved<'a>(written: &'a BTreeMap<NodeId, Vec<Option<String>>>, addresses: &Addresses) -> Vec<&'a str> {
    let both = written.values().flatten().zip(addresses.values().flatten());
    both.filter(|(_, address)| address.is_none()).filter_map(|(name, _)| name.as_deref()).collect()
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
    fn at(hosts: [u8; 3]) -> Addresses {
        (1..)
            .zip(hosts)
            .map(|(id, host)| (id, vec![(host > 0).then(|| ([10, 0, 0, host], 5405).into())]))
            .collect()
    }

    #[test]
    fn dns_results_never_remove_a_working_link() {
        let up = BTreeMap::from([(2, vec![true]), (3, vec![false])]);
        assert_eq!(merge_resolved(1, &at([1, 2, 3]), &at([0, 0, 0]), &up), at([1, 2, 3]));
        assert_eq!(merge_resolved(1, &at([1, 2, 3]), &at([7, 8, 9]), &up), at([1, 2, 9]), "3 may have moved");
        assert_eq!(merge_resolved(1, &at([0, 0, 0]), &at([1, 2, 0]), &up), at([1, 2, 0]));
    }

    #[test]
    fn a_new_process_begins_with_the_addresses_of_the_last() {
        let remembered = serde_json::to_string(&at([1, 2, 3])).unwrap();
        assert_eq!(with_remembered(at([0, 0, 9]), Some(&remembered)), at([1, 2, 9]));
    }
}

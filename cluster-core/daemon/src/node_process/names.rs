//! Names in corosync.conf: looked up on a thread, because a name server may take its time, and again and again,
//! because a node may come back at another address. No answer, or another one, takes away a link that works.

use super::setup::{self, Setup};
use super::{Happened, Shell};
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
/// Under this key the executor keeps the addresses in use.
pub const ADDRESSES: &str = "addresses";

impl Shell {
    pub fn take_addresses(&mut self, generation: u64, found: &Addresses) {
        let next = renewed(self.setup.id, &self.addresses, found, &self.links.state().up);
        if self.names.is_current(generation) && next != self.addresses {
            self.keep_addresses(&next);
            self.links.set_addresses(next);
        }
    }

    pub fn keep_addresses(&mut self, addresses: &Addresses) {
        self.addresses.clone_from(addresses);
        self.executor.remember(format!("{OWN_KEYS}{ADDRESSES}"), serde_json::to_string(addresses).ok());
    }
}

/// The next process has a token's time to be heard, and the name server may be away just then.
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

/// `up`: the links that work, by peer.
fn renewed(own: NodeId, known: &Addresses, found: &Addresses, up: &BTreeMap<NodeId, Vec<bool>>) -> Addresses {
    let mut next = known.clone();
    for (id, links) in &mut next {
        for (link, address) in links.iter_mut().enumerate() {
            let works = up.iter().any(|(peer, up)| (peer == id || *id == own) && up.get(link) == Some(&true));
            if address.is_none() || !works {
                *address = found.get(id).and_then(|links| *links.get(link)?).or(*address);
            }
        }
    }
    next
}

pub struct Names {
    to_loop: SyncSender<Happened>,
    /// Which file's names are looked up; threads of earlier files end.
    generation: Arc<AtomicU64>,
}

impl Names {
    pub fn new(to_loop: SyncSender<Happened>) -> Names {
        Names { to_loop, generation: Arc::default() }
    }

    fn is_current(&self, generation: u64) -> bool {
        self.generation.load(Ordering::SeqCst) == generation
    }

    pub fn watch(&self, setup: &Setup, known: &Addresses) {
        let mine = self.generation.fetch_add(1, Ordering::SeqCst) + 1;
        if !setup.has_names() {
            return;
        }
        let (id, written, ports) = (setup.id, setup.written.clone(), setup.ports);
        let ip_version = setup.ip_version.clone();
        let (to_loop, generation) = (self.to_loop.clone(), self.generation.clone());
        let knows_all = unknown(&written, known).is_empty();
        let work = move || {
            if knows_all {
                // Until the links have shown whether they work.
                std::thread::sleep(RESOLVE_INTERVAL);
            }
            let mut last = None;
            while generation.load(Ordering::SeqCst) == mine {
                let addresses = setup::resolve(&written, &ports, Some(&ip_version));
                let unknown = unknown(&written, &addresses);
                if last.as_ref() != Some(&addresses) {
                    last = Some(addresses.clone());
                    if let Some(own) = out_of_reach(id, &addresses) {
                        log::error(format!(
                            "this node's address in corosync.conf resolves to {own} here, where no other node \
                             reaches it; give the name its real address in /etc/hosts and start the cluster again"
                        ));
                    }
                    if !unknown.is_empty() {
                        log::warning(format!(
                            "cannot look up {}; addresses that are known stay in use",
                            unknown.join(", ")
                        ));
                    }
                }
                if to_loop.send(Happened::Addresses { generation: mine, addresses }).is_err() {
                    return;
                }
                std::thread::sleep(if unknown.is_empty() {
                    RESOLVE_INTERVAL
                } else {
                    Duration::from_secs(1)
                });
            }
        };
        let thread = std::thread::Builder::new().name("names".to_owned()).stack_size(512 << 10);
        if let Err(error) = thread.spawn(work) {
            log::error(format!("cannot look up names: {error}"));
        }
    }
}

fn unknown<'a>(written: &'a BTreeMap<NodeId, Vec<Option<String>>>, addresses: &Addresses) -> Vec<&'a str> {
    let both = written.values().flatten().zip(addresses.values().flatten());
    both.filter(|(_, address)| address.is_none()).filter_map(|(name, _)| name.as_deref()).collect()
}

/// A loopback address of this node in a cluster of several machines: Debian's installer gives one to the
/// machine's own name.
fn out_of_reach(id: NodeId, addresses: &Addresses) -> Option<IpAddr> {
    let own = addresses.get(&id)?.iter().flatten().map(|address| address.ip()).find(IpAddr::is_loopback)?;
    let mut others = addresses.iter().filter(|(node, _)| **node != id).flat_map(|(_, links)| links).flatten();
    others.any(|address| !address.ip().is_loopback()).then_some(own)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of nodes 1, 2, ...: the last number of each address, 0 for none.
    fn at(hosts: [u8; 3]) -> Addresses {
        (1..)
            .zip(hosts)
            .map(|(id, host)| (id, vec![(host > 0).then(|| ([10, 0, 0, host], 5405).into())]))
            .collect()
    }

    #[test]
    fn no_answer_of_a_name_server_takes_a_link_away() {
        let up = BTreeMap::from([(2, vec![true]), (3, vec![false])]);
        assert_eq!(renewed(1, &at([1, 2, 3]), &at([0, 0, 0]), &up), at([1, 2, 3]));
        assert_eq!(renewed(1, &at([1, 2, 3]), &at([7, 8, 9]), &up), at([1, 2, 9]), "3 may have moved");
        assert_eq!(renewed(1, &at([0, 0, 0]), &at([1, 2, 0]), &up), at([1, 2, 0]));
    }

    #[test]
    fn a_new_process_begins_with_the_addresses_of_the_last() {
        let remembered = serde_json::to_string(&at([1, 2, 3])).unwrap();
        assert_eq!(with_remembered(at([0, 0, 9]), Some(&remembered)), at([1, 2, 9]));
    }
}

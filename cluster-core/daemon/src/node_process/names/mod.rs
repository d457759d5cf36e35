//! Gives the links the addresses of the host names in corosync.conf. The lookups are repeated, because a node may
//! return with another address. A working link keeps its address, whatever the name server returns.

mod choice;
mod working;

use super::setup::{Endpoints, Setup, WrittenAddresses};
use super::{LoopEvent, Shell, now};
use crate::links::interfaces::local_addresses;
use crate::links::{Addresses, State, address_of};
use crate::{log, threads};
pub use choice::Resolved;
use choice::{Choice, works};
use rhapsody_host::Paths;
use rhapsody_host::names::{PROMPT_ANSWER, Resolver};
use rhapsody_node::NodeId;
use rhapsody_node::driver::OWN_KEYS;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};
use working::WorkingAddresses;

/// Host names in corosync.conf are looked up again this often.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(30);
/// The interval while a name is unresolved. It then doubles, because nodes that boot may still register their names.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The time that the links of a new process or file get to show that the addresses in use still work.
const SETTLE_TIME: Duration = Duration::from_secs(5);
const STACK_BYTES: usize = 512 << 10;
/// The node attribute with `NAME=WORKING=RESOLVED` for each name that does not resolve to its working address.
const DIFFERING_ATTRIBUTE: &str = "#addresses-differ";

impl Shell {
    /// Gives the result of the lookups to the links and the driver, unless it is for an earlier corosync.conf.
    pub fn handle_addresses(&mut self, generation: u64, resolved: &Resolved) {
        if !self.name_resolver.is_current(generation) {
            return;
        }
        // An address must be on record before an answer replaces it.
        self.track_working_addresses(&self.links.state());
        let (endpoints, names) = (self.setup.endpoints(), &self.name_resolver);
        let working = names.working.of(&endpoints);
        let choice = Choice {
            local_id: self.setup.id,
            endpoints: &endpoints,
            resolved,
            working: &working,
            settled: &names.settled,
        };
        let (state, keeps_all) = (self.links.state(), Instant::now() < names.keeps_until);
        let next = choice.addresses(&self.addresses, |link| keeps_all || works(&state, self.setup.id, link));
        self.links.set_fallbacks(working);
        self.use_addresses(next);
        self.report_unresolved_peers();
    }

    /// Records the addresses at which the links work, and publishes those that the name server contradicts.
    pub fn track_working_addresses(&mut self, state: &State) {
        let (endpoints, names) = (self.setup.endpoints(), &mut self.name_resolver);
        let before = names.working.of(&endpoints);
        let (mut next, mut working) = (self.addresses.clone(), BTreeMap::new());
        for (link, name) in endpoints.named_links() {
            let last = address_of(&before, link);
            let is_proven = |address: &SocketAddr| choice::has_worked(state, self.setup.id, link, address);
            let proven = address_of(&next, link).into_iter().chain(last).find(is_proven);
            if proven.is_some() && works(state, self.setup.id, link) {
                choice::set(&mut next, link, proven);
                names.settled.insert(name.to_owned());
            }
            working.extend(proven.or(last).map(|address| (name.to_owned(), address)));
        }
        if names.working.replace(working) {
            self.links.set_fallbacks(names.working.of(&endpoints));
        }
        let differences = names.working.differences(|name| names.resolver.fresh(name));
        self.use_addresses(next);
        self.set_attribute_if_changed(DIFFERING_ATTRIBUTE, differences);
    }

    fn use_addresses(&mut self, next: Addresses) {
        if next != self.addresses {
            self.remember_addresses(&next);
            self.links.set_addresses(next);
        }
    }

    /// Reports to the driver which peers may be out of reach only for want of a lookup. The caller must carry out the
    /// effects.
    pub fn report_unresolved_peers(&mut self) {
        let fresh = self.setup.endpoints().addresses(|name| self.name_resolver.resolver.fresh(name));
        self.driver.on_unresolved_peers(now(), unresolved_peers(self.setup.id, &self.setup.written, &fresh));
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
    fill_missing(&mut addresses, &remembered);
    addresses
}

fn fill_missing(addresses: &mut Addresses, earlier: &Addresses) {
    for (id, links) in addresses {
        for (address, before) in links.iter_mut().zip(earlier.get(id).into_iter().flatten()) {
            *address = address.or(*before);
        }
    }
}

pub struct NameResolver {
    resolver: Resolver,
    working: WorkingAddresses,
    /// The names whose links have worked since the start of the core, or that an earlier process has used.
    settled: BTreeSet<String>,
    /// No address in use is replaced before this time; see [`SETTLE_TIME`].
    keeps_until: Instant,
    to_loop: SyncSender<LoopEvent>,
    /// Counts the versions of corosync.conf. The thread of an earlier version ends when this changes.
    generation: Arc<AtomicU64>,
}

impl NameResolver {
    pub fn new(paths: &Paths, to_loop: SyncSender<LoopEvent>) -> NameResolver {
        NameResolver {
            resolver: Resolver::new(paths),
            working: WorkingAddresses::read(paths),
            settled: BTreeSet::new(),
            keeps_until: Instant::now(),
            to_loop,
            generation: Arc::default(),
        }
    }

    fn is_current(&self, generation: u64) -> bool {
        self.generation.load(Ordering::SeqCst) == generation
    }

    /// Starts a thread that resolves the names of `setup` periodically. The thread for the previous file ends.
    pub fn watch(&mut self, setup: &Setup, in_use: &Addresses) {
        let generation = self.generation.fetch_add(1, Ordering::SeqCst) + 1;
        let endpoints = setup.endpoints();
        if endpoints.names().is_empty() {
            return;
        }
        if generation == 1 {
            let inherited = endpoints.named_links().filter(|(link, _)| address_of(in_use, *link).is_some());
            self.settled.extend(inherited.map(|(_, name)| name.to_owned()));
        }
        if *in_use != setup.literal_addresses() {
            self.keeps_until = Instant::now() + SETTLE_TIME;
        }
        let lookups = Lookups {
            local_id: setup.id,
            endpoints,
            resolver: self.resolver.clone(),
            generation,
            current_generation: self.generation.clone(),
            to_loop: self.to_loop.clone(),
        };
        if let Err(error) = threads::spawn("names", STACK_BYTES, move || lookups.repeat()) {
            log::error(format!("cannot look up names: {error}"));
        }
    }
}

/// The thread that looks up the names of one version of corosync.conf.
struct Lookups {
    local_id: NodeId,
    endpoints: Endpoints,
    resolver: Resolver,
    generation: u64,
    current_generation: Arc<AtomicU64>,
    to_loop: SyncSender<LoopEvent>,
}

impl Lookups {
    /// Sends each result to the loop, until another version of the file is in force.
    fn repeat(&self) {
        let (mut last_result, mut pause) = (None, RETRY_INTERVAL);
        while self.current_generation.load(Ordering::SeqCst) == self.generation {
            let Some(resolved) = self.look_up_all() else { return };
            let addresses = self.endpoints.addresses(|name| resolved.fresh(name));
            // An address that the machine lacks is not taken, and may be about to appear.
            let has_own = addresses
                .get(&self.local_id)
                .into_iter()
                .flatten()
                .flatten()
                .all(|own| resolved.is_local(own));
            let unresolved = unresolved_names(&self.endpoints.written, &addresses);
            if last_result.as_ref() != Some(&addresses) {
                self.log_problems(&addresses, &unresolved);
                last_result = Some(addresses);
            }
            pause = if unresolved.is_empty() && has_own {
                (2 * pause).min(RESOLVE_INTERVAL)
            } else {
                RETRY_INTERVAL
            };
            std::thread::sleep(pause);
        }
    }

    /// Looks each name up once, and sends the addresses as they become known, so that none waits for a slow lookup.
    /// Returns the answers, or `None` if the loop has ended.
    fn look_up_all(&self) -> Option<Resolved> {
        let mut is_complete = self.endpoints.look_up(&self.resolver, PROMPT_ANSWER);
        let mut sent: Option<Resolved> = None;
        loop {
            let (fresh, local) = (self.for_each_name(Resolver::fresh), local_addresses().ok());
            if sent.as_ref().is_none_or(|sent| sent.fresh != fresh || sent.local != local) {
                let addresses = Resolved { fresh, cached: self.for_each_name(Resolver::last_good), local };
                sent = Some(addresses.clone());
                self.to_loop.send(LoopEvent::Addresses { generation: self.generation, addresses }).ok()?;
            }
            if is_complete {
                return sent;
            }
            is_complete = self.resolver.wait(&self.endpoints.names(), PROMPT_ANSWER);
        }
    }

    fn for_each_name(&self, lookup: fn(&Resolver, &str) -> Vec<SocketAddr>) -> choice::Answers {
        self.endpoints
            .names()
            .into_iter()
            .map(|name| (name.to_owned(), lookup(&self.resolver, name)))
            .collect()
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

/// The peers with a link that lacks a `fresh` address at either end, each with the name that does not resolve.
fn unresolved_peers(
    local_id: NodeId,
    written: &WrittenAddresses,
    fresh: &Addresses,
) -> BTreeMap<NodeId, String> {
    let unresolved_name = |id: NodeId| {
        let links = written.get(&id)?.iter().zip(fresh.get(&id)?);
        links.filter(|(_, address)| address.is_none()).find_map(|(name, _)| name.clone())
    };
    let peers = written.keys().copied().filter(|id| *id != local_id);
    peers.filter_map(|id| Some((id, unresolved_name(id).or_else(|| unresolved_name(local_id))?))).collect()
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
    fn a_peer_is_unresolved_if_the_name_at_either_end_is() {
        let written = (1..=3).map(|id| (id, vec![Some(format!("n{id}"))])).collect();
        let unresolved = |fresh| format!("{:?}", unresolved_peers(1, &written, &hosts(fresh)));
        assert_eq!(unresolved([1, 2, 3]), "{}");
        assert_eq!(unresolved([1, 2, 0]), r#"{3: "n3"}"#);
        assert_eq!(unresolved([0, 2, 0]), r#"{2: "n1", 3: "n3"}"#);
    }

    #[test]
    fn a_new_process_begins_with_the_addresses_of_the_last() {
        let remembered = serde_json::to_string(&hosts([1, 2, 3])).unwrap();
        assert_eq!(with_remembered(hosts([0, 0, 9]), Some(&remembered)), hosts([1, 2, 9]));
    }
}

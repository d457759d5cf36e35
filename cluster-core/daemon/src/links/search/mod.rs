//! Discovers the other nodes if corosync.conf does not list them.
//!
//! Each node announces the nodes that it knows in the network of `bindnetaddr`, and merges the announcements that are
//! sealed with its authkey. So all nodes converge on one list ([`Found`]). The node process decides how to use the
//! list.

mod announcer;
mod endpoint;

use super::crypto::Secret;
use super::network::DiscoveryNetwork;
use announcer::Announcer;
use anyhow::Context;
use rhapsody_conf::Found;
use rhapsody_node::NodeId;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const STACK_BYTES: usize = 256 << 10;

/// The state that the thread shares with the event loop.
struct Shared {
    exchange: Mutex<Exchange>,
    /// Notified when [`Exchange::found`] has changed.
    found_changed: Condvar,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Exchange> {
        self.exchange.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The values that each side leaves for the other.
struct Exchange {
    /// The list that the node uses. `None` ends the search.
    in_force: Option<Found>,
    /// The list that the thread has discovered.
    found: Found,
    /// A new authkey that the thread has not picked up yet.
    secret: Option<Secret>,
}

/// The event loop's handle to the thread that searches. Dropping it ends the search.
pub struct Discovery {
    shared: Arc<Shared>,
}

impl Discovery {
    /// Starts the thread. `report` is called repeatedly while the discovered list differs from the one in force.
    pub fn start(
        id: NodeId,
        cluster_name: &str,
        secret: Secret,
        networks: Vec<DiscoveryNetwork>,
        found: Found,
        report: impl Fn(Found) + Send + 'static,
    ) -> anyhow::Result<Discovery> {
        let exchange = Exchange { in_force: Some(found.clone()), found, secret: None };
        let shared = Arc::new(Shared { exchange: Mutex::new(exchange), found_changed: Condvar::new() });
        let announcer = Announcer::new(id, cluster_name, secret, networks, shared.clone(), Box::new(report))?;
        std::thread::Builder::new()
            .name("search".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || announcer.run())
            .context("cannot look for other nodes")?;
        Ok(Discovery { shared })
    }

    /// Waits at most `limit` for another node to be discovered, and returns the list.
    pub fn wait_for_other_node(&self, limit: Duration) -> Found {
        let is_alone = |exchange: &mut Exchange| exchange.found.nodes.len() < 2;
        let waited = self.shared.found_changed.wait_timeout_while(self.shared.lock(), limit, is_alone);
        let (exchange, _) = waited.unwrap_or_else(PoisonError::into_inner);
        exchange.found.clone()
    }

    /// Changes the authkey of the announcements.
    pub fn set_secret(&self, secret: Secret) {
        self.shared.lock().secret = Some(secret);
    }

    /// Sets the list that the node uses. `None` ends the search, as when corosync.conf has got a nodelist.
    pub fn set_in_force(&self, found: Option<Found>) {
        self.shared.lock().in_force = found;
    }
}

impl Drop for Discovery {
    fn drop(&mut self) {
        self.set_in_force(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_conf::{Conf, Node};
    use std::net::Ipv4Addr;

    fn start(local_address: [u8; 4], name: &str, authkey: &[u8], file: &str) -> Discovery {
        let conf = Conf::parse(file).unwrap();
        let local_address = Ipv4Addr::from(local_address);
        let networks = conf
            .searches()
            .into_iter()
            .map(|search| DiscoveryNetwork { local_address, prefix: None, search })
            .collect();
        let mut found = Found::default();
        let (id, addresses) = (conf.derived_id(local_address), vec![(0, local_address.to_string())]);
        found.stand(Node { id, name: name.to_owned(), addresses, votes: 1 });
        Discovery::start(id, "", Secret::new(authkey, false), networks, found, |_| ()).unwrap()
    }

    #[test]
    fn only_nodes_with_the_same_authkey_are_discovered() {
        let file = "totem { interface { mcastport: 17405 member { memberaddr: 127.6.0.1 } \
                    member { memberaddr: 127.6.0.2 } member { memberaddr: 127.6.0.3 } \
                    bindnetaddr: 127.0.0.0 } }";
        let one = start([127, 6, 0, 1], "one", b"the key", file);
        let other = start([127, 6, 0, 2], "other", b"another key", file);
        let two = start([127, 6, 0, 3], "two", b"the key", file);
        let names = |discovery: &Discovery| -> Vec<String> {
            let found = discovery.wait_for_other_node(Duration::from_secs(20));
            found.nodes.into_iter().map(|node| node.name).collect()
        };
        assert_eq!(names(&one), ["one", "two"]);
        assert_eq!(names(&two), ["one", "two"]);
        assert_eq!(other.shared.lock().found.nodes.len(), 1);
    }
}

//! Checks the addresses of the nodes' links in corosync.conf. A link must not use the address of a resource
//! ([`ServiceAddresses`]), nor a name that resolves to a loopback address ([`names_on_loopback`]).

use crate::{corosync_conf, resources};
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_host::Paths;
use rhapsody_reports::{Message, messages};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, ToSocketAddrs};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// A name server that is slow or down must not hold up a command. Its names then go unchecked.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the link addresses that are names which resolve to a loopback address on this host, each with that
/// address. Returns nothing if the whole cluster is on loopback. This function blocks.
pub fn names_on_loopback(addresses: &[String]) -> Vec<(String, IpAddr)> {
    let resolved = resolve(addresses.iter().map(String::as_str));
    let on_loopback = |name: &String| resolved.get(name)?.first().copied().filter(IpAddr::is_loopback);
    if addresses.iter().all(|name| on_loopback(name).is_some()) {
        return Vec::new();
    }
    let names = addresses.iter().filter(|name| name.parse::<IpAddr>().is_err());
    names.filter_map(|name| Some((name.clone(), on_loopback(name)?))).collect()
}

/// The service addresses that a change has added or removed, to be compared with those of the links.
pub struct ServiceAddresses(Vec<ServiceAddress>);

/// An IP address that a resource manages.
struct ServiceAddress {
    resource: String,
    address: IpAddr,
}

/// One `ringN_addr` of a node, as it is written: an IP address or a name.
struct LinkAddress {
    node: String,
    address: String,
}

impl ServiceAddresses {
    /// The service addresses that are in `cib` but not in `other`.
    pub fn only_in(cib: &Cib, other: &Cib) -> ServiceAddresses {
        let (in_cib, in_other) = (managed_addresses(cib), managed_addresses(other));
        let addresses = in_cib
            .difference(&in_other)
            .map(|&(resource, address)| ServiceAddress { resource: resource.to_owned(), address });
        ServiceAddresses(addresses.collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a message for each address that a link in this host's corosync.conf also uses. Blocks while names are
    /// resolved.
    pub fn conflicts(&self, paths: &Paths) -> Vec<Message> {
        if self.is_empty() {
            return Vec::new();
        }
        let links = read_link_addresses(paths);
        let resolved = resolve(links.iter().map(|link| link.address.as_str()));
        self.find_conflicts(&links, |link, address| {
            resolved.get(&link.address).is_some_and(|addresses| addresses.contains(&address))
        })
    }

    /// Like [`Self::conflicts`], but without name resolution, so it checks only links that are given as IP addresses.
    pub fn literal_conflicts(&self, paths: &Paths) -> Vec<Message> {
        if self.is_empty() {
            return Vec::new();
        }
        let links = read_link_addresses(paths);
        self.find_conflicts(&links, |link, address| link.address.parse::<IpAddr>() == Ok(address))
    }

    fn find_conflicts(
        &self,
        links: &[LinkAddress],
        uses_address: impl Fn(&LinkAddress, IpAddr) -> bool,
    ) -> Vec<Message> {
        let mut conflicts = Vec::new();
        for ServiceAddress { resource, address } in &self.0 {
            if let Some(LinkAddress { node, .. }) = links.iter().find(|link| uses_address(link, *address)) {
                conflicts.push(messages::resource_has_node_address(resource, &address.to_string(), node));
            }
        }
        conflicts
    }
}

/// The id and the address of each resource that manages an IP address.
fn managed_addresses(cib: &Cib) -> BTreeSet<(&str, IpAddr)> {
    resources::elements(cib)
        .filter(|element| cib.name(*element) == "primitive")
        .filter_map(|primitive| Some((cib.attr(primitive, "id")?, managed_address(cib, primitive)?)))
        .collect()
}

fn managed_address(cib: &Cib, primitive: Element) -> Option<IpAddr> {
    let parameter = match cib.attr(primitive, "type")? {
        "IPaddr" | "IPaddr2" => "ip",
        "IPv6addr" => "ipv6addr",
        _ => return None,
    };
    let value = nvpair::value(cib, primitive, "instance_attributes", parameter)?;
    let without_prefix_length = value.split('/').next()?;
    without_prefix_length.trim().parse().ok()
}

/// The addresses of all nodes, including discovered ones: those in force, and those that the next start would use.
fn read_link_addresses(paths: &Paths) -> Vec<LinkAddress> {
    let confs = [corosync_conf::in_force(paths), corosync_conf::on_disk(paths).into_result()];
    let nodes = confs.into_iter().flatten().flatten().flat_map(|conf| conf.settings().nodes);
    let mut links = Vec::new();
    for node in nodes {
        for (_, address) in node.addresses {
            links.push(LinkAddress { node: node.name.clone(), address });
        }
    }
    links
}

/// The addresses of each name that resolves within [`LOOKUP_TIMEOUT`], in the resolver's order. A lookup cannot be
/// interrupted, so each one has its own thread.
fn resolve<'a>(names: impl Iterator<Item = &'a str>) -> BTreeMap<String, Vec<IpAddr>> {
    let (sender, results) = mpsc::channel();
    for name in names.map(str::to_owned).collect::<BTreeSet<_>>() {
        let sender = sender.clone();
        _ = std::thread::Builder::new().spawn(move || {
            let addresses = look_up(&name);
            _ = sender.send((name, addresses));
        });
    }
    drop(sender);
    let deadline = Instant::now() + LOOKUP_TIMEOUT;
    std::iter::from_fn(|| results.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok())
        .collect()
}

fn look_up(name: &str) -> Vec<IpAddr> {
    const ANY_PORT: u16 = 0;
    let sockets = (name, ANY_PORT).to_socket_addrs().into_iter().flatten();
    sockets.map(|socket| socket.ip()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = "nodelist {
        node {
            name: n2
            nodeid: 2
            ring0_addr: 192.0.2.2
            ring1_addr: localhost
        }
    }
    ";

    fn cib_with_address(address: &str) -> Cib {
        let xml = format!(
            "<cib><configuration><resources><primitive id='vip' type='IPaddr2'>
               <instance_attributes><nvpair name='ip' value='{address}'/></instance_attributes>
             </primitive></resources></configuration></cib>"
        );
        Cib::parse(&xml).unwrap()
    }

    #[test]
    fn a_new_resource_with_a_links_address_is_found() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        rhapsody_host::files::write_volatile(&paths.corosync_conf(), CONF.as_bytes(), 0o600).unwrap();
        for (address, with_lookup, without_lookup) in
            [("192.0.2.2", 1, 1), ("127.0.0.1", 1, 0), ("192.0.2.3", 0, 0)]
        {
            let added = ServiceAddresses::only_in(&cib_with_address(address), &Cib::empty());
            assert_eq!(added.conflicts(&paths).len(), with_lookup, "{address}");
            assert_eq!(added.literal_conflicts(&paths).len(), without_lookup, "{address}");
        }
    }

    #[test]
    fn a_typing_error_in_corosync_conf_hides_no_link() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        rhapsody_host::files::write_volatile(&paths.corosync_conf(), CONF.as_bytes(), 0o600).unwrap();
        corosync_conf::keep_intact_copy(&paths).unwrap();
        std::fs::write(paths.corosync_conf(), CONF.replace('}', "")).unwrap();
        let added = ServiceAddresses::only_in(&cib_with_address("192.0.2.2"), &Cib::empty());
        assert_eq!(added.literal_conflicts(&paths).len(), 1);
    }

    #[test]
    fn an_unchanged_resource_is_not_checked() {
        let cib = cib_with_address("192.0.2.2");
        assert!(ServiceAddresses::only_in(&cib, &cib).is_empty());
    }

    #[test]
    fn a_name_on_loopback_counts_only_beside_a_real_address() {
        let count = |addresses: [&str; 2]| names_on_loopback(&addresses.map(str::to_owned)).len();
        assert_eq!(count(["localhost", "192.0.2.2"]), 1);
        assert_eq!(count(["localhost", "127.0.0.2"]), 0);
    }
}

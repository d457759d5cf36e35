//! Finds two mistakes with the addresses of the nodes' links: a resource that has one of them, and a name that
//! resolves to a loopback address.

use rhapsody_api::{Message, messages};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_conf::Conf;
use rhapsody_host::{Paths, text_file};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, ToSocketAddrs};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// A name server that is slow or down must not hold up a command. Its names then go unchecked.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// The addresses of each name that resolves in time, in the resolver's order. This function blocks.
fn resolve<'a>(names: impl Iterator<Item = &'a str>) -> BTreeMap<String, Vec<IpAddr>> {
    let (sender, results) = mpsc::channel();
    for name in names.map(str::to_owned).collect::<BTreeSet<_>>() {
        let sender = sender.clone();
        _ = std::thread::Builder::new().spawn(move || {
            let addresses = (name.as_str(), 0)
                .to_socket_addrs()
                .into_iter()
                .flatten()
                .map(|socket| socket.ip())
                .collect();
            _ = sender.send((name, addresses));
        });
    }
    drop(sender);
    let deadline = Instant::now() + LOOKUP_TIMEOUT;
    std::iter::from_fn(|| results.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok())
        .collect()
}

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

/// The ids and addresses of the resources that manage an IP address.
fn service_addresses(cib: &Cib) -> BTreeSet<(&str, IpAddr)> {
    let address = |primitive| {
        let parameter = match cib.attr(primitive, "type")? {
            "IPaddr" | "IPaddr2" => "ip",
            "IPv6addr" => "ipv6addr",
            _ => return None,
        };
        let value = nvpair::value(cib, primitive, "instance_attributes", parameter)?;
        Some((cib.attr(primitive, "id")?, value.split('/').next()?.trim().parse().ok()?))
    };
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    elements.filter(|element| cib.name(*element) == "primitive").filter_map(address).collect()
}

/// The service addresses that a change has added or removed, to be compared with those of the links.
pub struct ServiceAddresses(Vec<(String, IpAddr)>);

impl ServiceAddresses {
    /// The service addresses that are in `cib` but not in `other`.
    pub fn only_in(cib: &Cib, other: &Cib) -> ServiceAddresses {
        let (ours, others) = (service_addresses(cib), service_addresses(other));
        ServiceAddresses(ours.difference(&others).map(|(id, address)| ((*id).to_owned(), *address)).collect())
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
        let links = links(paths);
        let resolved = resolve(links.iter().map(|(_, address)| address.as_str()));
        self.find_conflicts(&links, |link, address| {
            resolved.get(link).is_some_and(|addresses| addresses.contains(address))
        })
    }

    /// Like [`Self::conflicts`], but without name resolution, so it checks only links that are given as IP addresses.
    pub fn literal_conflicts(&self, paths: &Paths) -> Vec<Message> {
        let links = if self.is_empty() { Vec::new() } else { links(paths) };
        self.find_conflicts(&links, |link, address| link.parse().as_ref() == Ok(address))
    }

    fn find_conflicts(
        &self,
        links: &[(String, String)],
        is_same: impl Fn(&str, &IpAddr) -> bool,
    ) -> Vec<Message> {
        let conflict = |(resource, address): &(String, IpAddr)| {
            let (node, _) = links.iter().find(|(_, link)| is_same(link, address))?;
            Some(messages::resource_has_node_address(resource, &address.to_string(), node))
        };
        self.0.iter().filter_map(conflict).collect()
    }
}

/// Each node's name with each of its addresses, as they are written.
fn links(paths: &Paths) -> Vec<(String, String)> {
    let written = text_file::read(&paths.corosync_conf()).unwrap_or_default();
    let text = rhapsody_conf::in_force(written, text_file::read(&paths.found_nodes()).ok().as_deref());
    let nodes = Conf::parse(&text).unwrap_or_default().settings().nodes.into_iter();
    nodes
        .flat_map(|node| node.addresses.into_iter().map(move |(_, address)| (node.name.clone(), address)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_resource_with_a_links_address_is_found() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let conf = "nodelist {\n node {\n name: n2\n nodeid: 2\n ring0_addr: 192.0.2.2\n ring1_addr: localhost\n }\n}\n";
        rhapsody_host::files::write_volatile(&paths.corosync_conf(), conf.as_bytes(), 0o600).unwrap();
        for (address, expected) in [("192.0.2.2", (1, 1)), ("127.0.0.1", (1, 0)), ("192.0.2.3", (0, 0))] {
            let cib = Cib::parse(&format!(
                "<cib><configuration><resources><primitive id='vip' type='IPaddr2'><instance_attributes>\
                 <nvpair name='ip' value='{address}'/></instance_attributes></primitive></resources></configuration></cib>"
            ))
            .unwrap();
            let added = ServiceAddresses::only_in(&cib, &Cib::empty());
            assert_eq!(
                (added.conflicts(&paths).len(), added.literal_conflicts(&paths).len()),
                expected,
                "{address}"
            );
            assert!(ServiceAddresses::only_in(&cib, &cib).is_empty());
        }
    }

    #[test]
    fn a_name_on_loopback_counts_only_beside_a_real_address() {
        let found = |addresses: [&str; 2]| names_on_loopback(&addresses.map(str::to_owned)).len();
        assert_eq!([found(["localhost", "192.0.2.2"]), found(["localhost", "127.0.0.2"])], [1, 0]);
    }
}

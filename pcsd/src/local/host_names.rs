//! The names and addresses by which clients may reach this host, for its certificate.

use rhapsody_inspect::network::addresses;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// Collects the names and addresses without DNS, which could delay the start. pcsd may be `listening` on an address
/// that no interface lists, as most of 127.0.0.0/8.
pub fn all(host: &str, listening: &[IpAddr]) -> Vec<String> {
    let listening = listening.iter().copied().filter(|address| !address.is_unspecified());
    let addresses = addresses().into_iter().chain(listening).collect();
    let mut subjects = names(host, &addresses, &read("/etc/hosts"), &read("/etc/resolv.conf"));
    subjects.extend(addresses.iter().map(IpAddr::to_string));
    subjects.into_iter().collect()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// The host's full and short name, its aliases in the hosts file, and its name in the first search domain.
fn names(host: &str, addresses: &BTreeSet<IpAddr>, hosts: &str, resolv_conf: &str) -> BTreeSet<String> {
    let short = host.split('.').next().unwrap_or(host);
    let mut names = BTreeSet::from([host, short, "localhost"].map(str::to_owned));
    for line in hosts.lines().chain(resolv_conf.lines()) {
        let words: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
        match words.as_slice() {
            ["search" | "domain", domain, ..] => {
                names.insert(format!("{short}.{domain}"));
            }
            [address, aliases @ ..] if is_own_entry(address, aliases, host, addresses) => {
                names.extend(aliases.iter().map(|alias| (*alias).to_owned()));
            }
            _ => {}
        }
    }
    names
        .into_iter()
        .filter(|name| name.is_ascii())
        .map(|name| name.trim_end_matches('.').to_owned())
        .collect()
}

/// Whether a line of the hosts file has this host's name or one of its addresses. A loopback address does not count,
/// because block lists map thousands of names to it.
fn is_own_entry(address: &str, aliases: &[&str], host: &str, own_addresses: &BTreeSet<IpAddr>) -> bool {
    let Ok(address) = address.parse::<IpAddr>() else { return false };
    aliases.contains(&host) || (own_addresses.contains(&address) && !address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(address: &str) -> BTreeSet<IpAddr> {
        BTreeSet::from([address.parse().unwrap()])
    }

    #[test]
    fn a_configured_address_counts_unless_it_stands_for_all() {
        let subjects = all("n1", &["127.1.2.3", "0.0.0.0"].map(|text| text.parse().unwrap()));
        assert!(subjects.contains(&"127.1.2.3".to_owned()) && !subjects.contains(&"0.0.0.0".to_owned()));
    }

    #[test]
    fn own_addresses_are_found_except_link_local_ones() {
        let own: Vec<String> = addresses().iter().map(IpAddr::to_string).collect();
        assert!(
            own.contains(&"127.0.0.1".to_owned()) && !own.iter().any(|text| text.starts_with("fe80:")),
            "{own:?}"
        );
    }

    #[test]
    fn names_come_from_own_entries_of_the_hosts_file_and_from_the_search_domain() {
        let hosts = "127.0.1.1 n1.example n1\n192.0.2.7 n1-ring # old\n192.0.2.8 n2\n";
        let resolv_conf = "search lan.\nnameserver 192.0.2.1\n";
        let own_names = Vec::from_iter(names("n1", &only("192.0.2.7"), hosts, resolv_conf));
        assert_eq!(own_names, ["localhost", "n1", "n1-ring", "n1.example", "n1.lan"]);
    }
}

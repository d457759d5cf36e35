//! The names and addresses by which clients may reach this host, for its certificate.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv6Addr};

/// Collects the names and addresses without DNS, which could delay the start.
pub fn all(host: &str) -> Vec<String> {
    let read = |path| std::fs::read_to_string(path).unwrap_or_default();
    let addresses = addresses(&read("/proc/net/fib_trie"), &read("/proc/net/if_inet6"));
    let mut all = names(host, &addresses, &read("/etc/hosts"), &read("/etc/resolv.conf"));
    all.extend(addresses.iter().map(IpAddr::to_string));
    all.into_iter().collect()
}

fn addresses(fib_trie: &str, if_inet6: &str) -> BTreeSet<IpAddr> {
    let routes = fib_trie.lines().zip(fib_trie.lines().skip(1));
    let local = routes.filter(|(_, kind)| kind.trim() == "/32 host LOCAL");
    let v4 = local.filter_map(|(leaf, _)| leaf.split_whitespace().last()?.parse().ok());
    let v6 = if_inet6.lines().filter_map(|line| u128::from_str_radix(line.get(..32)?, 16).ok());
    v6.map(Ipv6Addr::from_bits)
        .filter(|address| !address.is_unicast_link_local())
        .map(IpAddr::V6)
        .chain(v4)
        .collect()
}

fn names(host: &str, addresses: &BTreeSet<IpAddr>, hosts: &str, resolv_conf: &str) -> BTreeSet<String> {
    let short = host.split('.').next().unwrap_or(host);
    let mut names = BTreeSet::from([host, short, "localhost"].map(str::to_owned));
    for line in hosts.lines().chain(resolv_conf.lines()) {
        let words: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
        match words.as_slice() {
            ["search" | "domain", domain, ..] => names.extend([format!("{short}.{domain}")]),
            [address, aliases @ ..] => {
                // Block lists map thousands of names to the loopback address.
                let is_own = |address: IpAddr| {
                    aliases.contains(&host) || (addresses.contains(&address) && !address.is_loopback())
                };
                if address.parse().is_ok_and(is_own) {
                    names.extend(aliases.iter().map(|alias| (*alias).to_owned()));
                }
            }
            [] => {}
        }
    }
    names
        .into_iter()
        .filter(|name| name.is_ascii())
        .map(|name| name.trim_end_matches('.').to_owned())
        .collect()
}

#[test]
fn own_addresses_and_their_names_are_found() {
    let fib_trie = "  |-- 192.0.2.0\n     /24 link UNICAST\n  |-- 192.0.2.7\n     /32 host LOCAL\n";
    let if_inet6 = "20010db8000000000000000000000007 02 40 00 80 eth0\nfe800000000000000000000000000001 02 40 20 80 eth0\n";
    let local = addresses(fib_trie, if_inet6);
    assert_eq!(local.iter().map(IpAddr::to_string).collect::<Vec<_>>(), ["192.0.2.7", "2001:db8::7"]);
    let hosts = "127.0.1.1 n1.example n1\n192.0.2.7 n1-ring # old\n192.0.2.8 n2\n";
    let found = Vec::from_iter(names("n1", &local, hosts, "search lan.\nnameserver 192.0.2.1\n"));
    assert_eq!(found, ["localhost", "n1", "n1-ring", "n1.example", "n1.lan"]);
}

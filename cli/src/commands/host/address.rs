//! Parses the value of `addr=ADDRESS[:PORT]`: a name, an IPv4 address, or an IPv6 address with or without brackets.

use crate::client::PORT;
use crate::client::known_hosts::Destination;

/// Parses an address with an optional port, which defaults to that of pcsd.
pub fn parse(text: &str) -> Result<Destination, String> {
    let (addr, port) =
        split_port(text).ok_or_else(|| format!("'{text}' is not an address, write [IPV6]:PORT"))?;
    if addr.is_empty() {
        return Err("the address is empty, write addr=ADDRESS[:PORT]".to_owned());
    }
    let port = match port {
        None => PORT,
        Some(port) => parse_port(port).ok_or_else(|| {
            format!(
                "Invalid port number in address '{text}': '{port}', \
                 use a number from 1 to 65535 after the ':'"
            )
        })?,
    };
    Ok(Destination { addr: addr.to_owned(), port })
}

/// The destination of a host without `addr=`: its name, unless the tree of `RHAPSODY_ROOT` has an address for it in
/// `etc/hosts`, which the system's resolver does not read. That is how a lab names its nodes.
pub fn of_name(name: &str) -> Result<Destination, String> {
    let paths = rhapsody_host::Paths::from_env();
    let path = paths.at("/etc/hosts");
    if paths.is_system() || matches!(path.try_exists(), Ok(false)) {
        return parse(name);
    }
    let hosts = std::fs::read(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    parse(find_in_hosts(&String::from_utf8_lossy(&hosts), name).unwrap_or(name))
}

fn find_in_hosts<'a>(hosts: &'a str, name: &str) -> Option<&'a str> {
    hosts.lines().find_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next().filter(|word| word.parse::<std::net::IpAddr>().is_ok())?;
        words.any(|word| word == name).then_some(address)
    })
}

/// Parses a port number other than 0.
pub fn parse_port(text: &str) -> Option<u16> {
    text.parse().ok().filter(|port| *port > 0)
}

/// Splits `text` into the address and the port, if it has one. Returns `None` if the brackets are malformed.
fn split_port(text: &str) -> Option<(&str, Option<&str>)> {
    if let Some(rest) = text.strip_prefix('[') {
        return match rest.split_once(']')? {
            (addr, "") => Some((addr, None)),
            (addr, suffix) => Some((addr, Some(suffix.strip_prefix(':')?))),
        };
    }
    match text.split_once(':') {
        // Without brackets, more than one colon means an IPv6 address that has no port.
        Some((addr, port)) if !port.contains(':') => Some((addr, Some(port))),
        _ => Some((text, None)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hosts_file_gives_the_first_address_of_a_name() {
        let hosts = "\n# 192.0.2.9 n1\nnone n1\n192.0.2.1\tfirst n1 # n3\n::2 n2 n1\r\n";
        assert_eq!(
            ["n1", "n2", "n3", "n"].map(|name| find_in_hosts(hosts, name)),
            [Some("192.0.2.1"), Some("::2"), None, None]
        );
    }

    #[test]
    fn other_lines_of_a_hosts_file_do_not_change_an_address() {
        let pieces = ["\n", "\r\n", " ", "\t", "# n1", "192.0.2.9", "::9", "n10", "xn1", "é", "\0"];
        for seed in 0..500 {
            let mut random = fastrand::Rng::with_seed(seed);
            let noise: String = (0..30).map(|_| random.choice(pieces).unwrap()).collect();
            assert_eq!(find_in_hosts(&noise, "n1"), None, "seed {seed}");
            let hosts = format!("{noise}\n192.0.2.1 n1 {noise}");
            assert_eq!(find_in_hosts(&hosts, "n1"), Some("192.0.2.1"), "seed {seed}");
        }
    }

    #[test]
    fn addresses_of_every_kind_are_split() {
        for (text, addr, port) in [
            ("n1", "n1", 2224),
            ("n1:3000", "n1", 3000),
            ("192.0.2.1:1", "192.0.2.1", 1),
            ("fe80::1", "fe80::1", 2224),
            ("[fe80::1]", "fe80::1", 2224),
            ("[fe80::1]:99", "fe80::1", 99),
        ] {
            assert_eq!(parse(text), Ok(Destination { addr: addr.into(), port }), "{text}");
        }
    }

    #[test]
    fn malformed_addresses_and_ports_are_refused() {
        for text in ["", "n1:", "n1:0", "n1:65536", "n1:x", "[fe80::1", "[fe80::1]9"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}

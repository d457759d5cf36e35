//! Parses the value of `addr=ADDRESS[:PORT]`: a name, an IPv4 address, or an IPv6 address with or without brackets.

use crate::live::PORT;
use crate::live::known_hosts::Destination;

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

//! `IPAddressAllow=` and `IPAddressDeny=` of pcsd.service, with the rules of systemd.resource-control(5).
//!
//! pcsd applies them to its clients itself. In our unit they would also filter what it sends to fence devices and to the
//! recipients of alerts, which pcs's daemon never did.

use std::net::IpAddr;

pub const ALLOW: &str = "IPAddressAllow";
pub const DENY: &str = "IPAddressDeny";

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Clients {
    allowed: Vec<Network>,
    denied: Vec<Network>,
}

#[derive(Debug, Clone, PartialEq)]
struct Network {
    address: IpAddr,
    prefix: u32,
}

impl Clients {
    /// Applies a line with [`ALLOW`] or [`DENY`]. An empty value resets its list, and invalid words are skipped.
    pub fn set(&mut self, key: &str, value: &str) {
        let list = if key == ALLOW { &mut self.allowed } else { &mut self.denied };
        if value.is_empty() {
            list.clear();
        }
        list.extend(networks(value).flatten());
    }

    pub fn admit(&self, client: IpAddr) -> bool {
        let is_in = |list: &[Network]| list.iter().any(|network| network.contains(client.to_canonical()));
        is_in(&self.allowed) || !is_in(&self.denied)
    }

    /// Whether all networks of a line are still in its list, which a later line may have reset.
    pub fn has(&self, key: &str, value: &str) -> bool {
        let list = if key == ALLOW { &self.allowed } else { &self.denied };
        networks(value).flatten().all(|network| list.contains(&network))
    }

    /// Whether each denied network lies within an allowed one.
    pub fn admit_all(&self) -> bool {
        self.denied.iter().all(|denied| {
            self.allowed.iter().any(|it| it.prefix <= denied.prefix && it.contains(denied.address))
        })
    }
}

pub fn is_valid(value: &str) -> bool {
    networks(value).all(|network| network.is_some())
}

fn networks(value: &str) -> impl Iterator<Item = Option<Network>> {
    let expanded = value.split_whitespace().map(|word| match word {
        "any" => "0.0.0.0/0 ::/0",
        "localhost" => "127.0.0.0/8 ::1",
        "link-local" => "169.254.0.0/16 fe80::/64",
        "multicast" => "224.0.0.0/4 ff00::/8",
        other => other,
    });
    expanded.flat_map(str::split_whitespace).map(Network::parse)
}

impl Network {
    fn parse(word: &str) -> Option<Network> {
        let (address, prefix) =
            word.split_once('/').map_or((word, None), |(left, right)| (left, Some(right)));
        let address: IpAddr = address.parse().ok()?;
        let bits = if address.is_ipv4() { 32 } else { 128 };
        let prefix = prefix.map_or(Ok(bits), str::parse).ok()?;
        (prefix <= bits).then_some(Network { address, prefix })
    }

    fn contains(&self, address: IpAddr) -> bool {
        match (self.address, address) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros() >= self.prefix
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros() >= self.prefix
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    #[test]
    fn an_allowed_address_wins_and_an_empty_value_resets() {
        let mut clients = Clients::default();
        let mut set = |key, value| {
            clients.set(key, value);
            ["::1", "::ffff:192.0.2.7", "192.0.3.7", "2001:db8::1"]
                .map(|it| clients.admit(it.parse().unwrap()))
        };
        assert_eq!(set(ALLOW, "localhost n1 192.0.2.1/24 ::/129"), [true; 4]);
        assert_eq!(set(DENY, "any"), [true, true, false, false]);
        assert_eq!(set(ALLOW, "2001:db8::/32"), [true, true, false, true]);
        assert_eq!(set(ALLOW, ""), [false; 4]);
        assert_eq!(set(DENY, ""), [true; 4]);
    }

    #[test]
    fn only_the_bits_of_the_prefix_count() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..1000 {
            let (address, prefix, bit) = (random.u32(..), random.u32(0..=32), random.u32(0..32));
            let network = Network::parse(&format!("{}/{prefix}", Ipv4Addr::from(address))).unwrap();
            assert_eq!(network.contains(Ipv4Addr::from(address ^ (1 << (31 - bit))).into()), bit >= prefix);
        }
    }
}

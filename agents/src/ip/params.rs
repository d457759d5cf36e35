//! Parses and validates the parameters of IPaddr2.
//!
//! Names and defaults are those of `ocf:heartbeat:IPaddr2`. Two features are unsupported, and are rejected with an
//! error rather than ignored: `lvs_ipv6_addrlabel`, and the CLUSTERIP mode of anonymous clones (`mac`,
//! `clusterip_hash`), which the kernel has dropped.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::ocf::{Env, Failure};

/// Every parameter that the agent takes.
pub const NAMES: &[&str] = &[
    "ip",
    "nic",
    "cidr_netmask",
    "netmask",
    "broadcast",
    "iflabel",
    "lvs_support",
    "unique_clone_address",
    "arp_interval",
    "arp_count",
    "arp_count_refresh",
    "arp_bg",
    "arp_sender",
    "send_arp_opts",
    "flush_routes",
    "run_arping",
    "nodad",
    "noprefixroute",
    "preferred_lft",
    "network_namespace",
];

/// The kernel's limit of an interface name or label, without the terminating zero.
pub const LABEL_CHARS_MAX: usize = 15;
/// The longest IPv4 prefix whose network has a broadcast address.
const BROADCAST_PREFIX_MAX: u8 = 30;
const DEFAULT_ARP_INTERVAL_MS: u32 = 200;
const DEFAULT_ARP_COUNT: u32 = 5;
/// The most announcements that one monitor sends.
const REFRESH_COUNT_MAX: u32 = 100;
/// The values of `arp_sender` that are accepted. None of these programs is run.
const ARP_SENDERS: &[&str] = &["send_arp", "ipoibarping", "iputils_arping", "libnet_arping"];

/// The parameter `broadcast`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Broadcast {
    /// Host bits set (`+`).
    Ones,
    /// Host bits cleared (`-`).
    Zeroes,
    Address(Ipv4Addr),
}

impl Broadcast {
    fn read(env: &Env) -> Result<Self, Failure> {
        match env.get("broadcast") {
            None | Some("+") => Ok(Broadcast::Ones),
            Some("-") => Ok(Broadcast::Zeroes),
            Some(text) => text.parse().map(Broadcast::Address).map_err(|_| {
                Failure::configured(format!("broadcast={text} is neither an address nor + nor -"))
            }),
        }
    }

    /// The broadcast address for `ip`. IPv6 has none, and /31 and /32 have only an explicit one.
    pub fn address(self, ip: IpAddr, prefix: u8) -> Option<Ipv4Addr> {
        let IpAddr::V4(ip) = ip else { return None };
        let host_bits = u32::MAX.checked_shr(u32::from(prefix)).unwrap_or(0);
        match self {
            Broadcast::Address(address) => Some(address),
            _ if prefix > BROADCAST_PREFIX_MAX => None,
            Broadcast::Ones => Some(Ipv4Addr::from(u32::from(ip) | host_bits)),
            Broadcast::Zeroes => Some(Ipv4Addr::from(u32::from(ip) & !host_bits)),
        }
    }
}

/// The validated parameters of a start; the metadata describe them. If a field is named differently from its
/// parameter, its comment gives the parameter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Params {
    pub ip: IpAddr,
    pub nic: Option<String>,
    /// `iflabel`, without the name of the interface.
    pub label: Option<String>,
    /// `cidr_netmask`.
    pub prefix: Option<u8>,
    pub broadcast: Broadcast,
    pub lvs_support: bool,
    pub arp_interval_ms: u32,
    pub arp_count: u32,
    /// `arp_bg`.
    pub arp_background: bool,
    /// `run_arping`.
    pub collision_check: bool,
    pub no_dad: bool,
    pub no_prefix_route: bool,
    /// `preferred_lft` in seconds; `None` means forever.
    pub preferred_s: Option<u32>,
}

/// The address and the interface, which are the only parameters that stop and monitor need to find the address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AddressLocation {
    pub ip: IpAddr,
    pub nic: Option<String>,
}

impl AddressLocation {
    pub fn read(env: &Env) -> Result<Self, Failure> {
        let text = env
            .get("ip")
            .ok_or_else(|| Failure::configured("the parameter ip (the address to manage) is required"))?;
        let ip: IpAddr = text.parse().map_err(|_| {
            Failure::configured(format!(
                "ip={text} is not an IPv4 or IPv6 address (without a /prefix: that is cidr_netmask)"
            ))
        })?;
        let ip = if env.flag("unique_clone_address", false) {
            offset_address(ip, env.number("CRM_meta_clone", 0)?)
        } else {
            ip
        };
        // The legacy form `NAME:LABEL` also carries the label.
        let nic = env.get("nic").map(|nic| nic.split_once(':').map_or(nic, |(name, _)| name).to_owned());
        Ok(AddressLocation { ip, nic })
    }
}

impl Params {
    pub fn read(env: &Env) -> Result<Self, Failure> {
        let AddressLocation { ip, nic } = AddressLocation::read(env)?;
        refuse_unsupported(env, ip)?;
        let netmask = env.get("cidr_netmask").or_else(|| env.get("netmask"));
        let prefix = netmask.map(|text| parse_prefix(text, ip)).transpose()?;
        if matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local()) && nic.is_none() {
            return Err(Failure::configured(format!("the link-local address {ip} needs the parameter nic")));
        }
        let label = read_label(env, nic.as_deref())?;
        let broadcast = Broadcast::read(env)?;
        let arp_interval_ms = env.number("arp_interval", DEFAULT_ARP_INTERVAL_MS)?;
        let arp_count = env.number("arp_count", DEFAULT_ARP_COUNT)?;
        if arp_interval_ms == 0 || arp_count == 0 {
            return Err(Failure::configured("arp_interval and arp_count must be greater than 0"));
        }
        let preferred_s = read_preferred_lifetime(env)?;
        // Only the monitor uses this, but a start or a validation must refuse an invalid value.
        read_refresh_count(env)?;
        Ok(Params {
            ip,
            nic,
            label,
            prefix,
            broadcast,
            lvs_support: env.flag("lvs_support", false),
            arp_interval_ms,
            arp_count,
            arp_background: env.flag("arp_bg", true),
            collision_check: env.flag("run_arping", false),
            no_dad: env.flag("nodad", false),
            no_prefix_route: env.flag("noprefixroute", false),
            preferred_s,
        })
    }
}

/// Reads `arp_count_refresh`, the number of announcements that a monitor sends, and cuts it to [`REFRESH_COUNT_MAX`].
pub fn read_refresh_count(env: &Env) -> Result<u32, Failure> {
    Ok(env.number("arp_count_refresh", 0)?.min(REFRESH_COUNT_MAX))
}

/// Reads `preferred_lft` in seconds; `None` means forever.
fn read_preferred_lifetime(env: &Env) -> Result<Option<u32>, Failure> {
    match env.get("preferred_lft") {
        None | Some("forever") => Ok(None),
        Some(text) => text
            .parse()
            .map(Some)
            .map_err(|_| Failure::configured(format!("preferred_lft={text} is neither seconds nor forever"))),
    }
}

fn refuse_unsupported(env: &Env, ip: IpAddr) -> Result<(), Failure> {
    let unique = env.flag("unique_clone_address", false);
    if env.number("CRM_meta_clone_max", 1)? > 1 && !unique {
        return Err(Failure::configured(
            "one address on several nodes at once (an anonymous clone, CLUSTERIP) is not supported; \
             give each instance its own with unique_clone_address=true and meta globally-unique=true",
        ));
    }
    if unique && !env.flag("CRM_meta_globally_unique", false) {
        return Err(Failure::configured("unique_clone_address needs a clone with meta globally-unique=true"));
    }
    if env.flag("lvs_ipv6_addrlabel", false) {
        return Err(Failure::configured(
            "lvs_ipv6_addrlabel is not supported by this agent; use ocf:heartbeat:IPaddr2 for it",
        ));
    }
    if ip.is_ipv6() && env.flag("lvs_support", false) {
        return Err(Failure::configured("lvs_support is for IPv4 only"));
    }
    if let Some(sender) = env.get("arp_sender")
        && !ARP_SENDERS.contains(&sender)
    {
        return Err(Failure::configured(format!(
            "arp_sender={sender} is none of {}",
            ARP_SENDERS.join(", ")
        )));
    }
    match env.get("send_arp_opts") {
        // The agent sends both requests and replies in any case.
        None | Some("-A" | "-U") => Ok(()),
        Some(options) => Err(Failure::configured(format!(
            "send_arp_opts={options}: this agent sends the packets itself and knows only -A and -U"
        ))),
    }
}

/// Parses a prefix length such as `24`, or the dotted netmask of old configurations.
fn parse_prefix(text: &str, ip: IpAddr) -> Result<u8, Failure> {
    let max = if ip.is_ipv4() { 32 } else { 128 };
    let invalid = || Failure::configured(format!("cidr_netmask={text} is not a number of 0 to {max}"));
    if let (IpAddr::V4(_), Ok(mask)) = (ip, text.parse::<Ipv4Addr>()) {
        let mask = u32::from(mask);
        let ones = mask.leading_ones();
        let is_contiguous = mask.count_ones() == ones;
        return if is_contiguous { Ok(ones as u8) } else { Err(invalid()) };
    }
    match text.parse::<u8>() {
        Ok(prefix) if prefix <= max => Ok(prefix),
        _ => Err(invalid()),
    }
}

/// Returns the label from the legacy form `nic=NAME:LABEL`, or else from `iflabel`. Its length is checked here if the
/// interface is already known.
fn read_label(env: &Env, nic: Option<&str>) -> Result<Option<String>, Failure> {
    let legacy = env.get("nic").and_then(|nic| nic.split_once(':')).map(|(_, label)| label);
    let Some(label) = legacy.or_else(|| env.get("iflabel")) else {
        return Ok(None);
    };
    // A longer name is an alternative one, and the label begins with the interface's first name.
    if let Some(nic) = nic.filter(|nic| nic.len() <= LABEL_CHARS_MAX) {
        full_label(nic, label)?;
    }
    Ok(Some(label.to_owned()))
}

/// The label as the kernel stores it, `NIC:LABEL`. Fails if that is too long.
pub fn full_label(nic: &str, label: &str) -> Result<String, Failure> {
    let full = format!("{nic}:{label}");
    if full.len() > LABEL_CHARS_MAX {
        return Err(Failure::configured(format!(
            "the label {full} is longer than {LABEL_CHARS_MAX} characters; shorten iflabel"
        )));
    }
    Ok(full)
}

/// Adds the number of a clone instance to an address.
fn offset_address(ip: IpAddr, instance: u32) -> IpAddr {
    match ip {
        IpAddr::V4(ip) => IpAddr::V4(Ipv4Addr::from(u32::from(ip).wrapping_add(instance))),
        IpAddr::V6(ip) => IpAddr::V6(Ipv6Addr::from(u128::from(ip).wrapping_add(u128::from(instance)))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ocf::Exit;

    fn read(pairs: &[(&str, &str)]) -> Result<Params, Failure> {
        Params::read(&Env::from_parameters(pairs))
    }

    #[test]
    fn a_dotted_netmask_and_a_label_in_nic_are_understood() {
        let params =
            read(&[("ip", "10.77.0.200"), ("cidr_netmask", "255.255.255.0"), ("nic", "eth0:web")]).unwrap();
        assert_eq!(params.prefix, Some(24));
        assert_eq!((params.nic.as_deref(), params.label.as_deref()), (Some("eth0"), Some("web")));
    }

    #[test]
    fn announcements_and_the_broadcast_address_have_defaults() {
        let params = read(&[("ip", "10.77.0.200")]).unwrap();
        assert_eq!((params.arp_count, params.arp_interval_ms), (5, 200));
        assert_eq!(params.broadcast, Broadcast::Ones);
    }

    #[test]
    fn the_broadcast_address_follows_from_the_prefix() {
        let ip: IpAddr = "10.77.0.200".parse().unwrap();
        assert_eq!(Broadcast::Ones.address(ip, 24), Some(Ipv4Addr::new(10, 77, 0, 255)));
        assert_eq!(Broadcast::Zeroes.address(ip, 24), Some(Ipv4Addr::new(10, 77, 0, 0)));
        assert_eq!(Broadcast::Ones.address(ip, 32), None);
    }

    #[test]
    fn a_unique_clone_adds_its_instance_number_to_the_address() {
        let clone = read(&[
            ("ip", "10.0.0.255"),
            ("unique_clone_address", "true"),
            ("CRM_meta_globally_unique", "true"),
            ("CRM_meta_clone_max", "3"),
            ("CRM_meta_clone", "2"),
        ]);
        assert_eq!(clone.unwrap().ip.to_string(), "10.0.1.1");
    }

    #[test]
    fn bad_parameters_are_named() {
        for (pairs, word) in [
            (&[][..], "required"),
            (&[("ip", "10.0.0.1/24")], "cidr_netmask"),
            (&[("ip", "10.0.0.1"), ("cidr_netmask", "33")], "0 to 32"),
            (&[("ip", "10.0.0.1"), ("cidr_netmask", "255.0.255.0")], "cidr_netmask"),
            (&[("ip", "fe80::1")], "nic"),
            (&[("ip", "10.0.0.1"), ("nic", "eth0"), ("iflabel", "much-too-long")], "longer"),
            (&[("ip", "10.0.0.1"), ("broadcast", "x")], "broadcast"),
            (&[("ip", "10.0.0.1"), ("arp_count", "0")], "arp_count"),
            (&[("ip", "10.0.0.1"), ("arp_interval", "-1")], "arp_interval"),
            (&[("ip", "10.0.0.1"), ("arp_sender", "pigeon")], "pigeon"),
            (&[("ip", "10.0.0.1"), ("send_arp_opts", "-b")], "-b"),
            (&[("ip", "10.0.0.1"), ("CRM_meta_clone_max", "2")], "unique_clone_address"),
            (&[("ip", "fd00::1"), ("lvs_ipv6_addrlabel", "1")], "lvs_ipv6_addrlabel"),
            (&[("ip", "fd00::1"), ("preferred_lft", "soon")], "preferred_lft"),
        ] {
            let failure = read(pairs).unwrap_err();
            assert_eq!(failure.exit, Exit::Configured, "{failure:?}");
            assert!(failure.reason.contains(word), "{failure:?} lacks {word}");
        }
    }
}

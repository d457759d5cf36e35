//! Builds and sends gratuitous ARP packets, ARP probes and unsolicited neighbour advertisements (RFC 826, 5227, 4861).

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use super::netlink::Link;
use super::raw::{self, Mac, PacketSocket};

const ETH_ARP: u16 = 0x0806;
const ETH_IPV6: u16 = 0x86dd;
const BROADCAST: Mac = [0xff; 6];
const UNKNOWN_MAC: Mac = [0; 6];

/// The start of an ARP packet: hardware type Ethernet, protocol IPv4, and the lengths of their addresses.
const ARP_ETHERNET_IPV4: [u8; 6] = [0, 1, 8, 0, 6, 4];
// The positions of the other fields in such a packet.
const ARP_OPERATION: Range<usize> = 6..8;
const ARP_SENDER_MAC: Range<usize> = 8..14;
const ARP_SENDER_IP: Range<usize> = 14..18;
const ARP_TARGET_MAC: Range<usize> = 18..24;
const ARP_TARGET_IP: Range<usize> = 24..28;
const ARP_BYTES: usize = 28;

// The IPv6 multicast group of all nodes on the link, and its Ethernet address.
const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
const ALL_NODES_MAC: Mac = [0x33, 0x33, 0, 0, 0, 1];
const IPV6_HEADER_BYTES: usize = 40;
/// The position of the source and destination addresses in an IPv6 header.
const IPV6_ADDRESSES: Range<usize> = 8..40;
const NEXT_HEADER_ICMPV6: u8 = 58;
/// A neighbour advertisement with one option, the link-layer address.
const ADVERTISEMENT_BYTES: usize = 32;
// Flags of a neighbour advertisement.
const ROUTER: u8 = 0x80;
const OVERRIDE: u8 = 0x20;

#[derive(Clone, Copy)]
enum ArpOperation {
    Request = 1,
    Reply = 2,
}

/// Announces to the segment that `ip` is at `mac`.
pub struct Announcer {
    socket: PacketSocket,
    ip: IpAddr,
    mac: Mac,
    /// Whether the address is IPv6, and the interface forwards such packets.
    is_router: bool,
}

impl Announcer {
    pub fn open(link: &Link, ip: IpAddr, mac: Mac) -> io::Result<Self> {
        let protocol = match ip {
            IpAddr::V4(_) => ETH_ARP,
            IpAddr::V6(_) => ETH_IPV6,
        };
        let is_router = ip.is_ipv6() && forwards_ipv6(link);
        Ok(Announcer { socket: PacketSocket::sender(link.index, protocol)?, ip, mac, is_router })
    }

    /// Returns the socket, to be passed to a process that keeps it open.
    pub fn into_fd(self) -> OwnedFd {
        self.socket.into_fd()
    }

    /// Sends one announcement. IPv4 uses both an ARP request and a reply, because some neighbours accept only one of
    /// them.
    pub fn announce(&self) -> io::Result<()> {
        match self.ip {
            IpAddr::V4(ip) => {
                for operation in [ArpOperation::Request, ArpOperation::Reply] {
                    self.socket.send(BROADCAST, &arp_packet(operation, self.mac, ip, BROADCAST, ip))?;
                }
                Ok(())
            }
            IpAddr::V6(ip) => self.socket.send(ALL_NODES_MAC, &advertisement(self.mac, ip, self.is_router)),
        }
    }
}

fn forwards_ipv6(link: &Link) -> bool {
    let setting = std::fs::read_to_string(format!("/proc/sys/net/ipv6/conf/{}/forwarding", link.name));
    setting.is_ok_and(|value| value.trim() != "0")
}

/// Probes whether another host has `ip` (RFC 5227). A probe has no sender address, so it changes no ARP cache.
pub struct Prober {
    socket: PacketSocket,
    ip: Ipv4Addr,
    mac: Mac,
}

impl Prober {
    pub fn open(link_index: u32, ip: Ipv4Addr, mac: Mac) -> io::Result<Self> {
        Ok(Prober { socket: PacketSocket::receiver(link_index, ETH_ARP)?, ip, mac })
    }

    pub fn send_probe(&self) -> io::Result<()> {
        let packet = arp_packet(ArpOperation::Request, self.mac, Ipv4Addr::UNSPECIFIED, UNKNOWN_MAC, self.ip);
        self.socket.send(BROADCAST, &packet)
    }

    /// Returns the MAC address of another host that claims the address within `timeout`.
    pub fn wait_for_owner(&self, timeout: Duration) -> Option<Mac> {
        let deadline = Instant::now() + timeout;
        while let remaining = deadline.saturating_duration_since(Instant::now())
            && !remaining.is_zero()
        {
            raw::wait_readable(self.socket.fd(), Some(remaining));
            if let Some(mac) = self.read_owner() {
                return Some(mac);
            }
        }
        None
    }

    /// Reads the packets that have arrived, up to one in which another host claims the address.
    fn read_owner(&self) -> Option<Mac> {
        let mut buffer = [0; 128];
        while let Ok(length) = self.socket.receive(&mut buffer) {
            if let Some(mac) = owner(&buffer[..length], self.ip)
                && mac != self.mac
            {
                return Some(mac);
            }
        }
        None
    }
}

fn arp_packet(
    operation: ArpOperation,
    sender_mac: Mac,
    sender_ip: Ipv4Addr,
    target_mac: Mac,
    target_ip: Ipv4Addr,
) -> [u8; ARP_BYTES] {
    let mut packet = [0; ARP_BYTES];
    packet[..ARP_ETHERNET_IPV4.len()].copy_from_slice(&ARP_ETHERNET_IPV4);
    packet[ARP_OPERATION].copy_from_slice(&(operation as u16).to_be_bytes());
    packet[ARP_SENDER_MAC].copy_from_slice(&sender_mac);
    packet[ARP_SENDER_IP].copy_from_slice(&sender_ip.octets());
    packet[ARP_TARGET_MAC].copy_from_slice(&target_mac);
    packet[ARP_TARGET_IP].copy_from_slice(&target_ip.octets());
    packet
}

/// Returns the sender's MAC address if this ARP packet claims `ip`.
fn owner(packet: &[u8], ip: Ipv4Addr) -> Option<Mac> {
    let is_arp = packet.len() >= ARP_BYTES && packet.starts_with(&ARP_ETHERNET_IPV4);
    if is_arp && packet[ARP_SENDER_IP] == ip.octets() { packet[ARP_SENDER_MAC].try_into().ok() } else { None }
}

/// Builds an IPv6 packet with an unsolicited neighbour advertisement to all nodes (RFC 4861, 4.4).
fn advertisement(mac: Mac, ip: Ipv6Addr, is_router: bool) -> [u8; IPV6_HEADER_BYTES + ADVERTISEMENT_BYTES] {
    let mut packet = [0_u8; IPV6_HEADER_BYTES + ADVERTISEMENT_BYTES];
    let (header, message) = packet.split_at_mut(IPV6_HEADER_BYTES);

    header[0] = 0x60; // IP version 6
    header[5] = ADVERTISEMENT_BYTES as u8; // payload length
    header[6] = NEXT_HEADER_ICMPV6;
    header[7] = 255; // hop limit: proves that the packet comes from this link
    header[8..24].copy_from_slice(&ip.octets()); // source
    header[24..40].copy_from_slice(&ALL_NODES.octets()); // destination

    message[0] = 136; // type: neighbour advertisement
    // A router must set the router flag, or hosts drop it as their gateway (RFC 4861, 7.2.5).
    message[4] = if is_router { ROUTER | OVERRIDE } else { OVERRIDE };
    message[8..24].copy_from_slice(&ip.octets()); // target
    message[24..26].copy_from_slice(&[2, 1]); // option: target link-layer address, one unit of 8 bytes
    message[26..32].copy_from_slice(&mac);
    let checksum = icmp6_checksum(&header[IPV6_ADDRESSES], message);
    message[2..4].copy_from_slice(&checksum.to_be_bytes());
    packet
}

/// The Internet checksum of `message` and its pseudo-header (RFC 4443, 2.3). `addresses` are the source and destination.
fn icmp6_checksum(addresses: &[u8], message: &[u8]) -> u16 {
    let pseudo_header = sum_words(addresses) + message.len() as u32 + u32::from(NEXT_HEADER_ICMPV6);
    let mut sum = pseudo_header + sum_words(message);
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    !(sum as u16)
}

/// Sums big-endian 16-bit words. An odd last byte is padded with zero.
fn sum_words(bytes: &[u8]) -> u32 {
    bytes.chunks(2).map(|word| u32::from(u16::from_be_bytes([word[0], *word.get(1).unwrap_or(&0)]))).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAC: Mac = [2, 0, 0, 0, 0, 9];

    #[test]
    fn the_owner_is_read_from_an_arp_packet() {
        let ip = Ipv4Addr::new(10, 77, 0, 200);
        let announcement = arp_packet(ArpOperation::Request, MAC, ip, BROADCAST, ip);
        assert_eq!(owner(&announcement, ip), Some(MAC));
        assert_eq!(owner(&announcement, Ipv4Addr::new(10, 77, 0, 201)), None);
        assert_eq!(owner(&announcement[..20], ip), None, "the packet is truncated");
        let probe = arp_packet(ArpOperation::Request, MAC, Ipv4Addr::UNSPECIFIED, UNKNOWN_MAC, ip);
        assert_eq!(owner(&probe, ip), None, "a probe claims nothing");
    }

    #[test]
    fn advertisement_has_its_flags_and_checksum() {
        for (is_router, flags) in [(false, 0x20), (true, 0xa0)] {
            let packet = advertisement(MAC, "fd00:77::200".parse().unwrap(), is_router);
            let (header, message) = packet.split_at(IPV6_HEADER_BYTES);
            // Summing a packet with its checksum in place gives zero.
            assert_eq!(icmp6_checksum(&header[IPV6_ADDRESSES], message), 0);
            assert_eq!(message[4], flags);
            assert!(message.ends_with(&MAC));
        }
    }
}

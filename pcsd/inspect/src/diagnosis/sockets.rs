//! The listening sockets with their queues. The limit of a queue is not in `/proc`, so this asks sock_diag(7).

use crate::network;
use rustix::net::{self, AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, sockopt};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const TCP_LISTEN: u32 = 10;
const INET_DIAG_SKV6ONLY: u16 = 11;
const HEADER_BYTES: usize = 16;
const REQUEST_BYTES: usize = HEADER_BYTES + 56;
// The positions in `inet_diag_msg`, which its attributes follow.
const WAITING_AT: usize = 56;
const LIMIT_AT: usize = 60;
const INODE_AT: usize = 68;
const ATTRIBUTES_AT: usize = 72;
const DATAGRAMS_MAX: usize = 1000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Listener {
    pub address: SocketAddr,
    pub is_tcp: bool,
    pub is_v6_only: bool,
    /// The node's firewall seems to close its port.
    pub is_closed: bool,
    pub queue: Option<Queue>,
}

impl Listener {
    /// Whether it gets what is sent to this address.
    pub fn takes(&self, ip: IpAddr) -> bool {
        network::overlap(self.address.ip(), ip) && !(self.is_v6_only && ip.is_ipv4())
    }
}

/// The connections that wait to be accepted.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Queue {
    /// The oldest comes first.
    pub samples: Vec<u32>,
    pub limit: u32,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct State {
    pub waiting: u32,
    pub limit: u32,
    pub is_v6_only: bool,
}

/// The state of each listening TCP socket, by its inode.
pub fn states() -> io::Result<BTreeMap<u64, State>> {
    let mut states = BTreeMap::new();
    for family in [libc::AF_INET, libc::AF_INET6] {
        let socket = net::socket_with(
            AddressFamily::NETLINK,
            SocketType::DGRAM,
            SocketFlags::CLOEXEC,
            Some(netlink::SOCK_DIAG),
        )?;
        sockopt::set_socket_timeout(&socket, sockopt::Timeout::Recv, Some(Duration::from_secs(1)))?;
        net::send(&socket, &request(family as u8), SendFlags::empty())?;
        let mut buffer = vec![0; 64 << 10];
        for _ in 0..DATAGRAMS_MAX {
            let (length, _) = net::recv(&socket, &mut buffer[..], RecvFlags::empty())?;
            if parse(&buffer[..length], &mut states).is_none() {
                break;
            }
        }
    }
    Ok(states)
}

fn request(family: u8) -> [u8; REQUEST_BYTES] {
    let mut request = [0; REQUEST_BYTES];
    request[..4].copy_from_slice(&(REQUEST_BYTES as u32).to_ne_bytes());
    request[4..6].copy_from_slice(&SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request[6..8].copy_from_slice(&((libc::NLM_F_REQUEST | libc::NLM_F_DUMP) as u16).to_ne_bytes());
    request[16..18].copy_from_slice(&[family, libc::IPPROTO_TCP as u8]);
    request[20..24].copy_from_slice(&(1_u32 << TCP_LISTEN).to_ne_bytes());
    request
}

/// Adds the sockets of one datagram. Returns `None` at the end of the dump.
fn parse(mut bytes: &[u8], states: &mut BTreeMap<u64, State>) -> Option<()> {
    let u32_at = |bytes: &[u8], at: usize| Some(u32::from_ne_bytes(bytes.get(at..at + 4)?.try_into().ok()?));
    let u16_at = |bytes: &[u8], at: usize| Some(u16::from_ne_bytes(bytes.get(at..at + 2)?.try_into().ok()?));
    while !bytes.is_empty() {
        let length = u32_at(bytes, 0).filter(|_| u16_at(bytes, 4) == Some(SOCK_DIAG_BY_FAMILY))? as usize;
        let message = bytes.get(HEADER_BYTES..length)?;
        let (mut attributes, mut is_v6_only) = (message.get(ATTRIBUTES_AT..)?, false);
        while let (Some(size @ 4..), Some(kind)) = (u16_at(attributes, 0), u16_at(attributes, 2)) {
            is_v6_only |= kind == INET_DIAG_SKV6ONLY && attributes.get(4) == Some(&1);
            attributes = attributes.get(usize::from(size).next_multiple_of(4)..).unwrap_or_default();
        }
        let state =
            State { waiting: u32_at(message, WAITING_AT)?, limit: u32_at(message, LIMIT_AT)?, is_v6_only };
        states.insert(u32_at(message, INODE_AT)?.into(), state);
        bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_that_is_not_accepted_is_in_the_queue() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        net::listen(&listener, 7).unwrap();
        let _client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut ready = [rustix::event::PollFd::new(&listener, rustix::event::PollFlags::IN)];
        rustix::event::poll(&mut ready, None).unwrap();
        let inode = rustix::fs::fstat(&listener).unwrap().st_ino;
        // The kernel may skip a socket while others close, and may be built without sock_diag.
        let Ok(dumps) = (0..5).map(|_| states()).collect::<io::Result<Vec<_>>>() else { return };
        if dumps.iter().any(|dump| !dump.is_empty()) {
            let state = dumps.iter().find_map(|dump| dump.get(&inode));
            assert_eq!(state, Some(&State { waiting: 1, limit: 7, is_v6_only: false }));
        }
    }

    #[test]
    fn a_damaged_datagram_gives_no_more_sockets_than_fit_into_it() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let mut bytes: Vec<u8> = (0..rng.usize(8..300)).map(|_| rng.u8(..12)).collect();
            bytes[..4].copy_from_slice(&rng.u32(..200).to_ne_bytes());
            bytes[4..6].copy_from_slice(&SOCK_DIAG_BY_FAMILY.to_ne_bytes());
            let mut states = BTreeMap::new();
            parse(&bytes, &mut states);
            assert!(states.len() <= bytes.len() / ATTRIBUTES_AT);
        }
    }
}

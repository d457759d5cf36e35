//! Requests to the kernel over rtnetlink. An answer is complete or an error, so what it lacks does not exist.

use netlink_packet_core::{
    Emitable, NLM_F_ACK, NLM_F_DUMP, NLM_F_DUMP_INTR, NLM_F_REQUEST, NetlinkHeader, NetlinkMessage,
    NetlinkPayload,
};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_sys::{Socket, SocketAddr};
use std::io;
use std::time::{Duration, Instant};

/// The kernel makes the parts of a dump as long as the reader's buffer, up to this size. No change can interrupt a
/// dump of one part.
const PART_BYTES: usize = 32 << 10;
/// The limit for the parts of one answer.
const PARTS_MAX: usize = 1_000_000;
const PAUSE_BETWEEN_DUMPS: Duration = Duration::from_millis(1);
/// Messages and attributes begin at multiples of this many bytes.
const ALIGNMENT: usize = 4;
/// The size of `struct rtattr`, which has the length and the type of an attribute.
const ATTRIBUTE_HEADER_BYTES: usize = 4;
/// `RTA_VIA` of rtnetlink(7), which libc does not define for all targets.
const RTA_VIA: u16 = 18;
/// `IFA_FLAGS`, likewise.
const IFA_FLAGS: u16 = 8;

/// A socket for one request at a time.
pub struct Connection {
    socket: Socket,
    /// The sequence number of the last request.
    sequence: u32,
    buffer: Vec<u8>,
}

/// The messages of an answer, not yet parsed. Parsing between its parts would leave more time for an interruption.
#[derive(Default)]
struct Answer {
    messages: Vec<Vec<u8>>,
    /// The list has changed between two parts, so entries may be missing.
    is_interrupted: bool,
}

impl Connection {
    pub fn open() -> io::Result<Connection> {
        let socket = Socket::new(libc::NETLINK_ROUTE)?;
        socket.bind_auto()?;
        // Port 0 is the kernel.
        socket.connect(&SocketAddr::new(0, 0))?;
        Ok(Connection { socket, sequence: 0, buffer: vec![0; PART_BYTES] })
    }

    /// Reads a whole list. While changes interrupt that, it is read again, for at most `patience`.
    pub fn dump(
        &mut self,
        query: &RouteNetlinkMessage,
        patience: Duration,
    ) -> io::Result<Vec<RouteNetlinkMessage>> {
        let mut deadline = None;
        loop {
            let answer = self.exchange(query.clone(), NLM_F_DUMP)?;
            if !answer.is_interrupted {
                return answer.parse();
            }
            if Instant::now() > *deadline.get_or_insert_with(|| Instant::now() + patience) {
                return Err(io::Error::other("the list keeps changing while it is read"));
            }
            std::thread::sleep(PAUSE_BETWEEN_DUMPS);
        }
    }

    /// Sends a change or a query for one object, and returns what precedes the acknowledgement.
    pub fn request(
        &mut self,
        message: RouteNetlinkMessage,
        flags: u16,
    ) -> io::Result<Vec<RouteNetlinkMessage>> {
        self.exchange(message, NLM_F_ACK | flags)?.parse()
    }

    fn exchange(&mut self, message: RouteNetlinkMessage, flags: u16) -> io::Result<Answer> {
        self.send(message, flags)?;
        let (sequence, mut answer) = (self.sequence, Answer::default());
        for _ in 0..PARTS_MAX {
            if answer.add_part(self.receive()?, sequence)? {
                return Ok(answer);
            }
        }
        Err(io::Error::other("the kernel's answer does not end"))
    }

    fn send(&mut self, message: RouteNetlinkMessage, flags: u16) -> io::Result<()> {
        self.sequence += 1;
        let mut header = NetlinkHeader::default();
        header.flags = NLM_F_REQUEST | flags;
        header.sequence_number = self.sequence;
        let mut bytes = Vec::new();
        NetlinkMessage::new(header, NetlinkPayload::from(message))
            .emit(&mut bytes)
            .map_err(io::Error::other)?;
        self.socket.send(&bytes, 0).map(drop)
    }

    fn receive(&mut self) -> io::Result<&[u8]> {
        // One interface with many virtual functions can need more than the usual part.
        let length = self.socket.recv(&mut [], libc::MSG_PEEK | libc::MSG_TRUNC)?;
        self.buffer.resize(length.max(PART_BYTES), 0);
        let length = self.socket.recv(&mut self.buffer, 0)?;
        Ok(&self.buffer[..length])
    }
}

impl Answer {
    /// Adds the messages of a datagram that answer this request. Returns whether the answer has ended.
    fn add_part(&mut self, mut rest: &[u8], sequence: u32) -> io::Result<bool> {
        while !rest.is_empty() {
            let (header, payload) = split_message(rest)?;
            let message = &rest[..NetlinkHeader::LEN + payload.len()];
            rest = rest.get(message.len().next_multiple_of(ALIGNMENT)..).unwrap_or_default();
            if header.sequence_number != sequence {
                continue;
            }
            self.is_interrupted |= header.flags & NLM_F_DUMP_INTR != 0;
            if matches!(i32::from(header.message_type), libc::NLMSG_DONE | libc::NLMSG_ERROR) {
                // Both begin with 0 or a negative error number.
                return match bytes_at(payload, 0).map_or(0, i32::from_ne_bytes) {
                    0.. => Ok(true),
                    error => Err(io::Error::from_raw_os_error(error.saturating_neg())),
                };
            }
            self.messages.push(message.to_vec());
        }
        Ok(false)
    }

    fn parse(self) -> io::Result<Vec<RouteNetlinkMessage>> {
        self.messages.iter().filter_map(|message| parse(message).transpose()).collect()
    }
}

/// Parses the first message of a datagram. Returns `None` unless it is about an interface, or about an address or a
/// route of IPv4 or IPv6.
///
/// The result has only the attributes that are listed here. The library rejects a whole message for one attribute that
/// it cannot read, such as an alias or a label that is not UTF-8.
pub fn parse(bytes: &[u8]) -> io::Result<Option<RouteNetlinkMessage>> {
    let (header, payload) = split_message(bytes)?;
    let is_ip =
        payload.first().is_some_and(|&family| matches!(family.into(), libc::AF_INET | libc::AF_INET6));
    // The sizes are those of `struct ifinfomsg`, `ifaddrmsg` and `rtmsg`.
    let (fixed_bytes, wanted, text): (usize, &[u16], _) = match header.message_type {
        libc::RTM_NEWLINK | libc::RTM_DELLINK => {
            (16, &[libc::IFLA_ADDRESS, libc::IFLA_IFNAME], Some(libc::IFLA_IFNAME))
        }
        libc::RTM_NEWADDR | libc::RTM_DELADDR if is_ip => {
            (8, &[libc::IFA_ADDRESS, libc::IFA_LOCAL, IFA_FLAGS], None)
        }
        libc::RTM_NEWROUTE if is_ip => {
            use libc::{RTA_DST, RTA_GATEWAY, RTA_OIF, RTA_PRIORITY, RTA_TABLE};
            (12, &[RTA_DST, RTA_GATEWAY, RTA_OIF, RTA_PRIORITY, RTA_TABLE, RTA_VIA], None)
        }
        _ => return Ok(None),
    };
    let mut rest = payload.get(fixed_bytes..).ok_or_else(malformed)?;
    let mut reduced = bytes[..NetlinkHeader::LEN + fixed_bytes].to_vec();
    while !rest.is_empty() {
        let field = |at| bytes_at(rest, at).map(u16::from_ne_bytes).ok_or_else(malformed);
        let (length, kind) = (usize::from(field(0)?), field(2)?);
        let value = rest.get(ATTRIBUTE_HEADER_BYTES..length).ok_or_else(malformed)?;
        // The library would keep an address of another length as an unknown attribute.
        let is_address = matches!(header.message_type, libc::RTM_NEWADDR | libc::RTM_DELADDR)
            && matches!(kind, libc::IFA_ADDRESS | libc::IFA_LOCAL);
        if is_address && !matches!(value.len(), 4 | 16) {
            return Err(malformed());
        }
        if wanted.contains(&kind) {
            let is_bad_text = text == Some(kind) && str::from_utf8(value).is_err();
            reduced.extend(&rest[..ATTRIBUTE_HEADER_BYTES]);
            reduced
                .extend(value.iter().map(|&byte| if is_bad_text && !byte.is_ascii() { b'?' } else { byte }));
            reduced.resize(reduced.len().next_multiple_of(ALIGNMENT), 0);
        }
        rest = rest.get(length.next_multiple_of(ALIGNMENT)..).unwrap_or_default();
    }
    let length = (reduced.len() as u32).to_ne_bytes();
    reduced[..length.len()].copy_from_slice(&length);
    let message =
        NetlinkMessage::deserialize(&reduced).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(if let NetlinkPayload::InnerMessage(message) = message.payload { Some(message) } else { None })
}

/// The header and the payload of the first message.
fn split_message(bytes: &[u8]) -> io::Result<(NetlinkHeader, &[u8])> {
    let split = || {
        let mut header = NetlinkHeader::default();
        header.length = u32::from_ne_bytes(bytes_at(bytes, 0)?);
        header.message_type = u16::from_ne_bytes(bytes_at(bytes, 4)?);
        header.flags = u16::from_ne_bytes(bytes_at(bytes, 6)?);
        header.sequence_number = u32::from_ne_bytes(bytes_at(bytes, 8)?);
        let payload = bytes.get(NetlinkHeader::LEN..header.length as usize)?;
        Some((header, payload))
    };
    split().ok_or_else(malformed)
}

fn bytes_at<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

fn malformed() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a message of the kernel is malformed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use netlink_packet_route::address::AddressAttribute;
    use netlink_packet_route::link::LinkAttribute;

    const SEQUENCE: u32 = 7;

    fn message(kind: u16, flags: u16, fixed: &[u8], attributes: &[(u16, &[u8])]) -> Vec<u8> {
        let mut payload = fixed.to_vec();
        for (kind, value) in attributes {
            payload.extend(
                [(ATTRIBUTE_HEADER_BYTES + value.len()) as u16, *kind].map(u16::to_ne_bytes).concat(),
            );
            payload.extend(*value);
            payload.resize(payload.len().next_multiple_of(ALIGNMENT), 0);
        }
        let length = ((NetlinkHeader::LEN + payload.len()) as u32).to_ne_bytes();
        [&length[..], &kind.to_ne_bytes(), &flags.to_ne_bytes(), &SEQUENCE.to_ne_bytes(), &[0; 4], &payload]
            .concat()
    }

    fn address(family: i32, ip: &[u8]) -> Vec<u8> {
        let attributes = [(libc::IFA_LABEL, &b"eth0:b\xfcro\0"[..]), (libc::IFA_LOCAL, ip)];
        message(libc::RTM_NEWADDR, 0, &[family as u8, 24, 0, 0, 0, 0, 0, 0], &attributes)
    }

    fn done(flags: u16, code: i32) -> Vec<u8> {
        message(libc::NLMSG_DONE as u16, flags, &code.to_ne_bytes(), &[])
    }

    fn read(datagram: &[u8]) -> io::Result<Answer> {
        let mut answer = Answer::default();
        answer.add_part(datagram, SEQUENCE).map(|_| answer)
    }

    #[test]
    fn texts_that_are_not_utf_8_hide_nothing() {
        let Ok(Some(RouteNetlinkMessage::NewAddress(found))) =
            parse(&address(libc::AF_INET, &[192, 0, 2, 1]))
        else {
            panic!("no address")
        };
        assert_eq!(found.attributes, [AddressAttribute::Local([192, 0, 2, 1].into())]);
        let attributes = [(libc::IFLA_IFALIAS, &b"B\xfcro\0"[..]), (libc::IFLA_IFNAME, b"s\xfcd\0")];
        let Ok(Some(RouteNetlinkMessage::NewLink(link))) =
            parse(&message(libc::RTM_NEWLINK, 0, &[0; 16], &attributes))
        else {
            panic!("no interface")
        };
        assert_eq!(link.attributes, [LinkAttribute::IfName("s?d".to_owned())]);
    }

    #[test]
    fn an_unreadable_address_is_an_error_unless_it_is_not_ip() {
        assert!(read(&address(libc::AF_INET, &[1])).unwrap().parse().is_err());
        assert!(read(&address(libc::AF_PHONET, &[1])).unwrap().parse().unwrap().is_empty());
    }

    #[test]
    fn the_end_of_a_dump_can_report_an_interruption_or_an_error() {
        assert!(!read(&done(0, 0)).unwrap().is_interrupted);
        assert!(read(&done(NLM_F_DUMP_INTR, 0)).unwrap().is_interrupted);
        let error = read(&done(0, -libc::EMSGSIZE)).err().unwrap();
        assert_eq!(error.raw_os_error(), Some(libc::EMSGSIZE));
    }

    #[test]
    fn a_cut_or_damaged_datagram_causes_no_panic() {
        let intact = address(libc::AF_INET, &[192, 0, 2, 1]);
        for at in 1..intact.len() {
            assert!(read(&intact[..at]).is_err(), "{at}");
            for byte in [0, 1, 3, 5, 0x7f, 0xff] {
                let mut damaged = intact.clone();
                damaged[at - 1] = byte;
                let found = read(&damaged).and_then(Answer::parse);
                assert!(found.map_or(0, |found| found.len()) <= 1);
            }
        }
    }
}

//! The header of every packet between nodes. It is sent in the clear and authenticated with the
//! body; a receiver looks at nothing else before the authentication is done.
//!
//! | offset | bytes | field |
//! |---|---|---|
//! | 0 | 4 | `RHAP` |
//! | 4 | 1 | version |
//! | 5 | 1 | kind |
//! | 6 | 1 | 1: the body is encrypted, 0: only authenticated |
//! | 7 | 1 | 0 |
//! | 8 | 8 | hash of the cluster's name |
//! | 16 | 4 | nodeid of the sender |
//! | 20 | 4 | nodeid of the receiver |
//! | 24 | 8 | incarnation of the sender |
//! | 32 | 16 | salt of the sender's incarnation |
//! | 48 | 8 | counter: never used twice in an incarnation of the sender |
//!
//! All numbers are big-endian. The body follows, and then an authentication tag of 16 bytes.

pub const HEADER_BYTES: usize = 56;
pub const TAG_BYTES: usize = 16;
pub const VERSION: u8 = 1;
const MAGIC: [u8; 4] = *b"RHAP";

/// The kind of a packet's body. The discriminant is the byte in the header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// The handshake. No other packets are accepted from an incarnation that has no session yet.
    Hello = 0,
    /// A heartbeat. One with an empty body is a probe for a new authkey.
    Heartbeat = 1,
    /// A datagram of the node's state machine.
    Data = 2,
    /// Without a session: a discovery announcement, with the nodes that the sender knows. In a session: a ping or its
    /// reply.
    Call = 3,
}

/// The variable fields of the table above.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Header {
    pub kind: Kind,
    pub encrypted: bool,
    pub cluster: u64,
    pub sender: u32,
    pub receiver: u32,
    pub incarnation: u64,
    pub salt: [u8; 16],
    pub counter: u64,
}

/// Why a packet was dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Dropped {
    /// It is not a packet of this protocol.
    BadMagic,
    /// It is too short for a header and a tag.
    Truncated,
    /// This program does not support its version or its kind.
    OtherVersion,
    /// It has the hash of another cluster name.
    OtherCluster,
    /// The sender's nodeid is not in the nodelist, or is this node's own.
    UnknownSender,
    /// It is addressed to another node.
    OtherReceiver,
    /// It was sealed with another authkey or damaged in transit, or only one side encrypts.
    WrongKey,
    /// A probe of a peer that has changed to an authkey which this node does not have yet.
    NewerKey,
    /// Its counter was seen before, or is older than the replay window.
    Replay,
    /// It belongs to an incarnation, of the sender or of this node, that has not completed a handshake.
    OtherIncarnation,
    /// A hello from a second running machine with the identity of a peer.
    Duplicate,
}

impl Dropped {
    pub const ALL: [Dropped; 11] = [
        Dropped::BadMagic,
        Dropped::Truncated,
        Dropped::OtherVersion,
        Dropped::OtherCluster,
        Dropped::UnknownSender,
        Dropped::OtherReceiver,
        Dropped::WrongKey,
        Dropped::NewerKey,
        Dropped::Replay,
        Dropped::OtherIncarnation,
        Dropped::Duplicate,
    ];

    /// The name of this reason in the statistics.
    pub fn name(self) -> &'static str {
        match self {
            Dropped::BadMagic => "bad_magic",
            Dropped::Truncated => "truncated",
            Dropped::OtherVersion => "other_version",
            Dropped::OtherCluster => "other_cluster",
            Dropped::UnknownSender => "unknown_sender",
            Dropped::OtherReceiver => "other_receiver",
            Dropped::WrongKey => "wrong_key",
            Dropped::NewerKey => "newer_key",
            Dropped::Replay => "replay",
            Dropped::OtherIncarnation => "old_view",
            Dropped::Duplicate => "duplicate_node",
        }
    }
}

impl Header {
    pub fn write(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        bytes[..4].copy_from_slice(&MAGIC);
        bytes[4] = VERSION;
        bytes[5] = self.kind as u8;
        bytes[6] = u8::from(self.encrypted);
        bytes[8..16].copy_from_slice(&self.cluster.to_be_bytes());
        bytes[16..20].copy_from_slice(&self.sender.to_be_bytes());
        bytes[20..24].copy_from_slice(&self.receiver.to_be_bytes());
        bytes[24..32].copy_from_slice(&self.incarnation.to_be_bytes());
        bytes[32..48].copy_from_slice(&self.salt);
        bytes[48..56].copy_from_slice(&self.counter.to_be_bytes());
        bytes
    }

    /// Parses a header. It is not authenticated yet.
    pub fn read(packet: &[u8]) -> Result<Header, Dropped> {
        if packet.get(..4).is_none_or(|magic| magic != MAGIC) {
            return Err(Dropped::BadMagic);
        }
        if packet.len() < HEADER_BYTES + TAG_BYTES {
            return Err(Dropped::Truncated);
        }
        if packet[4] != VERSION {
            return Err(Dropped::OtherVersion);
        }
        let kind = match packet[5] {
            0 => Kind::Hello,
            1 => Kind::Heartbeat,
            2 => Kind::Data,
            3 => Kind::Call,
            _ => return Err(Dropped::OtherVersion),
        };
        let u32_at = |at: usize| u32::from_be_bytes(array_at(packet, at));
        let u64_at = |at: usize| u64::from_be_bytes(array_at(packet, at));
        Ok(Header {
            kind,
            encrypted: packet[6] == 1,
            cluster: u64_at(8),
            sender: u32_at(16),
            receiver: u32_at(20),
            incarnation: u64_at(24),
            salt: array_at(packet, 32),
            counter: u64_at(48),
        })
    }
}

/// The caller has checked that the packet is long enough.
fn array_at<const N: usize>(packet: &[u8], at: usize) -> [u8; N] {
    let mut bytes = [0; N];
    bytes.copy_from_slice(&packet[at..at + N]);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_is_read_back_and_bad_ones_are_rejected() {
        let header = Header {
            kind: Kind::Heartbeat,
            encrypted: true,
            cluster: 0x0102_0304_0506_0708,
            sender: 1,
            receiver: 2,
            incarnation: 3,
            salt: [7; 16],
            counter: u64::MAX,
        };
        let mut packet = header.write().to_vec();
        assert_eq!(Header::read(&packet), Err(Dropped::Truncated));
        packet.extend([0; TAG_BYTES]);
        assert_eq!(Header::read(&packet), Ok(header));
        packet[4] = 9;
        assert_eq!(Header::read(&packet), Err(Dropped::OtherVersion));
        assert_eq!(Header::read(b"RHAQ"), Err(Dropped::BadMagic));
        assert_eq!(Header::read(b""), Err(Dropped::BadMagic));
    }
}

//! The bytes of corosync-qnetd's protocol, all big-endian.
//!
//! A message is a type (u16), a length (u32) and options; an option is a type (u16), a length (u16) and a value.
//! Unknown options are skipped. Numbers from [`EXTENSION`] up are ours, and are sent only to a peer that has listed
//! that option as known.

use crate::{Algorithm, Need, NodeId, Position, Revision, Ring, TieBreaker, Tls};

/// The size limit of a message.
pub const BYTES_MAX: usize = 32_768;
/// The limit of entries in a node list.
pub const NODES_MAX: usize = 256;
/// The first option number of Rhapsody's extension. A peer that lists it as known supports the extension.
pub const EXTENSION: u16 = 0x5200;
const NAME_BYTES_MAX: usize = 255;
const HEADER_BYTES: usize = 6;

/// Values of the option `error`.
pub mod error {
    pub const NONE: u16 = 0;
    pub const UNEXPECTED: u16 = 9;
    pub const HEARTBEAT: u16 = 13;
    pub const TIE_BREAKER_DIFFERS: u16 = 15;
    pub const ALGORITHM_DIFFERS: u16 = 16;
    pub const DUPLICATE_NODE: u16 = 17;

    pub fn text(code: u16) -> String {
        match code {
            HEARTBEAT => "the heartbeat interval is out of range".to_owned(),
            TIE_BREAKER_DIFFERS => "other nodes of this cluster use another tie breaker".to_owned(),
            ALGORITHM_DIFFERS => "other nodes of this cluster use another algorithm".to_owned(),
            DUPLICATE_NODE => "a node with this ID and cluster name is connected already".to_owned(),
            _ => format!("error {code}"),
        }
    }
}

/// The type of a message.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Hello,
    HelloReply,
    StartTls,
    Init,
    InitReply,
    Error,
    SetOption,
    SetOptionReply,
    Echo,
    EchoReply,
    NodeList,
    NodeListReply,
    AskForVote,
    AskForVoteReply,
    VoteInfo,
    VoteInfoReply,
    Heuristics,
    HeuristicsReply,
    /// The witness should persist this revision. It replies only when it has.
    Record,
    RecordReply,
}

/// The content of a `NodeList` message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum List {
    FirstConfiguration,
    ChangedConfiguration,
    Members,
    Quorum,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Vote {
    Yes,
    No,
    AskLater,
    Wait,
    Unchanged,
}

/// The result of a node's heuristics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Health {
    #[default]
    Undefined,
    Pass,
    Fail,
}

/// A type with an encoding in the protocol. `decode_from` advances `bytes` past the value.
trait Wire: Sized {
    fn encode_to(&self, out: &mut Vec<u8>);
    fn decode_from(bytes: &mut &[u8]) -> Option<Self>;
}

/// Implements [`Wire`] for integers.
macro_rules! numbers {
    ($($type:ty)*) => {$(
        impl Wire for $type {
            fn encode_to(&self, out: &mut Vec<u8>) {
                out.extend(self.to_be_bytes());
            }

            fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
                Some(Self::from_be_bytes(bytes.split_off(..size_of::<Self>())?.try_into().ok()?))
            }
        }
    )*};
}
numbers!(u8 u16 u32 u64);

/// Implements [`Wire`] for an enum, with the code of each variant.
macro_rules! codes {
    ($type:ident as $number:ident: $($name:ident $code:literal),*) => {
        impl Wire for $type {
            fn encode_to(&self, out: &mut Vec<u8>) {
                $number::encode_to(&match self { $($type::$name => $code),* }, out);
            }

            fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
                match $number::decode_from(bytes)? {
                    $($code => Some($type::$name),)*
                    _ => None,
                }
            }
        }
    };
}
codes!(Kind as u16: Hello 0, HelloReply 1, StartTls 2, Init 3, InitReply 4, Error 5, SetOption 6, SetOptionReply 7,
    Echo 8, EchoReply 9, NodeList 10, NodeListReply 11, AskForVote 12, AskForVoteReply 13, VoteInfo 14,
    VoteInfoReply 15, Heuristics 16, HeuristicsReply 17, Record 0x5200, RecordReply 0x5201);
codes!(List as u8: FirstConfiguration 0, ChangedConfiguration 1, Members 2, Quorum 3);
codes!(Vote as u8: Yes 1, No 2, AskLater 3, Wait 4, Unchanged 5);
codes!(Health as u8: Undefined 0, Pass 1, Fail 2);
codes!(Tls as u8: Off 0, On 1, Required 2);
codes!(Algorithm as u16: FiftyFiftySplit 1, LastManStanding 3);
codes!(Need as u8: Insufficient 0, Decisive 1, Redundant 2);

/// Implements [`Wire`] for a struct, as its fields in the given order.
macro_rules! fields {
    ($type:ident: $($field:ident)*) => {
        impl Wire for $type {
            fn encode_to(&self, out: &mut Vec<u8>) {
                $(self.$field.encode_to(out);)*
            }

            fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
                Some($type { $($field: Wire::decode_from(bytes)?),* })
            }
        }
    };
}
fields!(Revision: made_in version digest);
fields!(Position: since revision);

impl Wire for bool {
    fn encode_to(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        Some(u8::decode_from(bytes)? != 0)
    }
}

impl Wire for Ring {
    fn encode_to(&self, out: &mut Vec<u8>) {
        self.1.encode_to(out);
        self.0.encode_to(out);
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        let node = u32::decode_from(bytes)?;
        Some((u64::decode_from(bytes)?, node))
    }
}

impl Wire for (u64, u64) {
    fn encode_to(&self, out: &mut Vec<u8>) {
        self.0.encode_to(out);
        self.1.encode_to(out);
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        Some((u64::decode_from(bytes)?, u64::decode_from(bytes)?))
    }
}

impl Wire for TieBreaker {
    fn encode_to(&self, out: &mut Vec<u8>) {
        let (mode, node) = match *self {
            TieBreaker::Lowest => (1, 0),
            TieBreaker::Highest => (2, 0),
            TieBreaker::Node(node) => (3, node),
        };
        out.push(mode);
        node.encode_to(out);
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        match (u8::decode_from(bytes)?, u32::decode_from(bytes)?) {
            (1, _) => Some(TieBreaker::Lowest),
            (2, _) => Some(TieBreaker::Highest),
            (3, node) => Some(TieBreaker::Node(node)),
            _ => None,
        }
    }
}

impl Wire for String {
    fn encode_to(&self, out: &mut Vec<u8>) {
        out.extend(self.as_bytes());
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        let text = str::from_utf8(std::mem::take(bytes)).ok()?;
        (1..=NAME_BYTES_MAX).contains(&text.len()).then(|| text.to_owned())
    }
}

impl Wire for Vec<u16> {
    fn encode_to(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|number| number.encode_to(out));
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        Some(std::iter::from_fn(|| u16::decode_from(bytes)).collect())
    }
}

/// An entry of a node list, which nests options.
struct ListedNode(NodeId);
/// The numbers of the options for an entry of a node list, and for the node id within it.
const NODE: u16 = 17;
const NODE_ID: u16 = 9;

impl Wire for ListedNode {
    fn encode_to(&self, out: &mut Vec<u8>) {
        put_option(out, NODE_ID, &self.0);
    }

    fn decode_from(bytes: &mut &[u8]) -> Option<Self> {
        let mut id = None;
        while !bytes.is_empty() {
            if let (NODE_ID, value) = take_option(bytes)? {
                id = decode_exact(value);
            }
        }
        id.map(ListedNode)
    }
}

fn put_option(out: &mut Vec<u8>, number: u16, value: &impl Wire) {
    let mut bytes = Vec::new();
    value.encode_to(&mut bytes);
    number.encode_to(out);
    (bytes.len() as u16).encode_to(out);
    out.extend(bytes);
}

fn take_option<'a>(bytes: &mut &'a [u8]) -> Option<(u16, &'a [u8])> {
    let (number, length) = (u16::decode_from(bytes)?, u16::decode_from(bytes)?);
    Some((number, bytes.split_off(..usize::from(length))?))
}

/// Decodes a value that must fill all of `bytes`.
fn decode_exact<T: Wire>(mut bytes: &[u8]) -> Option<T> {
    T::decode_from(&mut bytes).filter(|_| bytes.is_empty())
}

/// Declares [`Message`], with one optional field for each option number.
macro_rules! options {
    ($($(#[$doc:meta])* $number:literal $name:ident: $type:ty,)*) => {
        /// A message with its options. The receiver must check that those it needs are present.
        #[derive(Debug, Clone, Default, PartialEq, Eq)]
        pub struct Message {
            pub kind: Kind,
            pub nodes: Vec<NodeId>,
            $($(#[$doc])* pub $name: Option<$type>,)*
        }

        impl Message {
            fn put_options(&self, out: &mut Vec<u8>) {
                $(self.$name.iter().for_each(|value| put_option(out, $number, value));)*
                self.nodes.iter().for_each(|id| put_option(out, NODE, &ListedNode(*id)));
            }

            fn set_option(&mut self, number: u16, value: &[u8]) -> Option<()> {
                match number {
                    $($number => self.$name = Some(decode_exact(value)?),)*
                    NODE if self.nodes.len() == NODES_MAX => return None,
                    NODE => self.nodes.push(decode_exact::<ListedNode>(value)?.0),
                    _ => {}
                }
                Some(())
            }
        }
    };
}

options! {
    0 sequence: u32,
    1 cluster: String,
    2 tls: Tls,
    3 wants_certificate: bool,
    4 known_messages: Vec<u16>,
    5 known_options: Vec<u16>,
    6 error: u16,
    7 request_bytes_max: u32,
    8 reply_bytes_max: u32,
    9 node: NodeId,
    10 known_algorithms: Vec<u16>,
    11 algorithm: Algorithm,
    12 heartbeat_ms: u32,
    13 ring: Ring,
    14 config_version: u64,
    18 list: List,
    19 vote: Vote,
    21 tie_breaker: TieBreaker,
    22 health: Health,
    23 keep_active: bool,
    0x5200 position: Position,
    0x5201 need: Need,
    0x5202 forced: bool,
    /// With a vote: the view numbers that may use it.
    0x5203 views: (u64, u64),
    /// The change to record, or the one that a refused partition has missed.
    0x5204 revision: Revision,
}

/// The number of the option `keep_active`, which is the highest in corosync-qnetd's protocol.
pub const KEEP_ACTIVE: u16 = 23;

/// The codes of corosync-qnetd's message types, from `Hello` to `HeuristicsReply`.
pub fn known_messages() -> Vec<u16> {
    (0..=17).collect()
}

/// The numbers of corosync-qnetd's options, and with `extended` also [`EXTENSION`].
pub fn known_options(extended: bool) -> Vec<u16> {
    (0..=KEEP_ACTIVE).chain(extended.then_some(EXTENSION)).collect()
}

impl Message {
    pub fn new(kind: Kind) -> Message {
        Message { kind, ..Message::default() }
    }

    /// An empty message with the sequence number of this one.
    pub fn reply(&self, kind: Kind) -> Message {
        Message { sequence: self.sequence, ..Message::new(kind) }
    }

    /// Whether the sender has listed this option as known.
    pub fn knows(&self, option: u16) -> bool {
        self.known_options.as_ref().is_some_and(|known| known.contains(&option))
    }

    pub fn encode(&self) -> Vec<u8> {
        let (mut out, mut options) = (Vec::new(), Vec::new());
        self.put_options(&mut options);
        self.kind.encode_to(&mut out);
        (options.len() as u32).encode_to(&mut out);
        out.extend(options);
        out
    }
}

/// Cuts a stream into messages. Drained after each `push`, it holds less than one message.
#[derive(Debug, Default)]
pub struct Decoder(Vec<u8>);

impl Decoder {
    pub fn push(&mut self, bytes: &[u8]) {
        self.0.extend(bytes);
    }

    /// The bytes after the last message, where TLS takes over the stream.
    pub fn take_rest(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.0)
    }

    /// `None` until a whole message has arrived. After an error the stream is unusable.
    pub fn next_message(&mut self, bytes_max: usize) -> Result<Option<Message>, String> {
        let mut bytes = &self.0[..];
        let (kind, Some(length)) = (Kind::decode_from(&mut bytes), u32::decode_from(&mut bytes)) else {
            return Ok(None);
        };
        let mut message = Message::new(kind.ok_or("a message has an unknown type")?);
        let length = length as usize;
        if length.saturating_add(HEADER_BYTES) > bytes_max {
            return Err(format!("a message is longer than {bytes_max} bytes"));
        }
        let Some(mut options) = bytes.get(..length) else { return Ok(None) };
        while !options.is_empty() {
            let (number, value) = take_option(&mut options).ok_or("an option is longer than its message")?;
            message
                .set_option(number, value)
                .ok_or_else(|| format!("option {number} has an invalid value"))?;
        }
        self.0 = self.0.split_off(HEADER_BYTES + length);
        Ok(Some(message))
    }
}

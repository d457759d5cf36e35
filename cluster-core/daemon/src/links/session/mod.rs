//! The sessions with the peers, which seal and open packets. This module does no I/O: time and random numbers are
//! inputs, except for the private keys of the [`exchange`], which `ring` draws itself.
//!
//! Each incarnation of a node process has a random salt. Two incarnations learn each other's salts in a [`handshake`].
//! All other packets use a key made from *both* salts and the exchange, so packets from an earlier incarnation of either
//! side fail authentication.
//!
//! Counters never repeat within an incarnation. A receiver keeps a replay [`window`], which begins at the counter of
//! the accepted hello. A new authkey interrupts no session; see [`key_change`].
//!
//! A peer of 0.5.0 or older exchanges no keys. Its *outdated* session carries only heartbeats, so that both sides refuse
//! each other. Without them that peer would see only silence, and fence this node or run its resources again.

mod exchange;
mod handshake;
mod key_change;
mod window;

use super::crypto::{Key, Secret, cluster_hash};
use super::packet::{Dropped, HEADER_BYTES, Header, Kind, TAG_BYTES};
use exchange::{Exchange, Offer};
use rhapsody_node::NodeId;
use rhapsody_node::links::{Boot, Incumbent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use window::Window;

const KEY_PURPOSE: &[u8] = b"rhapsody link session";
const EXCHANGED_KEY_PURPOSE: &[u8] = b"rhapsody link x25519 aes-256-gcm-siv";

type Salt = [u8; 16];
type Challenge = [u8; 16];
type Random = Box<dyn FnMut() -> [u8; 16] + Send>;

/// This incarnation's end of the sessions with all its peers.
pub struct Sessions {
    id: NodeId,
    incarnation: u64,
    /// The hash of the cluster's name.
    cluster: u64,
    salt: Salt,
    /// The boot id of this machine, if it is known.
    boot: Option<Boot>,
    /// The `token` of corosync.conf, which [`Incumbent`] needs.
    token_ms: u64,
    secret: Secret,
    /// An authkey that is adopted as soon as a peer is seen to use it.
    offered: Option<Secret>,
    /// When the peers with a former authkey are probed next.
    probe_at_ms: u64,
    random: Random,
    /// The counter of the last packet. All peers, kinds and threads share it, so that no nonce is used twice with a
    /// key.
    counter: Arc<AtomicU64>,
    peers: BTreeMap<NodeId, Peer>,
    dropped: BTreeMap<Dropped, u64>,
}

struct Peer {
    /// The challenge that the peer must echo to get a session.
    challenge: Challenge,
    offer: Offer,
    session: Option<Session>,
    hello_sent_ms: Option<u64>,
    reply_sent_ms: Option<u64>,
    /// Seals this node's hellos.
    hello_key: Key,
}

impl Peer {
    /// The session, if it is with the incarnation that has this salt.
    fn session_with(&mut self, salt: &Salt) -> Option<&mut Session> {
        self.session.as_mut().filter(|session| session.salt == *salt)
    }
}

/// The session with the accepted incarnation of a peer.
struct Session {
    salt: Salt,
    incarnation: u64,
    incumbent: Incumbent,
    /// `None` in an outdated session.
    exchange: Option<Exchange>,
    keys: SessionKeys,
    /// Keys that are accepted but not used for data: those of a newer authkey before the change, and the former ones
    /// after it.
    spare: Vec<SessionKeys>,
    window: Window,
    /// The peer has accepted this incarnation too.
    mutual: bool,
}

/// The keys to and from a peer, and the authkey from which they are derived.
struct SessionKeys {
    secret: Secret,
    to: Arc<Key>,
    from: Key,
}

impl SessionKeys {
    fn new(secret: &Secret, local_salt: &Salt, peer_salt: &Salt, exchange: Option<Exchange>) -> SessionKeys {
        let (to, from) = match exchange {
            Some(Exchange { local, peer, shared }) => (
                secret.exchanged_key(
                    &shared,
                    &[local_salt, peer_salt],
                    &[EXCHANGED_KEY_PURPOSE, &local, &peer],
                ),
                secret.exchanged_key(
                    &shared,
                    &[peer_salt, local_salt],
                    &[EXCHANGED_KEY_PURPOSE, &peer, &local],
                ),
            ),
            None => (
                secret.key(&[local_salt, peer_salt], &[KEY_PURPOSE]),
                secret.key(&[peer_salt, local_salt], &[KEY_PURPOSE]),
            ),
        };
        SessionKeys { secret: secret.clone(), to: Arc::new(to), from }
    }
}

/// Which keys of a session have opened a packet.
#[derive(Clone, Copy)]
enum KeysUsed {
    Current,
    /// An index into [`Session::spare`].
    Spare(usize),
}

impl Session {
    fn is_outdated(&self) -> bool {
        self.exchange.is_none()
    }

    fn carries(&self, kind: Kind) -> bool {
        !self.is_outdated() || kind == Kind::Heartbeat
    }

    /// Returns the body of a packet, if the current keys or any spare ones authenticate it.
    fn open(&self, packet: &[u8], counter: u64) -> Option<(KeysUsed, Vec<u8>)> {
        if let Some(body) = self.keys.from.open(packet, counter) {
            return Some((KeysUsed::Current, body));
        }
        let mut spare = self.spare.iter().enumerate();
        spare.find_map(|(index, keys)| Some((KeysUsed::Spare(index), keys.from.open(packet, counter)?)))
    }
}

/// An authenticated packet.
#[derive(Debug, PartialEq, Eq)]
pub struct Opened {
    pub from: NodeId,
    pub incarnation: u64,
    pub kind: Kind,
    /// Empty for a hello.
    pub body: Vec<u8>,
    /// A packet to send back to the peer.
    pub reply: Option<Vec<u8>>,
    /// This packet has established a session, usually with a new incarnation of the peer.
    pub new_session: bool,
}

impl Sessions {
    pub fn new(
        id: NodeId,
        incarnation: u64,
        cluster_name: &str,
        peers: impl IntoIterator<Item = NodeId>,
        secret: Secret,
        mut random: Random,
    ) -> Sessions {
        let salt = exchange::mark(random());
        let cluster = cluster_hash(cluster_name);
        let mut sessions = Sessions {
            id,
            incarnation,
            cluster,
            salt,
            boot: None,
            token_ms: u64::MAX,
            secret,
            offered: None,
            probe_at_ms: 0,
            random,
            counter: Arc::default(),
            peers: BTreeMap::new(),
            dropped: BTreeMap::new(),
        };
        sessions.set_peers(peers);
        sessions
    }

    pub fn set_boot(&mut self, boot: Option<Boot>) {
        self.boot = boot;
    }

    pub fn set_token(&mut self, token_ms: u64) {
        self.token_ms = token_ms;
    }

    /// Sets the peers. Those that remain keep their keys.
    pub fn set_peers(&mut self, peers: impl IntoIterator<Item = NodeId>) {
        let ids: BTreeSet<NodeId> = peers.into_iter().filter(|peer| *peer != self.id).collect();
        self.peers.retain(|peer, _| ids.contains(peer));
        for peer in ids {
            let hello_key = handshake::hello_key(&self.secret, &self.salt);
            let random = &mut self.random;
            self.peers.entry(peer).or_insert_with(|| Peer {
                challenge: random(),
                offer: Offer::generate(),
                session: None,
                hello_sent_ms: None,
                reply_sent_ms: None,
                hello_key,
            });
        }
    }

    pub fn secret(&self) -> &Secret {
        &self.secret
    }

    /// Whether the session with the peer carries only heartbeats.
    pub fn is_outdated(&self, peer: NodeId) -> bool {
        self.peers.get(&peer).and_then(|peer| peer.session.as_ref()).is_some_and(Session::is_outdated)
    }

    /// The peers with an outdated session.
    pub fn on_older_cipher(&self) -> impl Iterator<Item = NodeId> {
        self.peers.keys().copied().filter(|peer| self.is_outdated(*peer))
    }

    /// How many packets were dropped, by reason.
    pub fn dropped(&self) -> &BTreeMap<Dropped, u64> {
        &self.dropped
    }

    /// The incarnation of the peer that has a session.
    #[cfg(test)]
    pub fn incarnation_of(&self, peer: NodeId) -> Option<u64> {
        self.peers.get(&peer)?.session.as_ref().map(|session| session.incarnation)
    }

    /// Seals a packet for a peer. `None` before the handshake, or if the session does not carry this kind.
    pub fn seal(&mut self, to: NodeId, kind: Kind, body: &[u8]) -> Option<Vec<u8>> {
        let header = self.next_header(to, kind);
        let session = self.peers.get(&to)?.session.as_ref().filter(|session| session.carries(kind))?;
        Some(session.keys.to.seal(&header.write(), header.counter, body))
    }

    /// The key with which another thread can send data to a peer. `None` before the handshake.
    pub fn data_key(&self, to: NodeId) -> Option<DataKey> {
        let session = self.peers.get(&to)?.session.as_ref().filter(|session| session.carries(Kind::Data))?;
        let key = session.keys.to.clone();
        Some(DataKey { key, header: self.header(to, Kind::Data), counter: self.counter.clone() })
    }

    /// Authenticates a received packet. A dropped packet is counted by its reason.
    pub fn open(&mut self, now_ms: u64, packet: &[u8]) -> Result<Opened, Dropped> {
        self.open_uncounted(now_ms, packet).inspect_err(|reason| {
            *self.dropped.entry(*reason).or_default() += 1;
        })
    }

    fn open_uncounted(&mut self, now_ms: u64, packet: &[u8]) -> Result<Opened, Dropped> {
        let header = Header::read(packet)?;
        if header.cluster != self.cluster {
            return Err(Dropped::OtherCluster);
        }
        if !self.peers.contains_key(&header.sender) {
            return Err(Dropped::UnknownSender);
        }
        if header.receiver != self.id {
            return Err(Dropped::OtherReceiver);
        }
        if header.encrypted != self.secret.encrypted {
            return Err(Dropped::WrongKey);
        }
        if header.kind == Kind::Hello {
            return self.open_hello(now_ms, &header, packet);
        }
        self.open_in_session(now_ms, &header, packet)
    }

    fn open_in_session(&mut self, now_ms: u64, header: &Header, packet: &[u8]) -> Result<Opened, Dropped> {
        let from = header.sender;
        let is_probe = header.kind == Kind::Heartbeat && packet.len() == HEADER_BYTES + TAG_BYTES;
        if is_probe && !self.is_outdated(from) {
            let exchange = self.peers.get(&from).and_then(|peer| peer.session.as_ref()?.exchange);
            self.adopt_offered_if(|secret, local_salt| {
                SessionKeys::new(secret, local_salt, &header.salt, exchange)
                    .from
                    .open(packet, header.counter)
                    .is_some()
            });
        }
        let peer = self.peers.get_mut(&from).ok_or(Dropped::UnknownSender)?;
        let session = peer.session_with(&header.salt).ok_or(Dropped::OtherIncarnation)?;
        if !session.carries(header.kind) {
            return Err(Dropped::OtherVersion);
        }
        // This fails for another authkey, and also if the peer still seals for an earlier incarnation of this node.
        let Some((keys_used, body)) = session.open(packet, header.counter) else {
            return Err(if is_probe { Dropped::NewerKey } else { Dropped::WrongKey });
        };
        if !session.window.accept(header.counter) {
            return Err(Dropped::Replay);
        }
        session.mutual = true;
        session.incumbent.on_packet(now_ms);
        let has_switched_keys = session.advance_key_change(&self.secret, keys_used, is_probe);
        let incarnation = session.incarnation;
        let reply = if has_switched_keys { self.probe(from) } else { None };
        Ok(Opened { from, incarnation, kind: header.kind, body, reply, new_session: false })
    }

    fn next_header(&mut self, to: NodeId, kind: Kind) -> Header {
        Header { counter: next_counter(&self.counter), ..self.header(to, kind) }
    }

    fn header(&self, to: NodeId, kind: Kind) -> Header {
        Header {
            kind,
            encrypted: self.secret.encrypted,
            cluster: self.cluster,
            sender: self.id,
            receiver: to,
            incarnation: self.incarnation,
            salt: self.salt,
            counter: 0,
        }
    }
}

/// Seals data for one session, on any thread.
pub struct DataKey {
    key: Arc<Key>,
    header: Header,
    counter: Arc<AtomicU64>,
}

impl DataKey {
    pub fn seal(&self, body: &[u8]) -> Vec<u8> {
        let header = Header { counter: next_counter(&self.counter), ..self.header };
        self.key.seal(&header.write(), header.counter, body)
    }
}

fn next_counter(counter: &AtomicU64) -> u64 {
    counter.fetch_add(1, Ordering::Relaxed) + 1
}

#[cfg(test)]
mod tests;

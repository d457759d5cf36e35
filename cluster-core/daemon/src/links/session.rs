//! The handshake, and the session keys for each peer. This module does no I/O: time and random numbers are inputs.
//!
//! Each incarnation of a node process has a random salt. Two incarnations complete a handshake before they exchange
//! anything else:
//!
//! 1. A hello carries a challenge, the echo of the challenge in the hello it answers, and the salt
//!    of the receiver's incarnation that the sender has accepted, if any. Its key is made from the authkey
//!    and the sender's salt.
//! 2. A node whose current challenge is echoed accepts the sender's incarnation and draws a new
//!    challenge. A replayed hello echoes a spent challenge, so it has no effect.
//! 3. All other packets use a key made from *both* salts, so packets from an earlier
//!    incarnation of either side fail authentication.
//!
//! Counters never repeat within an incarnation. A receiver keeps a replay window, which begins at the counter of the
//! accepted hello.
//!
//! A hello also names the sender's boot, from which [`Incumbent`] tells a reboot from a copy of a running machine.
//!
//! A new authkey applies to hellos at once. An established session keeps its keys until the peer has proved that it
//! has the new authkey too, so no packet is lost while the nodes change one after the other:
//!
//! 1. A node with the new authkey sends probes: empty heartbeats, sealed with keys derived from it.
//! 2. A node that can open a probe or a hello with its *offered* authkey (the one on its disk)
//!    adopts that authkey. It answers a probe, and both sides then send with the new keys.
//! 3. The former keys are dropped with the first other packet that arrives under the new ones.

use super::crypto::{Key, Secret, cluster_hash};
use super::packet::{Dropped, HEADER_BYTES, Header, Kind, TAG_BYTES};
use rhapsody_node::links::{Admission, Boot, Incumbent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The shortest interval between hellos to a peer that has not accepted this incarnation.
const HELLO_INTERVAL_MS: u64 = 50;
/// The shortest interval between replies to hellos.
const REPLY_INTERVAL_MS: u64 = 5;

/// How often a peer that still uses a former authkey is probed.
const PROBE_INTERVAL_MS: u64 = 200;
/// The limit of spare keys in one session. More than one is needed only if the authkey changes again before the peer
/// has followed.
const SPARE_KEYS_MAX: usize = 3;
/// The challenge, the echo and the accepted salt. The boot id follows them.
const HELLO_FIXED_BYTES: usize = 48;

type Salt = [u8; 16];
type Challenge = [u8; 16];
type Random = Box<dyn FnMut() -> [u8; 16] + Send>;

pub struct Sessions {
    id: u32,
    incarnation: u64,
    cluster: u64,
    salt: Salt,
    boot: Option<Boot>,
    token_ms: u64,
    secret: Secret,
    /// An authkey that is adopted as soon as a peer is seen to use it.
    offered: Option<Secret>,
    probe_at_ms: u64,
    random: Random,
    /// The counter of the last packet. All peers, kinds and threads share it, so that no nonce is used twice with a
    /// key.
    counter: Arc<AtomicU64>,
    peers: BTreeMap<u32, Peer>,
    dropped: BTreeMap<Dropped, u64>,
}

struct Peer {
    challenge: Challenge,
    session: Option<Session>,
    hello_sent_ms: Option<u64>,
    reply_sent_ms: Option<u64>,
    hello_key: Key,
}

/// The session with the accepted incarnation of a peer.
struct Session {
    salt: Salt,
    incarnation: u64,
    incumbent: Incumbent,
    keys: SessionKeys,
    /// Keys that are accepted but not used for data: those of a newer authkey before the change, and the former ones
    /// after it.
    spare: Vec<SessionKeys>,
    window: Window,
    /// The peer has accepted this incarnation too.
    mutual: bool,
}

struct SessionKeys {
    secret: Secret,
    to: Arc<Key>,
    from: Key,
}

impl SessionKeys {
    fn new(secret: &Secret, local_salt: &Salt, peer: &Salt) -> SessionKeys {
        let (to, from) = (
            secret.key(&[local_salt, peer], &[SESSION_PURPOSE]),
            secret.key(&[peer, local_salt], &[SESSION_PURPOSE]),
        );
        SessionKeys { secret: secret.clone(), to: Arc::new(to), from }
    }
}

impl Session {
    fn add_keys(&mut self, secret: &Secret, local_salt: &Salt) {
        if self.keys.secret == *secret {
            return;
        }
        self.spare.retain(|keys| keys.secret != *secret);
        self.spare.insert(0, SessionKeys::new(secret, local_salt, &self.salt));
        self.spare.truncate(SPARE_KEYS_MAX);
    }
}

/// An authenticated packet.
#[derive(Debug, PartialEq, Eq)]
pub struct Opened {
    pub from: u32,
    pub incarnation: u64,
    pub kind: Kind,
    /// Empty for a hello.
    pub body: Vec<u8>,
    /// A packet to send back to the peer.
    pub reply: Option<Vec<u8>>,
    /// This packet has established a session with a new incarnation of the peer.
    pub new_session: bool,
}

impl Sessions {
    pub fn new(
        id: u32,
        incarnation: u64,
        cluster_name: &str,
        peers: impl IntoIterator<Item = u32>,
        secret: Secret,
        mut random: Random,
    ) -> Sessions {
        let salt = random();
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
    pub fn set_peers(&mut self, peers: impl IntoIterator<Item = u32>) {
        let ids: BTreeSet<u32> = peers.into_iter().filter(|peer| *peer != self.id).collect();
        self.peers.retain(|peer, _| ids.contains(peer));
        for peer in ids {
            let hello_key = self.secret.key(&[&self.salt], &[HELLO_PURPOSE]);
            let random = &mut self.random;
            self.peers.entry(peer).or_insert_with(|| Peer {
                challenge: random(),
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

    /// Changes to this authkey. Established sessions follow when their peers have it too.
    pub fn set_secret(&mut self, secret: Secret) {
        for peer in self.peers.values_mut() {
            peer.hello_key = secret.key(&[&self.salt], &[HELLO_PURPOSE]);
            if let Some(session) = &mut peer.session {
                session.add_keys(&secret, &self.salt);
            }
        }
        (self.secret, self.offered, self.probe_at_ms) = (secret, None, 0);
    }

    /// Adopts this authkey as soon as a peer uses it.
    pub fn offer_secret(&mut self, secret: Secret) {
        self.offered = Some(secret).filter(|secret| *secret != self.secret);
    }

    /// Peers whose sessions still use a former authkey.
    pub fn on_former_key(&self) -> impl Iterator<Item = u32> {
        let lags =
            |peer: &Peer| peer.session.as_ref().is_some_and(|session| session.keys.secret != self.secret);
        self.peers.iter().filter(move |(_, peer)| lags(peer)).map(|(id, _)| *id)
    }

    /// The probes that are due.
    pub fn probes(&mut self, now_ms: u64) -> Vec<(u32, Vec<u8>)> {
        if now_ms < self.probe_at_ms {
            return Vec::new();
        }
        self.probe_at_ms = now_ms + PROBE_INTERVAL_MS;
        let due: Vec<u32> = self.on_former_key().collect();
        due.into_iter().filter_map(|id| Some((id, self.probe(id)?))).collect()
    }

    fn probe(&mut self, to: u32) -> Option<Vec<u8>> {
        let header = self.next_header(to, Kind::Heartbeat);
        let session = self.peers.get(&to)?.session.as_ref()?;
        let keys = session.spare.iter().chain([&session.keys]).find(|keys| keys.secret == self.secret)?;
        Some(keys.to.seal(&header.write(), header.counter, &[]))
    }

    /// How many packets were dropped, by reason.
    pub fn dropped(&self) -> &BTreeMap<Dropped, u64> {
        &self.dropped
    }

    /// The incarnation of the peer that has a session.
    #[cfg(test)]
    pub fn incarnation_of(&self, peer: u32) -> Option<u64> {
        self.peers.get(&peer)?.session.as_ref().map(|session| session.incarnation)
    }

    /// Seals a packet for a peer. `None` before the handshake.
    pub fn seal(&mut self, to: u32, kind: Kind, body: &[u8]) -> Option<Vec<u8>> {
        let header = self.next_header(to, kind);
        let session = self.peers.get(&to)?.session.as_ref()?;
        Some(session.keys.to.seal(&header.write(), header.counter, body))
    }

    /// `None` before the handshake.
    pub fn data_key(&self, to: u32) -> Option<DataKey> {
        let key = self.peers.get(&to)?.session.as_ref()?.keys.to.clone();
        Some(DataKey { key, header: self.header(to, Kind::Data), counter: self.counter.clone() })
    }

    /// The hellos that are due, for peers whose handshake is not complete in both directions.
    pub fn hellos(&mut self, now_ms: u64) -> Vec<(u32, Vec<u8>)> {
        let due: Vec<u32> = self
            .peers
            .iter()
            .filter(|(_, peer)| !peer.session.as_ref().is_some_and(|session| session.mutual))
            .filter(|(_, peer)| peer.hello_sent_ms.is_none_or(|at| now_ms >= at + HELLO_INTERVAL_MS))
            .map(|(id, _)| *id)
            .collect();
        due.into_iter().filter_map(|id| Some((id, self.hello(id, [0; 16], now_ms)?))).collect()
    }

    /// Makes hellos due at once, because the earlier ones may have had no address to go to.
    pub fn resend_hellos(&mut self) {
        self.peers.values_mut().for_each(|peer| peer.hello_sent_ms = None);
    }

    /// The time at which the next of [`Self::hellos`] is due.
    pub fn hello_deadline(&self) -> Option<u64> {
        let waiting =
            self.peers.values().filter(|peer| !peer.session.as_ref().is_some_and(|session| session.mutual));
        waiting.map(|peer| peer.hello_sent_ms.map_or(0, |at| at + HELLO_INTERVAL_MS)).min()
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
        if is_probe {
            self.adopt_offered_if(|secret, local_salt| {
                SessionKeys::new(secret, local_salt, &header.salt).from.open(packet, header.counter).is_some()
            });
        }
        let peer = self.peers.get_mut(&from).ok_or(Dropped::UnknownSender)?;
        let session = peer
            .session
            .as_mut()
            .filter(|session| session.salt == header.salt)
            .ok_or(Dropped::OtherIncarnation)?;
        // This fails for another authkey, and also if the peer still seals for an earlier incarnation of this node.
        let (index, body) = std::iter::once(&session.keys)
            .chain(&session.spare)
            .enumerate()
            .find_map(|(index, keys)| Some((index, keys.from.open(packet, header.counter)?)))
            .ok_or(if is_probe { Dropped::NewerKey } else { Dropped::WrongKey })?;
        if !session.window.accept(header.counter) {
            return Err(Dropped::Replay);
        }
        session.mutual = true;
        session.incumbent.on_packet(now_ms);
        // Index 0 is the current keys, and the spare keys follow.
        let switches = index > 0 && session.spare[index - 1].secret == self.secret;
        if switches {
            std::mem::swap(&mut session.keys, &mut session.spare[index - 1]);
        } else if index == 0 && !is_probe && session.keys.secret == self.secret {
            session.spare.clear();
        }
        let incarnation = session.incarnation;
        let reply = if switches { self.probe(from) } else { None };
        Ok(Opened { from, incarnation, kind: header.kind, body, reply, new_session: false })
    }

    /// Adopts the offered authkey if `opens` returns true for it and this incarnation's salt.
    fn adopt_offered_if(&mut self, opens: impl Fn(&Secret, &Salt) -> bool) {
        if let Some(secret) = self.offered.take_if(|secret| opens(secret, &self.salt)) {
            self.set_secret(secret);
        }
    }

    fn open_hello(&mut self, now_ms: u64, header: &Header, packet: &[u8]) -> Result<Opened, Dropped> {
        let from = header.sender;
        let open =
            |secret: &Secret| secret.key(&[&header.salt], &[HELLO_PURPOSE]).open(packet, header.counter);
        self.adopt_offered_if(|secret, _| open(secret).is_some());
        let body = open(&self.secret).ok_or(Dropped::WrongKey)?;
        // A later version may append fields.
        let boot: Option<Boot> = body.get(HELLO_FIXED_BYTES..).and_then(<[u8]>::first_chunk).copied();
        let body = body.first_chunk::<HELLO_FIXED_BYTES>().ok_or(Dropped::OtherVersion)?;
        let field_at = |at: usize| -> [u8; 16] { std::array::from_fn(|i| body[at + i]) };
        let (challenge, echo, accepted) = (field_at(0), field_at(16), field_at(32));
        let has_accepted_us = accepted == self.salt;
        let next_challenge = (self.random)();
        let peer = self.peers.get_mut(&from).ok_or(Dropped::UnknownSender)?;
        match peer.session.as_mut().map(|session| session.incumbent.admit(now_ms, boot, self.token_ms)) {
            None | Some(Admission::Admitted) => {}
            Some(Admission::Duplicate) => return Err(Dropped::Duplicate),
            Some(_) => return Err(Dropped::OtherIncarnation),
        }
        let mut new_session = false;
        let echoed = echo == peer.challenge;
        if echoed {
            peer.challenge = next_challenge;
            let same = peer.session.as_mut().filter(|session| session.salt == header.salt);
            if let Some(session) = same {
                session.mutual |= has_accepted_us;
            } else {
                peer.session = Some(Session {
                    salt: header.salt,
                    incarnation: header.incarnation,
                    incumbent: Incumbent::new(now_ms, boot),
                    keys: SessionKeys::new(&self.secret, &self.salt, &header.salt),
                    spare: Vec::new(),
                    window: Window::from(header.counter),
                    mutual: has_accepted_us,
                });
                new_session = true;
            }
        }
        let has_session = peer.session.as_ref().is_some_and(|session| session.salt == header.salt);
        let may_reply = peer.reply_sent_ms.is_none_or(|at| now_ms >= at + REPLY_INTERVAL_MS);
        // A hello that echoes the current challenge cannot be part of a flood, so the rate limit does not apply to
        // it.
        let reply = if (!has_accepted_us || !has_session) && (may_reply || echoed) {
            peer.reply_sent_ms = Some(now_ms);
            self.hello(from, challenge, now_ms)
        } else {
            None
        };
        Ok(Opened {
            from,
            incarnation: header.incarnation,
            kind: Kind::Hello,
            body: Vec::new(),
            reply,
            new_session,
        })
    }

    fn hello(&mut self, to: u32, echo: Challenge, now_ms: u64) -> Option<Vec<u8>> {
        let header = self.next_header(to, Kind::Hello);
        let peer = self.peers.get_mut(&to)?;
        peer.hello_sent_ms = Some(now_ms);
        let accepted = peer.session.as_ref().map_or([0; 16], |session| session.salt);
        let body: Vec<u8> = [peer.challenge, echo, accepted].into_iter().chain(self.boot).flatten().collect();
        Some(peer.hello_key.seal(&header.write(), header.counter, &body))
    }

    fn next_header(&mut self, to: u32, kind: Kind) -> Header {
        Header { counter: next_counter(&self.counter), ..self.header(to, kind) }
    }

    fn header(&self, to: u32, kind: Kind) -> Header {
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

const HELLO_PURPOSE: &[u8] = b"rhapsody link hello";
const SESSION_PURPOSE: &[u8] = b"rhapsody link session";

/// The replay window: the counters that were seen among the last [`Window::WIDTH`].
struct Window {
    highest: u64,
    /// Counters up to this one are rejected.
    floor: u64,
    seen: [u64; Window::WORDS],
}

impl Window {
    const WORDS: usize = 64;
    const WIDTH: u64 = 64 * Window::WORDS as u64;

    fn from(floor: u64) -> Window {
        Window { highest: floor, floor, seen: [0; Window::WORDS] }
    }

    fn accept(&mut self, counter: u64) -> bool {
        if counter <= self.floor || counter.saturating_add(Window::WIDTH) <= self.highest {
            return false;
        }
        if counter > self.highest {
            let steps = (counter - self.highest).min(Window::WIDTH);
            for step in 1..=steps {
                let at = (self.highest.wrapping_add(step)) % Window::WIDTH;
                self.seen[at as usize / 64] &= !(1 << (at % 64));
            }
            // A jump over the whole window has cleared all its bits.
            self.highest = counter;
        }
        let at = counter % Window::WIDTH;
        let (word, bit) = (&mut self.seen[at as usize / 64], 1 << (at % 64));
        let new = *word & bit == 0;
        *word |= bit;
        new
    }
}

#[cfg(test)]
#[path = "session_tests.rs"]
mod tests;

//! Who may speak to us, and with which key: pure, its time and random numbers are given.
//!
//! Each start of a node process is a *life* with a random salt. Two lives shake hands before they
//! exchange anything else:
//!
//! 1. A hello carries a challenge, the echo of the challenge in the hello it answers, and the salt
//!    of the receiver's life that the sender has accepted, if any. Its key is made from the authkey
//!    and the sender's salt.
//! 2. Who gets its own present challenge echoed accepts the sender's life and takes a new
//!    challenge. A recorded hello echoes a challenge that is used up: it changes nothing.
//! 3. All other packets use a key made from *both* salts, so what was recorded in an earlier life
//!    of either side is not even genuine for the present one.
//!
//! Counters never repeat in a life; a receiver keeps a window of those it has seen, which begins at
//! the counter of the hello that was accepted.
//!
//! A hello also names the sender's boot, from which [`Incumbent`] tells a reboot from a copy of a running machine.
//!
//! A new authkey applies to hellos at once. An established session keeps its keys until the peer has proved that it
//! has the new authkey too, so no packet is lost while the nodes change one after the other:
//!
//! 1. A node with the new authkey sends probes: empty heartbeats, sealed with keys derived from it.
//! 2. A node that can open a probe or a hello with the authkey that its owner has *offered* (the one on its disk)
//!    adopts that authkey. It answers a probe, and both sides then send with the new keys.
//! 3. The former keys are dropped with the first other packet that arrives under the new ones.

use super::crypto::{Key, Secret, cluster_hash};
use super::packet::{Dropped, HEADER_BYTES, Header, Kind, TAG_BYTES};
use rhapsody_node::links::{Admission, Boot, Incumbent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A life that does not know us is greeted at most this often.
const HELLO_INTERVAL_MS: u64 = 50;
/// An answer to a hello may come sooner, but not more often than this.
const ANSWER_INTERVAL_MS: u64 = 5;

/// How often a peer that still uses a former authkey is probed.
const PROBE_INTERVAL_MS: u64 = 200;
/// Spare keys of one session; more than one only where the authkey changes again before the peer has followed.
const SPARE_KEYS_MAX: usize = 3;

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
    /// Adopted as soon as a peer is seen to use it.
    offered: Option<Secret>,
    probe_at_ms: u64,
    random: Random,
    /// The last packet's; shared by all peers, kinds and threads, so that no key sees one twice.
    counter: Arc<AtomicU64>,
    peers: BTreeMap<u32, Peer>,
    dropped: BTreeMap<Dropped, u64>,
}

struct Peer {
    challenge: Challenge,
    life: Option<Life>,
    hello_sent_ms: Option<u64>,
    answer_sent_ms: Option<u64>,
    hello_key: Key,
}

/// A life of a peer that we have shaken hands with.
struct Life {
    salt: Salt,
    incarnation: u64,
    incumbent: Incumbent,
    keys: SessionKeys,
    /// Accepted but not used for data: those of a newer authkey before the change, the former ones after it.
    spare: Vec<SessionKeys>,
    window: Window,
    /// It has accepted ours as well.
    mutual: bool,
}

struct SessionKeys {
    secret: Secret,
    to: Arc<Key>,
    from: Key,
}

impl SessionKeys {
    fn new(secret: &Secret, own: &Salt, peer: &Salt) -> SessionKeys {
        let (to, from) = (secret.key(&[own, peer], &[SESSION]), secret.key(&[peer, own], &[SESSION]));
        SessionKeys { secret: secret.clone(), to: Arc::new(to), from }
    }
}

impl Life {
    fn add_keys(&mut self, secret: &Secret, own: &Salt) {
        if self.keys.secret == *secret {
            return;
        }
        self.spare.retain(|keys| keys.secret != *secret);
        self.spare.insert(0, SessionKeys::new(secret, own, &self.salt));
        self.spare.truncate(SPARE_KEYS_MAX);
    }
}

/// What a packet turned out to be.
#[derive(Debug, PartialEq, Eq)]
pub struct Opened {
    pub from: u32,
    pub incarnation: u64,
    pub kind: Kind,
    /// Empty for a hello.
    pub body: Vec<u8>,
    /// To be sent back.
    pub answer: Option<Vec<u8>>,
    /// A life of this peer was accepted just now.
    pub new_life: bool,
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
        let wanted: BTreeSet<u32> = peers.into_iter().filter(|peer| *peer != self.id).collect();
        self.peers.retain(|peer, _| wanted.contains(peer));
        for peer in wanted {
            let hello_key = self.secret.key(&[&self.salt], &[HELLO]);
            let random = &mut self.random;
            self.peers.entry(peer).or_insert_with(|| Peer {
                challenge: random(),
                life: None,
                hello_sent_ms: None,
                answer_sent_ms: None,
                hello_key,
            });
        }
    }

    pub fn secret(&self) -> &Secret {
        &self.secret
    }

    /// Uses this authkey from now on; established sessions follow when their peers have it too.
    pub fn set_secret(&mut self, secret: Secret) {
        for peer in self.peers.values_mut() {
            peer.hello_key = secret.key(&[&self.salt], &[HELLO]);
            if let Some(life) = &mut peer.life {
                life.add_keys(&secret, &self.salt);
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
        let lags = |peer: &Peer| peer.life.as_ref().is_some_and(|life| life.keys.secret != self.secret);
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
        let header = self.next_header(to, Kind::Beat);
        let life = self.peers.get(&to)?.life.as_ref()?;
        let keys = life.spare.iter().chain([&life.keys]).find(|keys| keys.secret == self.secret)?;
        Some(keys.to.seal(&header.write(), header.counter, &[]))
    }

    /// How many packets were dropped, by reason.
    pub fn dropped(&self) -> &BTreeMap<Dropped, u64> {
        &self.dropped
    }

    #[cfg(test)]
    /// The incarnation of the peer's life that hands were shaken with.
    pub fn incarnation_of(&self, peer: u32) -> Option<u64> {
        self.peers.get(&peer)?.life.as_ref().map(|life| life.incarnation)
    }

    /// A packet for a peer; `None` while no hands are shaken.
    pub fn seal(&mut self, to: u32, kind: Kind, body: &[u8]) -> Option<Vec<u8>> {
        let header = self.next_header(to, kind);
        let life = self.peers.get(&to)?.life.as_ref()?;
        Some(life.keys.to.seal(&header.write(), header.counter, body))
    }

    /// `None` while no hands are shaken.
    pub fn data_key(&self, to: u32) -> Option<DataKey> {
        let key = self.peers.get(&to)?.life.as_ref()?.keys.to.clone();
        Some(DataKey { key, header: self.header(to, Kind::Data), counter: self.counter.clone() })
    }

    /// Hellos that are due, for peers that do not know us or that we do not know.
    pub fn hellos(&mut self, now_ms: u64) -> Vec<(u32, Vec<u8>)> {
        let due: Vec<u32> = self
            .peers
            .iter()
            .filter(|(_, peer)| !peer.life.as_ref().is_some_and(|life| life.mutual))
            .filter(|(_, peer)| peer.hello_sent_ms.is_none_or(|at| now_ms >= at + HELLO_INTERVAL_MS))
            .map(|(id, _)| *id)
            .collect();
        due.into_iter().filter_map(|id| Some((id, self.hello(id, [0; 16], now_ms)?))).collect()
    }

    /// Those sent so far may have had no address to go to.
    pub fn greet_again(&mut self) {
        self.peers.values_mut().for_each(|peer| peer.hello_sent_ms = None);
    }

    /// When [`Self::hellos`] has something next.
    pub fn hello_deadline(&self) -> Option<u64> {
        let waiting = self.peers.values().filter(|peer| !peer.life.as_ref().is_some_and(|life| life.mutual));
        waiting.map(|peer| peer.hello_sent_ms.map_or(0, |at| at + HELLO_INTERVAL_MS)).min()
    }

    /// Takes a packet from the network.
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
        let is_probe = header.kind == Kind::Beat && packet.len() == HEADER_BYTES + TAG_BYTES;
        if is_probe {
            self.adopt_offered_if(|secret, own| {
                SessionKeys::new(secret, own, &header.salt).from.open(packet, header.counter).is_some()
            });
        }
        let peer = self.peers.get_mut(&from).ok_or(Dropped::UnknownSender)?;
        let life = peer.life.as_mut().filter(|life| life.salt == header.salt).ok_or(Dropped::OtherLife)?;
        // Not made for this life of ours (or not with our authkey): the peer may not know us yet.
        let (index, body) = std::iter::once(&life.keys)
            .chain(&life.spare)
            .enumerate()
            .find_map(|(index, keys)| Some((index, keys.from.open(packet, header.counter)?)))
            .ok_or(if is_probe { Dropped::NewerKey } else { Dropped::WrongKey })?;
        if !life.window.accept(header.counter) {
            return Err(Dropped::Replay);
        }
        life.mutual = true;
        life.incumbent.on_packet(now_ms);
        let switches = index > 0 && life.spare[index - 1].secret == self.secret;
        if switches {
            std::mem::swap(&mut life.keys, &mut life.spare[index - 1]);
        } else if index == 0 && !is_probe && life.keys.secret == self.secret {
            life.spare.clear();
        }
        let incarnation = life.incarnation;
        let answer = if switches { self.probe(from) } else { None };
        Ok(Opened { from, incarnation, kind: header.kind, body, answer, new_life: false })
    }

    /// `opens` is given the offered authkey and our salt.
    fn adopt_offered_if(&mut self, opens: impl Fn(&Secret, &Salt) -> bool) {
        if let Some(secret) = self.offered.take_if(|secret| opens(secret, &self.salt)) {
            self.set_secret(secret);
        }
    }

    fn open_hello(&mut self, now_ms: u64, header: &Header, packet: &[u8]) -> Result<Opened, Dropped> {
        let from = header.sender;
        let open = |secret: &Secret| secret.key(&[&header.salt], &[HELLO]).open(packet, header.counter);
        self.adopt_offered_if(|secret, _| open(secret).is_some());
        let body = open(&self.secret).ok_or(Dropped::WrongKey)?;
        // A later version may have more to say.
        let boot: Option<Boot> = body.get(48..).and_then(<[u8]>::first_chunk).copied();
        let body = body.first_chunk::<48>().ok_or(Dropped::OtherVersion)?;
        let part = |at: usize| -> [u8; 16] { std::array::from_fn(|i| body[at + i]) };
        let (challenge, echo, accepted) = (part(0), part(16), part(32));
        let knows_us = accepted == self.salt;
        let fresh = (self.random)();
        let peer = self.peers.get_mut(&from).ok_or(Dropped::UnknownSender)?;
        match peer.life.as_mut().map(|life| life.incumbent.admit(now_ms, boot, self.token_ms)) {
            None | Some(Admission::Admitted) => {}
            Some(Admission::Duplicate) => return Err(Dropped::Duplicate),
            Some(_) => return Err(Dropped::OtherLife),
        }
        let mut new_life = false;
        let echoed = echo == peer.challenge;
        if echoed {
            peer.challenge = fresh;
            let same = peer.life.as_mut().filter(|life| life.salt == header.salt);
            if let Some(life) = same {
                life.mutual |= knows_us;
            } else {
                peer.life = Some(Life {
                    salt: header.salt,
                    incarnation: header.incarnation,
                    incumbent: Incumbent::new(now_ms, boot),
                    keys: SessionKeys::new(&self.secret, &self.salt, &header.salt),
                    spare: Vec::new(),
                    window: Window::from(header.counter),
                    mutual: knows_us,
                });
                new_life = true;
            }
        }
        let known = peer.life.as_ref().is_some_and(|life| life.salt == header.salt);
        let rested = peer.answer_sent_ms.is_none_or(|at| now_ms >= at + ANSWER_INTERVAL_MS);
        // An echo of our challenge is always answered if the peer lacks something: it is not a flood.
        let answer = if (!knows_us || !known) && (rested || echoed) {
            peer.answer_sent_ms = Some(now_ms);
            self.hello(from, challenge, now_ms)
        } else {
            None
        };
        Ok(Opened {
            from,
            incarnation: header.incarnation,
            kind: Kind::Hello,
            body: Vec::new(),
            answer,
            new_life,
        })
    }

    fn hello(&mut self, to: u32, echo: Challenge, now_ms: u64) -> Option<Vec<u8>> {
        let header = self.next_header(to, Kind::Hello);
        let peer = self.peers.get_mut(&to)?;
        peer.hello_sent_ms = Some(now_ms);
        let accepted = peer.life.as_ref().map_or([0; 16], |life| life.salt);
        let body: Vec<u8> = [peer.challenge, echo, accepted].into_iter().chain(self.boot).flatten().collect();
        Some(peer.hello_key.seal(&header.write(), header.counter, &body))
    }

    fn next_header(&mut self, to: u32, kind: Kind) -> Header {
        Header { counter: next(&self.counter), ..self.header(to, kind) }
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
        let header = Header { counter: next(&self.counter), ..self.header };
        self.key.seal(&header.write(), header.counter, body)
    }
}

fn next(counter: &AtomicU64) -> u64 {
    counter.fetch_add(1, Ordering::Relaxed) + 1
}

const HELLO: &[u8] = b"rhapsody link hello";
const SESSION: &[u8] = b"rhapsody link session";

/// Counters seen, for those that are not older than the window is wide.
struct Window {
    highest: u64,
    /// Nothing at or below this is taken.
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
            // A jump over the whole window has cleared it all.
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

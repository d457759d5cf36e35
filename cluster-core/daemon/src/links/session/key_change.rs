//! Changes the authkey of running sessions.
//!
//! A new authkey applies to hellos at once. An established session keeps its keys until the peer has proved that it
//! has the new authkey too, so no packet is lost while the nodes change one after the other:
//!
//! 1. A node with the new authkey sends probes: empty heartbeats, sealed with keys derived from it.
//! 2. A node that can open a probe or a hello with its *offered* authkey (the one on its disk)
//!    adopts that authkey. It replies to a probe with its own, and both sides then send with the new keys.
//! 3. The former keys are dropped with the first other packet that arrives under the new ones.

use super::{KeysUsed, Peer, Salt, Session, SessionKeys, Sessions, handshake};
use crate::links::crypto::Secret;
use crate::links::packet::Kind;
use rhapsody_node::NodeId;

/// How often a peer that still uses a former authkey is probed.
const PROBE_INTERVAL_MS: u64 = 200;
/// The limit of spare keys in one session. More than one is needed only if the authkey changes again before the peer
/// has followed.
const SPARE_KEYS_MAX: usize = 3;

impl Sessions {
    /// Changes to this authkey. Established sessions follow when their peers have it too. Outdated ones keep their keys.
    pub fn set_secret(&mut self, secret: Secret) {
        for peer in self.peers.values_mut() {
            peer.hello_key = handshake::hello_key(&secret, &self.salt);
            if let Some(session) = peer.session.as_mut().filter(|session| !session.is_outdated()) {
                session.add_keys(&secret, &self.salt);
            }
        }
        self.secret = secret;
        self.offered = None;
        self.probe_at_ms = 0;
    }

    /// Adopts this authkey as soon as a peer uses it.
    pub fn offer_secret(&mut self, secret: Secret) {
        self.offered = Some(secret).filter(|secret| *secret != self.secret);
    }

    /// Peers whose sessions still use a former authkey.
    pub fn on_former_key(&self) -> impl Iterator<Item = NodeId> {
        let lags = |peer: &Peer| {
            peer.session
                .as_ref()
                .is_some_and(|session| !session.is_outdated() && session.keys.secret != self.secret)
        };
        self.peers.iter().filter(move |(_, peer)| lags(peer)).map(|(id, _)| *id)
    }

    /// The probes that are due, each with its receiver.
    pub fn probes(&mut self, now_ms: u64) -> Vec<(NodeId, Vec<u8>)> {
        if now_ms < self.probe_at_ms {
            return Vec::new();
        }
        self.probe_at_ms = now_ms + PROBE_INTERVAL_MS;
        let due: Vec<NodeId> = self.on_former_key().collect();
        due.into_iter().filter_map(|id| Some((id, self.probe(id)?))).collect()
    }

    /// Seals a probe with the keys of the current authkey.
    pub(super) fn probe(&mut self, to: NodeId) -> Option<Vec<u8>> {
        let header = self.next_header(to, Kind::Heartbeat);
        let session = self.peers.get(&to)?.session.as_ref()?;
        let keys = session.spare.iter().chain([&session.keys]).find(|keys| keys.secret == self.secret)?;
        Some(keys.to.seal(&header.write(), header.counter, &[]))
    }

    /// Adopts the offered authkey if `opens` returns true for it and this incarnation's salt.
    pub(super) fn adopt_offered_if(&mut self, opens: impl Fn(&Secret, &Salt) -> bool) {
        if let Some(secret) = self.offered.take_if(|secret| opens(secret, &self.salt)) {
            self.set_secret(secret);
        }
    }
}

impl Session {
    /// Adds the keys of a new authkey as the first spare ones.
    fn add_keys(&mut self, secret: &Secret, local_salt: &Salt) {
        if self.keys.secret == *secret {
            return;
        }
        self.spare.retain(|keys| keys.secret != *secret);
        self.spare.insert(0, SessionKeys::new(secret, local_salt, &self.salt, self.exchange));
        self.spare.truncate(SPARE_KEYS_MAX);
    }

    /// Advances a change to the authkey `secret`, after the keys `used` have opened a packet. Returns true if the
    /// session has switched to the new keys.
    pub(super) fn advance_key_change(&mut self, secret: &Secret, used: KeysUsed, is_probe: bool) -> bool {
        match used {
            KeysUsed::Spare(index) if self.spare[index].secret == *secret => {
                std::mem::swap(&mut self.keys, &mut self.spare[index]);
                true
            }
            // The peer sends with the new keys too, so the former ones are no longer needed.
            KeysUsed::Current if !is_probe && self.keys.secret == *secret => {
                self.spare.clear();
                false
            }
            _ => false,
        }
    }
}

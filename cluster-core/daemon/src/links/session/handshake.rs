//! The handshake, which two incarnations complete before they exchange anything else.
//!
//! 1. A hello carries a challenge, the echo of the peer's challenge if it is a reply, and the salt
//!    of the receiver's incarnation that the sender has accepted, if any. Its key is made from the authkey
//!    and the sender's salt.
//! 2. A node whose current challenge is echoed accepts the sender's incarnation and draws a new
//!    challenge. A replayed hello echoes a spent challenge, so it has no effect.
//!
//! A hello also names the sender's boot, from which [`Incumbent`] tells a reboot from a copy of a running machine.
//! It ends with the shares of the key [`exchange`], which a node of 0.5.0 neither sends nor reads.

use super::exchange::{self, Shares};
use super::window::Window;
use super::{Challenge, Opened, Peer, Salt, Session, SessionKeys, Sessions};
use crate::links::crypto::{Key, Secret};
use crate::links::packet::{Dropped, Header, Kind};
use rhapsody_node::NodeId;
use rhapsody_node::links::{Admission, Boot, Incumbent};

/// The shortest interval between hellos to a peer that has not accepted this incarnation.
const HELLO_INTERVAL_MS: u64 = 50;
/// The shortest interval between replies to hellos.
const REPLY_INTERVAL_MS: u64 = 5;
const KEY_PURPOSE: &[u8] = b"rhapsody link hello";
/// Fills the echo of a hello that is not a reply, the accepted salt while there is no session, and an unknown boot.
const ABSENT: [u8; 16] = [0; 16];

/// The key of the hellos from the incarnation with this salt.
pub(super) fn hello_key(secret: &Secret, sender_salt: &Salt) -> Key {
    secret.key(&[sender_salt], &[KEY_PURPOSE])
}

/// The body of a hello, with its fields in their order on the wire.
struct Hello {
    challenge: Challenge,
    echo: Challenge,
    accepted_salt: Salt,
    boot: Option<Boot>,
    shares: Option<Shares>,
}

impl Hello {
    fn write(&self) -> Vec<u8> {
        let mut body = [self.challenge, self.echo, self.accepted_salt, self.boot.unwrap_or(ABSENT)].concat();
        body.extend(self.shares.iter().flat_map(Shares::write));
        body
    }

    /// Further bytes are ignored, because a later version may append fields.
    fn read(body: &[u8]) -> Option<Hello> {
        let (&challenge, rest) = body.split_first_chunk()?;
        let (&echo, rest) = rest.split_first_chunk()?;
        let (&accepted_salt, rest) = rest.split_first_chunk()?;
        let boot = rest.first_chunk().copied().filter(|boot| *boot != ABSENT);
        let shares = rest.get(size_of::<Boot>()..).and_then(Shares::read);
        Some(Hello { challenge, echo, accepted_salt, boot, shares })
    }

    /// Whether the sender has the keys of this session with it, or can still derive them.
    fn allows(&self, session: &Session) -> bool {
        self.shares.zip(session.exchange).is_none_or(|(shares, exchange)| shares.allow(&exchange))
    }

    /// Whether the sender has the other end of this session with it.
    fn confirms(&self, session: &Session, local_salt: &Salt) -> bool {
        self.accepted_salt == *local_salt
            && self.shares.zip(session.exchange).is_none_or(|(shares, exchange)| shares.confirm(&exchange))
    }
}

impl Sessions {
    /// The hellos that are due, each with its receiver.
    pub fn hellos(&mut self, now_ms: u64) -> Vec<(NodeId, Vec<u8>)> {
        let is_due = |peer: &Peer| peer.next_hello_ms().is_some_and(|at| now_ms >= at);
        let due: Vec<NodeId> =
            self.peers.iter().filter(|(_, peer)| is_due(peer)).map(|(id, _)| *id).collect();
        due.into_iter().filter_map(|id| Some((id, self.seal_hello(id, ABSENT, now_ms)?))).collect()
    }

    /// Makes hellos due at once, because the earlier ones may have had no address to go to.
    pub fn resend_hellos(&mut self) {
        self.peers.values_mut().for_each(|peer| peer.hello_sent_ms = None);
    }

    /// The time at which the next of [`Self::hellos`] is due.
    pub fn hello_deadline(&self) -> Option<u64> {
        self.peers.values().filter_map(Peer::next_hello_ms).min()
    }

    /// Handles a hello: accepts the sender's incarnation if it echoes the challenge, and replies if one side has yet
    /// to accept the other.
    pub(super) fn open_hello(
        &mut self,
        now_ms: u64,
        header: &Header,
        packet: &[u8],
    ) -> Result<Opened, Dropped> {
        let from = header.sender;
        let hello = self.authenticate_hello(header, packet)?;
        let next_challenge = (self.random)();
        let peer = self.peers.get_mut(&from).ok_or(Dropped::UnknownSender)?;
        peer.admit(now_ms, hello.boot, self.token_ms)?;
        let is_echoed = hello.echo == peer.challenge;
        if is_echoed {
            peer.challenge = next_challenge;
        }
        let new_session =
            is_echoed && !peer.session_with(&header.salt).is_some_and(|session| hello.allows(session));
        if new_session {
            let exchange = hello
                .shares
                .map(|shares| peer.offer.exchange(&shares).ok_or(Dropped::WrongKey))
                .transpose()?;
            peer.session = Some(Session {
                salt: header.salt,
                incarnation: header.incarnation,
                incumbent: Incumbent::new(now_ms, hello.boot),
                exchange,
                keys: SessionKeys::new(&self.secret, &self.salt, &header.salt, exchange),
                spare: Vec::new(),
                window: Window::above(header.counter),
                mutual: false,
            });
        }
        let confirmed = peer.session_with(&header.salt).filter(|session| hello.confirms(session, &self.salt));
        let is_complete = confirmed.is_some();
        if let Some(session) = confirmed {
            session.mutual |= is_echoed;
        }
        // A hello that echoes the current challenge cannot be part of a flood, so it is exempt from the rate limit.
        let may_reply = is_echoed || peer.reply_sent_ms.is_none_or(|at| now_ms >= at + REPLY_INTERVAL_MS);
        let reply = if !is_complete && may_reply {
            peer.reply_sent_ms = Some(now_ms);
            self.seal_hello(from, hello.challenge, now_ms)
        } else {
            None
        };
        let incarnation = header.incarnation;
        Ok(Opened { from, incarnation, kind: Kind::Hello, body: Vec::new(), reply, new_session })
    }

    /// Opens a hello. If it is sealed with the offered authkey, that is adopted.
    fn authenticate_hello(&mut self, header: &Header, packet: &[u8]) -> Result<Hello, Dropped> {
        let open = |secret: &Secret| hello_key(secret, &header.salt).open(packet, header.counter);
        self.adopt_offered_if(|secret, _| open(secret).is_some());
        let body = open(&self.secret).ok_or(Dropped::WrongKey)?;
        Hello::read(&body)
            .filter(|hello| hello.shares.is_some() == exchange::is_marked(&header.salt))
            .ok_or(Dropped::OtherVersion)
    }

    fn seal_hello(&mut self, to: NodeId, echo: Challenge, now_ms: u64) -> Option<Vec<u8>> {
        let header = self.next_header(to, Kind::Hello);
        let peer = self.peers.get_mut(&to)?;
        peer.hello_sent_ms = Some(now_ms);
        let accepted_salt = peer.session.as_ref().map_or(ABSENT, |session| session.salt);
        let shares =
            Some(peer.offer.shares(peer.session.as_ref().and_then(|session| session.exchange.as_ref())));
        let hello = Hello { challenge: peer.challenge, echo, accepted_salt, boot: self.boot, shares };
        Some(peer.hello_key.seal(&header.write(), header.counter, &hello.write()))
    }
}

impl Peer {
    /// When the next hello is due. `None` once the handshake is complete in both directions.
    fn next_hello_ms(&self) -> Option<u64> {
        if self.session.as_ref().is_some_and(|session| session.mutual) {
            return None;
        }
        Some(self.hello_sent_ms.map_or(0, |at| at + HELLO_INTERVAL_MS))
    }

    /// Checks that a hello from this boot may replace the current session, if there is one.
    fn admit(&mut self, now_ms: u64, boot: Option<Boot>, token_ms: u64) -> Result<(), Dropped> {
        let Some(session) = &mut self.session else { return Ok(()) };
        match session.incumbent.admit(now_ms, boot, token_ms) {
            Admission::Admitted => Ok(()),
            Admission::Duplicate => Err(Dropped::Duplicate),
            _ => Err(Dropped::OtherIncarnation),
        }
    }
}

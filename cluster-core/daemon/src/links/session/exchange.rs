//! The X25519 key exchange inside the hellos, which gives a session forward secrecy.
//!
//! A private key is used once. So a node has an unused [`Offer`] for each peer, and replaces it with each session. Its
//! hellos carry that offer and the two shares of its session. From these, two nodes find the same pair of shares,
//! whichever of them accepts first, and also if a third process has used up an offer.

use super::Salt;
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::rand::SystemRandom;

/// An X25519 public key.
pub(super) type Share = [u8; 32];

/// Fills the shares of the session while there is none.
const ABSENT: Share = [0; 32];
/// Ends the salt of each incarnation that exchanges keys. The hellos' key depends on the salt, so even somebody who can
/// forge an incarnation's hellos cannot pass it off as a node of 0.5.0.
const SALT_MARK: [u8; 4] = *b"XSIV";

pub(super) fn mark(mut salt: Salt) -> Salt {
    salt[size_of::<Salt>() - SALT_MARK.len()..].copy_from_slice(&SALT_MARK);
    salt
}

pub(super) fn is_marked(salt: &Salt) -> bool {
    salt.ends_with(&SALT_MARK)
}

/// The key pair for the next session with one peer.
pub(super) struct Offer {
    private: EphemeralPrivateKey,
    share: Share,
}

/// The result of an exchange. A session keeps it for changes of the authkey.
#[derive(Clone, Copy)]
pub(super) struct Exchange {
    pub local: Share,
    pub peer: Share,
    pub shared: [u8; 32],
}

/// The shares in a hello, in their order on the wire.
#[derive(Clone, Copy)]
pub(super) struct Shares {
    offered: Share,
    /// The two shares of the sender's session.
    sender: Share,
    receiver: Share,
}

impl Offer {
    pub fn generate() -> Offer {
        // The kernel's generator does not fail once the machine is up.
        let private = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new())
            .expect("the kernel gives random bytes");
        let share = private.compute_public_key().ok().and_then(|public| public.as_ref().try_into().ok());
        Offer { private, share: share.expect("each private key has a share of 32 bytes") }
    }

    /// The shares for a hello of this node.
    pub fn shares(&self, session: Option<&Exchange>) -> Shares {
        let (sender, receiver) = session.map_or((ABSENT, ABSENT), |exchange| (exchange.local, exchange.peer));
        Shares { offered: self.share, sender, receiver }
    }

    /// Uses this offer, and replaces it. If the peer has already used it, the result is the peer's. `None` if the peer's
    /// share is invalid.
    pub fn exchange(&mut self, shares: &Shares) -> Option<Exchange> {
        let Offer { private, share: local } = std::mem::replace(self, Offer::generate());
        let peer = if shares.receiver == local { shares.sender } else { shares.offered };
        let shared =
            agree_ephemeral(private, &UnparsedPublicKey::new(&X25519, peer), |bytes| bytes.try_into().ok());
        Some(Exchange { local, peer, shared: shared.ok().flatten()? })
    }
}

impl Shares {
    pub fn write(&self) -> Vec<u8> {
        [self.offered, self.sender, self.receiver].concat()
    }

    pub fn read(bytes: &[u8]) -> Option<Shares> {
        let (&offered, rest) = bytes.split_first_chunk()?;
        let (&sender, rest) = rest.split_first_chunk()?;
        Some(Shares { offered, sender, receiver: *rest.first_chunk()? })
    }

    /// Whether the sender has made the same exchange.
    pub fn confirm(&self, exchange: &Exchange) -> bool {
        (self.sender, self.receiver) == (exchange.peer, exchange.local)
    }

    /// Whether the sender has made the same exchange, or still can.
    pub fn allow(&self, exchange: &Exchange) -> bool {
        self.confirm(exchange) || self.offered == exchange.peer
    }
}

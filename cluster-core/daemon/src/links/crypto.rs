//! The keys of the links: derivation with HKDF-SHA256, and sealing with AES-256-GCM, both from `ring`.

use super::packet::{HEADER_BYTES, TAG_BYTES};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf;
use sha2::{Digest, Sha256};

/// The key length of AES-256-GCM.
const KEY_BYTES: usize = 32;

/// The settings that all nodes share: the authkey, and whether bodies are encrypted.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret {
    authkey: Vec<u8>,
    /// Without encryption, packets are only authenticated.
    pub encrypted: bool,
}

/// The key for one direction between two incarnations.
pub struct Key {
    aead: LessSafeKey,
    encrypted: bool,
}

impl Secret {
    pub fn new(authkey: &[u8], encrypted: bool) -> Secret {
        Secret { authkey: authkey.to_vec(), encrypted }
    }

    pub fn authkey(&self) -> &[u8] {
        &self.authkey
    }

    /// Derives the key for one purpose (`info`), and for one incarnation or a pair of them (`salt`).
    pub fn key(&self, salt: &[&[u8]], info: &[&[u8]]) -> Key {
        let salt = salt.concat();
        let mut purpose = info.concat();
        // Encrypted and merely authenticated packets never share a key.
        purpose.push(u8::from(self.encrypted));
        let pseudorandom_key = hkdf::Salt::new(hkdf::HKDF_SHA256, &salt).extract(&self.authkey);
        let info_parts = [purpose.as_slice()];
        let mut bytes = [0; KEY_BYTES];
        // Both fail only for lengths other than these constants.
        let expanded =
            pseudorandom_key.expand(&info_parts, &AES_256_GCM).and_then(|okm| okm.fill(&mut bytes));
        let aead = expanded.and_then(|()| UnboundKey::new(&AES_256_GCM, &bytes));
        let aead = aead.expect("32 bytes is the key length of AES-256-GCM");
        Key { aead: LessSafeKey::new(aead), encrypted: self.encrypted }
    }
}

/// The nonce of a packet is its counter, padded with leading zeros.
fn nonce(counter: u64) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[NONCE_LEN - size_of::<u64>()..].copy_from_slice(&counter.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

impl Key {
    /// Builds a packet from the header, the body (encrypted if configured) and a tag. `counter` must be new for this
    /// key.
    pub fn seal(&self, header: &[u8; HEADER_BYTES], counter: u64, body: &[u8]) -> Vec<u8> {
        let mut packet = Vec::with_capacity(HEADER_BYTES + body.len() + TAG_BYTES);
        packet.extend_from_slice(header);
        packet.extend_from_slice(body);
        // Without encryption, the whole packet is associated data.
        let clear_length = if self.encrypted { HEADER_BYTES } else { packet.len() };
        let (authenticated, rest) = packet.split_at_mut(clear_length);
        // Fails only for bodies of many gigabytes.
        let tag = self
            .aead
            .seal_in_place_separate_tag(nonce(counter), Aad::from(&*authenticated), rest)
            .expect("a packet is short");
        packet.extend_from_slice(tag.as_ref());
        packet
    }

    /// Returns the body of a packet, if the packet is authentic.
    pub fn open(&self, packet: &[u8], counter: u64) -> Option<Vec<u8>> {
        let (header, rest) = packet.split_at_checked(HEADER_BYTES)?;
        if self.encrypted {
            let mut rest = rest.to_vec();
            let body_length =
                self.aead.open_in_place(nonce(counter), Aad::from(header), &mut rest).ok()?.len();
            rest.truncate(body_length);
            return Some(rest);
        }
        let body_length = rest.len().checked_sub(TAG_BYTES)?;
        let (authenticated, tag) = packet.split_at(HEADER_BYTES + body_length);
        let mut tag = tag.to_vec();
        self.aead.open_in_place(nonce(counter), Aad::from(authenticated), &mut tag).ok()?;
        Some(rest[..body_length].to_vec())
    }
}

/// The hash of the cluster's name, as it appears in a header: the first 8 bytes of its SHA-256.
pub fn cluster_hash(name: &str) -> u64 {
    let digest = Sha256::digest(name.as_bytes());
    digest.iter().take(8).fold(0, |hash, byte| (hash << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unchanged_packet_opens_and_only_with_its_key() {
        for encrypted in [true, false] {
            let key = Secret::new(b"key", encrypted).key(&[b"salt"], &[b"info"]);
            let same = Secret::new(b"key", encrypted).key(&[b"salt"], &[b"info"]);
            let other = Secret::new(b"kez", encrypted).key(&[b"salt"], &[b"info"]);
            let header = [5; HEADER_BYTES];
            let packet = key.seal(&header, 7, b"the body");
            assert_eq!(packet.windows(8).any(|window| window == b"the body"), !encrypted);
            assert_eq!(same.open(&packet, 7).as_deref(), Some(&b"the body"[..]));
            assert_eq!(same.open(&packet, 8), None);
            assert_eq!(other.open(&packet, 7), None);
            for at in 0..packet.len() {
                let mut damaged = packet.clone();
                damaged[at] ^= 1;
                assert_eq!(same.open(&damaged, 7), None, "byte {at}");
            }
            assert_eq!(same.open(&packet[..HEADER_BYTES + 3], 7), None);
        }
    }

    #[test]
    fn an_unencrypted_packet_does_not_open_where_encryption_is_configured() {
        let (clear, encrypted) = (Secret::new(b"key", false), Secret::new(b"key", true));
        let packet = clear.key(&[b"s"], &[b"i"]).seal(&[5; HEADER_BYTES], 7, b"");
        assert_eq!(encrypted.key(&[b"s"], &[b"i"]).open(&packet, 7), None);
    }
}

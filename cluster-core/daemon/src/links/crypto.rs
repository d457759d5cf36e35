//! The keys of the links, derived with HKDF-SHA256. Sessions use AES-256-GCM-SIV, because a machine that is restored
//! with its memory repeats nonces. Hellos, discovery and outdated sessions use AES-256-GCM.

use super::packet::{HEADER_BYTES, TAG_BYTES};
use rhapsody_cipher::SivKey;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf;
use sha2::{Digest, Sha256};

/// The key length of both ciphers.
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
    cipher: Cipher,
    encrypted: bool,
}

enum Cipher {
    Gcm(Box<LessSafeKey>),
    GcmSiv(SivKey),
}

impl Secret {
    pub fn new(authkey: &[u8], encrypted: bool) -> Secret {
        Secret { authkey: authkey.to_vec(), encrypted }
    }

    pub fn authkey(&self) -> &[u8] {
        &self.authkey
    }

    /// Derives the AES-GCM key for one purpose (`info`), and for one incarnation or a pair of them (`salt`).
    pub fn key(&self, salt: &[&[u8]], info: &[&[u8]]) -> Key {
        let key = UnboundKey::new(&AES_256_GCM, &self.derive(&[], salt, info)).expect("the key has 32 bytes");
        Key { cipher: Cipher::Gcm(Box::new(LessSafeKey::new(key))), encrypted: self.encrypted }
    }

    /// Derives an AES-GCM-SIV key, which needs both the authkey and the result of a key exchange.
    pub fn exchanged_key(&self, shared: &[u8], salt: &[&[u8]], info: &[&[u8]]) -> Key {
        Key {
            cipher: Cipher::GcmSiv(SivKey::new(self.derive(shared, salt, info))),
            encrypted: self.encrypted,
        }
    }

    fn derive(&self, shared: &[u8], salt: &[&[u8]], info: &[&[u8]]) -> [u8; KEY_BYTES] {
        let mut purpose = info.concat();
        // Encrypted and merely authenticated packets never share a key.
        purpose.push(u8::from(self.encrypted));
        let material = [shared, &self.authkey[..]].concat();
        let mut bytes = [0; KEY_BYTES];
        hkdf::Salt::new(hkdf::HKDF_SHA256, &salt.concat())
            .extract(&material)
            .expand(&[purpose.as_slice()], &AES_256_GCM)
            .and_then(|okm| okm.fill(&mut bytes))
            .expect("the key has 32 bytes");
        bytes
    }
}

/// The nonce of a packet is its counter, padded with leading zeros.
fn nonce(counter: u64) -> [u8; NONCE_LEN] {
    let mut bytes = [0; NONCE_LEN];
    bytes[NONCE_LEN - size_of::<u64>()..].copy_from_slice(&counter.to_be_bytes());
    bytes
}

impl Cipher {
    fn seal(&self, counter: u64, associated: &[u8], text: &mut [u8]) -> Option<[u8; TAG_BYTES]> {
        match self {
            Cipher::GcmSiv(key) => key.seal(nonce(counter), associated, text),
            Cipher::Gcm(key) => {
                let nonce = Nonce::assume_unique_for_key(nonce(counter));
                let tag = key.seal_in_place_separate_tag(nonce, Aad::from(associated), text).ok()?;
                tag.as_ref().try_into().ok()
            }
        }
    }

    fn open(&self, counter: u64, associated: &[u8], text: &mut [u8], tag: [u8; TAG_BYTES]) -> bool {
        match self {
            Cipher::GcmSiv(key) => key.open(nonce(counter), associated, text, tag),
            Cipher::Gcm(key) => {
                let nonce = Nonce::assume_unique_for_key(nonce(counter));
                key.open_in_place_separate_tag(nonce, Aad::from(associated), tag.into(), text, 0..).is_ok()
            }
        }
    }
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
        let tag = self.cipher.seal(counter, authenticated, rest).expect("a packet is short");
        packet.extend_from_slice(&tag);
        packet
    }

    /// Returns the body of a packet, if the packet is authentic.
    pub fn open(&self, packet: &[u8], counter: u64) -> Option<Vec<u8>> {
        let (content, &tag) = packet.split_last_chunk()?;
        let (header, body) = content.split_at_checked(HEADER_BYTES)?;
        let mut body = body.to_vec();
        let is_authentic = if self.encrypted {
            self.cipher.open(counter, header, &mut body, tag)
        } else {
            self.cipher.open(counter, content, &mut [], tag)
        };
        is_authentic.then_some(body)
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
        for (encrypted, is_exchanged) in [(true, true), (true, false), (false, true), (false, false)] {
            let [key, same, other] = [b"key", b"key", b"kez"].map(|authkey| {
                let secret = Secret::new(authkey, encrypted);
                if is_exchanged {
                    secret.exchanged_key(b"shared", &[b"salt"], &[b"info"])
                } else {
                    secret.key(&[b"salt"], &[b"info"])
                }
            });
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

    #[test]
    fn the_authkey_alone_does_not_give_an_exchanged_key() {
        let key = |shared: &[u8]| Secret::new(b"key", true).exchanged_key(shared, &[b"s"], &[b"i"]);
        assert_eq!(key(b"guess").open(&key(b"shared").seal(&[5; HEADER_BYTES], 7, b""), 7), None);
    }
}

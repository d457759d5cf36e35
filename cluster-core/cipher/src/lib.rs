//! AES-256-GCM-SIV (RFC 8452) for the links between nodes. All items are for our own crates, and can change.
//!
//! The library's code is generic, so it is compiled in the crate that uses it. This small crate is optimised even in
//! debug builds, where the cipher would otherwise take most of a node's processor time.

use aes_gcm_siv::{AeadInOut, Aes256GcmSiv, KeyInit};

/// A key. A repeated nonce shows only whether two messages are equal.
pub struct SivKey(Box<Aes256GcmSiv>);

impl SivKey {
    pub fn new(key: [u8; 32]) -> SivKey {
        SivKey(Box::new(Aes256GcmSiv::new(&key.into())))
    }

    /// Encrypts `text` in place, and returns the tag. `None` if an input is longer than 64 GiB.
    pub fn seal(&self, nonce: [u8; 12], associated: &[u8], text: &mut [u8]) -> Option<[u8; 16]> {
        self.0.encrypt_inout_detached(&nonce.into(), associated, text.into()).ok().map(Into::into)
    }

    /// Decrypts `text` in place, and returns whether it is authentic.
    #[must_use]
    pub fn open(&self, nonce: [u8; 12], associated: &[u8], text: &mut [u8], tag: [u8; 16]) -> bool {
        self.0.decrypt_inout_detached(&nonce.into(), associated, text.into(), &tag.into()).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The associated data, the plaintext and the result, from appendix C.2.
    const VECTORS: [[&str; 3]; 4] = [
        ["", "", "07f5f4169bbf55a8400cd47ea6fd400f"],
        ["", "0100000000000000", "c2ef328e5c71c83b843122130f7364b761e0b97427e3df28"],
        [
            "",
            "01000000000000000000000000000000",
            "85a01b63025ba19b7fd3ddfc033b3e76c9eac6fa700942702e90862383c6c366",
        ],
        ["01", "0200000000000000", "1de22967237a813291213f267e3b452f02d01ae33e4ec854"],
    ];

    fn bytes(hex: &str) -> Vec<u8> {
        (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
    }

    #[test]
    fn the_vectors_of_rfc_8452_hold() {
        let (mut key, mut nonce) = ([0; 32], [0; 12]);
        (key[0], nonce[0]) = (1, 3);
        let key = SivKey::new(key);
        for vector in VECTORS {
            let [associated, plaintext, result] = vector.map(bytes);
            let mut text = plaintext.clone();
            let tag = key.seal(nonce, &associated, &mut text).unwrap();
            assert_eq!([&text[..], &tag[..]].concat(), result);
            assert!(!key.open(nonce, b"other", &mut text.clone(), tag));
            assert!(key.open(nonce, &associated, &mut text, tag));
            assert_eq!(text, plaintext);
        }
    }
}

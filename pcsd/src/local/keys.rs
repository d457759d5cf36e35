//! The keys of the certificates that this host makes.

/// A key for P-256. The default of rcgen is P-384, which makes each handshake slower.
pub fn new_key() -> Result<rcgen::KeyPair, rcgen::Error> {
    rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

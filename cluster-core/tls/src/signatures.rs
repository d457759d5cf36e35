//! The signatures of certificates that OpenSSL makes and ring does not verify: ECDSA with SHA-512 or with P-521.

use p384::ecdsa::signature::hazmat::PrehashVerifier;
use rustls::pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id};
use sha2::{Digest, Sha256, Sha384, Sha512};

/// Takes the public key, the hash of the message, and the signature.
type Verify = fn(&[u8], &[u8], &[u8]) -> Option<()>;
type Hash = fn(&[u8]) -> Vec<u8>;

type Curve = (AlgorithmIdentifier, Verify);
/// The identifier is that of ECDSA with this hash.
type HashFunction = (AlgorithmIdentifier, Hash);

#[derive(Debug)]
struct Ecdsa(Curve, HashFunction);

/// Builds a `Curve` from its identifier in `alg_id` and the crate that implements it.
macro_rules! curve {
    ($id:ident, $curve:ident) => {
        (alg_id::$id, |key, hash, signature| {
            let key = $curve::ecdsa::VerifyingKey::from_sec1_bytes(key).ok()?;
            key.verify_prehash(hash, &$curve::ecdsa::Signature::from_der(signature).ok()?).ok()
        })
    };
}

const P521: Curve = curve!(ECDSA_P521, p521);
const SHA512: HashFunction = (alg_id::ECDSA_SHA512, |message| Sha512::digest(message).to_vec());

static ADDITIONAL_ALGORITHMS: [Ecdsa; 5] = [
    Ecdsa(curve!(ECDSA_P256, p256), SHA512),
    Ecdsa(curve!(ECDSA_P384, p384), SHA512),
    Ecdsa(P521, SHA512),
    Ecdsa(P521, (alg_id::ECDSA_SHA384, |message| Sha384::digest(message).to_vec())),
    // The hash is padded with leading zeros, which keep its value. The library may refuse one of under half the
    // curve's size.
    Ecdsa(P521, (alg_id::ECDSA_SHA256, |message| [&[0; 16], &Sha256::digest(message)[..]].concat())),
];

impl SignatureVerificationAlgorithm for Ecdsa {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let Ecdsa((_, verify), (_, hash)) = self;
        verify(key, &hash(message), signature).ok_or(InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        let Ecdsa((curve_id, _), _) = self;
        *curve_id
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        let Ecdsa(_, (signature_id, _)) = self;
        *signature_id
    }
}

/// All algorithms with which a CA may sign.
pub fn ca_algorithms() -> Vec<&'static dyn SignatureVerificationAlgorithm> {
    let built_in = crate::provider().signature_verification_algorithms.all.iter().copied();
    built_in.chain(ADDITIONAL_ALGORITHMS.iter().map(|algorithm| algorithm as _)).collect()
}

//! How the command line and pcsd verify a host. By default the certificate seen at `host auth` is pinned by its
//! SHA-256, and neither names nor dates count. With a file of [authorities](Authority), those decide instead. Start
//! reading at [`Trust`].

mod authority;
mod failure;
mod signatures;
mod verifier;
mod x509;

pub use authority::Authority;
pub use failure::{cause, is_wrong_pin, untrusted};
pub use x509::{key_bits, names_as_issuer, public_key, requested_key_info, subject, validity};

use rustls::crypto::CryptoProvider;
use sha2::{Digest, Sha256};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex};
use verifier::Verifier;

/// The crypto provider. This is the only place that selects it.
#[allow(deprecated, reason = "ring has no post-quantum algorithms")]
pub fn provider() -> Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> =
        LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));
    PROVIDER.clone()
}

/// SHA-256 of a certificate (DER), in lower-case hexadecimal.
pub fn fingerprint(certificate: &[u8]) -> String {
    hex::encode(Sha256::digest(certificate))
}

/// The fingerprint of the certificate that the server presented in the last handshake. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Seen(Arc<Mutex<Option<String>>>);

impl Seen {
    /// Returns and clears the fingerprint; `None` if no handshake has happened since the last call.
    pub fn take(&self) -> Option<String> {
        self.0.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).take()
    }

    fn set(&self, presented: String) {
        *self.0.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = Some(presented);
    }
}

/// Which certificates a client accepts from a host. The default accepts any.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Trust {
    /// The [`fingerprint`] that the certificate must have, unless there are authorities.
    pin: Option<String>,
    /// The path of the file of authorities, which need not exist.
    authority: Option<PathBuf>,
    /// A certificate from an authority must be for one of these names or addresses.
    names: Vec<String>,
}

impl Trust {
    /// If the file `authority` exists at a handshake, the certificate must be issued under it for the host's name or
    /// address. Otherwise it must match the pin, if there is one.
    pub fn new(pin: Option<&str>, authority: PathBuf, name: &str, address: &str) -> Trust {
        let names = vec![name.to_owned(), address.to_owned()];
        Trust { pin: pin.map(str::to_owned), authority: Some(authority), names }
    }

    /// Accepts only the certificate with this fingerprint, whatever authorities the host has.
    pub fn pinned(pin: &str) -> Trust {
        Trust { pin: Some(pin.to_owned()), ..Trust::default() }
    }

    /// The configuration for a client, and the record of the certificates that servers present to it.
    pub fn client_config(&self) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
        client_config(self.clone(), None)
    }

    /// Like [`Trust::client_config`]. An authority that was loaded before, perhaps from a pipe, replaces the file and
    /// the pin.
    pub fn client_config_under(
        &self,
        authority: Option<Arc<Authority>>,
    ) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
        client_config(self.clone(), authority)
    }
}

/// Like [`Trust::client_config`], without authorities: accepts only the certificate with the fingerprint `pin`, or any
/// certificate if `pin` is `None`.
pub fn tls_config(pin: Option<&str>) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
    client_config(Trust { pin: pin.map(str::to_owned), ..Trust::default() }, None)
}

fn client_config(
    trust: Trust,
    authority: Option<Arc<Authority>>,
) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
    let seen = Seen::default();
    let verifier = Verifier::new(trust, authority, seen.clone());
    let mut config = rustls::ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    // A resumed session would skip the verifier, and outlive a certificate or an authority.
    config.resumption = rustls::client::Resumption::disabled();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok((config, seen))
}

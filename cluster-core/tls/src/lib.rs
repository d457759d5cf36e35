//! How the command line and pcsd verify a host. By default the certificate seen at `host auth` is pinned by its
//! SHA-256, and neither names nor dates count. With a file of [authorities](Authority), those decide instead. Start
//! reading at [`Trust`].

mod authority;
mod signatures;
mod x509;

pub use authority::Authority;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, PeerMisbehaved, SignatureScheme};
use sha2::{Digest, Sha256};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex};
pub use x509::{public_key, validity};

/// The verifier's errors reach callers only as text, wrapped by the HTTP client. These two markers identify them.
const WRONG_PIN: &str = "certificate is not the pinned one";
const UNTRUSTED: &str = "untrusted: ";

/// The crypto provider. This is the only place that selects it.
#[allow(deprecated, reason = "ring has no post-quantum algorithms")]
pub fn provider() -> Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> =
        LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));
    PROVIDER.clone()
}

/// SHA-256 of a certificate (DER), in lower-case hexadecimal.
pub fn fingerprint(certificate: &[u8]) -> String {
    hex(&Sha256::digest(certificate))
}

/// Formats bytes as lower-case hexadecimal.
pub fn hex(bytes: &[u8]) -> String {
    use std::fmt::Write;
    bytes.iter().fold(String::with_capacity(bytes.len() * 2), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// Fingerprint of the certificate that the last connection showed.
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
    pin: Option<String>,
    authority: Option<PathBuf>,
    names: Vec<String>,
}

impl Trust {
    /// If the file `authority` exists at a handshake, the certificate must be issued under it for the host's name or
    /// address. Otherwise it must match the pin, if there is one.
    pub fn new(pin: Option<&str>, authority: PathBuf, name: &str, address: &str) -> Trust {
        let names = vec![name.to_owned(), address.to_owned()];
        Trust { pin: pin.map(str::to_owned), authority: Some(authority), names }
    }

    /// The client's configuration, and the certificate that it then sees.
    pub fn client_config(&self) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
        client_config(self.clone())
    }
}

/// Accepts exactly the pinned certificate, or any one where none is pinned yet, and records which it saw.
pub fn tls_config(pin: Option<&str>) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
    client_config(Trust { pin: pin.map(str::to_owned), ..Trust::default() })
}

fn client_config(trust: Trust) -> Result<(rustls::ClientConfig, Seen), rustls::Error> {
    let seen = Seen::default();
    let verifier = Verifier { provider: provider(), trust, seen: seen.clone() };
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

/// The innermost cause of a failed request. The outer errors only repeat the address.
pub fn cause(error: &dyn std::error::Error) -> String {
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    innermost.to_string()
}

/// Whether the request failed because the certificate was not the pinned one.
pub fn is_wrong_pin(error: &dyn std::error::Error) -> bool {
    cause(error).contains(WRONG_PIN)
}

/// Why the authorities refused the certificate, if the request failed for that reason.
pub fn untrusted(error: &dyn std::error::Error) -> Option<String> {
    cause(error).split_once(UNTRUSTED).map(|(_, reason)| reason.to_owned())
}

#[derive(Debug)]
struct Verifier {
    provider: Arc<CryptoProvider>,
    trust: Trust,
    seen: Seen,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let presented = fingerprint(end_entity);
        let Trust { pin, authority, names } = &self.trust;
        let violates_pin = pin.as_ref().is_some_and(|pin| !pin.eq_ignore_ascii_case(&presented));
        self.seen.set(presented);
        let untrusted = |reason| rustls::Error::General(format!("{UNTRUSTED}{reason}"));
        match authority.as_deref().map_or(Ok(None), Authority::load).map_err(untrusted)? {
            Some(authority) => authority.verify(end_entity, intermediates, names, now).map_err(untrusted)?,
            None if violates_pin => return Err(rustls::Error::General(WRONG_PIN.to_owned())),
            None => {}
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        // rustls has no TLS 1.2 counterpart of `verify_tls13_signature_with_raw_key`.
        let key = public_key(certificate)?;
        let key = webpki::RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let mapping = self.provider.signature_verification_algorithms.mapping;
        let (_, algorithms) = mapping
            .iter()
            .find(|(scheme, _)| *scheme == signed.scheme)
            .ok_or(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme)?;
        if algorithms
            .iter()
            .any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok())
        {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &public_key(certificate)?, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn presented(pin: Option<&str>, certificate: &[u8]) -> Result<Option<String>, rustls::Error> {
        let seen = Seen::default();
        let trust = Trust { pin: pin.map(str::to_owned), ..Trust::default() };
        let verifier = Verifier { provider: provider(), trust, seen: seen.clone() };
        let name = ServerName::try_from("n1").unwrap();
        verifier.verify_server_cert(&certificate.into(), &[], &name, &[], UnixTime::now())?;
        Ok(seen.take())
    }

    #[test]
    fn only_the_pinned_certificate_is_accepted() {
        let pin = fingerprint(b"certificate of n1");
        assert_eq!(presented(Some(&pin.to_uppercase()), b"certificate of n1").unwrap(), Some(pin.clone()));
        let error = presented(Some(&pin), b"certificate of another").unwrap_err();
        assert!(is_wrong_pin(&error), "{error}");
    }

    #[test]
    fn a_certificate_that_was_seen_without_a_pin_can_be_pinned() {
        let seen = presented(None, b"certificate of n1").unwrap();
        assert_eq!(seen.as_deref(), Some(fingerprint(b"certificate of n1").as_str()));
    }
}

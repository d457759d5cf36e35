//! Checks a server's certificate against a [`Trust`], and the signature of its handshake against the certificate's key.

use crate::failure::{untrusted_error, wrong_pin_error};
use crate::{Authority, Seen, Trust, fingerprint, provider, public_key};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, PeerMisbehaved, SignatureScheme};
use std::sync::Arc;

/// Signatures are verified with the raw key, so that certificates of any X.509 version work.
#[derive(Debug)]
pub(crate) struct Verifier {
    provider: Arc<CryptoProvider>,
    trust: Trust,
    loaded: Option<Arc<Authority>>,
    seen: Seen,
}

impl Verifier {
    /// The verifier records in `seen` each certificate that it gets, also one that it refuses.
    pub(crate) fn new(trust: Trust, loaded: Option<Arc<Authority>>, seen: Seen) -> Verifier {
        Verifier { provider: provider(), trust, loaded, seen }
    }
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
        let path = authority.as_deref().filter(|_| self.loaded.is_none());
        let from_file = path.map_or(Ok(None), Authority::load).map_err(untrusted_error)?;
        match self.loaded.as_deref().or(from_file.as_ref()) {
            Some(authority) => {
                authority.verify(end_entity, intermediates, names, now).map_err(untrusted_error)?
            }
            None if violates_pin => return Err(wrong_pin_error()),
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
    use crate::is_wrong_pin;

    /// Presents a certificate to a verifier, and returns the fingerprint that it records.
    fn presented(pin: Option<&str>, certificate: &[u8]) -> Result<Option<String>, rustls::Error> {
        let seen = Seen::default();
        let trust = Trust { pin: pin.map(str::to_owned), ..Trust::default() };
        let verifier = Verifier::new(trust, None, seen.clone());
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

//! HTTPS for checks and webhooks. ureq's own refuses what `openssl req -x509` makes, and sends only the URL's name.

use crate::http::Trust;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error};
use rustls::{RootCertStore, SignatureScheme, StreamOwned};
use std::io::{self, ErrorKind, Read, Write};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use ureq::http::Uri;
use ureq::http::uri::Authority;
use ureq::unversioned::transport::{Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout};
use ureq::unversioned::transport::{ConnectProxyConnector, TcpConnector, Transport, TransportAdapter};

/// An expiry is noted this long before.
const NOTICE_S: u64 = 30 * 24 * 60 * 60;
/// Stands for an expiry that is further away.
pub const NOT_SOON: u64 = u64::MAX;
/// The most certificates of a chain whose dates are considered.
const CHAIN_MAX: usize = 8;
/// The ways in which a handshake fails for a name that the server does not have.
const REFUSALS: [ErrorKind; 3] =
    [ErrorKind::InvalidData, ErrorKind::UnexpectedEof, ErrorKind::ConnectionReset];

/// It is set by the handshake: to the time at which the server's certificate expires, if that is soon or past.
pub type Expiry = Arc<OnceLock<Option<u64>>>;

/// What a request requires of a server's certificate.
#[derive(Debug, Clone)]
pub struct Tls {
    trust: Trust,
    url: Uri,
    /// The certificate must have one of these. They are sent to the server in turn, until it shows such a certificate.
    names: Vec<ServerName<'static>>,
    accepts_expired: bool,
}

fn parse_name(host: &str) -> Option<ServerName<'static>> {
    ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).ok()
}

impl Tls {
    pub fn new(
        trust: Trust,
        url: &Uri,
        host_header: Option<&str>,
        server_name: Option<&str>,
    ) -> Result<Tls, String> {
        let header = host_header.and_then(|text| text.parse::<Authority>().ok());
        let mut names = match server_name {
            Some(name) => {
                vec![parse_name(name).ok_or(format!("server_name={name} is not the name of a host"))?]
            }
            None => header
                .as_ref()
                .map(Authority::host)
                .into_iter()
                .chain(url.host())
                .flat_map(parse_name)
                .collect(),
        };
        names.dedup();
        Ok(Tls { trust, url: url.clone(), names, accepts_expired: false })
    }

    /// For a check, because no restart or move would renew a certificate. It only notes the date.
    pub fn accepting_expired(self) -> Tls {
        Tls { accepts_expired: true, ..self }
    }

    pub fn connector(&self) -> (impl Connector + use<>, Expiry) {
        let expiry = Expiry::default();
        (Handshake { tls: self.clone(), expiry: expiry.clone() }, expiry)
    }

    /// Reading the system's authorities costs more than the rest of a check, so only a handshake does it.
    #[allow(deprecated, reason = "rustls deprecates its ring provider for lacking post-quantum algorithms")]
    fn config(&self) -> Result<(Arc<ClientConfig>, Expiry), ureq::Error> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier = Verifier::new(self, provider.signature_verification_algorithms)
            .map_err(|reason| io::Error::new(ErrorKind::InvalidData, reason))?;
        let expiry = verifier.expiry.clone();
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth();
        Ok((Arc::new(config), expiry))
    }
}

#[derive(Debug)]
struct Verifier {
    tls: Tls,
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
    expiry: Expiry,
}

impl Verifier {
    fn new(tls: &Tls, algorithms: WebPkiSupportedAlgorithms) -> Result<Verifier, String> {
        let trusted = tls.trust.certificates()?;
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        Ok(Verifier { tls: tls.clone(), trusted, roots, algorithms, expiry: Expiry::default() })
    }

    /// Verifies the chain at `time_s`, or at its last valid second if that is earlier. Returns that second too.
    fn verify_chain(
        &self,
        leaf: &ParsedCertificate,
        intermediates: &[CertificateDer],
        time_s: u64,
    ) -> (Result<(), Error>, Option<u64>) {
        let verify = |time_s| {
            let (time, all) = (UnixTime::since_unix_epoch(Duration::from_secs(time_s)), self.algorithms.all);
            verify_server_cert_signed_by_trust_anchor(leaf, &self.roots, intermediates, time, all)
        };
        let (mut result, mut expiry) = (verify(time_s), None);
        for _ in 0..CHAIN_MAX {
            let Err(Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. })) = result
            else {
                break;
            };
            (result, expiry) = (verify(not_after.as_secs()), Some(not_after.as_secs()));
        }
        (result, expiry)
    }

    fn verify_name(&self, leaf: &ParsedCertificate) -> Result<(), Error> {
        let results = self.tls.names.iter().map(|name| verify_server_name(leaf, name));
        results.reduce(Result::or).unwrap_or(Err(CertificateError::NotValidForName.into()))
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer,
        intermediates: &[CertificateDer],
        _: &ServerName,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let leaf = ParsedCertificate::try_from(certificate);
        // The dates are examined before the issuer, so this works for a certificate that is not trusted too.
        let expiry = |leaf| self.verify_chain(leaf, intermediates, now.as_secs() + NOTICE_S).1;
        let _ = self.expiry.set(leaf.as_ref().ok().and_then(expiry));
        if self.tls.trust == Trust::Any {
            return Ok(ServerCertVerified::assertion());
        }
        let leaf = leaf?;
        if !self.tls.accepts_expired && self.verify_chain(&leaf, intermediates, now.as_secs()).1.is_some() {
            return Err(CertificateError::Expired.into());
        }
        // `openssl req -x509` marks its certificate as an authority, which cannot end a chain.
        let is_trusted_itself = self.trusted.iter().any(|trusted| trusted == certificate);
        if !is_trusted_itself {
            self.verify_chain(&leaf, intermediates, now.as_secs()).0?;
        }
        match self.verify_name(&leaf) {
            // By default it also has a name only in its subject, which rustls does not read.
            Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                presented, ..
            })) if is_trusted_itself && presented.is_empty() => {}
            result => result?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.tls.trust {
            Trust::Any => Ok(HandshakeSignatureValid::assertion()),
            _ => verify_tls12_signature(message, certificate, signature, &self.algorithms),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.tls.trust {
            Trust::Any => Ok(HandshakeSignatureValid::assertion()),
            _ => verify_tls13_signature(message, certificate, signature, &self.algorithms),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.algorithms.supported_schemes();
        // Without verification, the server may also have a key that ring does not know.
        if self.tls.trust == Trust::Any {
            schemes.extend([SignatureScheme::ECDSA_NISTP521_SHA512, SignatureScheme::ED448]);
        }
        schemes
    }
}

/// Connects, also through a proxy, and adds TLS where the URL needs it.
#[derive(Debug)]
struct Handshake {
    tls: Tls,
    expiry: Expiry,
}

impl Connector for Handshake {
    type Out = Box<dyn Transport>;

    fn connect(&self, details: &ConnectionDetails, _: Option<()>) -> Result<Option<Self::Out>, ureq::Error> {
        let plain = ().chain(ConnectProxyConnector::default()).chain(TcpConnector::default());
        let open = || {
            Ok::<_, ureq::Error>(
                plain.connect(details, None::<()>)?.ok_or(ureq::Error::ConnectionFailed)?.boxed(),
            )
        };
        if !details.needs_tls() {
            return open().map(Some);
        }
        // The connection to a proxy comes here too.
        let tls = match details.uri.authority() == self.tls.url.authority() {
            true => self.tls.clone(),
            false => Tls::new(self.tls.trust.clone(), details.uri, None, None).map_err(io::Error::other)?,
        };
        let mut first_failure = None;
        for name in &tls.names {
            let (config, expiry) = tls.config()?;
            let mut connection = ClientConnection::new(config, name.clone())?;
            let mut socket = TransportAdapter::new(open()?, details.current_time.clone());
            socket.set_timeout(details.timeout);
            match connection.complete_io(&mut socket) {
                Ok(_) => {
                    self.note(&expiry);
                    let buffers = LazyBuffers::new(
                        details.config.input_buffer_size(),
                        details.config.output_buffer_size(),
                    );
                    return Ok(Some(
                        Session { stream: StreamOwned::new(connection, socket), buffers }.boxed(),
                    ));
                }
                Err(error) if REFUSALS.contains(&error.kind()) => {
                    _ = first_failure.get_or_insert((error, expiry))
                }
                Err(error) => return Err(error.into()),
            }
        }
        let (error, expiry) = first_failure.ok_or(ureq::Error::Tls("the host of the URL is not valid"))?;
        self.note(&expiry);
        Err(error.into())
    }
}

impl Handshake {
    fn note(&self, seen: &Expiry) {
        if let Some(expiry) = seen.get() {
            let _ = self.expiry.set(*expiry);
        }
    }
}

struct Session {
    stream: StreamOwned<ClientConnection, TransportAdapter>,
    buffers: LazyBuffers,
}

impl std::fmt::Debug for Session {
    fn fmt(&self, formatter: &mut std::fmt::Formatter) -> std::fmt::Result {
        formatter.write_str("Session")
    }
}

impl Transport for Session {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), ureq::Error> {
        self.stream.sock.set_timeout(timeout);
        self.stream.write_all(&self.buffers.output()[..amount])?;
        Ok(self.stream.flush()?)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, ureq::Error> {
        self.stream.sock.set_timeout(timeout);
        let count = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(count);
        Ok(count > 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests;

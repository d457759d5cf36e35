//! HTTPS for checks. Unlike an ordinary client, it accepts an expired certificate, which no restart or move would renew,
//! and only notes the date.

use crate::http::Trust;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error};
use rustls::{RootCertStore, SignatureScheme, StreamOwned};
use std::io::{Read, Write};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use ureq::Agent;
use ureq::http::Uri;
use ureq::http::uri::Authority;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout};
use ureq::unversioned::transport::{TcpConnector, Transport, TransportAdapter};

/// An expiry is noted this long before.
const NOTICE_S: u64 = 30 * 24 * 60 * 60;
/// Stands for an expiry that is further away.
pub const NOT_SOON: u64 = u64::MAX;
/// The most certificates of a chain whose dates are considered.
const CHAIN_MAX: usize = 8;

/// It is set by the handshake: to the time at which the server's certificate expires, if that is soon or past.
pub type Expiry = Arc<OnceLock<Option<u64>>>;

/// What a check requires of a server's certificate.
#[derive(Debug, Clone)]
pub struct Tls {
    trust: Trust,
    /// The certificate must have one of these. The first is sent to the server.
    names: Vec<ServerName<'static>>,
}

impl Tls {
    pub fn new(
        trust: Trust,
        url: &Uri,
        host_header: Option<&str>,
        server_name: Option<&str>,
    ) -> Result<Tls, String> {
        let parse = |host: &str| ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).ok();
        let header = host_header.and_then(|text| text.parse::<Authority>().ok());
        let names = match server_name {
            Some(name) => vec![parse(name).ok_or(format!("server_name={name} is not the name of a host"))?],
            None => {
                url.host().into_iter().chain(header.as_ref().map(Authority::host)).flat_map(parse).collect()
            }
        };
        Ok(Tls { trust, names })
    }

    /// Returns a client with the settings of `plain`, for one request.
    #[allow(deprecated, reason = "rustls deprecates its ring provider for lacking post-quantum algorithms")]
    pub fn client(&self, plain: &Agent) -> Result<(Agent, Expiry), String> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier = Verifier::new(self, provider.signature_verification_algorithms)?;
        let expiry = verifier.expiry.clone();
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth();
        let name = self.names.first().ok_or("the host of the URL is not valid")?.clone();
        let connector = ().chain(TcpConnector::default()).chain(Handshake { config: Arc::new(config), name });
        Ok((Agent::with_parts(plain.config().clone(), connector, DefaultResolver::default()), expiry))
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

/// ureq's own connector takes no verifier.
#[derive(Debug)]
struct Handshake {
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
}

impl<Socket: Transport> Connector<Socket> for Handshake {
    type Out = Session;

    fn connect(
        &self,
        details: &ConnectionDetails,
        socket: Option<Socket>,
    ) -> Result<Option<Session>, ureq::Error> {
        let Some(socket) = socket else { return Ok(None) };
        let mut socket = TransportAdapter::new(socket.boxed(), details.current_time.clone());
        socket.set_timeout(details.timeout);
        let mut connection = ClientConnection::new(self.config.clone(), self.name.clone())?;
        connection.complete_io(&mut socket)?;
        let buffers =
            LazyBuffers::new(details.config.input_buffer_size(), details.config.output_buffer_size());
        Ok(Some(Session { stream: StreamOwned::new(connection, socket), buffers }))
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

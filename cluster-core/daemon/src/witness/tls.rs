//! TLS as corosync-qnetd uses it: one private authority, and certificates that are told apart by their common name.
//! The chain is verified here, and the name by the [`Stream`](super::stream::Stream).

use anyhow::{Context, Result, ensure};
use rhapsody_tls::provider;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, Connection, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};
use std::io::{Read, Write};
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;

/// The common name of every witness.
pub const SERVER_NAME: &str = "Qnetd Server";
/// The object identifier of the attribute `commonName`.
const COMMON_NAME_OID: [u64; 4] = [2, 5, 4, 3];

/// One end of a TLS connection, without its socket.
pub trait Session {
    /// Takes bytes from the peer. Returns no data before the peer's certificate chain is verified.
    fn decrypt(&mut self, bytes: &[u8]) -> Result<Vec<u8>>;
    /// Queues data for the peer.
    fn encrypt(&mut self, data: &[u8]) -> Result<()>;
    /// Appends the bytes for the peer.
    fn take_output(&mut self, out: &mut Vec<u8>);
    /// The peer's own certificate, in DER.
    fn peer_certificate(&self) -> Option<Vec<u8>>;
}

impl Session for Connection {
    fn decrypt(&mut self, mut bytes: &[u8]) -> Result<Vec<u8>> {
        let mut data = Vec::new();
        while !bytes.is_empty() {
            ensure!(self.read_tls(&mut bytes)? > 0, "the connection was closed");
            let count = self.process_new_packets()?.plaintext_bytes_to_read();
            self.reader().take(count as u64).read_to_end(&mut data)?;
        }
        Ok(data)
    }

    fn encrypt(&mut self, data: &[u8]) -> Result<()> {
        Ok(self.writer().write_all(data)?)
    }

    fn take_output(&mut self, out: &mut Vec<u8>) {
        while self.write_tls(out).is_ok_and(|count| count > 0) {}
    }

    fn peer_certificate(&self) -> Option<Vec<u8>> {
        Some(self.peer_certificates()?.first()?.to_vec())
    }
}

/// Starts the client's end of a session. `identity` is the PEM file with this node's certificate and key.
pub fn connect(ca: &Path, identity: &Path) -> Result<Box<dyn Session>> {
    let verifier =
        ChainVerifier { roots: read_roots(ca)?, algorithms: provider().signature_verification_algorithms };
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_auth_cert(vec![read_pem(identity)?], read_pem::<PrivateKeyDer>(identity)?)?;
    config.resumption = rustls::client::Resumption::disabled();
    // `SERVER_NAME` is no valid host name. With an IP address in its place, rustls sends no name at all.
    let connection = rustls::ClientConnection::new(Arc::new(config), Ipv4Addr::UNSPECIFIED.into())?;
    Ok(Box::new(Connection::from(connection)))
}

/// Starts the server's end of sessions, for clients with a certificate from one authority.
pub struct Acceptor(Arc<ServerConfig>);

impl Acceptor {
    pub fn new(ca: &Path, identity: &Path) -> Result<Acceptor> {
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(read_roots(ca)?), provider()).build()?;
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_single_cert(vec![read_pem(identity)?], read_pem::<PrivateKeyDer>(identity)?)?;
        // Sessions are never resumed.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(Acceptor(Arc::new(config)))
    }

    pub fn accept(&self) -> Result<Box<dyn Session>> {
        Ok(Box::new(Connection::from(rustls::ServerConnection::new(self.0.clone())?)))
    }
}

fn read_pem<T: PemObject>(path: &Path) -> Result<T> {
    T::from_pem_file(path).with_context(|| format!("cannot read {}", path.display()))
}

fn read_roots(ca: &Path) -> Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    roots.add(read_pem(ca)?).with_context(|| format!("cannot use {}", ca.display()))?;
    Ok(roots)
}

/// The first common name in the subject of a certificate in DER.
pub fn common_name(certificate: &[u8]) -> Option<Vec<u8>> {
    let certificate = CertificateDer::from(certificate);
    let parsed = webpki::EndEntityCert::try_from(&certificate).ok()?;
    // webpki returns the content of the subject, without the SEQUENCE around it.
    let subject = yasna::construct_der(|writer| {
        writer.write_sequence(|names| names.next().write_der(parsed.subject()))
    });
    // A subject is a sequence of sets of (type, value) pairs.
    let attributes = yasna::parse_der(&subject, |subject| {
        subject.collect_sequence_of(|set| {
            set.collect_set_of(|pair| {
                pair.read_sequence(|pair| Ok((pair.next().read_oid()?, pair.next().read_tagged_der()?)))
            })
        })
    });
    let (_, name) =
        attributes.ok()?.into_iter().flatten().find(|(oid, _)| *oid.components() == COMMON_NAME_OID)?;
    Some(name.value().to_vec())
}

/// Verifies the server's chain and signatures, but not its name.
#[derive(Debug)]
struct ChainVerifier {
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for ChainVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        rustls::client::verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &self.roots,
            intermediates,
            now,
            self.algorithms.all,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

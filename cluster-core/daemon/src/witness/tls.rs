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

/// One end of a TLS connection, without its socket.
pub trait Session {
    /// Takes bytes from the peer. Returns no data before the peer's certificate chain is verified.
    fn decrypt(&mut self, bytes: &[u8]) -> Result<Vec<u8>>;
    fn encrypt(&mut self, data: &[u8]) -> Result<()>;
    /// Appends the bytes for the peer.
    fn take_output(&mut self, out: &mut Vec<u8>);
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

/// `identity` is the PEM file with this node's certificate and key.
pub fn connect(ca: &Path, identity: &Path) -> Result<Box<dyn Session>> {
    let verifier = ChainVerifier(roots(ca)?, provider().signature_verification_algorithms);
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_auth_cert(vec![read(identity)?], read::<PrivateKeyDer>(identity)?)?;
    config.resumption = rustls::client::Resumption::disabled();
    // For an address no server name is sent.
    let connection = rustls::ClientConnection::new(Arc::new(config), Ipv4Addr::UNSPECIFIED.into())?;
    Ok(Box::new(Connection::from(connection)))
}

pub struct Acceptor(Arc<ServerConfig>);

impl Acceptor {
    pub fn new(ca: &Path, identity: &Path) -> Result<Acceptor> {
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(roots(ca)?), provider()).build()?;
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_single_cert(vec![read(identity)?], read::<PrivateKeyDer>(identity)?)?;
        (config.session_storage, config.send_tls13_tickets) = (Arc::new(NoServerSessionStorage {}), 0);
        Ok(Acceptor(Arc::new(config)))
    }

    pub fn accept(&self) -> Result<Box<dyn Session>> {
        Ok(Box::new(Connection::from(rustls::ServerConnection::new(self.0.clone())?)))
    }
}

fn read<T: PemObject>(path: &Path) -> Result<T> {
    T::from_pem_file(path).with_context(|| format!("cannot read {}", path.display()))
}

fn roots(ca: &Path) -> Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    roots.add(read(ca)?).with_context(|| format!("cannot use {}", ca.display()))?;
    Ok(roots)
}

pub fn common_name(certificate: &[u8]) -> Option<Vec<u8>> {
    const COMMON_NAME: [u64; 4] = [2, 5, 4, 3];
    let certificate = CertificateDer::from(certificate);
    let parsed = webpki::EndEntityCert::try_from(&certificate).ok()?;
    let subject = yasna::construct_der(|writer| {
        writer.write_sequence(|names| names.next().write_der(parsed.subject()))
    });
    let names = yasna::parse_der(&subject, |subject| {
        subject.collect_sequence_of(|set| {
            set.collect_set_of(|pair| {
                pair.read_sequence(|pair| Ok((pair.next().read_oid()?, pair.next().read_tagged_der()?)))
            })
        })
    });
    let (_, name) = names.ok()?.into_iter().flatten().find(|(kind, _)| *kind.components() == COMMON_NAME)?;
    Some(name.value().to_vec())
}

#[derive(Debug)]
struct ChainVerifier(RootCertStore, WebPkiSupportedAlgorithms);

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
            &self.0,
            intermediates,
            now,
            self.1.all,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.1)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.1)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.1.supported_schemes()
    }
}

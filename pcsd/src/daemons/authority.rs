//! The certificate authority of our witness. Its names are those that corosync-qdevice expects.

use super::nss;
use anyhow::{Context, Result};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PublicKeyData, SignatureAlgorithm,
};
use rhapsody_host::{Paths, files};
use std::path::PathBuf;

pub fn exists(paths: &Paths) -> bool {
    paths.witness_ca().exists()
}

fn key_file(paths: &Paths) -> PathBuf {
    paths.witness().join("ca.key")
}

pub fn named(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

fn authority() -> CertificateParams {
    let mut params = named("QNet CA");
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    params
}

fn issue(
    name: &str,
    usage: ExtendedKeyUsagePurpose,
    key: &impl PublicKeyData,
    issuer_key: &KeyPair,
) -> Result<rcgen::Certificate> {
    let mut params = named(name);
    params.extended_key_usages = vec![usage];
    Ok(params.signed_by(key, &Issuer::new(authority(), issuer_key))?)
}

/// Generates the authority and the witness's server certificate.
pub fn create(paths: &Paths) -> Result<()> {
    let (key, server_key) = (KeyPair::generate()?, KeyPair::generate()?);
    let server = issue("Qnetd Server", ExtendedKeyUsagePurpose::ServerAuth, &server_key, &key)?;
    // The last file marks the set as complete.
    for (path, text) in [
        (key_file(paths), key.serialize_pem()),
        (paths.witness_identity(), server.pem() + &server_key.serialize_pem()),
        (paths.witness_ca(), authority().self_signed(&key)?.pem()),
    ] {
        files::private_folder(&paths.witness())
            .and_then(|()| files::write_whole(&path, text.as_bytes(), 0o600))
            .map_err(|error| anyhow::anyhow!("cannot write {}: {error}", path.display()))?;
    }
    Ok(())
}

/// Issues a certificate for the key of a PKCS#10 request, both in DER. The rest of the request is ignored.
pub fn sign(paths: &Paths, request: &[u8], cluster: &str) -> Result<Vec<u8>> {
    nss::check_cluster_name(cluster)?;
    let subject =
        requested_key(request).context("it is not a PKCS#10 request for an RSA, P-256 or P-384 key")?;
    let key = std::fs::read_to_string(key_file(paths)).context("cannot read the key of the authority")?;
    Ok(issue(cluster, ExtendedKeyUsagePurpose::ClientAuth, &subject, &KeyPair::from_pem(&key)?)?
        .der()
        .to_vec())
}

struct PublicKey(Vec<u8>, &'static SignatureAlgorithm);

impl PublicKeyData for PublicKey {
    fn der_bytes(&self) -> &[u8] {
        &self.0
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        self.1
    }
}

/// An element of a DER sequence.
pub fn element(sequence: &[u8], index: usize) -> Option<Vec<u8>> {
    let elements =
        yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der()));
    elements.ok()?.into_iter().nth(index)
}

fn requested_key(request: &[u8]) -> Option<PublicKey> {
    // RFC 2986: the key follows the version and the subject.
    let info = element(&element(request, 0)?, 2)?;
    let (bits, _) = yasna::parse_der(&element(&info, 1)?, |reader| reader.read_bitvec_bytes()).ok()?;
    [&rcgen::PKCS_RSA_SHA256, &rcgen::PKCS_ECDSA_P256_SHA256, &rcgen::PKCS_ECDSA_P384_SHA384]
        .into_iter()
        .map(|algorithm| PublicKey(bits.clone(), algorithm))
        .find(|key| key.subject_public_key_info() == info)
}

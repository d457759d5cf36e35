//! The certificate authority of our witness. Its names are those that corosync-qdevice expects.

use super::nss;
use anyhow::{Context, Result};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PublicKeyData, SignatureAlgorithm,
};
use rhapsody_host::{Paths, files};

const AUTHORITY_NAME: &str = "QNet CA";
const SERVER_NAME: &str = "Qnetd Server";

/// Whether [`create`] has completed on this host.
pub fn exists(paths: &Paths) -> bool {
    paths.witness_ca().exists()
}

/// The parameters of a certificate whose subject consists only of this common name.
pub fn params_for(common_name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params
}

fn authority_params() -> CertificateParams {
    let mut params = params_for(AUTHORITY_NAME);
    // It may sign no further authorities.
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
    let mut params = params_for(name);
    params.extended_key_usages = vec![usage];
    Ok(params.signed_by(key, &Issuer::new(authority_params(), issuer_key))?)
}

/// Generates the authority and the witness's server certificate.
pub fn create(paths: &Paths) -> Result<()> {
    let (authority_key, server_key) = (crate::local::keys::new_key()?, crate::local::keys::new_key()?);
    let server = issue(SERVER_NAME, ExtendedKeyUsagePurpose::ServerAuth, &server_key, &authority_key)?;
    // The last file marks the set as complete.
    for (path, text) in [
        (paths.witness_ca_key(), authority_key.serialize_pem()),
        (paths.witness_identity(), server.pem() + &server_key.serialize_pem()),
        (paths.witness_ca(), authority_params().self_signed(&authority_key)?.pem()),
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
    let key = requested_key(request).context("it is not a PKCS#10 request for an RSA, P-256 or P-384 key")?;
    let pem =
        std::fs::read_to_string(paths.witness_ca_key()).context("cannot read the key of the authority")?;
    let authority_key = KeyPair::from_pem(&pem)?;
    let certificate = issue(cluster, ExtendedKeyUsagePurpose::ClientAuth, &key, &authority_key)?;
    Ok(certificate.der().to_vec())
}

/// The key of a request, in the form in which rcgen certifies it.
struct PublicKey {
    bits: Vec<u8>,
    algorithm: &'static SignatureAlgorithm,
}

impl PublicKeyData for PublicKey {
    fn der_bytes(&self) -> &[u8] {
        &self.bits
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        self.algorithm
    }
}

/// Extracts the key of a request. Its algorithm is the one with which the key is encoded as in the request.
fn requested_key(request: &[u8]) -> Option<PublicKey> {
    let key_info = rhapsody_tls::requested_key_info(request)?;
    let bits = rhapsody_tls::key_bits(&key_info)?;
    [&rcgen::PKCS_RSA_SHA256, &rcgen::PKCS_ECDSA_P256_SHA256, &rcgen::PKCS_ECDSA_P384_SHA384]
        .into_iter()
        .map(|algorithm| PublicKey { bits: bits.clone(), algorithm })
        .find(|key| key.subject_public_key_info() == key_info)
}

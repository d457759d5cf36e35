//! The PEM files with which the embedded core connects to its witness.

use super::{authority, nss, tool};
use anyhow::{Context, Result, anyhow, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use rcgen::KeyPair;
use rhapsody_host::{Paths, files};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;

/// Generates a key and the PKCS#10 request for it.
pub fn request(cluster: &str) -> Result<(KeyPair, Vec<u8>)> {
    nss::check_cluster_name(cluster)?;
    let key = KeyPair::generate()?;
    let request = authority::named(cluster).serialize_request(&key)?.der().to_vec();
    Ok((key, request))
}

/// Combines a certificate (DER) and its key in the form that [`import`] takes.
pub fn identity(certificate: &[u8], key: &KeyPair) -> Result<Vec<u8>> {
    // 48 bytes are the 64 characters of a PEM line.
    let lines: Vec<String> = certificate.chunks(48).map(|line| BASE64_STANDARD.encode(line)).collect();
    let text = format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"));
    checked((text + &key.serialize_pem()).into_bytes())
}

fn checked(identity: Vec<u8>) -> Result<Vec<u8>> {
    let certificate = CertificateDer::from_pem_slice(&identity).context("it has no certificate")?;
    let key = PrivateKeyDer::from_pem_slice(&identity).context("it has no key")?;
    rustls::sign::CertifiedKey::from_der(vec![certificate], key, &rhapsody_tls::provider())?;
    Ok(identity)
}

pub fn trusts(paths: &Paths, ca: &[u8]) -> bool {
    let stored = CertificateDer::from_pem_file(paths.qdevice_ca()).ok();
    stored.is_some() && stored == CertificateDer::from_pem_slice(ca).ok()
}

/// Replaces the trusted authority, and removes the certificate that the former one issued.
pub fn trust(paths: &Paths, ca: &[u8]) -> Result<()> {
    let is_valid = CertificateDer::from_pem_slice(ca).is_ok_and(|ca| rhapsody_tls::public_key(&ca).is_ok());
    ensure!(is_valid, "it is not a certificate in PEM");
    write(&paths.qdevice_ca(), ca, 0o644)?;
    Ok(files::remove(&paths.qdevice_identity()).map(drop)?)
}

/// Stores this node's certificate and key. Rhapsody sends PEM, and pcs sends PKCS#12 with an empty password.
pub async fn import(paths: &Paths, bundle: &[u8]) -> Result<()> {
    let mut identity = bundle.to_vec();
    if CertificateDer::from_pem_slice(bundle).is_err() {
        let file = paths.pcsd(&format!("{}.p12", uuid::Uuid::new_v4()));
        write(&file, bundle, 0o600)?;
        let arguments = ["pkcs12", "-in", &file.to_string_lossy(), "-passin", "pass:", "-nodes", "-clcerts"];
        let converted = tool::run(paths, "openssl", &arguments).await;
        files::remove(&file)?;
        identity = converted.map_err(|error| anyhow!("cannot read it as PKCS#12: {error}"))?.into_bytes();
    }
    write(&paths.qdevice_identity(), &checked(identity)?, 0o600)
}

/// The authority and the identity, if this node has both for that cluster.
pub fn read(paths: &Paths, cluster: &str) -> Option<(Vec<u8>, Vec<u8>)> {
    let (ca, identity) =
        (std::fs::read(paths.qdevice_ca()).ok()?, std::fs::read(paths.qdevice_identity()).ok()?);
    // RFC 5280: the subject is the sixth field. It ends with the common name, after its length.
    let subject =
        authority::element(&authority::element(&CertificateDer::from_pem_slice(&identity).ok()?, 0)?, 5)?;
    let length = subject.strip_suffix(cluster.as_bytes())?.last()?;
    (usize::from(*length) == cluster.len()).then_some((ca, identity))
}

pub fn remove(paths: &Paths) -> Result<()> {
    for path in [paths.qdevice_identity(), paths.qdevice_ca()] {
        files::remove(&path).map_err(|error| anyhow!("cannot remove {}: {error}", path.display()))?;
    }
    Ok(())
}

fn write(path: &Path, bytes: &[u8], mode: u32) -> Result<()> {
    files::write_whole(path, bytes, mode).map_err(|error| anyhow!("cannot write {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_node_enrolls_and_bad_input_changes_nothing() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        authority::create(&paths).unwrap();
        let ca = std::fs::read(paths.witness_ca()).unwrap();
        let (key, signing_request) = request("another-name").unwrap();
        let signed = authority::sign(&paths, &signing_request, "site").unwrap();
        let bundle = identity(&signed, &key).unwrap();
        trust(&paths, &ca).unwrap();
        import(&paths, &bundle).await.unwrap();

        assert!(identity(&signed, &KeyPair::generate().unwrap()).is_err());
        assert!(
            (0..signing_request.len())
                .all(|end| authority::sign(&paths, &signing_request[..end], "site").is_err())
        );
        assert!(authority::sign(&paths, &signing_request, "Qnetd Server").is_err());
        assert!(trust(&paths, b"x").is_err() && import(&paths, b"x").await.is_err());
        assert!(import(&paths, &ca).await.is_err());
        assert_eq!((read(&paths, "site"), read(&paths, "ite")), (Some((ca, bundle)), None));
    }
}

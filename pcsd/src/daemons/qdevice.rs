//! The client of the quorum device on this node: its certificates and its status.

use super::nss::{self, Database};
use super::tool;
use anyhow::Result;
use rhapsody_host::Paths;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

const DATABASE: Database =
    Database { folder: "/etc/corosync/qdevice/net/nssdb", script: "corosync-qdevice-net-certutil" };

pub fn is_initialized(paths: &Paths) -> bool {
    DATABASE.exists(paths)
}

/// Starts afresh, trusting this certificate authority.
pub async fn initialize(paths: &Paths, ca_certificate: &[u8]) -> Result<()> {
    DATABASE.lock(paths).await.create(&["-i"], Some(ca_certificate)).await
}

pub async fn destroy(paths: &Paths) -> Result<()> {
    DATABASE.lock(paths).await.remove()
}

/// Generates a key; the PKCS#10 request for it.
pub async fn certificate_request(paths: &Paths, cluster: &str) -> Result<Vec<u8>> {
    nss::check_cluster_name(cluster)?;
    DATABASE.lock(paths).await.produce(&["-r", "-n", cluster], None, "qdevice-net-node.crq").await
}

/// Stores the answer to [`certificate_request`]; certificate and key as PKCS#12, for the other nodes.
pub async fn accept_signed(paths: &Paths, certificate: &[u8]) -> Result<Vec<u8>> {
    DATABASE.lock(paths).await.produce(&["-M"], Some(certificate), "qdevice-net-node.p12").await
}

pub async fn import(paths: &Paths, pkcs12: &[u8]) -> Result<()> {
    DATABASE.lock(paths).await.run(&["-m"], Some(pkcs12)).await.map(drop)
}

async fn certutil(paths: &Paths, words: &[&str]) -> Result<String> {
    tool::run(paths, "certutil", &[&["-d", DATABASE.folder], words].concat()).await
}

pub async fn trusts(paths: &Paths, ca_certificate: &[u8]) -> bool {
    let stored = certutil(paths, &["-L", "-a", "-n", "QNet CA"]).await.unwrap_or_default();
    let [stored, given] =
        [stored.as_bytes(), ca_certificate].map(|pem| CertificateDer::from_pem_slice(pem).ok());
    stored.is_some() && stored == given
}

/// Whether this node has a valid certificate with the cluster's name.
pub async fn has_certificate(paths: &Paths, cluster: &str) -> bool {
    let shown = certutil(paths, &["-L", "-n", "Cluster Cert"]).await.unwrap_or_default();
    shown.contains(&format!("Subject: \"CN={cluster}\""))
        && certutil(paths, &["-V", "-u", "C", "-n", "Cluster Cert"]).await.is_ok()
}

pub async fn status(paths: &Paths, verbose: bool) -> Result<String> {
    tool::run(paths, "corosync-qdevice-tool", &[if verbose { "-sv" } else { "-s" }]).await
}

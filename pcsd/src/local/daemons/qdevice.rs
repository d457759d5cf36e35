//! The client of the quorum device on this node: its certificates and its status.
//!
//! corosync-qdevice keeps them in an NSS database. The embedded core reads [PEM files](node_certificates), and exports
//! those from the database where there is one.

use super::nss::{self, Database};
use super::{node_certificates, tool};
use crate::app::App;
use anyhow::Result;
use rhapsody_host::Paths;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

const DATABASE: Database =
    Database { directory: "/etc/corosync/qdevice/net/nssdb", script: "corosync-qdevice-net-certutil" };
/// The nicknames of the authority's and the cluster's certificate in the database.
const AUTHORITY_NICKNAME: &str = "QNet CA";
const CLUSTER_NICKNAME: &str = "Cluster Cert";

// The options of the script that select its action.
const INITIALIZE: &str = "-i";
const CREATE_REQUEST: &str = "-r";
const IMPORT_SIGNED_AND_EXPORT: &str = "-M";
const IMPORT_PKCS12: &str = "-m";

/// Whether the embedded core is the client of the quorum device, so that the certificates are stored as PEM files.
///
/// A host that is in no cluster yet may later run either engine. If it has the script for the NSS database, this returns
/// false, because both engines can use that database, but only the core can use the PEM files.
pub fn is_built_in(app: &App) -> bool {
    let is_undecided = !app.paths.corosync_conf().exists() && tool::find(&app.paths, DATABASE.script).is_ok();
    !app.engine().capabilities().external_daemons && !is_undecided
}

pub fn has_database(paths: &Paths) -> bool {
    DATABASE.exists(paths)
}

/// Whether this node trusts an authority, in either form of storage.
pub fn is_initialized(paths: &Paths) -> bool {
    has_database(paths) || paths.qdevice_ca().exists()
}

/// Initializes the certificate store to trust this certificate authority, and removes the other form of storage. If
/// the core is the client and trusts the authority already, nothing changes.
pub async fn initialize(app: &App, ca_certificate: &[u8]) -> Result<()> {
    let paths = &app.paths;
    let database = DATABASE.lock(paths).await;
    if !is_built_in(app) {
        database.create(&[INITIALIZE], Some(ca_certificate)).await?;
        node_certificates::remove(paths)?;
    } else if !node_certificates::trusts(paths, ca_certificate) {
        node_certificates::trust(paths, ca_certificate)?;
        database.remove()?;
    }
    Ok(())
}

/// Like [`initialize`], but creates the database on either engine if its tools are installed. The core exports it.
pub async fn initialize_for_tools(app: &App, ca_certificate: &[u8]) -> Result<()> {
    if tool::find(&app.paths, DATABASE.script).is_err() {
        return initialize(app, ca_certificate).await;
    }
    let database = DATABASE.lock(&app.paths).await;
    database.create(&[INITIALIZE], Some(ca_certificate)).await?;
    node_certificates::remove(&app.paths)
}

/// Removes the certificates in both forms.
pub async fn destroy(paths: &Paths) -> Result<()> {
    DATABASE.lock(paths).await.remove().and_then(|()| node_certificates::remove(paths))
}

/// Generates a key, and returns the PKCS#10 request for it.
pub async fn certificate_request(paths: &Paths, cluster: &str) -> Result<Vec<u8>> {
    nss::check_cluster_name(cluster)?;
    DATABASE.lock(paths).await.produce(&[CREATE_REQUEST, "-n", cluster], None, "qdevice-net-node.crq").await
}

/// Stores the certificate for a [`certificate_request`]. Returns it with its key as PKCS#12, for the other nodes.
pub async fn accept_signed(paths: &Paths, certificate: &[u8]) -> Result<Vec<u8>> {
    DATABASE
        .lock(paths)
        .await
        .produce(&[IMPORT_SIGNED_AND_EXPORT], Some(certificate), "qdevice-net-node.p12")
        .await
}

/// Stores the cluster's certificate and key, which another node has obtained.
pub async fn import(app: &App, bundle: &[u8]) -> Result<()> {
    if is_built_in(app) && app.paths.qdevice_ca().exists() {
        return node_certificates::import(&app.paths, bundle).await;
    }
    DATABASE.lock(&app.paths).await.run(&[IMPORT_PKCS12], Some(bundle)).await.map(drop)
}

/// Runs NSS's `certutil` on the database. With `-L` it shows a certificate, and with `-V` it validates one.
async fn certutil(paths: &Paths, arguments: &[&str]) -> Result<String> {
    tool::run(paths, "certutil", &[&["-d", DATABASE.directory], arguments].concat()).await
}

/// Whether the database has this certificate (PEM) as its authority. False if the database cannot be read.
pub async fn trusts(paths: &Paths, ca_certificate: &[u8]) -> bool {
    let stored = certutil(paths, &["-L", "-a", "-n", AUTHORITY_NICKNAME]).await.unwrap_or_default();
    let [stored, given] =
        [stored.as_bytes(), ca_certificate].map(|pem| CertificateDer::from_pem_slice(pem).ok());
    stored.is_some() && stored == given
}

/// Whether the database has a valid client certificate with the cluster's name. False if it cannot be read.
pub async fn has_certificate(paths: &Paths, cluster: &str) -> bool {
    let shown = certutil(paths, &["-L", "-n", CLUSTER_NICKNAME]).await.unwrap_or_default();
    shown.contains(&format!("Subject: \"CN={cluster}\""))
        && certutil(paths, &["-V", "-u", "C", "-n", CLUSTER_NICKNAME]).await.is_ok()
}

/// The status that corosync-qdevice reports, as text.
pub async fn status(paths: &Paths, verbose: bool) -> Result<String> {
    tool::run(paths, "corosync-qdevice-tool", &[if verbose { "-sv" } else { "-s" }]).await
}

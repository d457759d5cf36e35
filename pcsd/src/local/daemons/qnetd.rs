//! The server of the quorum device on this host: its certificate authority and its status.
//!
//! It is our witness, unless the host already has a corosync-qnetd that is set up or running.

use super::nss::{self, Database};
use super::{Daemon, authority, tool, witness};
use anyhow::{Context, Result};
use rhapsody_host::Paths;

const SOCKET: &str = "/run/corosync-qnetd/corosync-qnetd.sock";
const DATABASE: Database =
    Database { directory: "/etc/corosync/qnetd/nssdb", script: "corosync-qnetd-certutil" };
const TOOL: &str = "corosync-qnetd-tool";
/// The option with which the script of the database signs a request.
const SIGN: &str = "-s";

/// Whether the server on this host is Rhapsody's witness, as opposed to corosync-qnetd.
fn is_witness(paths: &Paths) -> bool {
    let is_qnetd_used = DATABASE.exists(paths) || paths.at(SOCKET).exists();
    authority::exists(paths) || !is_qnetd_used || tool::find(paths, TOOL).is_err()
}

/// The daemon that is the server on this host.
pub fn daemon(paths: &Paths) -> Daemon {
    if is_witness(paths) { Daemon::Witness } else { Daemon::Qnetd }
}

/// Whether the witness has its certificate authority, or the host uses corosync-qnetd.
pub fn is_initialized(paths: &Paths) -> bool {
    authority::exists(paths) || !is_witness(paths)
}

/// Creates the witness's certificate authority, unless it exists.
pub async fn initialize(paths: &Paths) -> Result<()> {
    // Concurrent initializations would mix their keys.
    let _lock = DATABASE.lock(paths).await;
    if authority::exists(paths) { Ok(()) } else { authority::create(paths) }
}

/// Removes the witness's directory, or else the database of corosync-qnetd.
pub async fn destroy(paths: &Paths) -> Result<()> {
    let database = DATABASE.lock(paths).await;
    if authority::exists(paths) { nss::remove_directory(&paths.witness()) } else { database.remove() }
}

/// The authority's certificate in PEM.
pub fn ca_certificate(paths: &Paths) -> Result<Vec<u8>> {
    let path = if is_witness(paths) {
        paths.witness_ca()
    } else {
        paths.at(DATABASE.directory).join("qnetd-cacert.crt")
    };
    rhapsody_host::files::read_optional(&path)?.with_context(|| format!("{} does not exist", path.display()))
}

/// Issues a certificate for a PKCS#10 request, both in DER.
pub async fn sign(paths: &Paths, request: &[u8], cluster: &str) -> Result<Vec<u8>> {
    if is_witness(paths) {
        return authority::sign(paths, request, cluster);
    }
    nss::check_cluster_name(cluster)?;
    let file = format!("cluster-{cluster}.crt");
    DATABASE.lock(paths).await.produce(&[SIGN, "-n", cluster], Some(request), &file).await
}

/// The server's status as text, followed by its clusters, or only by `cluster`.
pub async fn status(paths: &Paths, verbose: bool, cluster: Option<&str>) -> Result<String> {
    if is_witness(paths) {
        return witness::status(verbose, cluster).await;
    }
    let summary = tool::run(paths, TOOL, &[if verbose { "-sv" } else { "-s" }]).await?;
    let mut arguments = vec![if verbose { "-lv" } else { "-l" }];
    if let Some(cluster) = cluster {
        nss::check_cluster_name(cluster)?;
        arguments.extend(["-c", cluster]);
    }
    Ok(summary + &tool::run(paths, TOOL, &arguments).await?)
}

/// Returns the names of the connected clusters. The list is empty if the server is not running.
pub async fn connected_clusters(paths: &Paths) -> Vec<String> {
    let list = status(paths, false, None).await.unwrap_or_default();
    // Both servers begin the section of a cluster with `Cluster "NAME":`.
    list.lines()
        .filter_map(|line| Some(line.strip_prefix("Cluster \"")?.strip_suffix("\":")?.to_owned()))
        .collect()
}

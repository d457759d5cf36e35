//! The server of the quorum device on this host: its certificate authority and its status.

use super::nss::{self, Database};
use super::tool;
use crate::auth::accounts;
use anyhow::{Context, Result};
use rhapsody_host::Paths;

const HOME: &str = "/etc/corosync/qnetd";
const DATABASE: Database =
    Database { folder: "/etc/corosync/qnetd/nssdb", script: "corosync-qnetd-certutil" };
const TOOL: &str = "corosync-qnetd-tool";

pub fn is_initialized(paths: &Paths) -> bool {
    DATABASE.exists(paths)
}

pub async fn initialize(paths: &Paths) -> Result<()> {
    tool::find(paths, DATABASE.script)?;
    // The keys inherit the group of this folder, and the daemon does not run as root.
    let home = paths.at(HOME);
    std::fs::create_dir_all(&home)
        .and_then(|()| std::os::unix::fs::chown(&home, None, accounts::group_id("coroqnetd")))
        .with_context(|| format!("cannot prepare {}", home.display()))?;
    DATABASE.lock(paths).await.create(&["-i"], None).await
}

pub async fn destroy(paths: &Paths) -> Result<()> {
    DATABASE.lock(paths).await.remove()
}

pub fn ca_certificate(paths: &Paths) -> Result<Vec<u8>> {
    let path = paths.at(DATABASE.folder).join("qnetd-cacert.crt");
    rhapsody_host::files::read_optional(&path)?.with_context(|| format!("{} does not exist", path.display()))
}

/// A certificate for a PKCS#10 request, both in DER.
pub async fn sign(paths: &Paths, request: &[u8], cluster: &str) -> Result<Vec<u8>> {
    nss::check_cluster_name(cluster)?;
    let file = format!("cluster-{cluster}.crt");
    DATABASE.lock(paths).await.produce(&["-s", "-n", cluster], Some(request), &file).await
}

pub async fn status(paths: &Paths, verbose: bool, cluster: Option<&str>) -> Result<String> {
    let summary = tool::run(paths, TOOL, &[if verbose { "-sv" } else { "-s" }]).await?;
    let mut words = vec![if verbose { "-lv" } else { "-l" }];
    if let Some(cluster) = cluster {
        nss::check_cluster_name(cluster)?;
        words.extend(["-c", cluster]);
    }
    Ok(summary + &tool::run(paths, TOOL, &words).await?)
}

/// None if the server is not running.
pub async fn connected_clusters(paths: &Paths) -> Vec<String> {
    let list = tool::run(paths, TOOL, &["-l"]).await.unwrap_or_default();
    list.lines()
        .filter_map(|line| Some(line.strip_prefix("Cluster \"")?.strip_suffix("\":")?.to_owned()))
        .collect()
}

//! Asks an older pcsd, by the commands that it has, for what its summary lacks.

use super::survey::TIMEOUT;
use super::{Live, LiveError, error_of};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_rest::workstation::{HostSummary, StoredCopy};
use rhapsody_rest::{self as rest, Nothing};
use std::io::Read;

const BACKUP_BYTES_MAX: u64 = 256 << 20;

pub fn complete(host: &Live, summary: &mut HostSummary) -> Result<(), LiveError> {
    let text = host.run_for(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {}, TIMEOUT)?.result;
    if let Some(conf) = text.as_str().and_then(|text| Conf::parse(text).ok()) {
        summary.cluster_name = Some(conf.get("totem", "cluster_name").unwrap_or_default().to_owned());
        summary.cluster_uuid = conf.get("totem", "cluster_uuid").map(str::to_owned);
        summary.conf_version = conf.config_version();
        summary.conf_digest = rhapsody_tls::fingerprint(conf.unversioned().as_bytes());
        let nodes = crate::target_conf::node_names(&conf);
        summary.nodes = nodes.iter().map(|node| node.name.clone()).collect();
        summary.addresses = nodes.into_iter().flat_map(|node| node.addresses).collect();
        summary.node = Some(host.name()).filter(|name| summary.nodes.contains(name));
    }
    let status = host.run_for(rest::QUORUM_STATUS, &Nothing {}, TIMEOUT)?.result;
    if let Ok(status) = rest::QUORUM_STATUS.answer(status) {
        summary.set_quorum(&status.quorum);
    }
    Ok(())
}

/// Only a backup shows the CIB of such a host while it is stopped. That gives the content, and no rank.
pub fn stored_copy(host: &Live) -> anyhow::Result<StoredCopy> {
    let task = host.run_for(rest::CONFIG_BACKUP, &rest::files::Backup::default(), TIMEOUT)?;
    if let Some(error) = error_of(&task.reports) {
        anyhow::bail!("{}", error.message);
    }
    let tarball = BASE64_STANDARD.decode(task.result.as_str().unwrap_or_default())?;
    let mut archive = tar::Archive::new(bzip2::read::BzDecoder::new(&tarball[..]).take(BACKUP_BYTES_MAX));
    let mut copy = StoredCopy::default();
    for entry in archive.entries()? {
        let entry = entry?;
        if entry.path()?.ends_with("cib.xml") {
            copy.digest =
                rhapsody_node::replica::config::digest(&Cib::parse(&std::io::read_to_string(entry)?)?);
        }
    }
    Ok(copy)
}

//! Reads and validates this host's corosync.conf.

use crate::app::App;
use anyhow::bail;
use rhapsody_conf::{Conf, Numbering, Severity};
use rhapsody_engine::corosync_conf;
use rhapsody_host::Paths;
use rhapsody_text::input::{self, Kind};
use std::path::PathBuf;

/// The name and the nodes of the cluster, as corosync.conf configures them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Membership {
    pub cluster_name: String,
    pub nodes: Vec<Node>,
}

/// An entry of the nodelist.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    /// One address or host name for each link.
    pub addresses: Vec<String>,
}

/// Returns this host's effective corosync.conf. If the file lists no nodes, the discovered ones are added.
pub fn text(paths: &Paths) -> std::io::Result<Option<String>> {
    let Some(written) = read(paths.corosync_conf())? else { return Ok(None) };
    let discovered = read(paths.found_nodes())?;
    Ok(Some(rhapsody_conf::in_force(written, discovered.as_deref())))
}

/// The version that the nodes give this host's file. Reloads may have raised it above the file's `config_version`.
pub fn version(paths: &Paths, conf: &Conf) -> u64 {
    let record = read(paths.corosync_conf_version()).ok().flatten();
    record.and_then(|text| Numbering::parse(&text)).unwrap_or_default().version_of(conf.config_version())
}

/// Whether the file relies on node discovery instead of listing its nodes.
pub fn uses_discovery(paths: &Paths) -> bool {
    let written = read(paths.corosync_conf()).ok().flatten().and_then(|text| Conf::parse(&text).ok());
    written.is_some_and(|conf| !conf.searches().is_empty())
}

fn read(path: PathBuf) -> std::io::Result<Option<String>> {
    input::optional_file(path, Kind::Settings)
}

/// The file on disk, or the configuration in force if that is damaged.
pub fn usable(paths: &Paths) -> Option<Conf> {
    corosync_conf::on_disk(paths).into_result().or_else(|_| corosync_conf::in_force(paths)).ok()?
}

/// Returns this host's cluster as it is in force, or `None` if no intact version of corosync.conf is known.
pub fn membership(app: &App) -> Option<Membership> {
    let conf = corosync_conf::in_force(&app.paths).ok()??;
    let settings = conf.settings();
    let nodes = settings.nodes.into_iter().map(|node| Node {
        name: node.name,
        addresses: node.addresses.into_iter().map(|(_, address)| address).collect(),
    });
    Some(Membership { cluster_name: settings.cluster_name.unwrap_or_default(), nodes: nodes.collect() })
}

/// Refuses a file from which no node could start.
pub fn check(text: &str) -> anyhow::Result<()> {
    let conf = match Conf::parse(text) {
        Ok(conf) => conf,
        Err(error) => bail!("corosync.conf is not valid: {error}"),
    };
    if conf.settings().nodes.is_empty() {
        bail!("corosync.conf is not valid: it lists no nodes");
    }
    match conf.check().into_iter().find(|problem| problem.severity == Severity::Error) {
        Some(problem) => bail!("{problem}"),
        None => Ok(()),
    }
}

/// Says how to restore a corosync.conf that was deleted, as a purge of the package corosync does. `cluster destroy`
/// removes the copy too.
pub fn lost_conf(paths: &Paths) -> Option<String> {
    let (path, copy) = (paths.corosync_conf(), paths.corosync_conf_intact());
    if !matches!(path.try_exists(), Ok(false)) {
        return None;
    }
    let conf = Conf::parse(&rhapsody_host::text_file::read_settings(&copy).ok()?).ok()?;
    let mode = if conf.inline_key().is_some() { 600 } else { 644 };
    let (path, copy) = (path.display(), copy.display());
    Some(format!("{path} is missing on this node; restore it with 'install -D -m {mode} {copy} {path}'"))
}

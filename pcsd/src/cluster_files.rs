//! The files that make this host a node of a cluster: keys, corosync.conf, and Rhapsody's state.

use crate::app::App;
use crate::auth::accounts;
use crate::permissions;
use anyhow::{Context, bail};
use rhapsody_conf::Conf;
use rhapsody_engine::files::{entries_of, remove_tree};
use rhapsody_host::files;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// How many old corosync.conf files are kept in the directory of the current one.
const BACKUPS_MAX: usize = 50;

/// A file that other hosts may write on this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target<'a> {
    CorosyncAuthkey,
    PacemakerAuthkey,
    CorosyncConf,
    Settings,
    DisasterRecovery,
    Booth { name: &'a str, is_key: bool },
}

/// Selects which existing file a new one may overwrite.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overwrite {
    Nothing,
    /// Only an older file, for the kinds of file that have a version.
    Older,
    Anything,
}

impl Target<'_> {
    pub fn is_binary(self) -> bool {
        !matches!(self, Target::CorosyncConf | Target::Settings | Target::Booth { is_key: false, .. })
    }

    pub fn path(self, app: &App) -> PathBuf {
        match self {
            Target::CorosyncAuthkey => {
                let text = crate::corosync::text(&app.paths).ok().flatten().unwrap_or_default();
                app.paths.at(&Conf::parse(&text).unwrap_or_default().settings().keyfile)
            }
            Target::PacemakerAuthkey => app.paths.pacemaker_authkey(),
            Target::CorosyncConf => app.paths.corosync_conf(),
            Target::Settings => app.paths.pcsd("pcs_settings.conf"),
            Target::DisasterRecovery => app.paths.pcsd("disaster-recovery"),
            Target::Booth { name, .. } => app.paths.booth().join(name),
        }
    }

    fn is_newer(self, file: &[u8], other: &[u8]) -> bool {
        self != Target::Settings || permissions::is_newer(file, other)
    }

    fn mode(self) -> u32 {
        match self {
            Target::CorosyncAuthkey | Target::PacemakerAuthkey => 0o400,
            Target::CorosyncConf | Target::Settings | Target::Booth { is_key: false, .. } => 0o644,
            Target::DisasterRecovery | Target::Booth { is_key: true, .. } => 0o600,
        }
    }

    /// Writes the file. Returns pcs's result code and a message.
    pub fn put(self, app: &App, bytes: &[u8], over: Overwrite) -> (&'static str, String) {
        match self.try_put(app, bytes, over) {
            Ok(code) => (code, String::new()),
            Err(error) => {
                tracing::error!("{error:#}");
                ("unexpected", format!("{error:#}"))
            }
        }
    }

    fn try_put(self, app: &App, bytes: &[u8], over: Overwrite) -> anyhow::Result<&'static str> {
        let path = self.path(app);
        let current =
            files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
        match &current {
            Some(current) if current == bytes => return Ok("same_content"),
            // corosync.conf is exempt: pcs's client does not request a rewrite when it sets up a new cluster.
            Some(_) if over == Overwrite::Nothing && self != Target::CorosyncConf => return Ok("conflict"),
            Some(current) if over == Overwrite::Older && !self.is_newer(bytes, current) => {
                return Ok("conflict");
            }
            _ => {}
        }
        if self == Target::CorosyncConf {
            crate::corosync::check(&String::from_utf8_lossy(bytes))?;
            // Record the engine before corosync.conf makes this host a node.
            app.engines.record_current()?;
        }
        let mode = if self == Target::CorosyncConf { conf_mode(bytes) } else { self.mode() };
        files::write_whole(&path, bytes, mode).with_context(|| format!("cannot write {}", path.display()))?;
        if self == Target::CorosyncConf && current.is_none() {
            join(app)?;
        }
        if self == Target::PacemakerAuthkey {
            give_to_hacluster(&path);
        }
        Ok(if current.is_some() { "rewritten" } else { "written" })
    }
}

fn conf_mode(text: &[u8]) -> u32 {
    Conf::parse(&String::from_utf8_lossy(text)).map_or(0o644, |conf| conf.file_mode())
}

/// Finishes the setup of a host that has received its first corosync.conf.
fn join(app: &App) -> anyhow::Result<()> {
    app.api_tokens.synchronize_again();
    copy_key_to_keyfile(app)
}

/// Copies the key to the configured `keyfile`. A new node receives the key before the corosync.conf with that path.
fn copy_key_to_keyfile(app: &App) -> anyhow::Result<()> {
    let (received, keyfile) = (app.paths.corosync_authkey(), Target::CorosyncAuthkey.path(app));
    if keyfile.exists() {
        return Ok(());
    }
    let key =
        files::read_optional(&received).with_context(|| format!("cannot read {}", received.display()))?;
    key.map_or(Ok(()), |key| files::write_whole(&keyfile, &key, Target::CorosyncAuthkey.mode()))
        .with_context(|| format!("cannot write {}", keyfile.display()))
}

/// Pacemaker's own programs, where they are installed, read this key as hacluster.
fn give_to_hacluster(path: &Path) {
    let owner = accounts::user_ids(crate::auth::SUPERUSER).map(|(uid, _)| uid);
    let group = accounts::group_id(crate::auth::GROUP);
    if let (Some(owner), Some(group)) = (owner, group)
        && rustix::process::geteuid().is_root()
        && let Err(error) = std::os::unix::fs::chown(path, Some(owner), Some(group))
    {
        tracing::warn!("cannot change the owner of {}: {error}", path.display());
    }
}

/// The error when the current file is at least as new as the one that should replace it.
pub const NOT_NEWER: &str = "corosync.conf was changed concurrently on this node; retry the command";

/// Replaces corosync.conf, and keeps the old one as `corosync.conf.UNIXTIME`. With `if_newer`, it fails unless the new
/// file has a higher `config_version`.
pub fn replace_corosync_conf(app: &App, text: &str, if_newer: bool) -> anyhow::Result<()> {
    static REPLACING: Mutex<()> = Mutex::new(());
    let _replacing = REPLACING.lock().unwrap_or_else(PoisonError::into_inner);
    crate::corosync::check(text)?;
    let path = app.paths.corosync_conf();
    let old = files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
    if old.as_deref() == Some(text.as_bytes()) {
        return Ok(());
    }
    let version = |text: &str| Conf::parse(text).map_or(0, |conf| conf.config_version());
    if let Some(old) = &old
        && if_newer
        && version(&String::from_utf8_lossy(old)) >= version(text)
    {
        bail!(NOT_NEWER);
    }
    let is_first = old.is_none();
    if let Some(old) = old {
        let backup = path.with_file_name(format!("corosync.conf.{}", rhapsody_host::unix_seconds()));
        files::write_whole(&backup, &old, conf_mode(&old))
            .with_context(|| format!("cannot write {}", backup.display()))?;
        drop_old_backups(&path);
    }
    files::write_whole(&path, text.as_bytes(), conf_mode(text.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))?;
    if is_first { join(app) } else { Ok(()) }
}

/// Records, for the next start of the core, the corosync.conf that a command has produced. `None` means that the file
/// was edited manually.
pub fn record_changed_conf(app: &App, text: Option<&str>) -> anyhow::Result<()> {
    let path = app.paths.corosync_conf_changed();
    let written = match text {
        Some(text) => files::write_whole(&path, text.as_bytes(), 0o644),
        None => files::remove(&path).map(drop),
    };
    written.with_context(|| format!("cannot write {}", path.display()))
}

fn drop_old_backups(path: &Path) {
    let Some(directory) = path.parent() else { return };
    let Ok(entries) = std::fs::read_dir(directory) else { return };
    let mut backups: Vec<(u64, PathBuf)> = entries
        .flatten()
        .filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            let time = name.strip_prefix("corosync.conf.")?.parse().ok()?;
            Some((time, entry.path()))
        })
        .collect();
    backups.sort();
    let surplus = backups.len().saturating_sub(BACKUPS_MAX);
    for (_, path) in backups.into_iter().take(surplus) {
        let _ = std::fs::remove_file(path);
    }
}

/// Removes everything that makes this host a node, and all state of the cluster. The core must be stopped. pcsd keeps
/// its known hosts, tokens and users.
pub async fn remove_all(app: &App) -> anyhow::Result<()> {
    // Disable the engine first, so that it does not start again at boot.
    let engine = app.engine();
    engine.set_enabled(false).await?;
    engine.erase()?;
    app.secrets.store().remove_distributed()?;
    crate::mirror::cib::remove(&app.paths)?;
    for path in [app.paths.corosync_conf(), app.paths.corosync_authkey(), app.paths.pacemaker_authkey()] {
        files::remove(&path).with_context(|| format!("cannot remove {}", path.display()))?;
    }
    for entry in entries_of(&app.paths.state())? {
        if entry.file_name() != "pcsd" {
            remove_tree(&entry.path())?;
        }
    }
    Ok(())
}

pub fn cluster_name(app: &App) -> Option<String> {
    crate::corosync::membership(app).map(|membership| membership.cluster_name)
}

/// Returns this host's name in the [node list](node_names), or its host name if that is not known.
pub fn own_name(app: &App) -> String {
    let recorded = std::fs::read_to_string(app.paths.node_name()).ok();
    recorded.filter(|name| node_names(app).contains(name)).unwrap_or_else(|| app.host.clone())
}

/// Returns the names of the other [nodes](node_names).
pub fn other_names(app: &App) -> Vec<String> {
    let local_name = own_name(app);
    node_names(app).into_iter().filter(|name| *name != local_name).collect()
}

/// Returns the names of the nodes of this host's cluster. The list is empty outside a cluster.
pub fn node_names(app: &App) -> Vec<String> {
    let membership = crate::corosync::membership(app).unwrap_or_default();
    membership.nodes.into_iter().map(|node| node.name).filter(|name| !name.is_empty()).collect()
}

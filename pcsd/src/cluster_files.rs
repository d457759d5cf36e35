//! The files that make this host a node of a cluster: keys, corosync.conf, and our own state.

use crate::app::App;
use crate::auth::accounts;
use crate::permissions;
use anyhow::{Context, bail};
use rhapsody_conf::Conf;
use rhapsody_engine::files::{entries_of, remove_tree};
use rhapsody_host::files;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// Old corosync.conf files kept beside the new one.
const BACKUPS_MAX: usize = 50;

/// What other hosts may put here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target<'a> {
    CorosyncAuthkey,
    PacemakerAuthkey,
    CorosyncConf,
    Settings,
    DisasterRecovery,
    Booth { name: &'a str, is_key: bool },
}

/// What a new file may take the place of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Over {
    Nothing,
    /// An older one, where files of its kind say how new they are.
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

    /// Writes the file; pcs's code for what happened, and a message.
    pub fn put(self, app: &App, bytes: &[u8], over: Over) -> (&'static str, String) {
        match self.try_put(app, bytes, over) {
            Ok(code) => (code, String::new()),
            Err(error) => {
                tracing::error!("{error:#}");
                ("unexpected", format!("{error:#}"))
            }
        }
    }

    fn try_put(self, app: &App, bytes: &[u8], over: Over) -> anyhow::Result<&'static str> {
        let path = self.path(app);
        let current =
            files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
        match &current {
            Some(current) if current == bytes => return Ok("same_content"),
            // A new cluster's membership: pcs's client does not say that it means to rewrite it.
            Some(_) if over == Over::Nothing && self != Target::CorosyncConf => return Ok("conflict"),
            Some(current) if over == Over::Older && !self.is_newer(bytes, current) => return Ok("conflict"),
            _ => {}
        }
        if self == Target::CorosyncConf {
            crate::corosync::check(&String::from_utf8_lossy(bytes))?;
            // The cluster records its engine before it exists.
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

/// Completes a host that has received its first corosync.conf.
fn join(app: &App) -> anyhow::Result<()> {
    app.api_tokens.synchronize_again();
    copy_key_to_keyfile(app)
}

/// A new node receives the key before the corosync.conf that says where the key belongs.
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

/// Why a file that is only to replace an older one was not taken.
pub const NOT_NEWER: &str = "corosync.conf was changed concurrently on this node; retry the command";

/// Replaces corosync.conf, keeping the old one as `corosync.conf.UNIXTIME`. `if_newer`: only an older one.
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

/// Tells the next start of the core which corosync.conf a command has made; `None`: hands have.
pub fn note_changed(app: &App, text: Option<&str>) -> anyhow::Result<()> {
    let path = app.paths.corosync_conf_changed();
    let noted = match text {
        Some(text) => files::write_whole(&path, text.as_bytes(), 0o644),
        None => files::remove(&path).map(drop),
    };
    noted.with_context(|| format!("cannot write {}", path.display()))
}

fn drop_old_backups(path: &Path) {
    let Some(folder) = path.parent() else { return };
    let Ok(entries) = std::fs::read_dir(folder) else { return };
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

/// Everything that makes this host a node, and all state of the cluster; the core must be stopped.
/// Hosts, tokens and users of pcsd stay.
pub async fn remove_all(app: &App) -> anyhow::Result<()> {
    // First what would bring it back.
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

/// This host among the [nodes](node_names).
pub fn own_name(app: &App) -> String {
    let known = std::fs::read_to_string(app.paths.node_name()).ok();
    known.filter(|name| node_names(app).contains(name)).unwrap_or_else(|| app.host.clone())
}

/// The other [nodes](node_names).
pub fn other_names(app: &App) -> Vec<String> {
    let own = own_name(app);
    node_names(app).into_iter().filter(|name| *name != own).collect()
}

/// Names of the nodes of this host's cluster; none outside of one.
pub fn node_names(app: &App) -> Vec<String> {
    let membership = crate::corosync::membership(app).unwrap_or_default();
    membership.nodes.into_iter().map(|node| node.name).filter(|name| !name.is_empty()).collect()
}

//! Replaces this node's corosync.conf, and keeps backups of the old ones.

use crate::app::App;
use anyhow::{Context, bail};
use rhapsody_conf::Conf;
use rhapsody_host::files;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// How many old corosync.conf files are kept in the directory of the current one.
const BACKUPS_MAX: usize = 50;

/// The error when the current file is at least as new as the one that should replace it.
pub const NOT_NEWER: &str = "corosync.conf was changed concurrently on this node; retry the command";

/// Replaces corosync.conf, and keeps the old one as `corosync.conf.UNIXTIME`. With `if_newer`, it fails unless the new
/// file has a higher `config_version`.
pub fn replace_corosync_conf(app: &App, text: &str, if_newer: bool) -> anyhow::Result<()> {
    static REPLACING: Mutex<()> = Mutex::new(());
    let _replacing = REPLACING.lock().unwrap_or_else(PoisonError::into_inner);
    crate::local::corosync::check(text)?;
    let path = app.paths.corosync_conf();
    let old = files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
    if let Some(old) = &old {
        if old == text.as_bytes() {
            return Ok(());
        }
        if if_newer && config_version(&String::from_utf8_lossy(old)) >= config_version(text) {
            bail!(NOT_NEWER);
        }
        back_up(&path, old)?;
    }
    files::write_whole(&path, text.as_bytes(), file_mode(text.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))?;
    if old.is_none() { super::finish_joining(app) } else { Ok(()) }
}

/// Replaces corosync.conf whatever its version.
pub fn overwrite_corosync_conf(app: &App, text: &str) -> anyhow::Result<()> {
    replace_corosync_conf(app, text, false)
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

/// The permissions for a corosync.conf with this content, which may include the cluster key.
pub(super) fn file_mode(text: &[u8]) -> u32 {
    Conf::parse(&String::from_utf8_lossy(text)).map_or(0o644, |conf| conf.file_mode())
}

fn config_version(text: &str) -> u64 {
    Conf::parse(text).map_or(0, |conf| conf.config_version())
}

/// Saves the `old` content of the file at `path` next to it.
fn back_up(path: &Path, old: &[u8]) -> anyhow::Result<()> {
    let backup = path.with_file_name(format!("corosync.conf.{}", rhapsody_host::unix_seconds()));
    files::write_whole(&backup, old, file_mode(old))
        .with_context(|| format!("cannot write {}", backup.display()))?;
    drop_old_backups(path);
    Ok(())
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

//! Stores the files that make this host a node, as other hosts send them, and removes them: keys, corosync.conf, and
//! Rhapsody's state.

mod corosync_conf;
mod target;

pub use corosync_conf::{NOT_NEWER, overwrite_corosync_conf, record_changed_conf, replace_corosync_conf};
pub use target::{Outcome, Overwrite, Target};

use crate::app::App;
use crate::local::seen;
use crate::replication::{self, Kind};
use anyhow::Context;
use rhapsody_engine::files::{entries_of, remove_tree};
use rhapsody_host::files;

/// Finishes the setup of a host that has received its first corosync.conf.
fn finish_joining(app: &App) -> anyhow::Result<()> {
    // Requests with an API token wait for the next exchange with the other nodes.
    app.api_tokens.synchronized.send_replace(false);
    [Kind::Secrets, Kind::Tokens, Kind::Hosts].into_iter().for_each(|kind| replication::wake(app, kind));
    // Not at once: a restore may be about to replace the other nodes' newer permissions too.
    replication::unsettle(app, Kind::Permissions);
    // Without this copy, pcsd makes one within seconds.
    let _ = rhapsody_engine::corosync_conf::keep_intact_copy(&app.paths);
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

/// Removes everything that makes this host a node, and all state of the cluster. The core must be stopped. pcsd keeps
/// its known hosts, tokens and users.
pub async fn remove_all(app: &App) -> anyhow::Result<()> {
    // Disable the engine first, so that it does not start again at boot.
    let engine = app.engine();
    engine.set_enabled(false).await?;
    engine.erase()?;
    app.secrets.store().remove_distributed()?;
    app.known_hosts.forget_versions()?;
    // Automation takes that file for the sign of a cluster.
    rhapsody_host::cib_copy::remove(&app.paths).context("cannot remove the copy of the CIB")?;
    files::remove(&seen::path(&app.paths)).context("cannot remove the state of planned work")?;
    app.readiness.runs.erase(&app.paths).context("cannot remove the record of the services' runs")?;
    app.readiness.fencings.erase(&app.paths).context("cannot remove the record of the takeovers")?;
    for path in [app.paths.corosync_conf(), app.paths.corosync_authkey(), app.paths.pacemaker_authkey()] {
        files::remove(&path).with_context(|| format!("cannot remove {}", path.display()))?;
    }
    for entry in entries_of(&app.paths.state())? {
        // A setup begins with this function, and must not delete what a reset has saved.
        // The last addresses belong to the known hosts, which stay.
        let kept = [app.paths.before_reset(), app.paths.last_addresses()];
        if entry.file_name() != "pcsd" && !kept.contains(&entry.path()) {
            remove_tree(&entry.path())?;
        }
    }
    Ok(())
}

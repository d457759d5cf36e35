//! `config backup`, which packs the newest files into a tarball, and `config restore`, which installs one on all
//! nodes.

use super::cib_file;
use super::newest::{self, Copies, Newest};
use crate::backup::{self, Backup};
use crate::cluster_files;
use crate::commands::{Ctx, Done, runner, stop_unless, unstored};
use anyhow::anyhow;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_ops::guards;
use rhapsody_procedures::files::{Ledger, Plan};
use rhapsody_rest::declared;
use rhapsody_rest::files::{self, Restore};

/// Returns the tarball in base64. A node without quorum may have missed changes, so it asks the others.
pub async fn backup(ctx: &Ctx, params: files::Backup) -> Done<String> {
    if !params.local && cluster_files::node_names(&ctx.app).len() > 1 {
        let mut copies = Copies::of(ctx, &cluster_files::other_names(&ctx.app)).await?;
        let holder = copies.holder_of_files();
        if !copies.doubts.is_empty() {
            let skips = params.force_flags.skip_offline();
            let report = Report::error(messages::config_backup_may_be_outdated(&copies.doubts));
            ctx.report(runner::nodes::skippable(report, skips));
            stop_unless(skips)?;
        }
        if let Some(holder) = holder.filter(|holder| holder.host != copies.here) {
            let tarball = newest::tarball_of(ctx, &holder).await.map_err(|error| {
                ctx.fail(Report::error(messages::config_backup_failed(error)).on_node(&*holder.host))
            })?;
            ctx.info(messages::config_backup_of_other_node(&holder.host));
            return Ok(tarball);
        }
    }
    let bytes = backup::create(&ctx.app, unstored::configuration(ctx).await)
        .map_err(|error| ctx.stop(messages::config_backup_failed(error)))?;
    Ok(BASE64_STANDARD.encode(bytes))
}

/// Restores a tarball on all of its nodes, or with `local` on this one. A CIB may stand in for the tarball.
pub async fn restore(ctx: &Ctx, params: Restore) -> Done {
    let failed = |error| ctx.stop(messages::config_restore_failed(error));
    let bytes = BASE64_STANDARD.decode(params.tarball.trim());
    let bytes = bytes.map_err(|_| failed(anyhow!("the tarball is not valid base64")))?;
    let bytes = match cib_file::as_xml(&bytes) {
        Some(_) if params.local => {
            return Err(failed(anyhow!("a CIB can only be given to all nodes; omit --local")));
        }
        Some(xml) => cib_file::to_tarball(ctx, &xml).await.map_err(failed)?,
        None => bytes,
    };
    let backup = Backup::parse(&bytes).map_err(failed)?;
    if params.local {
        warn_of_drbd(ctx, &backup, &[]).await;
        return backup.restore(&ctx.app, backup::Scope::Node).map_err(failed);
    }
    let nodes = nodes_of(&backup);
    let seen = runner::nodes::require_stopped(ctx, &nodes).await?;
    warn_of_drbd(ctx, &backup, &nodes).await;
    // A restore is the last resort, so it goes on even if no node can store its record.
    let command = runner::command(ctx, &declared::CONFIG_RESTORE, &[], true, false)?;
    let admitted = Ledger::read(ctx, command, &nodes).await.admit(ctx).await?;
    admitted.run(ctx, Plan::restore(&nodes, bytes), seen).await
}

/// Compares the backup with the newest configuration on this node and on `nodes`. The node with the stale copy was away
/// when DRBD's handler barred it, so its own configuration would not show that.
async fn warn_of_drbd(ctx: &Ctx, backup: &Backup, nodes: &[String]) {
    let Ok(restored) = Cib::parse(&backup.cib()) else { return };
    let Ok(Newest { cib: newest, .. }) = newest::configuration(ctx, nodes).await else { return };
    ctx.report_all(guards::mirror_warnings(&newest.unwrap_or_else(Cib::empty), &restored));
}

/// The nodes in the backup's corosync.conf.
fn nodes_of(backup: &Backup) -> Vec<String> {
    let conf = Conf::parse(&backup.corosync_conf());
    let nodes = conf.map(|conf| conf.settings().nodes).unwrap_or_default();
    nodes.into_iter().map(|node| node.name).collect()
}

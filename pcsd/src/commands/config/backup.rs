//! `config backup`, which packs the newest files into a tarball, and `config restore`, which installs one on all
//! nodes.

use super::cib_file;
use super::newest::{self, Copies, Newest};
use super::tarball::{self, Backup};
use crate::auth::acl_filter;
use crate::commands::cluster::unstored;
use crate::commands::{cib, runner};
use crate::local::cluster_files;
use crate::run::{Ctx, Done, stop_unless};
use anyhow::anyhow;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_cib::Cib;
use rhapsody_cib::data_state::{self, Replacement};
use rhapsody_conf::Conf;
use rhapsody_ops::cluster::cib_push;
use rhapsody_ops::resource::tree;
use rhapsody_ops::work::ForceFlags;
use rhapsody_ops::{cib_diff, guards};
use rhapsody_procedures::files::{Ledger, Plan};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::declared;
use rhapsody_requests::files::{self, Restore, RestorePreview};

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
    let bytes = tarball::create(&ctx.app, unstored::configuration(ctx).await)
        .map_err(|error| ctx.stop(messages::config_backup_failed(error)))?;
    Ok(BASE64_STANDARD.encode(bytes))
}

/// The tarball of a request. A CIB may stand in for it.
async fn tarball_of(ctx: &Ctx, params: &Restore) -> anyhow::Result<Vec<u8>> {
    let bytes = BASE64_STANDARD.decode(params.tarball.trim());
    let bytes = bytes.map_err(|_| anyhow!("the tarball is not valid base64"))?;
    match cib_file::as_xml(&bytes) {
        Some(_) if params.local => Err(anyhow!("a CIB can only be given to all nodes; omit --local")),
        Some(xml) => cib_file::to_tarball(ctx, &xml).await,
        None => Ok(bytes),
    }
}

/// Compares a backup with the newest configuration, and with this node's other files. The cluster may run.
pub async fn preview(ctx: &Ctx, params: Restore) -> Done<RestorePreview> {
    let failed = |error| ctx.stop(messages::config_restore_failed(error));
    let bytes = tarball_of(ctx, &params).await.map_err(failed)?;
    let (bytes, doubts) = with_present_data_state(ctx, bytes, &params.force_flags).await.map_err(failed)?;
    if !doubts.is_empty() {
        ctx.warning(messages::data_state_unknown(&doubts));
    }
    let backup = Backup::parse(&bytes).map_err(failed)?;
    let restored = Cib::parse(&backup.cib()).map_err(|error| failed(error.into()))?;
    let compared = if params.local { Vec::new() } else { nodes_of(&backup) };
    let present = newest::configuration(ctx, &compared).await?.cib.unwrap_or_else(Cib::empty);
    let visible = |cib: Cib| {
        acl_filter::earlier_for_user(&ctx.app, &ctx.user, &present, cib)
            .ok_or_else(|| cib::nothing_visible(ctx))
    };
    let own_conf = crate::local::corosync::text(&ctx.app.paths).map_err(|error| failed(error.into()))?;
    let (before, after) = (visible(present.clone())?, visible(restored)?);
    Ok(RestorePreview {
        diff: cib_diff::lines(&before, &after),
        corosync_conf: (without_key(&own_conf.unwrap_or_default()), without_key(&backup.corosync_conf())),
        replaced: backup.replaced(&ctx.app),
    })
}

/// The key in a file that cannot be parsed could not be found, so such a file counts as empty.
fn without_key(conf: &str) -> String {
    let mut conf = Conf::parse(conf).unwrap_or_default();
    if conf.get("totem", "key").is_some() {
        conf.set("totem", "key", rhapsody_cib::secrets::HIDDEN);
    }
    conf.tidy()
}

/// Restores a tarball on all of its nodes, or with `local` on this one.
pub async fn restore(ctx: &Ctx, params: Restore) -> Done {
    let failed = |error| ctx.stop(messages::config_restore_failed(error));
    let bytes = tarball_of(ctx, &params).await.map_err(failed)?;
    let backup = Backup::parse(&bytes).map_err(failed)?;
    if params.local {
        return restore_here(ctx, bytes, tarball::Scope::Node, &params.force_flags).await.map_err(failed);
    }
    let nodes = nodes_of(&backup);
    let seen = runner::nodes::require_stopped(ctx, &nodes).await?;
    let (bytes, doubts) = with_present_data_state(ctx, bytes, &params.force_flags).await.map_err(failed)?;
    if !doubts.is_empty() {
        let is_forced = params.force_flags.force();
        ctx.report(Report::unless_forced(is_forced, messages::data_state_unknown(&doubts)));
        stop_unless(is_forced)?;
    }
    // A restore is the last resort, so it goes on even if no node can store its record.
    let command = runner::command(ctx, &declared::CONFIG_RESTORE, &[], true, false)?;
    let admitted = Ledger::read(ctx, command, &nodes).await.admit(ctx).await?;
    admitted.run(ctx, Plan::restore(&nodes, bytes), seen).await
}

/// Restores a tarball on this node. The other nodes may be down or half restored, so they need not answer.
pub async fn restore_here(
    ctx: &Ctx,
    tarball: Vec<u8>,
    scope: tarball::Scope,
    flags: &ForceFlags,
) -> anyhow::Result<()> {
    let (tarball, doubts) = with_present_data_state(ctx, tarball, flags).await?;
    Backup::parse(&tarball)?.restore(&ctx.app, scope)?;
    if !doubts.is_empty() {
        ctx.warning(messages::data_state_unknown(&doubts));
    }
    Ok(())
}

/// Gives the tarball the bars and records of the newest configuration of all its nodes. The node with the stale copy was
/// away when DRBD's handler barred it, so its own configuration would not do. Also returns why a newer one may exist.
async fn with_present_data_state(
    ctx: &Ctx,
    tarball: Vec<u8>,
    flags: &ForceFlags,
) -> anyhow::Result<(Vec<u8>, Vec<String>)> {
    let backup = Backup::parse(&tarball)?;
    let mut restored = Cib::parse(&backup.cib())?;
    let members = nodes_of(&backup);
    let Ok(Newest { cib, mut doubts }) = newest::configuration(ctx, &members).await else {
        anyhow::bail!("the present configuration cannot be examined");
    };
    let mut present = cib.unwrap_or_else(Cib::empty);
    remove_later_members(&mut present, &members);
    let is_promotable = |it| restored.name(it) == "bundle" || tree::is_promotable(&restored, it);
    let has_replicas = restored.resources().is_some_and(|all| restored.children(all).any(is_promotable));
    if flags.is_data_restored() || !has_replicas {
        doubts.clear();
    }
    let kept = if flags.is_data_restored() {
        None
    } else if data_state::has_resources(&present) {
        cib_push::keep_data_state(&present, &mut restored, Replacement::Copy)
    } else {
        leave_out_records(&mut restored, flags.force())?
    };
    let tarball = if kept.is_some() { tarball::with_cib(&tarball, &restored)? } else { tarball };
    ctx.report_all(kept.into_iter().chain(guards::mirror_warnings(&present, &restored)).collect());
    Ok((tarball, doubts))
}

/// An empty cluster cannot tell whether the primary has changed since the backup. A wrong record would promote old data.
fn leave_out_records(restored: &mut Cib, is_forced: bool) -> anyhow::Result<Option<Report>> {
    let records = data_state::take_agents_records(restored);
    if records.is_empty() {
        return Ok(None);
    }
    let named = data_state::listed(&records);
    anyhow::ensure!(
        is_forced,
        "the backup records which node was the primary ({named}), and another node may have newer data by now. If \
         you have restored the data too, add --data-restored. Otherwise add --force, which leaves these records out. \
         {CHOOSE_PRIMARY}"
    );
    let text = format!("Left out: {named}. {CHOOSE_PRIMARY}");
    Ok(Some(Report::warning(messages::data_state_kept(text, &[], &records))))
}

const CHOOSE_PRIMARY: &str = "After the restore, start only the node with the newest data, run 'rhapsody quorum \
    unblock' there, and start the other nodes once that node is promoted";

/// A node that the backup does not know leaves the cluster, and its records must not bring it back into the CIB.
fn remove_later_members(present: &mut Cib, members: &[String]) {
    let is_member = |node| members.iter().any(|name| present.attr(node, "uname") == Some(name));
    let nodes = present.nodes().into_iter().flat_map(|all| present.children(all));
    let later: Vec<_> =
        nodes.filter(|it| !is_member(*it) && present.attr(*it, "type") != Some("remote")).collect();
    later.into_iter().for_each(|node| present.remove(node));
}

/// The nodes in the backup's corosync.conf.
fn nodes_of(backup: &Backup) -> Vec<String> {
    let conf = Conf::parse(&backup.corosync_conf());
    let nodes = conf.map(|conf| conf.settings().nodes).unwrap_or_default();
    nodes.into_iter().map(|node| node.name).collect()
}

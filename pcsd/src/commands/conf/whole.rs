//! Commands that distribute, write or reload corosync.conf and its key as whole files.

use super::nodes::fencing::{self, OnHarm};
use super::{validate, version};
use crate::commands::cluster::setup;
use crate::commands::quorum::view::{self, QuorumView};
use crate::commands::runner;
use crate::replication::node_files;
use crate::replication::node_files::Target;
use crate::run::{Ctx, Done, stop_unless};
use base64::Engine as _;
use rhapsody_conf::Conf;
use rhapsody_procedures::files::Plan;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::files::{Authkey, Everywhere, SetConf};
use rhapsody_requests::{Nothing, declared};
use std::collections::BTreeSet;

/// The key lengths that the core accepts.
const KEY_BYTES: std::ops::RangeInclusive<usize> = 16..=4096;
/// Corosync does not start with a shorter key.
const COROSYNC_KEY_BYTES_MIN: usize = 128;

/// Sends this node's file to all nodes, whichever file they have, and reloads the running cluster.
pub async fn sync(ctx: &Ctx, params: Everywhere) -> Done {
    let conf = super::read(ctx)?;
    // An unsafe setting is tolerated if it is in force already. Without a readable record of that, none is tolerated.
    let in_force = std::fs::read_to_string(ctx.app.paths.corosync_conf_in_force()).unwrap_or_default();
    validate::refuse_unsafe(ctx, &conf, &Conf::parse(&in_force).unwrap_or_default())?;
    let (names, flags) = (super::names(&conf), params.force_flags);
    fencing::check(ctx, &conf, OnHarm::unless(flags.force())).await?;
    let command = runner::command(ctx, &declared::CLUSTER_SYNC, &[], flags.force(), flags.skip_offline())?;
    let admitted = super::read_ledger(ctx, command).await.admit(ctx).await?;
    let nodes = runner::nodes::query(ctx, &names, flags.skip_offline()).await?;
    check_lists_all_members(ctx, &names, &nodes.running, flags.skip_offline()).await?;
    let after = version::with_newest_version(ctx, conf, &nodes.reached).await?;
    admitted.run(ctx, Plan::copy(&after), nodes).await
}

/// Refuses a node list that leaves out a member. The cluster would refuse to reload it, but restarted nodes would read
/// it from disk and then be fenced.
async fn check_lists_all_members(
    ctx: &Ctx,
    names: &[String],
    running: &[String],
    skip_offline: bool,
) -> Done {
    let local_members = ctx.app.engine().members().await.map(|view| view.members).unwrap_or_default();
    let local_members = local_members.into_iter().filter(|member| member.online).map(|member| member.name);
    let peer_members = view::query(ctx, running).await.into_iter().flat_map(QuorumView::members);
    let members: BTreeSet<String> = local_members.chain(peer_members).collect();
    if members.is_empty() && !running.is_empty() {
        let unknown = Report::error(messages::corosync_members_unknown(running));
        ctx.report(runner::nodes::skippable(unknown, skip_offline));
        return stop_unless(skip_offline);
    }
    let left_out: Vec<String> = members.into_iter().filter(|name| !names.contains(name)).collect();
    if !left_out.is_empty() {
        return Err(ctx.stop(messages::corosync_config_leaves_out_members(&left_out)));
    }
    Ok(())
}

/// Writes the discovered nodes into this node's file. A running cluster passes the file to the other nodes, so their
/// pcsds need no access to each other.
pub async fn write(ctx: &Ctx, _: Nothing) -> Done {
    let mut conf = super::read(ctx)?;
    if !conf.searches().is_empty() {
        return Err(ctx.stop(messages::corosync_config_no_nodes()));
    }
    if !crate::local::corosync::uses_discovery(&ctx.app.paths) {
        ctx.info(messages::corosync_config_lists_nodes());
        return Ok(());
    }
    conf.succeed(conf.config_version());
    set(ctx, SetConf { file_content: conf.canonical() }).await?;
    if ctx.app.engine().is_running() {
        return reload(ctx, Nothing {}).await;
    }
    ctx.info(messages::corosync_config_written());
    Ok(())
}

/// Makes the cluster reload this node's file.
pub async fn reload(ctx: &Ctx, _: Nothing) -> Done {
    // The file is in place already, and takes effect at the next start in any case.
    if let Ok(conf) = super::read(&ctx.reporting_to(Default::default())) {
        fencing::check(ctx, &conf, OnHarm::Warn).await?;
    }
    let reloading = ctx.app.engine().reload(ctx.timeout_at_least(runner::RELOAD_TIMEOUT)).await;
    reloading.map_err(|error| ctx.stop(messages::corosync_config_reload_error(&error.to_string())))?;
    ctx.info(messages::corosync_config_reloaded());
    Ok(())
}

/// Replaces the file on this node only, without a reload.
pub async fn set(ctx: &Ctx, params: SetConf) -> Done {
    node_files::overwrite_corosync_conf(&ctx.app, &params.file_content).map_err(|error| {
        ctx.stop(messages::corosync_config_distribution_node_error_here(&format!("{error:#}")))
    })
}

/// Sends a new link key to all nodes. The running nodes switch to it with the reload that follows.
pub async fn authkey(ctx: &Ctx, params: Authkey) -> Done {
    let flags = params.force_flags;
    let key = params.key.map_or_else(|| setup::new_key(ctx, "corosync authkey"), Ok)?;
    // Invalid base64 is refused as a key of length 0.
    let key = base64::engine::general_purpose::STANDARD.decode(key).unwrap_or_default();
    check_key_length(ctx, key.len(), flags.force())?;
    let conf = super::read(ctx)?;
    if conf.inline_key().is_some() {
        let reason =
            "the key is `totem.key` in corosync.conf; change it there ('rhapsody cluster config edit')";
        return Err(ctx.stop(messages::cluster_request_failed(reason)));
    }
    let command = runner::command(ctx, &declared::CLUSTER_AUTHKEY, &[], flags.force(), flags.skip_offline())?;
    let admitted = super::read_ledger(ctx, command).await.admit(ctx).await?;
    let names = super::names(&conf);
    let nodes = runner::nodes::query(ctx, &names, flags.skip_offline()).await?;
    // A damaged key is a reason for this command, and must not reach the other nodes if that fails.
    let previous =
        rhapsody_host::files::read_optional(&Target::CorosyncAuthkey.path(&ctx.app)).ok().flatten();
    let previous = previous.filter(|key| KEY_BYTES.contains(&key.len()));
    admitted.run(ctx, Plan::key(&names, key, previous), nodes).await
}

fn check_key_length(ctx: &Ctx, length: usize, forced: bool) -> Done {
    if !KEY_BYTES.contains(&length) {
        return Err(ctx.stop(messages::invalid_authkey(length, *KEY_BYTES.start(), *KEY_BYTES.end())));
    }
    if length < COROSYNC_KEY_BYTES_MIN {
        let mut message = messages::invalid_authkey(length, COROSYNC_KEY_BYTES_MIN, *KEY_BYTES.end());
        message.message.insert_str(0, "for Corosync, ");
        if !forced && ctx.app.engine().capabilities().external_daemons {
            return Err(ctx.fail(Report::error(message).forceable("FORCE")));
        }
        ctx.warning(message);
    }
    Ok(())
}

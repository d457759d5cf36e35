//! The settings in corosync.conf and the CIB that watchdog fencing depends on.

use crate::commands::{Ctx, Done, cib, conf, live, stored_cib};
use crate::daemons::{Daemon, sbd};
use rhapsody_api::{Report, messages};
use rhapsody_cib::{Cib, duration};
use rhapsody_conf::Conf;
use rhapsody_ops::conf::QUORUM_UPDATE;
use rhapsody_ops::options::Options;
use rhapsody_ops::table::CLUSTER_PROPERTY_SET_PROPERTIES as SET_PROPERTIES;
use rhapsody_ops::{property, quorum};
use rhapsody_rest::daemons::sbd_devices;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::timing;
use std::collections::BTreeMap;

/// The cluster property that turns watchdog fencing on, and its name since Pacemaker 3.0.
const TIMEOUT_PROPERTIES: [&str; 2] = ["stonith-watchdog-timeout", "fencing-watchdog-timeout"];

fn settings(ctx: &Ctx) -> Done<BTreeMap<String, String>> {
    sbd::settings(&ctx.app.paths).map_err(|error| ctx.stop(messages::unable_to_get_sbd_config(error)))
}

/// This node's variables, if sbd is enabled.
pub async fn settings_in_use(ctx: &Ctx) -> Done<Option<BTreeMap<String, String>>> {
    let in_use = match sbd::is_built_in(&ctx.app) {
        true => ctx.app.paths.watchdog_enabled().exists(),
        false => Daemon::Sbd.state(&ctx.app).await.enabled,
    };
    in_use.then(|| settings(ctx)).transpose()
}

/// Returns the token timeout and the longest wait for the quorum device's vote.
fn recovery_ms(conf: &Conf) -> (u64, u64) {
    let token_ms = conf.settings().token_ms;
    (token_ms, conf.witness().map_or(0, |witness| witness.vote_wait_ms(token_ms)))
}

/// The shortest timeout of a diskless watchdog that does not reset the survivors of a fault.
pub fn timeout_min_s(conf: &Conf) -> u32 {
    let (token_ms, vote_ms) = recovery_ms(conf);
    timing::timeout_min_s(token_ms, vote_ms)
}

/// Refuses settings that the core would not accept, or whose timeout is too short for this corosync.conf.
pub fn check_settings(ctx: &Ctx, settings: Result<Settings, String>, conf: &Conf) -> Done {
    let (token_ms, vote_ms) = recovery_ms(conf);
    let checked = settings.and_then(|settings| match settings.disks.is_empty() {
        true => timing::check_recovery(settings.timeout_s, token_ms, vote_ms),
        false => Ok(()),
    });
    checked.map_err(|reason| ctx.stop(messages::sbd_settings_unsafe(&reason)))
}

/// Checks the timeouts of the armed watchdogs. A running node keeps the one that it was started with, even if its file
/// has changed.
async fn check_armed(ctx: &Ctx, conf: &Conf) -> Done {
    let Some(cib) = live_cib(ctx).await else { return Ok(()) };
    let (token_ms, vote_ms) = recovery_ms(conf);
    for (node, timeout_s) in rhapsody_status::watchdog::diskless_timeouts(&cib) {
        timing::check_recovery(timeout_s, token_ms, vote_ms).map_err(|reason| {
            ctx.stop(messages::sbd_settings_unsafe(&format!("{reason}, and restart the cluster on {node}")))
        })?;
    }
    Ok(())
}

/// Returns the live CIB, or `None` if the cluster does not respond on this node.
async fn live_cib(ctx: &Ctx) -> Option<Cib> {
    Cib::parse(&ctx.app.engine().snapshot().await.ok()?.cib).ok()
}

/// Whether the votes can split evenly, with nothing to decide between the halves.
fn can_tie(conf: &Conf) -> bool {
    let quorum = conf.settings().quorum;
    quorum.expected_votes.is_multiple_of(2) && quorum.device.is_none() && quorum.auto_tie_breaker.is_none()
}

/// Enables `auto_tie_breaker` if diskless sbd needs it. Without `may_change` it only warns, or refuses the unsafe case
/// of a two-node cluster.
pub async fn with_tie_breaker(ctx: &Ctx, conf: Conf, may_change: bool) -> Done<Conf> {
    if !can_tie(&conf) {
        return Ok(conf);
    }
    if may_change {
        ctx.warning(messages::corosync_quorum_atb_will_be_enabled_due_to_sbd());
        let quorum_options = Options::from([("auto_tie_breaker".to_owned(), "1".to_owned())]);
        return conf::nodes::changed(ctx, QUORUM_UPDATE, &quorum::update::Request { quorum_options }, &conf)
            .await;
    }
    if conf.settings().quorum.two_node {
        return Err(ctx.stop(messages::sbd_requires_tie_breaker(true)));
    }
    ctx.warning(messages::sbd_requires_tie_breaker(false));
    Ok(conf)
}

/// Applies [`with_tie_breaker`] to any change of corosync.conf that makes a tie possible or worse. It also refuses a
/// change that makes a recovery outlast the watchdog.
pub async fn keep_tie_breaker(ctx: &Ctx, before: &Conf, after: Conf, running: &[String]) -> Done<Conf> {
    let paths = &ctx.app.paths;
    if sbd::is_built_in(&ctx.app) && timeout_min_s(&after) > timeout_min_s(before) {
        if paths.watchdog_enabled().exists() {
            check_settings(ctx, Settings::read(paths), &after)?;
        }
        check_armed(ctx, &after).await?;
    }
    let (old, new) = (before.settings().quorum, after.settings().quorum);
    let is_worse = can_tie(&after) && (!can_tie(before) || (new.two_node && !old.two_node));
    if !is_worse || !settings_in_use(ctx).await?.is_some_and(|settings| sbd_devices(&settings).is_empty()) {
        return Ok(after);
    }
    // If the user has just turned the tie breaker off, do not turn it on again.
    with_tie_breaker(ctx, after, running.is_empty() && old.auto_tie_breaker.is_none()).await
}

/// Refuses a `stonith-watchdog-timeout` that would not fence. With such a value, Pacemaker exits on every node.
pub async fn check_timeout(ctx: &Ctx, old: &Cib, new: &Cib) -> Done {
    for name in TIMEOUT_PROPERTIES {
        let Some(value) = new.property(name).filter(|value| old.property(name) != Some(value)) else {
            continue;
        };
        // A negative value asks for twice the watchdog's timeout.
        let wait_ms = if value.starts_with('-') { u64::MAX } else { duration::parse_ms(value).unwrap_or(0) };
        // The core checks the property itself, against what each node has announced.
        if wait_ms == 0 || sbd::is_built_in(&ctx.app) {
            continue;
        }
        if !Daemon::Sbd.state(&ctx.app).await.running {
            return Err(ctx.stop(messages::stonith_watchdog_timeout_cannot_be_set(name)));
        }
        let watchdog_s =
            settings(ctx)?.get("SBD_WATCHDOG_TIMEOUT").and_then(|text| duration::parse_seconds(text));
        let watchdog_s = watchdog_s.unwrap_or(timing::TIMEOUT_DEFAULT_S.into());
        if wait_ms <= watchdog_s.saturating_mul(1000) {
            return Err(ctx.stop(messages::stonith_watchdog_timeout_too_small(name, value, watchdog_s)));
        }
    }
    Ok(())
}

/// Turns watchdog fencing off, whether or not the cluster runs here. `value` is `0`, or empty to remove the property.
pub async fn clear_timeout(ctx: &Ctx, value: &str) -> Done {
    if !ctx.app.engine().is_running() {
        // Pacemaker would not start with the property and without sbd.
        return stored_cib::remove_properties(ctx, &TIMEOUT_PROPERTIES);
    }
    let cib = cib::current(ctx).await?;
    let mut names = TIMEOUT_PROPERTIES.to_vec();
    names.retain(|name| cib.property(name).is_some());
    match (names.is_empty(), value) {
        (true, "") => return Ok(()),
        (true, _) => names.push(TIMEOUT_PROPERTIES[0]),
        _ => {}
    }
    let cluster_properties = names.into_iter().map(|name| (name.to_owned(), value.to_owned())).collect();
    let request = property::set::Request { cluster_properties, ..Default::default() };
    live::run(ctx, SET_PROPERTIES.name, SET_PROPERTIES.params(&request)).await.map(drop)
}

/// Refuses to stop nodes if a watchdog would then reset one of them or its peer. An empty list means this node. The
/// check needs the cluster to run on this node.
pub async fn check_stop(ctx: &Ctx, nodes: &[String]) -> Done {
    if !sbd::is_built_in(&ctx.app) {
        return Ok(());
    }
    let (Some(cib), Ok(local)) = tokio::join!(live_cib(ctx), ctx.app.engine().local_node()) else {
        return Ok(());
    };
    let stopping = if nodes.is_empty() { &[local][..] } else { nodes };
    let peer = rhapsody_status::watchdog::without_disks(&cib)
        .into_iter()
        .find(|node| !stopping.iter().any(|name| name == node));
    if let Some(peer) = peer
        && conf::read(ctx)?.settings().quorum.two_node
    {
        return Err(ctx.fail(Report::error(messages::sbd_would_reset_peer(peer)).forceable("FORCE")));
    }
    let at_risk = rhapsody_status::watchdog::reset_by_shutdown(&cib, rhapsody_host::unix_seconds() as i64);
    let Some((node, resource)) = at_risk.iter().find(|(node, _)| stopping.contains(node)) else {
        return Ok(());
    };
    Err(ctx.fail(Report::error(messages::sbd_would_reset_node(node, resource)).forceable("FORCE")))
}

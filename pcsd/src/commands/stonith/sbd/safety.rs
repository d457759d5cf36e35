//! Keeps corosync.conf safe for diskless sbd: a recovery must end before the watchdog expires, and an even split must
//! leave one half with quorum.

use crate::commands::conf;
use crate::local::daemons::{Daemon, sbd};
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_ops::conf::QUORUM_UPDATE;
use rhapsody_ops::options::Options;
use rhapsody_ops::quorum;
use rhapsody_reports::messages;
use rhapsody_requests::daemons::sbd_devices;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::timing;
use std::collections::BTreeMap;

/// The times that pass before the survivors of a fault have quorum again.
struct RecoveryTimes {
    token_ms: u64,
    /// The longest wait for the quorum device's vote, or 0 without a device.
    vote_ms: u64,
}

impl RecoveryTimes {
    fn new(conf: &Conf) -> RecoveryTimes {
        let token_ms = conf.settings().token_ms;
        RecoveryTimes {
            token_ms,
            vote_ms: conf.witness().map_or(0, |witness| witness.vote_wait_ms(token_ms)),
        }
    }

    /// Fails if a diskless watchdog with this timeout would reset the survivors.
    fn check_watchdog(&self, timeout_s: u32) -> Result<(), String> {
        timing::check_recovery(timeout_s, self.token_ms, self.vote_ms)
    }
}

/// The variables in this node's sbd configuration.
pub(super) fn local_variables(ctx: &Ctx) -> Done<BTreeMap<String, String>> {
    sbd::settings(&ctx.app.paths).map_err(|error| ctx.stop(messages::unable_to_get_sbd_config(error)))
}

/// This node's variables, if sbd is enabled.
pub async fn variables_if_enabled(ctx: &Ctx) -> Done<Option<BTreeMap<String, String>>> {
    let is_enabled = if sbd::is_built_in(&ctx.app) {
        rhapsody_watchdog::sysconfig::is_enabled(&ctx.app.paths)
    } else {
        Daemon::Sbd.state(&ctx.app).await.enabled
    };
    is_enabled.then(|| local_variables(ctx)).transpose()
}

/// The shortest timeout of a diskless watchdog that does not reset the survivors of a fault.
pub fn timeout_min_s(conf: &Conf) -> u32 {
    let RecoveryTimes { token_ms, vote_ms } = RecoveryTimes::new(conf);
    timing::timeout_min_s(token_ms, vote_ms)
}

/// Refuses settings that could not be parsed, or whose timeout is too short for this corosync.conf.
pub fn check_settings(ctx: &Ctx, settings: Result<Settings, String>, conf: &Conf) -> Done {
    let refuse = |reason: String| ctx.stop(messages::sbd_settings_unsafe(&reason));
    let settings = settings.map_err(refuse)?;
    if settings.disks.is_empty() {
        RecoveryTimes::new(conf).check_watchdog(settings.timeout_s).map_err(refuse)?;
    }
    Ok(())
}

/// Checks the timeouts of the armed watchdogs. A running node keeps the one that it was started with, even if its file
/// has changed.
async fn check_armed(ctx: &Ctx, conf: &Conf) -> Done {
    let Some(cib) = live_cib(ctx).await else { return Ok(()) };
    let recovery = RecoveryTimes::new(conf);
    for (node, timeout_s) in rhapsody_status::watchdog::diskless_timeouts(&cib) {
        recovery.check_watchdog(timeout_s).map_err(|reason| {
            ctx.stop(messages::sbd_settings_unsafe(&format!("{reason}, and restart the cluster on {node}")))
        })?;
    }
    Ok(())
}

/// Returns the live CIB, or `None` if the cluster does not respond on this node.
pub(super) async fn live_cib(ctx: &Ctx) -> Option<Cib> {
    Cib::parse(&ctx.app.engine().snapshot().await.ok()?.cib).ok()
}

/// Whether the votes can split evenly, with nothing to decide between the halves.
fn can_tie(conf: &Conf) -> bool {
    let quorum = conf.settings().quorum;
    quorum.expected_votes.is_multiple_of(2) && quorum.device.is_none() && quorum.auto_tie_breaker.is_none()
}

/// Returns `conf` with `auto_tie_breaker` enabled, if its votes can split evenly. Call it only for diskless sbd, which
/// needs one half of such a split to keep quorum.
///
/// If `may_change` is false, `conf` stays as it is. A possible tie is then an error with `two_node`, and a warning
/// otherwise.
pub async fn with_tie_breaker(ctx: &Ctx, conf: Conf, may_change: bool) -> Done<Conf> {
    if !can_tie(&conf) {
        return Ok(conf);
    }
    if may_change {
        ctx.warning(messages::corosync_quorum_atb_will_be_enabled_due_to_sbd());
        let quorum_options = Options::from([("auto_tie_breaker".to_owned(), "1".to_owned())]);
        return conf::nodes::run_on_copy(
            ctx,
            QUORUM_UPDATE,
            &quorum::update::Request { quorum_options },
            &conf,
        )
        .await;
    }
    let is_two_node = conf.settings().quorum.two_node;
    let message = messages::sbd_requires_tie_breaker(is_two_node);
    if is_two_node {
        return Err(ctx.stop(message));
    }
    ctx.warning(message);
    Ok(conf)
}

/// Checks a change of corosync.conf against sbd, and returns the file to write. `running` has the nodes on which the
/// cluster runs.
///
/// With the built-in sbd, a change that makes a recovery slower is refused if a diskless watchdog would then expire
/// first. With any diskless sbd, [`with_tie_breaker`] is applied if the change makes a tie possible, or turns `two_node`
/// on while one is possible.
pub async fn guard_conf_change(ctx: &Ctx, before: &Conf, after: Conf, running: &[String]) -> Done<Conf> {
    let paths = &ctx.app.paths;
    if sbd::is_built_in(&ctx.app) && timeout_min_s(&after) > timeout_min_s(before) {
        if rhapsody_watchdog::sysconfig::is_enabled(paths) {
            check_settings(ctx, Settings::read(paths), &after)?;
        }
        check_armed(ctx, &after).await?;
    }
    let (old, new) = (before.settings().quorum, after.settings().quorum);
    let is_worse = can_tie(&after) && (!can_tie(before) || (new.two_node && !old.two_node));
    if !is_worse || !uses_diskless_sbd(ctx).await? {
        return Ok(after);
    }
    // If the user has just turned the tie breaker off, do not turn it on again.
    let may_change = running.is_empty() && old.auto_tie_breaker.is_none();
    with_tie_breaker(ctx, after, may_change).await
}

async fn uses_diskless_sbd(ctx: &Ctx) -> Done<bool> {
    Ok(variables_if_enabled(ctx).await?.is_some_and(|variables| sbd_devices(&variables).is_empty()))
}

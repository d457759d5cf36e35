//! Reboots this machine, and starts the cluster again afterwards.

use crate::app::App;
use crate::commands::fence_test::probe::boot_id;
use crate::commands::{Ctx, Done};
use rhapsody_engine::systemd;
use rhapsody_host::files;
use rhapsody_rest::Nothing;

const UNIT: &str = "rhapsody-pcsd.service";
/// The file with the id of the boot that is ending. It requests the next start, since a stopped cluster has no CIB that
/// could do so.
const START_FILE: &str = "start-after-reboot";

/// Returns the reason, if this machine could not reboot and come back.
pub(super) fn obstacle(app: &App) -> Option<String> {
    if !systemd::is_installed(&app.paths, UNIT) || boot_id().is_none() {
        Some("it does not run under systemd".to_owned())
    } else if !systemd::is_enabled(UNIT) || !systemd::is_active(UNIT) {
        Some("run 'systemctl enable --now rhapsody-pcsd' on it".to_owned())
    } else {
        None
    }
}

pub async fn report_obstacle(ctx: &Ctx, _: Nothing) -> Done<Option<String>> {
    Ok(obstacle(&ctx.app))
}

pub(super) async fn reboot(app: &App, boot: &str) -> Result<(), String> {
    if let Some(reason) = obstacle(app) {
        return Err(reason);
    }
    let path = app.paths.pcsd(START_FILE);
    files::write_whole(&path, boot.as_bytes(), 0o600)
        .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    tracing::info!("rebooting this node for the rolling reboot");
    systemd::systemctl(&["reboot"], systemd::ANSWER_TIME).await.map(drop).map_err(|error| error.to_string())
}

/// Cancels the request to start the cluster, after a reboot that did not begin.
pub(super) fn cancel_start(app: &App) {
    let _ = files::remove(&app.paths.pcsd(START_FILE));
}

/// Starts the cluster once after a rolling reboot, even if it is not enabled at boot.
pub async fn start_after_reboot(app: &App) {
    let Ok(previous_boot) = std::fs::read_to_string(app.paths.pcsd(START_FILE)) else { return };
    if boot_id() == Some(previous_boot) {
        return;
    }
    if let Err(error) = crate::local_node::start(app).await {
        tracing::error!("cannot start the cluster after the rolling reboot of this node: {error}");
    }
    cancel_start(app);
}

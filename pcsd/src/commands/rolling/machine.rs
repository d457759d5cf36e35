//! Reboots this machine, and starts the cluster again afterwards.

use crate::app::App;
use crate::auth::User;
use crate::commands::stonith::fence_test::probe::boot_id;
use crate::duties::{Next, Work};
use crate::peers;
use crate::run::{Ctx, Done};
use rhapsody_engine::systemd;
use rhapsody_host::files;
use rhapsody_requests::{CLUSTER_REBOOT_OBSTACLE, Nothing};
use std::sync::Arc;
use std::time::Duration;

/// The timeout for a node's response to whether it can reboot.
const NODE_TIMEOUT: Duration = Duration::from_secs(20);
const PCSD_UNIT: &str = "rhapsody-pcsd.service";

/// Returns the reason, if this machine could not reboot and come back.
fn obstacle(app: &App) -> Option<String> {
    if !systemd::is_installed(&app.paths, PCSD_UNIT) || boot_id().is_none() {
        Some("it does not run under systemd".to_owned())
    } else if !systemd::is_enabled(PCSD_UNIT) || !systemd::is_active(PCSD_UNIT) {
        Some("run 'systemctl enable --now rhapsody-pcsd' on it".to_owned())
    } else {
        None
    }
}

/// Returns this machine's [`obstacle`] to the node that plans a rolling reboot.
pub async fn report_obstacle(ctx: &Ctx, _: Nothing) -> Done<Option<String>> {
    Ok(obstacle(&ctx.app))
}

/// The first of the nodes that could not reboot and come back, with the reason.
pub async fn first_obstacle(ctx: &Ctx, nodes: &[String]) -> Option<(String, String)> {
    let here = super::own_name(&ctx.app).await;
    let (local, others): (Vec<String>, Vec<String>) = nodes.iter().cloned().partition(|node| *node == here);
    let user = User::superuser();
    let peer_responses =
        peers::call_all(&ctx.app, &others, CLUSTER_REBOOT_OBSTACLE, &Nothing {}, &user, NODE_TIMEOUT).await;
    let local_response = local.into_iter().map(|node| (node, Ok(obstacle(&ctx.app))));
    local_response.chain(peer_responses).find_map(|(node, response)| {
        let silence = |error| Some(format!("its rhapsody-pcsd is stopped or cannot tell ({error})"));
        Some((node, response.unwrap_or_else(silence)?))
    })
}

/// Requests a start of the cluster at the next boot, and has systemd begin the reboot.
pub async fn reboot(app: &App, current_boot: &str) -> Result<(), String> {
    if let Some(reason) = obstacle(app) {
        return Err(reason);
    }
    let path = app.paths.start_after_reboot();
    files::write_whole(&path, current_boot.as_bytes(), 0o600)
        .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    tracing::info!("rebooting this node for the rolling reboot");
    systemd::reboot().await.map(drop).map_err(|error| error.to_string())
}

/// Removes the request to start the cluster at the next boot.
pub fn clear_start_request(app: &App) {
    let _ = files::remove(&app.paths.start_after_reboot());
}

/// Starts the cluster once after a rolling reboot, even if it is not enabled at boot.
#[derive(Default)]
pub struct StartAfterReboot;

impl Work for StartAfterReboot {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        // The CIB cannot hold that request, since it is unavailable until then.
        let Ok(previous_boot) = std::fs::read_to_string(app.paths.start_after_reboot()) else {
            return Next::NEVER;
        };
        // Only pcsd has restarted, and the reboot is still to come.
        if boot_id() == Some(previous_boot) {
            return Next::NEVER;
        }
        let error = crate::commands::cluster::node::start(app).await.err();
        clear_start_request(app);
        Next::NEVER.with_error(
            error.map(|error| {
                format!("cannot start the cluster after the rolling reboot of this node: {error}")
            }),
        )
    }
}

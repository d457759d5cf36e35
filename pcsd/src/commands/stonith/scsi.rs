//! Registers this node with disks that were added to fence_scsi or fence_mpath, for `pcs stonith update-scsi-devices`.

use crate::local::daemons::tool;
use crate::run::{Ctx, Done};
use rhapsody_engine::tool::Output;
use rhapsody_reports::messages;
use rhapsody_requests::fencing::{UnfenceMpath, UnfenceScsi};

/// The exit status of a fence agent's `status` for a target that is fenced.
const STATUS_OFF: i32 = 2;

pub async fn unfence_scsi(ctx: &Ctx, request: UnfenceScsi) -> Done {
    unfence(ctx, "fence_scsi", &request.node, &request.original_devices, request.updated_devices).await
}

pub async fn unfence_mpath(ctx: &Ctx, request: UnfenceMpath) -> Done {
    unfence(ctx, "fence_mpath", &request.key, &request.original_devices, request.updated_devices).await
}

/// Unfences the node on the added devices, unless the existing ones show that it is fenced. `plug` identifies the node
/// to the agent.
async fn unfence(ctx: &Ctx, agent: &str, plug: &str, original: &[String], updated: Vec<String>) -> Done {
    let (existing, added): (Vec<_>, Vec<_>) =
        updated.into_iter().partition(|device| original.contains(device));
    if added.is_empty() {
        return Ok(());
    }
    if !existing.is_empty() {
        let status = run_agent(ctx, agent, "status", plug, &existing).await?;
        if status.code == Some(STATUS_OFF) {
            ctx.info(messages::stonith_unfencing_skipped_devices_fenced(&existing));
            return Ok(());
        }
        require_success(ctx, status)?;
    }
    require_success(ctx, run_agent(ctx, agent, "on", plug, &added).await?)
}

async fn run_agent(ctx: &Ctx, agent: &str, action: &str, plug: &str, devices: &[String]) -> Done<Output> {
    let action = format!("--action={action}");
    let devices = format!("--devices={}", devices.join(","));
    let plug = format!("--plug={plug}");
    let output = tool::output(&ctx.app.paths, agent, &[&action, &devices, &plug]).await;
    output.map_err(|error| ctx.stop(messages::stonith_unfencing_failed(error)))
}

fn require_success(ctx: &Ctx, output: Output) -> Done {
    output.success().map(drop).map_err(|error| ctx.stop(messages::stonith_unfencing_failed(error)))
}

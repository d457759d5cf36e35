//! Registers this node with disks that were added to fence_scsi or fence_mpath, for `pcs stonith update-scsi-devices`.

use super::{Ctx, Done};
use crate::daemons::tool;
use rhapsody_api::messages;
use rhapsody_rest::fencing::{UnfenceMpath, UnfenceScsi};

/// The exit status of a fence agent's `status` for a target that is fenced.
const OFF: i32 = 2;

pub async fn unfence_scsi(ctx: &Ctx, request: UnfenceScsi) -> Done {
    unfence(ctx, "fence_scsi", &request.node, &request.original_devices, request.updated_devices).await
}

pub async fn unfence_mpath(ctx: &Ctx, request: UnfenceMpath) -> Done {
    unfence(ctx, "fence_mpath", &request.key, &request.original_devices, request.updated_devices).await
}

/// Unfences the node on the added devices, unless the existing ones show that it is fenced.
async fn unfence(ctx: &Ctx, agent: &str, plug: &str, original: &[String], updated: Vec<String>) -> Done {
    let (existing, added): (Vec<_>, Vec<_>) =
        updated.into_iter().partition(|device| original.contains(device));
    if added.is_empty() {
        return Ok(());
    }
    for (action, devices) in [("--action=status", existing), ("--action=on", added)] {
        if devices.is_empty() {
            continue;
        }
        let arguments = [action, &format!("--devices={}", devices.join(",")), &format!("--plug={plug}")];
        let output = tool::output(&ctx.app.paths, agent, &arguments).await;
        let output = output.map_err(|error| ctx.stop(messages::stonith_unfencing_failed(error)))?;
        if action == "--action=status" && output.code == Some(OFF) {
            ctx.info(messages::stonith_unfencing_skipped_devices_fenced(&devices));
            break;
        }
        output.success().map_err(|error| ctx.stop(messages::stonith_unfencing_failed(error)))?;
    }
    Ok(())
}

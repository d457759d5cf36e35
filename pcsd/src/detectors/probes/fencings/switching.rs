//! Records whether a fencing that an administrator has asked for has switched a running node.
//!
//! A device also reports a success for a node that is off already, or when its plug is that of another machine.

use super::{boots, share, update};
use crate::app::App;
use crate::commands::log;
use crate::run::Ctx;
use crate::run::background_ctx;
use rhapsody_cib::sbd::WATCHDOG_AGENT;
use rhapsody_engine::EngineError;
use rhapsody_fencing::devices::Device;
use rhapsody_host::unix_seconds;
use rhapsody_procedures::View;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_readiness::tested::{DeviceTest, FencingRecord, Switching, devices_digest, usable_levels};
use rhapsody_reports::core::{Event, EventData, FenceAction, FenceState};
use rhapsody_requests::journal::Log;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

/// The history and the journals have the times of other nodes' clocks.
const SKEW_S: u64 = 30;
/// These agents are meant to leave the node running, also without `provides=unfencing`.
const WITHOUT_POWER: [&str; 8] = [
    "fence_aws_vpc_net",
    "fence_brocade",
    "fence_cisco_mds",
    "fence_heuristics_ping",
    "fence_ifmib",
    "fence_mpath",
    "fence_sanbox2",
    "fence_scsi",
];

/// What has followed a successful fencing.
#[derive(Clone, Copy, PartialEq)]
pub enum Seen {
    /// The node has booted, or its devices only cut it off.
    Fenced,
    KeptRunning,
}

/// Fences the node. The observation runs beside that, so it delays neither the fencing nor its result.
pub async fn fence_and_record(app: &Arc<App>, node: &str, action: FenceAction) -> Result<(), EngineError> {
    if action == FenceAction::On {
        return app.engine().fence(node.to_owned(), action).await;
    }
    fence(app, node, action, None).await.map(drop)
}

/// Reboots a node whose `boot` is known. Returns the observation, which goes on without its caller.
pub async fn fence_for_test(
    app: &Arc<App>,
    node: &str,
    boot: Option<String>,
) -> Result<JoinHandle<Option<Seen>>, EngineError> {
    fence(app, node, FenceAction::Reboot, boot).await
}

async fn fence(
    app: &Arc<App>,
    node: &str,
    action: FenceAction,
    boot: Option<String>,
) -> Result<JoinHandle<Option<Seen>>, EngineError> {
    let (sender, end) = oneshot::channel();
    let observation = tokio::spawn(observe(background_ctx(app), node.to_owned(), boot, end));
    let result = app.engine().fence(node.to_owned(), action).await;
    let _ = sender.send((result.is_ok(), unix_seconds()));
    result.map(|()| observation)
}

/// `end` brings the success of the fencing, and its time.
async fn observe(
    ctx: Ctx,
    node: String,
    boot: Option<String>,
    end: oneshot::Receiver<(bool, u64)>,
) -> Option<Seen> {
    let before = async { if boot.is_some() { boot } else { boots::current(&ctx, &node).await } };
    let (before, view) = tokio::join!(before, ctx.view());
    let (before, view, (has_succeeded, ended_s)) = (before?, view.ok()?, end.await.ok()?);
    let mut levels = usable_levels(&view.cib.upgraded(), &view.cluster, &node);
    let at = time_for(&update(&ctx.app, |_| {}).await, &node, ended_s as i64);
    let mut result = FencingRecord::default();
    if !has_succeeded {
        if !levels.is_empty() && has_tried_device(&ctx, &node, ended_s).await {
            result.failures.insert(node, at);
            share(&ctx, result).await;
        }
        return None;
    }

    let only_cuts_off = !levels.is_empty() && !levels.iter().flatten().any(switches_power);
    let kept_running = !only_cuts_off && boots::outlasts(&ctx, &node, &before).await?;
    if levels.len() > 1 {
        narrow(&mut levels, logged_device(&ctx, &node, ended_s).await.as_deref());
    }
    let digest = |view: &View| devices_digest(&view.cib.upgraded(), &view.cluster, &node);
    let mut devices = concerned_devices(&levels, kept_running);
    let seen = if kept_running && !devices.is_empty() { Seen::KeptRunning } else { Seen::Fenced };
    if !kept_running {
        result.switchings.insert(node.clone(), Switching::new(at, digest(&view)));
        // A later fencing with other devices may have caused the boot.
        if ctx.view().await.is_ok_and(|now| digest(&now) != digest(&view)) {
            devices.clear();
        }
    }
    let tests = devices.into_iter().map(|id| (id, DeviceTest::new(at, kept_running))).collect();
    result.device_tests.insert(node, tests);
    share(&ctx, result).await;
    Some(seen)
}

/// What has just happened must win each merge, also after a step of the clock.
fn time_for(record: &FencingRecord, node: &str, now: i64) -> i64 {
    let of_devices = record.device_tests.get(node).into_iter().flatten().map(|(_, test)| test.at);
    let of_node = record.switchings.get(node).map(|old| old.at).max(record.failures.get(node).copied());
    now.max(of_devices.chain(of_node).max().unwrap_or(0).saturating_add(1))
}

/// A request that was refused has tried no device.
async fn has_tried_device(ctx: &Ctx, node: &str, ended_s: u64) -> bool {
    ctx.fence_history().await.into_iter().flatten().any(|it| {
        it.target == node
            && it.state != FenceState::Success
            && it.completed.is_none_or(|at| at.unsigned_abs() + SKEW_S > ended_s)
    })
}

/// The device that has completed the fencing. Only the embedded engine's journal names it, on one node.
async fn logged_device(ctx: &Ctx, target: &str, ended_s: u64) -> Option<String> {
    let period = Log { from: ended_s.saturating_sub(SKEW_S), to: ended_s + SKEW_S, all: true };
    let journals = log::show(ctx, period).await.ok()?;
    let device = |event: &Event| match event.data() {
        EventData::FenceSucceeded { node, device, action, .. } if node == target && action != "on" => {
            Some((event.wall_ms.abs_diff(ended_s * 1000), device))
        }
        _ => None,
    };
    journals.iter().flat_map(|journal| &journal.events).filter_map(device).min().map(|(_, device)| device)
}

/// Keeps the levels that may have succeeded. Without a `logged` device, the watchdog counts as the last resort.
pub(super) fn narrow(levels: &mut Vec<Vec<Device>>, logged: Option<&str>) {
    let fits = |device: &Device| logged.map_or(device.agent != WATCHDOG_AGENT, |id| device.id == id);
    if levels.iter().flatten().any(fits) {
        levels.retain(|level| level.iter().any(fits));
    }
}

/// One of `levels` has succeeded. A node that kept running puts all their devices in doubt, unless one level is meant to
/// leave it running. A fenced node proves only the devices that all have in common.
pub(super) fn concerned_devices(levels: &[Vec<Device>], kept_running: bool) -> BTreeSet<String> {
    let is_concerned = |device: &&Device| match kept_running {
        true => switches_power(device) && levels.iter().all(|level| level.iter().any(switches_power)),
        false => levels.iter().all(|level| level.iter().any(|other| other.id == device.id)),
    };
    levels.iter().flatten().filter(is_concerned).map(|device| device.id.clone()).collect()
}

pub fn switches_power(device: &Device) -> bool {
    !device.unfences && !WITHOUT_POWER.contains(&device.agent.as_str())
}

//! Records whether a fencing that an administrator has asked for has switched a running node.
//!
//! A device also reports a success for a node that is off already, or when its plug is that of another machine.

use super::update;
use crate::app::App;
use crate::commands::Ctx;
use crate::commands::rolling::background_ctx;
use crate::peers;
use rhapsody_api::core::{FenceAction, FenceState};
use rhapsody_engine::EngineError;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_readiness::tested::{Switching, devices_digest};
use rhapsody_rest::{CLUSTER_CHECK_FENCINGS, Nothing};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

const PEER_TIMEOUT: Duration = Duration::from_secs(2);
/// The history has the time of another node's clock.
const SKEW_S: i64 = 30;

/// Fences the node. The observation runs beside that, so it delays neither the fencing nor its result.
pub async fn fence_and_record(app: &Arc<App>, node: &str, action: FenceAction) -> Result<(), EngineError> {
    let (sender, success) = oneshot::channel();
    if action != FenceAction::On {
        tokio::spawn(observe(background_ctx(app), node.to_owned(), success));
    }
    let result = app.engine().fence(node.to_owned(), action).await;
    let _ = sender.send(result.is_ok());
    result
}

async fn observe(ctx: Ctx, node: String, success: oneshot::Receiver<bool>) -> Option<()> {
    let (before, view) = tokio::join!(boot_of(&ctx, &node), ctx.view());
    let (before, view, has_succeeded) = (before?, view.ok()?, success.await.ok()?);
    let now = rhapsody_host::unix_seconds() as i64;
    let devices = rhapsody_fencing::devices::devices(&view.cib, &node, now);
    let is_certain = if has_succeeded {
        let cuts_only_storage = !devices.is_empty() && devices.iter().all(|device| device.unfences);
        cuts_only_storage || boot_of(&ctx, &node).await != Some(before)
    } else {
        // A request that was refused has tried no device.
        let mut history = ctx.fence_history().await?.into_iter();
        !devices.is_empty()
            && history.any(|it| {
                it.target == node
                    && it.state != FenceState::Success
                    && it.completed.is_none_or(|at| at > now - SKEW_S)
            })
    };
    is_certain.then_some(())?;
    let devices = devices_digest(&view.cib.upgraded(), &view.cluster, &node);
    update(&ctx.app, move |record| {
        // What has just happened must win each merge, also after a step of the clock.
        let last = record.switchings.get(&node).map(|old| old.at).max(record.failures.get(&node).copied());
        let at = now.max(last.unwrap_or(0).saturating_add(1));
        match has_succeeded {
            true => _ = record.switchings.insert(node, Switching::new(at, devices)),
            false => _ = record.failures.insert(node, at),
        }
    })
    .await;
    Some(())
}

async fn boot_of(ctx: &Ctx, node: &str) -> Option<String> {
    let nodes = [node.to_owned()];
    let responses =
        peers::call_all(&ctx.app, &nodes, CLUSTER_CHECK_FENCINGS, &Nothing {}, &ctx.user, PEER_TIMEOUT).await;
    responses.into_iter().next()?.1.ok()?.boot
}

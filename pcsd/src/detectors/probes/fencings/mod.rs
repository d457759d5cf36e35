//! Records the fencings that have switched a running node, and whether the services of a fenced node came back.
//!
//! Each surviving pcsd records what it sees, and the probes merge the records.

pub mod boots;
pub mod switching;
#[cfg(test)]
mod tests;
mod tracker;

pub use switching::{Seen, fence_and_record, fence_for_test};
pub use tracker::Tracker;

use super::store::Stored;
use super::{SHARE_TIMEOUT, blocking};
use crate::app::App;
use crate::commands::calls::{CLUSTER_CHECK_FENCED, Json};
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done};
use rhapsody_host::Paths;
use rhapsody_procedures::View;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_readiness::tested::FencingRecord;
use rhapsody_requests::readiness::NodeFencings;
use rhapsody_requests::{CLUSTER_CHECK_FENCINGS, Nothing};
use std::path::PathBuf;
use std::sync::Arc;

impl Stored for FencingRecord {
    const PATH: fn(&Paths) -> PathBuf = Paths::takeovers;
}

/// Handles a peer's request for this node's record.
pub async fn own_record(ctx: &Ctx, _: Nothing) -> Done<NodeFencings> {
    let mut own = NodeFencings { record: update(&ctx.app, |_| {}).await, ..Default::default() };
    (own.boot, own.uptime_ms) = boots::own(&ctx.app.paths);
    Ok(own)
}

/// Handles a peer's result of a fencing.
pub async fn receive(ctx: &Ctx, request: Json<FencingRecord>) -> Done {
    merge(&ctx.app, vec![request.json]).await;
    Ok(())
}

/// Stores the result of a fencing on all nodes. One that does not answer gets it with the next probes.
async fn share(ctx: &Ctx, result: FencingRecord) {
    merge(&ctx.app, vec![result.clone()]).await;
    let (others, request) = (cluster_files::other_names(&ctx.app), Json::from(result));
    peers::call_all(&ctx.app, &others, CLUSTER_CHECK_FENCED, &request, &ctx.user, SHARE_TIMEOUT).await;
}

/// Merges the records of the nodes that answer into this node's, and returns the result.
pub async fn collect(ctx: &Ctx, nodes: &[String]) -> FencingRecord {
    let asked =
        peers::call_all(&ctx.app, nodes, CLUSTER_CHECK_FENCINGS, &Nothing {}, &ctx.user, SHARE_TIMEOUT);
    let records = asked.await.into_iter().filter_map(|(_, response)| Some(response.ok()?.record));
    merge(&ctx.app, records.collect()).await
}

pub async fn merge(app: &Arc<App>, others: Vec<FencingRecord>) -> FencingRecord {
    update(app, |record| others.into_iter().for_each(|other| record.merge(other))).await
}

async fn update(app: &Arc<App>, edit: impl FnOnce(&mut FencingRecord) + Send + 'static) -> FencingRecord {
    let app = app.clone();
    let store = move || {
        app.readiness.fencings.update(&app.paths, |record| {
            edit(record);
            app.readiness.set_fencings(record);
        })
    };
    Arc::unwrap_or_clone(blocking(store).await.unwrap_or_default())
}

/// Records what this view shows of takeovers.
pub async fn follow(ctx: &Ctx, tracker: &mut Tracker, view: Arc<View>, now: i64) {
    // It is read after the view, so it has every fencing whose consequences the view shows.
    let Some(history) = ctx.fence_history().await else { return };
    let takeovers = tracker.step(&view, &history, now);
    update(&ctx.app, move |record| {
        for (service, takeover) in takeovers {
            let last = record.takeovers.entry(service).or_default();
            *last = takeover.replacing(last);
        }
        record.failures.retain(|node, _| view.node(node).is_some());
        record.device_tests.retain(|node, _| view.node(node).is_some());
        record.switchings.retain(|node, _| view.node(node).is_some());
        record.takeovers.retain(|name, _| view.cluster.config.resource_or_instance(name).is_some());
    })
    .await;
}

//! Collects the probe results of all members, and sends the combined evidence to each of them.

mod addresses;
pub mod boot;
pub mod cache;
pub mod fencings;
pub mod handed_cib;
pub mod host;
pub mod monitor;
mod replica_errors;
mod replication;
pub mod resources;
pub mod sharing;
pub mod store;
pub mod units;

pub use cache::{Cache, latest};

use super::{blocking, by_node, spares};
use crate::app::App;
use crate::auth::User;
use crate::commands::calls::{CLUSTER_CHECK_NODE, CLUSTER_CHECK_READ, CLUSTER_CHECK_RESULTS, Json};
use crate::commands::remote_node::reach;
use crate::commands::stonith::fence_test::survey;
use crate::detectors::worded::Worded;
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done, Sink};
use resources::Depth;
use rhapsody_cib::Cib;
use rhapsody_engine::EngineError;
use rhapsody_host::unix_seconds;
use rhapsody_readiness::tested::{FencingRecord, LastRuns};
use rhapsody_readiness::{Evidence, Layout, NodeEvidence, Standings, acknowledged};
use rhapsody_reports::task::CommandOptions;
use rhapsody_requests::Nothing;
use rhapsody_requests::fencing::{ProbeDevices, Probed};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The timeout for a node's response. It is longer than the node's own limit for its probes.
const NODE_TIMEOUT: Duration = Duration::from_secs(40);
pub const SHARE_TIMEOUT: Duration = Duration::from_secs(5);

/// The evidence as it is sent to other nodes.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Results {
    #[serde(flatten)]
    pub evidence: Evidence,
    pub standings: Standings,
    pub runs: LastRuns,
    fencings: FencingRecord,
}

/// Probes all online nodes and the fence devices, compares the spares, and gives every member the result.
///
/// It fails only if the engine does not respond, or a blocking task fails. A node that does not respond is recorded in
/// the evidence as silent, and a CIB that cannot be parsed counts as having no resources.
pub async fn renew(app: &Arc<App>, depth: Depth) -> Result<(), EngineError> {
    let _probing = app.readiness.probing.lock().await;
    let ctx = Ctx::new(app.clone(), User::superuser(), CommandOptions::default(), Sink::default());
    let (snapshot, view) = tokio::try_join!(app.engine().snapshot(), app.engine().members())?;
    let others = view.members.iter().filter(|member| member.online && member.name != view.local);
    app.readiness.handed.forget();
    let (remote, mut silent) = reach::introduce(app).await;
    let (remote, without_cib) = handed_cib::send(&ctx, remote, &snapshot.cib).await;
    silent.extend(without_cib);
    let others: Vec<String> = others.map(|member| member.name.clone()).chain(remote.clone()).collect();
    let taken_at = unix_seconds() as i64;
    let describe = move |cib: Cib| {
        (rhapsody_readiness::definitions(&cib), Layout::new(&cib, taken_at), acknowledged::all(&cib))
    };
    let (definitions, layout, acknowledged) =
        blocking(move || Cib::parse(&snapshot.cib).map(describe)).await?.unwrap_or_default();
    let mut evidence = Evidence { taken_at, definitions, silent, ..Evidence::default() };

    probe_nodes(&ctx, &view.local, &others, depth, &mut evidence).await;
    let reached: Vec<String> = others.into_iter().filter(|node| evidence.nodes.contains_key(node)).collect();
    let members: Vec<String> = reached.iter().filter(|node| !remote.contains(node)).cloned().collect();
    let (_, comparisons, fencings) = tokio::join!(
        survey::run(&ctx, &mut evidence),
        spares::run(&ctx, &view.local, &reached),
        fencings::collect(&ctx, &members)
    );
    let standings = comparisons.standings(&layout, &evidence, &acknowledged);
    let runs = comparisons.last_runs();
    let alike = comparisons.add_to(&layout, &mut evidence);

    let results = Results { evidence, standings, runs, fencings };
    send_results(&ctx, &members, &results, &alike).await;
    app.readiness.set_results(results, alike);
    Ok(())
}

/// Has this node and the others run their probes, in parallel, and adds their results to the evidence.
async fn probe_nodes(ctx: &Ctx, here: &str, others: &[String], depth: Depth, evidence: &mut Evidence) {
    let call = if depth == Depth::Validate { CLUSTER_CHECK_NODE } else { CLUSTER_CHECK_READ };
    let (local, of_peers) = tokio::join!(
        tokio::time::timeout(NODE_TIMEOUT, probe_node(ctx, depth)),
        peers::call_all(&ctx.app, others, call, &Nothing {}, &ctx.user, NODE_TIMEOUT)
    );
    let (responses, silent) = by_node(here, local.ok().and_then(Result::ok).map(Worded), of_peers);
    evidence.silent.extend(silent);
    evidence.nodes.extend(responses.into_iter().map(|(node, Worded(probed))| (node, probed)));
}

/// Sends the results to the nodes. Failures are ignored: such a node keeps its earlier evidence until that expires.
async fn send_results(
    ctx: &Ctx,
    nodes: &[String],
    results: &Results,
    alike: &rhapsody_inspect::spares::results::Alike,
) {
    let request = Json::from((Worded(results.clone()), alike.clone()));
    peers::call_all(&ctx.app, nodes, CLUSTER_CHECK_RESULTS, &request, &ctx.user, SHARE_TIMEOUT).await;
}

/// Handles a peer's request for this node's probes, with validations.
pub async fn validate_node(ctx: &Ctx, _: Nothing) -> Done<Worded<NodeEvidence>> {
    probe_node(ctx, Depth::Validate).await.map(Worded)
}

/// Handles a peer's request for this node's probes, without validations.
pub async fn read_node(ctx: &Ctx, _: Nothing) -> Done<Worded<NodeEvidence>> {
    probe_node(ctx, Depth::Read).await.map(Worded)
}

/// Runs this node's probes. Agents and parameters come from the CIB, never from the request.
async fn probe_node(ctx: &Ctx, depth: Depth) -> Done<NodeEvidence> {
    let mut own_addresses = rhapsody_inspect::network::own_addresses();
    let cib = handed_cib::or_live(ctx).await?;
    if cluster_files::is_remote_node(&ctx.app) {
        Box::pin(spares::recorder::record_on_remote_node(&ctx.app, &cib)).await;
    }
    let here = cluster_files::own_name(&ctx.app);
    let (app, node, now) = (ctx.app.clone(), here.clone(), unix_seconds() as i64);
    let probed = blocking(move || {
        let candidates = rhapsody_readiness::candidates(&cib, &node, now);
        let layout = Layout::new(&cib, now);
        let present = rhapsody_inspect::network::own_addresses();
        let is_moving =
            |address: &_| layout.moving_addresses.iter().any(|text| text.parse().as_ref() == Ok(address));
        own_addresses.retain(|address| present.contains(address) && is_moving(address));
        let mut evidence = resources::probe(&app, &node, &candidates, &layout.moving_paths, depth);
        if !own_addresses.is_empty() {
            let resources = rhapsody_readiness::discoverable(&cib, &node, now);
            evidence.findings.extend(addresses::findings(&node, &layout, &resources, &own_addresses));
        }
        let mut remote = rhapsody_readiness::remote::connectable_from(&cib, &node, now);
        remote.retain(|_| !cluster_files::is_remote_node(&app));
        (cib, candidates, layout, remote, evidence)
    });
    let (cib, candidates, layout, remote, mut evidence) =
        probed.await.map_err(|error| ctx.refused(&error))?;
    let (connections, replica_findings, ()) = tokio::join!(
        reach::probe(&ctx.app, &here, remote),
        replication::probe(ctx, &cib, &here, &layout, &candidates),
        host::probe(&ctx.app, &candidates, &mut evidence)
    );
    evidence.findings.extend(replica_findings);
    evidence.findings.extend(connections.findings);
    evidence.resources.extend(connections.resources);
    Ok(evidence)
}

/// Handles a peer's request to query fence devices from this node.
pub async fn query_devices(ctx: &Ctx, request: ProbeDevices) -> Done<Probed> {
    survey::query(ctx, request).await
}

/// Receives the evidence and the comparison of the spares from the node that has collected them.
pub async fn receive_results(
    ctx: &Ctx,
    request: Json<(Worded<Results>, rhapsody_inspect::spares::results::Alike)>,
) -> Done {
    let (Worded(mut results), alike) = request.json;
    fencings::merge(&ctx.app, vec![results.fencings.clone()]).await;
    // Use this node's clock, because the evidence expires by it.
    results.evidence.taken_at = unix_seconds() as i64;
    ctx.app.readiness.set_results(results, alike);
    Ok(())
}

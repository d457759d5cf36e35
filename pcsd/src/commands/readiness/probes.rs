//! Collects the probe results of all members, and sends the combined evidence to each of them.

use super::resources::Depth;
use super::{blocking, host, replication, resources, spares};
use crate::app::App;
use crate::auth::User;
use crate::commands::fence_test::survey;
use crate::commands::{Ctx, Done, Sink, cib, cluster};
use crate::{cluster_files, peers};
use rhapsody_api::task::CommandOptions;
use rhapsody_cib::Cib;
use rhapsody_engine::EngineError;
use rhapsody_readiness::{Evidence, Layout, NodeEvidence};
use rhapsody_rest::fencing::{ProbeDevices, Probed};
use rhapsody_rest::readiness::{Document, Share};
use rhapsody_rest::{
    CLUSTER_CHECK_NODE, CLUSTER_CHECK_READ, CLUSTER_CHECK_RESULTS, CLUSTER_CHECK_SHARE, Nothing,
};
use std::sync::Arc;
use std::time::Duration;

/// The timeout for a node's response. It is longer than the node's own limit for its probes.
const NODE_TIMEOUT: Duration = Duration::from_secs(40);
const SHARE_TIMEOUT: Duration = Duration::from_secs(5);

/// Probes all online members and the fence devices, compares the spares, and gives every member the result.
pub async fn renew(app: &Arc<App>, depth: Depth) -> Result<(), EngineError> {
    let _probing = app.readiness.probing.lock().await;
    let ctx = Ctx::new(app.clone(), User::superuser(), CommandOptions::default(), Sink::default());
    let (snapshot, view) = tokio::try_join!(app.engine().snapshot(), app.engine().members())?;
    let others = view.members.iter().filter(|member| member.online && member.name != view.local);
    let others: Vec<String> = others.map(|member| member.name.clone()).collect();
    let taken_at = rhapsody_host::unix_seconds() as i64;
    let read = move |cib: Cib| (rhapsody_readiness::definitions(&cib), Layout::new(&cib, taken_at));
    let (definitions, layout) =
        blocking(move || Cib::parse(&snapshot.cib).map(read)).await?.unwrap_or_default();
    let mut evidence = Evidence { taken_at, definitions, ..Evidence::default() };
    let call = if depth == Depth::Validate { CLUSTER_CHECK_NODE } else { CLUSTER_CHECK_READ };
    let (local, of_peers) = tokio::join!(
        tokio::time::timeout(NODE_TIMEOUT, probe_node(&ctx, depth)),
        peers::call_all(app, &others, call, &Nothing {}, &ctx.user, NODE_TIMEOUT)
    );
    let local = (view.local.clone(), local.ok().and_then(Result::ok));
    for (node, response) in of_peers.into_iter().map(|(node, response)| (node, response.ok())).chain([local])
    {
        match response {
            Some(response) => drop(evidence.nodes.insert(node, response)),
            None => evidence.silent.push(node),
        }
    }
    let reached: Vec<String> = others.into_iter().filter(|node| evidence.nodes.contains_key(node)).collect();
    let (_, comparisons) =
        tokio::join!(survey::run(&ctx, &mut evidence), spares::run(&ctx, &view.local, &reached));
    crate::commands::rolling::rehearsal::proofs::add_to(&ctx, &mut evidence).await;
    if let Ok(cib) = crate::commands::cib::whole(&ctx).await {
        comparisons.add_doubts(&rhapsody_readiness::acknowledged::all(&cib), &mut evidence);
    }
    let alike = comparisons.add_to(&layout, &mut evidence);
    let results = Document::new(serde_json::json!([evidence, alike]));
    let responses =
        peers::call_all(app, &reached, CLUSTER_CHECK_RESULTS, &results, &ctx.user, SHARE_TIMEOUT).await;
    // The pcsd of 0.2.0 accepts only the evidence.
    let older: Vec<String> =
        responses.into_iter().filter(|(_, response)| response.is_err()).map(|(node, _)| node).collect();
    let share = Share { evidence };
    peers::call_all(app, &older, CLUSTER_CHECK_SHARE, &share, &ctx.user, SHARE_TIMEOUT).await;
    app.readiness.set_evidence(share.evidence, alike);
    Ok(())
}

pub async fn of_node(ctx: &Ctx, _: Nothing) -> Done<NodeEvidence> {
    probe_node(ctx, Depth::Validate).await
}

pub async fn read_node(ctx: &Ctx, _: Nothing) -> Done<NodeEvidence> {
    probe_node(ctx, Depth::Read).await
}

/// Runs this node's probes. Agents and parameters come from the CIB, never from the request.
async fn probe_node(ctx: &Ctx, depth: Depth) -> Done<NodeEvidence> {
    let (cib, app) = (cib::whole(ctx).await?, ctx.app.clone());
    let (here, now) = (cluster_files::own_name(&app), rhapsody_host::unix_seconds() as i64);
    let probe = blocking(move || {
        let (candidates, layout) = (rhapsody_readiness::candidates(&cib, &here, now), Layout::new(&cib, now));
        (resources::probe(&app, &here, &candidates, &layout.moving_paths, depth), candidates, layout, here)
    });
    let (mut evidence, candidates, layout, here) =
        probe.await.map_err(|error| cluster::refused(ctx, &error))?;
    let (replicas, ()) = tokio::join!(
        replication::probe(&ctx.app, &here, &layout, &candidates),
        host::probe(&ctx.app, &candidates, &mut evidence)
    );
    evidence.findings.extend(replicas);
    Ok(evidence)
}

pub async fn of_devices(ctx: &Ctx, request: ProbeDevices) -> Done<Probed> {
    survey::query(ctx, request).await
}

/// Receives evidence from a pcsd of 0.2.0, which does not compare spares.
pub async fn receive(ctx: &Ctx, Share { mut evidence }: Share) -> Done {
    if let Ok(cib) = cib::whole(ctx).await {
        let layout = blocking(move || Layout::new(&cib, rhapsody_host::unix_seconds() as i64)).await;
        let reason = "the last probes were those of an older pcsd; run 'rhapsody cluster check' on this node";
        spares::not_compared(&layout.unwrap_or_default(), &mut evidence, |_, _| Some(reason.to_owned()));
    }
    store_evidence(ctx, evidence, spares::Alike::new());
    Ok(())
}

pub async fn receive_results(ctx: &Ctx, results: Document) -> Done {
    let (evidence, alike) = spares::read(ctx, results)?;
    store_evidence(ctx, evidence, alike);
    Ok(())
}

fn store_evidence(ctx: &Ctx, evidence: Evidence, alike: spares::Alike) {
    // Use this node's clock, because the evidence expires by it.
    let taken_at = rhapsody_host::unix_seconds() as i64;
    ctx.app.readiness.set_evidence(Evidence { taken_at, ..evidence }, alike);
}

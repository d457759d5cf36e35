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
const NODE_TIME: Duration = Duration::from_secs(40);
const SHARE_TIME: Duration = Duration::from_secs(5);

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
    let (own, theirs) = tokio::join!(
        tokio::time::timeout(NODE_TIME, probe_node(&ctx, depth)),
        peers::call_all(app, &others, call, &Nothing {}, &ctx.user, NODE_TIME)
    );
    let own = (view.local.clone(), own.ok().and_then(Result::ok));
    for (node, answer) in theirs.into_iter().map(|(node, answer)| (node, answer.ok())).chain([own]) {
        match answer {
            Some(answer) => drop(evidence.nodes.insert(node, answer)),
            None => evidence.silent.push(node),
        }
    }
    let reached: Vec<String> = others.into_iter().filter(|node| evidence.nodes.contains_key(node)).collect();
    let (_, comparisons) =
        tokio::join!(survey::run(&ctx, &mut evidence), spares::run(&ctx, &view.local, &reached));
    let alike = comparisons.add_to(&layout, &mut evidence);
    crate::commands::rolling::rehearsal::proofs::add_to(&ctx, &mut evidence).await;
    let results = Document::new(serde_json::json!([evidence, alike]));
    let answers =
        peers::call_all(app, &reached, CLUSTER_CHECK_RESULTS, &results, &ctx.user, SHARE_TIME).await;
    // The pcsd of 0.2.0 accepts only the evidence.
    let older: Vec<String> =
        answers.into_iter().filter(|(_, it)| it.is_err()).map(|(node, _)| node).collect();
    let share = Share { evidence };
    peers::call_all(app, &older, CLUSTER_CHECK_SHARE, &share, &ctx.user, SHARE_TIME).await;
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
        let why = "the last probes were those of an older pcsd; run 'rhapsody cluster check' on this node";
        spares::not_compared(&layout.unwrap_or_default(), &mut evidence, |_, _| Some(why.to_owned()));
    }
    keep(ctx, evidence, spares::Alike::new());
    Ok(())
}

pub async fn receive_results(ctx: &Ctx, results: Document) -> Done {
    let (evidence, alike) = spares::read(ctx, results)?;
    keep(ctx, evidence, alike);
    Ok(())
}

fn keep(ctx: &Ctx, evidence: Evidence, alike: spares::Alike) {
    // Use this node's clock, because the evidence expires by it.
    let taken_at = rhapsody_host::unix_seconds() as i64;
    ctx.app.readiness.set_evidence(Evidence { taken_at, ..evidence }, alike);
}

//! Checks that each spare node has everything that a running service uses. It only reads, and calls no agent.
//!
//! There are two steps. The active node describes the service in its [`Usages`], and each other node then reports what it
//! lacks.

pub mod census;
pub mod recorder;
mod this_host;
mod users;

pub use users::users_of;

use super::probes::handed_cib;
use super::{blocking, by_node};
use crate::commands::calls::{CLUSTER_CHECK_COMPARE, CLUSTER_CHECK_USAGE, Json};
use crate::commands::cib;
use crate::detectors::worded::Worded;
use crate::peers;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_inspect::containers::harms::Harms;
use rhapsody_inspect::host::Host;
use rhapsody_inspect::spares::results::Comparisons;
use rhapsody_inspect::spares::usage::Usages;
use rhapsody_readiness::Candidate;
use rhapsody_reports::conditions::Condition;
use rhapsody_reports::messages;
use rhapsody_requests::Nothing;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use this_host::read_host;
use tokio::sync::Semaphore;

/// The timeout for each of the two steps on a node.
const STEP_TIMEOUT: Duration = Duration::from_secs(15);
/// The timeout for a peer's response, which leaves it the time for its step.
const PEER_TIMEOUT: Duration = Duration::from_secs(20);

/// Limits the threads of the steps. The files in `/proc` of a process that hangs may hang too, and further rounds must
/// not add more such threads.
static READERS: Semaphore = Semaphore::const_new(2);

/// What one node lacks for each service.
pub type ByService = BTreeMap<String, Worded<rhapsody_inspect::spares::compare::Comparison>>;

/// Runs both steps on this node and on `others`.
pub async fn run(ctx: &Ctx, here: &str, others: &[String]) -> Comparisons {
    let (local, of_peers) = tokio::join!(
        describe_usage(ctx, Nothing {}),
        peers::call_all(&ctx.app, others, CLUSTER_CHECK_USAGE, &Nothing {}, &ctx.user, PEER_TIMEOUT)
    );
    let (of_nodes, silent) = by_node(here, local.ok(), of_peers);
    let usages: Usages = of_nodes.into_values().flat_map(|it| it.json).collect();
    let mut all = Comparisons { usages, by_node: BTreeMap::new(), silent: BTreeSet::from_iter(silent) };
    if all.usages.is_empty() {
        return all;
    }

    let request = Json::from(all.usages.clone());
    let (local, of_peers) = tokio::join!(
        compare_locally(ctx, request.clone()),
        peers::call_all(&ctx.app, others, CLUSTER_CHECK_COMPARE, &request, &ctx.user, PEER_TIMEOUT)
    );
    let (of_nodes, silent) = by_node(here, local.ok(), of_peers);
    let plain = |all: ByService| all.into_iter().map(|(id, Worded(it))| (id, it)).collect();
    all.by_node.extend(of_nodes.into_iter().map(|(node, it)| (node, plain(it.json))));
    all.silent.extend(silent);
    all
}

/// The first step: describes the services that are active on this node.
pub async fn describe_usage(ctx: &Ctx, _: Nothing) -> Done<Json<Usages>> {
    let usages = in_round(ctx, rhapsody_inspect::spares::collect::describe_services).await?;
    Ok(usages.into())
}

/// The second step: compares this node with the descriptions.
pub async fn compare_locally(ctx: &Ctx, request: Json<Usages>) -> Done<Json<ByService>> {
    let comparisons =
        in_round(ctx, move |host| rhapsody_inspect::spares::compare::compare_services(host, &request.json))
            .await?;
    Ok(ByService::from_iter(comparisons.into_iter().map(|(id, it)| (id, Worded(it)))).into())
}

/// The findings about the container of a resource that need no run of it.
pub async fn container_doubts(ctx: &Ctx, id: String) -> Done<Vec<Condition>> {
    let find = move |host: &Host| {
        let candidate = host.candidates.iter().find(|candidate| candidate.id == id)?;
        let container = rhapsody_inspect::containers::Container::of(host, candidate)?;
        let local_data = rhapsody_inspect::spares::local_data::finding(host, &id, &[], Some(&container));
        Some(container.doubts(candidate).into_iter().chain(local_data).collect())
    };
    Ok(on_host(ctx, find).await?.unwrap_or_default())
}

/// The harms of the containers that these units would run on this node. It reads only the units and what they name.
pub async fn container_harms(ctx: &Ctx, candidates: Vec<Candidate>) -> Done<Harms> {
    let kills_leftovers = ctx.app.engine().capabilities().kills_leftovers;
    let find = move || {
        let host = Host {
            candidates,
            kills_leftovers,
            reader: rhapsody_inspect::reader::Reader::new(&[]),
            ..Host::default()
        };
        rhapsody_inspect::containers::harms::find(&host)
    };
    match tokio::time::timeout(STEP_TIMEOUT, blocking(find)).await {
        Ok(harms) => harms.map_err(|error| ctx.refused(&error)),
        Err(_) => {
            Ok(Harms { unknown: ["reading the units takes too long".to_owned()].into(), ..Harms::default() })
        }
    }
}

/// Reads the facts about this node and runs `work` on them, on a blocking thread and within [`STEP_TIMEOUT`].
async fn on_host<T: Send + 'static>(ctx: &Ctx, work: impl FnOnce(&Host) -> T + Send + 'static) -> Done<T> {
    with_cib(ctx, cib::whole(ctx).await?, work).await
}

/// Like [`on_host`], for a step of a round of probes.
async fn in_round<T: Send + 'static>(ctx: &Ctx, work: impl FnOnce(&Host) -> T + Send + 'static) -> Done<T> {
    with_cib(ctx, handed_cib::or_live(ctx).await?, work).await
}

async fn with_cib<T: Send + 'static>(
    ctx: &Ctx,
    cib: Cib,
    work: impl FnOnce(&Host) -> T + Send + 'static,
) -> Done<T> {
    let app = ctx.app.clone();
    let reading = async {
        let permit = READERS.acquire().await;
        blocking(move || {
            // The thread holds the permit, because it outlives a timeout.
            let _permit = permit;
            let host = read_host(&app, &cib);
            let found = work(&host);
            host.failed_lookup.into_inner().map_or(Ok(found), Err)
        })
        .await
    };
    let Ok(result) = tokio::time::timeout(STEP_TIMEOUT, reading).await else {
        return Err(ctx.stop(messages::request_refused("reading the files of the services takes too long")));
    };
    result
        .map_err(|error| ctx.refused(&error))?
        .map_err(|error| ctx.stop(messages::account_lookup_failed(error)))
}

//! Checks that each spare node has everything that a running service uses. It only reads, and calls no agent.
//!
//! There are two steps. The active node describes the service in a [`Usage`], and each other node then reports what it
//! lacks.

pub mod census;
pub mod certificates;
mod collect;
mod compare;
mod containers;
pub mod files;
pub mod firewall;
mod host;
mod local_data;
mod masks;
pub mod network;
mod packages;
pub mod processes;
mod programs;
pub mod reader;
mod results;
pub mod runs;
pub mod settings;
mod standing;
mod unit;
mod usage;
mod users;

pub use containers::harms::Harms;
pub use files::{automounts, is_shared_file_system, mounts};
pub use masks::Masks;
pub use network::own_addresses;
pub use results::{Alike, Comparisons};
pub use usage::Port;
pub use users::users_of;

use super::probes::handed_cib;
use super::{blocking, by_node};
use crate::commands::calls::{CLUSTER_CHECK_COMPARE, CLUSTER_CHECK_USAGE, Json};
use crate::commands::cib;
use crate::peers;
use crate::run::{Ctx, Done};
use host::Host;
use rhapsody_cib::Cib;
use rhapsody_readiness::Candidate;
use rhapsody_reports::conditions::Condition;
use rhapsody_reports::messages;
use rhapsody_requests::Nothing;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::Semaphore;
use usage::Usage;

/// The timeout for each of the two steps on a node.
const STEP_TIMEOUT: Duration = Duration::from_secs(15);
/// The timeout for a peer's response, which leaves it the time for its step.
const PEER_TIMEOUT: Duration = Duration::from_secs(20);

/// Limits the threads of the steps. The files in `/proc` of a process that hangs may hang too, and further rounds must
/// not add more such threads.
static READERS: Semaphore = Semaphore::const_new(2);

/// The usage of each service, by its id.
pub type Usages = BTreeMap<String, Usage>;
/// What one node lacks for each service.
pub type ByService = BTreeMap<String, compare::Comparison>;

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
    all.by_node.extend(of_nodes.into_iter().map(|(node, it)| (node, it.json)));
    all.silent.extend(silent);
    all
}

/// The first step: describes the services that are active on this node.
pub async fn describe_usage(ctx: &Ctx, _: Nothing) -> Done<Json<Usages>> {
    let usages = in_round(ctx, collect::describe_services).await?;
    Ok(usages.into())
}

/// The second step: compares this node with the descriptions.
pub async fn compare_locally(ctx: &Ctx, request: Json<Usages>) -> Done<Json<ByService>> {
    let comparisons = in_round(ctx, move |host| compare::compare_services(host, &request.json)).await?;
    Ok(comparisons.into())
}

/// The findings about the container of a resource that need no run of it.
pub async fn container_doubts(ctx: &Ctx, id: String) -> Done<Vec<Condition>> {
    let find = move |host: &Host| {
        let candidate = host.candidates.iter().find(|candidate| candidate.id == id)?;
        let container = containers::Container::of(host, candidate)?;
        let local_data = local_data::finding(host, &id, &[], Some(&container));
        Some(container.doubts(candidate).into_iter().chain(local_data).collect())
    };
    Ok(on_host(ctx, find).await?.unwrap_or_default())
}

/// The harms of the containers that these units would run on this node. It reads only the units and what they name.
pub async fn container_harms(ctx: &Ctx, candidates: Vec<Candidate>) -> Done<Harms> {
    let kills_leftovers = ctx.app.engine().capabilities().kills_leftovers;
    let find = move || {
        let host = Host { candidates, kills_leftovers, reader: reader::Reader::new(&[]), ..Host::default() };
        containers::harms::find(&host)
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
            let host = Host::read(&app, &cib);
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

/// Texts of randomly chosen pieces for the tests of the parsers. They are the same in every run.
#[cfg(test)]
fn random_texts(pieces: &[&str]) -> Vec<String> {
    const TEXTS: usize = 2000;
    const PIECES_PER_TEXT: usize = 12;
    let mut state = 1_usize;
    let mut next_piece = || {
        // A linear congruential generator, whose low bits are poor.
        state = state.wrapping_mul(1_103_515_245).wrapping_add(12_345);
        pieces[(state >> 16) % pieces.len()]
    };
    (0..TEXTS).map(|_| (0..PIECES_PER_TEXT).map(|_| next_piece()).collect::<String>()).collect()
}

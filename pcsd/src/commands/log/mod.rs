//! The cluster's history: readable events of all nodes. They are read from the journals' files, so the cluster does not
//! have to run.

mod episode;
pub mod event_filter;
pub mod failovers;
pub mod index;
mod selection;

use super::access::hosts::warn_unreachable;
use crate::app::App;
use crate::local::cluster_files;
use crate::peers::{self, PeerError, PeerRequest};
use crate::run::{Ctx, Done};
use event_filter::EventFilter;
use rhapsody_engine::audit;
use rhapsody_engine::journal::blocks::Blocks;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::HISTORY_PART;
use rhapsody_requests::journal::{EVENTS_MAX, History, Log, OfNode, Query, Search, Selected, Wanted};
use selection::select;
use std::time::Duration;
use tokio::sync::Semaphore;

/// The timeout for a node that is alive, and may have much to read.
const NODE_TIMEOUT: Duration = Duration::from_secs(15);
/// A node that has not answered after this time must show that it is alive.
const DOUBT_DELAY: Duration = Duration::from_millis(300);
/// Limits the requests that read the journal's files at a time, and so their memory.
static JOURNAL_READERS: Semaphore = Semaphore::const_new(3);

/// Returns this node's events, filtered for the user.
pub async fn select_locally(ctx: &Ctx, query: Query) -> Done<Selected> {
    let filter = EventFilter::for_user(ctx).await?;
    let _reading = JOURNAL_READERS.acquire().await;
    let app = ctx.app.clone();
    let selected = tokio::task::spawn_blocking(move || read(&app, query, &filter)).await;
    Ok(selected.unwrap_or_else(|error| Selected { gaps: vec![error.to_string()], ..Selected::default() }))
}

fn read(app: &App, mut query: Query, filter: &EventFilter) -> Selected {
    // All events of a journal are about its own node.
    if matches!(&query.wanted, Wanted::About { names, .. } if names.contains(&cluster_files::own_name(app))) {
        query.wanted = Wanted::All;
    }
    // Other services' events must not use up the limit.
    if let Some(own) = filter.own.as_ref().filter(|_| query.wanted == Wanted::All) {
        query.wanted = Wanted::About { names: own.resources.iter().cloned().collect(), losses: true };
    }
    let seconds = |query: &Query| query.from_ms / 1000..=query.to_ms / 1000;
    let journal = if app.engine().capabilities().external_daemons {
        Blocks::of_events(seconds(&query), |visit| app.engine().visit_journal(&seconds(&query), visit))
    } else {
        Blocks::of_log(&app.paths.journal(), seconds(&query))
    };
    let Selected { mut events, mut gaps, mut cut_ms } = select(journal, &query, filter);
    if !matches!(query.wanted, Wanted::Problems | Wanted::LastFailover) {
        query.from_ms = query.from_ms.max(cut_ms.unwrap_or(0));
        let mut records = Vec::new();
        for log in audit::logs(&app.paths) {
            let selected = select(Blocks::of_log(&log, seconds(&query)), &query, filter);
            records.extend(selected.events);
            gaps.extend(selected.gaps);
            cut_ms = cut_ms.max(selected.cut_ms);
        }
        events = audit::merge(records, events);
    }
    if query.wanted == Wanted::All {
        let surplus = events.len().saturating_sub(query.limit.min(EVENTS_MAX));
        cut_ms = cut_ms.max(events.drain(..surplus).next_back().map(|event| event.wall_ms));
    }
    filter.apply_to_all(&mut events);
    Selected { events, gaps, cut_ms }
}

/// Returns the events by node. There is a warning for missing events, and for a node that does not respond.
pub async fn history(ctx: &Ctx, query: Query) -> Done<History> {
    // The other nodes would refuse the same user.
    EventFilter::for_user(ctx).await?;
    let others = if query.is_local { Vec::new() } else { cluster_files::other_names(&ctx.app) };
    let of_others = futures_util::future::join_all(others.iter().map(|node| select_on(ctx, node, &query)));
    let (own, of_others) = tokio::join!(select_locally(ctx, query.clone()), of_others);
    let own = (cluster_files::own_name(&ctx.app), Ok(own?));
    let mut history = History::default();
    for (node, response) in std::iter::once(own).chain(others.into_iter().zip(of_others)) {
        match response {
            Ok(Selected { events, gaps, cut_ms }) => {
                // The last failover is looked for as far as the journals go back, so it lacks nothing once it is found.
                let gaps =
                    gaps.into_iter().filter(|_| query.wanted != Wanted::LastFailover || events.is_empty());
                for gap in gaps.chain(cut_ms.filter(|_| query.limit >= EVENTS_MAX).map(too_many)) {
                    ctx.report(Report::warning(messages::log_incomplete(&gap)).on_node(node.clone()));
                }
                history.cut_ms = history.cut_ms.max(cut_ms);
                history.journals.push(OfNode { node, events });
            }
            Err(error) => {
                warn_unreachable(ctx, &node, HISTORY_PART.name, &error);
                history.silent.push(node);
            }
        }
    }
    Ok(history)
}

async fn select_on(ctx: &Ctx, node: &String, query: &Query) -> Result<Selected, PeerError> {
    let (nodes, timeout) = (std::slice::from_ref(node), ctx.request_timeout(NODE_TIMEOUT));
    let answer =
        async { peers::call_all(&ctx.app, nodes, HISTORY_PART, query, &ctx.user, timeout).await.remove(0).1 };
    let silence = async {
        tokio::time::sleep(DOUBT_DELAY).await;
        let probe = PeerRequest::get("remote/check_auth", &ctx.user)
            .with_timeout(ctx.timeout_at_least(peers::STATUS_TIMEOUT));
        peers::send_all(&ctx.app, nodes, &probe).await.remove(0).1
    };
    tokio::select! {
        response = answer => response,
        Err(error) = silence => Err(error),
    }
}

fn too_many(cut_ms: u64) -> String {
    let time = rhapsody_cib::time::format_utc((cut_ms / 1000) as i64);
    format!(
        "there are more than {EVENTS_MAX}, so those until {time} are left out; ask for a period that ends then"
    )
}

pub async fn show(ctx: &Ctx, params: Log) -> Done<Vec<OfNode>> {
    search(ctx, Search::new(&params, None)).await
}

pub async fn search(ctx: &Ctx, search: Search) -> Done<Vec<OfNode>> {
    Ok(Box::pin(history(ctx, Query::of_search(search))).await?.journals)
}

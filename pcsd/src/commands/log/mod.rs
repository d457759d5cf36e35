//! `log`: readable events of this node or of all nodes. They are read from the journal's files, so the cluster does not
//! have to run.

pub mod event_filter;
mod selection;

use super::access::hosts::warn_unreachable;
use crate::local::cluster_files;
use crate::peers;
use crate::peers::Responses;
use crate::run::{Ctx, Done};
use event_filter::EventFilter;
use rhapsody_reports::core::Event;
use rhapsody_reports::{Report, messages};
use rhapsody_requests as requests;
use rhapsody_requests::journal::{EVENTS_MAX, Found, Log, OfNode, Period, Search};
use selection::Selection;
use std::time::Duration;
use tokio::sync::Semaphore;

const NODE_TIMEOUT: Duration = Duration::from_secs(30);
/// Lets one request at a time read the journal's files, to limit memory.
pub static JOURNAL_READER: Semaphore = Semaphore::const_new(1);

/// Returns those of this node's events in the period that the log shows, filtered for the user.
pub async fn search_locally(ctx: &Ctx, search: Search) -> Done<Found> {
    let filter = EventFilter::for_user(ctx).await?;
    let _reading = JOURNAL_READER.acquire().await;
    let app = ctx.app.clone();
    let read = move || {
        let period = search.from..=search.to;
        // All events of a journal are about its own node.
        let about = search.about.filter(|names| !names.contains(&cluster_files::own_name(&app)));
        let new_selection = || Selection::new(about.as_deref(), &filter, EVENTS_MAX);
        let (mut journal, mut merged) = (new_selection(), new_selection());
        let mut gaps = app.engine().visit_journal(&period, &mut |event| {
            if rhapsody_event_log::concerns(&event) {
                journal.push(event);
            }
        });
        let (events, journal_cut_ms) = journal.finish();
        for event in rhapsody_engine::audit::merge(&app.paths, &period, events, &mut gaps) {
            merged.push(event);
        }
        let (mut events, cut_ms) = merged.finish();
        events.iter_mut().for_each(|event| filter.apply(event));
        gaps.extend(cut_ms.max(journal_cut_ms).map(too_many));
        Found::new(events, gaps)
    };
    let found = tokio::task::spawn_blocking(read).await;
    Ok(found.unwrap_or_else(|error| Found::new(Vec::new(), vec![error.to_string()])))
}

fn too_many(cut_ms: u64) -> String {
    let time = rhapsody_cib::time::format_utc((cut_ms / 1000) as i64);
    format!(
        "there are more than {EVENTS_MAX}, so those until {time} are left out; ask for a period that ends then"
    )
}

/// Returns this node's newest events in the period.
pub async fn local_events(ctx: &Ctx, Period { from, to }: Period) -> Done<Vec<Event>> {
    Ok(search_locally(ctx, Search::new(&Log { from, to, all: false }, None)).await?.events)
}

pub async fn show(ctx: &Ctx, params: Log) -> Done<Vec<OfNode>> {
    search(ctx, Search::new(&params, None)).await
}

/// Returns the events, grouped by node. There is a warning for missing events, and for a node that does not respond.
pub async fn search(ctx: &Ctx, search: Search) -> Done<Vec<OfNode>> {
    let mut responses =
        vec![(cluster_files::own_name(&ctx.app), Ok(search_locally(ctx, search.clone()).await?))];
    if search.all {
        responses.extend(search_on_others(ctx, &search).await);
    }
    let mut by_node = Vec::new();
    for (node, response) in responses {
        match response {
            Ok(Found { events, gaps, .. }) => {
                for gap in gaps {
                    ctx.report(Report::warning(messages::log_incomplete(&gap)).on_node(node.clone()));
                }
                by_node.push(OfNode { node, events });
            }
            Err(error) => warn_unreachable(ctx, &node, requests::LOG_SEARCH_PART.name, &error),
        }
    }
    Ok(by_node)
}

async fn search_on_others(ctx: &Ctx, search: &Search) -> Responses<Found> {
    let (others, timeout) = (cluster_files::other_names(&ctx.app), ctx.request_timeout(NODE_TIMEOUT));
    peers::call_all(&ctx.app, &others, requests::LOG_SEARCH_PART, search, &ctx.user, timeout).await
}

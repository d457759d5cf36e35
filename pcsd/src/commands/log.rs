//! `log`: readable events of this node or of all nodes. They are read from the journal's files, so the cluster does not
//! have to run.

use super::hosts::warn_unreachable;
use super::{Ctx, Done};
use crate::event_filter::EventFilter;
use crate::{cluster_files, peers};
use rhapsody_api::core::Event;
use rhapsody_rest as rest;
use rhapsody_rest::journal::{Log, OfNode, Period};
use std::time::Duration;
use tokio::sync::Semaphore;

const NODE_TIMEOUT: Duration = Duration::from_secs(30);
/// Only this many of each node's newest events are returned, so that frequent requests cannot fill the memory.
const EVENTS_MAX: usize = 5000;
/// Lets one request at a time read the journal's files, to limit memory.
pub static JOURNAL_READER: Semaphore = Semaphore::const_new(1);

/// Returns those of this node's events in the period that the log shows, filtered for the user.
pub async fn local_events(ctx: &Ctx, params: Period) -> Done<Vec<Event>> {
    let filter = EventFilter::for_user(ctx).await?;
    let _reading = JOURNAL_READER.acquire().await;
    let app = ctx.app.clone();
    let events = tokio::task::spawn_blocking(move || {
        let period = params.from..=params.to;
        rhapsody_engine::audit::merge(
            &app.paths,
            &period,
            app.engine().journal(&period, &rhapsody_story::concerns),
        )
    })
    .await;
    let mut events = events.unwrap_or_default();
    events.drain(..events.len().saturating_sub(EVENTS_MAX));
    events.iter_mut().for_each(|event| filter.apply(event));
    Ok(events)
}

/// Returns the events, grouped by node. A node that does not respond is left out, with a warning.
pub async fn show(ctx: &Ctx, params: Log) -> Done<Vec<OfNode>> {
    let here = cluster_files::own_name(&ctx.app);
    let period = Period { from: params.from, to: params.to };
    let mut by_node = vec![OfNode { node: here, events: local_events(ctx, period.clone()).await? }];
    let others = if params.all { cluster_files::other_names(&ctx.app) } else { Vec::new() };
    let timeout = ctx.request_timeout(NODE_TIMEOUT);
    let responses = peers::call_all(&ctx.app, &others, rest::LOG_PART, &period, &ctx.user, timeout).await;
    for (node, response) in responses {
        match response {
            Ok(events) => by_node.push(OfNode { node, events }),
            Err(error) => warn_unreachable(ctx, &node, rest::LOG_PART.name, &error),
        }
    }
    Ok(by_node)
}

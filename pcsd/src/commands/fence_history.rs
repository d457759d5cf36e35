//! `stonith history`. The core keeps the history for the whole cluster.

use super::{Ctx, Done, cluster};
use rhapsody_api::core::{Event, EventData, FenceEvent};
use rhapsody_api::messages;
use rhapsody_host::fence_marks::FenceMarks;
use rhapsody_rest::Nothing;
use rhapsody_rest::fencing::{CleanHistory, ForgetHistory};
use std::collections::BTreeSet;

/// The journal's time of a fencing differs from the history's by no more than this, clock skew included.
const SKEW_S: u64 = 30;

pub async fn show(ctx: &Ctx, _: Nothing) -> Done<Vec<FenceEvent>> {
    ctx.app.engine().fence_history().await.map_err(|error| cluster::refused(ctx, &error))
}

pub async fn cleanup(ctx: &Ctx, params: CleanHistory) -> Done {
    cluster::check_acls(ctx).await?;
    let cleaned = messages::fence_history_cleaned_up(params.node.as_deref());
    clean(ctx, params.node).await?;
    ctx.info(cleaned);
    Ok(())
}

async fn clean(ctx: &Ctx, node: Option<String>) -> Done {
    ctx.app.engine().clean_fence_history(node).await.map_err(|error| cluster::refused(ctx, &error))
}

/// The events of this node's journal that ended a fencing operation which is still in the history.
pub async fn journal_events(ctx: &Ctx, nothing: Nothing) -> Done<Vec<Event>> {
    let history = show(ctx, nothing).await?;
    let ended: Vec<(String, u64)> = history
        .into_iter()
        .filter_map(|entry| Some((entry.target, u64::try_from(entry.completed?).ok()?)))
        .collect();
    let Some(earliest_s) = ended.iter().map(|(_, ended_s)| ended_s.saturating_sub(SKEW_S)).min() else {
        return Ok(Vec::new());
    };
    let is_listed = move |event: &Event| {
        let is_end = matches!(
            event.data(),
            EventData::Fenced { .. }
                | EventData::FenceSucceeded { .. }
                | EventData::FenceFailed { .. }
                | EventData::FenceDeviceFailed { .. }
                | EventData::FenceConfirmed { .. }
                | EventData::FencedWhileRunning { .. }
        );
        let is_same_operation = |(target, ended_s): &(String, u64)| {
            event.node() == Some(target) && ended_s.abs_diff(event.wall_ms / 1000) <= SKEW_S
        };
        is_end && ended.iter().any(is_same_operation)
    };
    let _reading = super::log::READING.acquire().await;
    let app = ctx.app.clone();
    let read = move || app.engine().journal(&(earliest_s..=u64::MAX), &is_listed);
    Ok(tokio::task::spawn_blocking(read).await.unwrap_or_default())
}

/// Hides the history up to a time on this node. The time is stored in [`FenceMarks`], and the engine leaves earlier
/// entries out of the history. The core can only remove all entries of a target, so this cleans up the targets that
/// have no later entry.
pub async fn forget(ctx: &Ctx, params: ForgetHistory) -> Done {
    cluster::check_acls(ctx).await?;
    // Ignore errors from the engine, because the time can also be stored while the core is stopped.
    let targets = |history: Vec<FenceEvent>| history.into_iter().map(|entry| entry.target).collect();
    let visible = async || ctx.app.engine().fence_history().await.ok().map(targets);
    let before: Option<BTreeSet<String>> = visible().await;
    FenceMarks::add(&ctx.app.paths, params.node.as_deref(), params.until_ms)
        .map_err(|error| ctx.stop(messages::fence_history_command_error(error)))?;
    if let Some((before, after)) = before.zip(visible().await) {
        for target in before.difference(&after) {
            clean(ctx, Some(target.clone())).await?;
        }
    }
    Ok(())
}

//! `/v1/resources/{id}/why`: the scheduler's reasons for where a resource runs, or why it does not.

use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::view::{self, View};
use crate::run::scrub;
use rhapsody_ops::objects::Kind;
use rhapsody_reports::messages;
use rhapsody_scheduler::explain::explain;
use rhapsody_status::why::explanations;
use serde_json::{Value, json};
use tokio::sync::Semaphore;

/// Each request runs the scheduler, and readers must not take all cores with that.
static SCHEDULING: Semaphore = Semaphore::const_new(1);

pub async fn get(call: Call) -> HandlerResult {
    let permit = SCHEDULING.acquire().await;
    let view = view::get(&call.app, &call.user).await?;
    let (task_view, id) = (view.clone(), call.id.clone());
    let explained = tokio::task::spawn_blocking(move || {
        // The task holds the permit, because it goes on if the client disconnects.
        let _permit = permit;
        explain_resource(&task_view, &id)
    });
    let value = explained.await.map_err(|_| messages::internal_error())?;
    let value = value.ok_or_else(|| Problem::new(404, Kind::Resource.not_found(&call.id)))?;
    Ok(view.mark_if_stale(call.json(200, &value)))
}

/// Runs the scheduler. Returns `None` if there is no such resource.
fn explain_resource(view: &View, id: &str) -> Option<Value> {
    let reasons = explain(&view.cib, rhapsody_host::unix_seconds() as i64, id).ok()?;
    let mut value = json!(explanations(&reasons, &view.cib, None));
    scrub(&mut value, &view.hidden_secrets);
    Some(value)
}

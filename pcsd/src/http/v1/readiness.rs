//! `/v1/problems`, `/v1/readiness`, and the verdict as an event.

use super::dispatch::{Call, HandlerResult};
use super::events::{ClusterEvent, EventKind, Hub};
use super::{execute, view};
use crate::app::App;
use crate::http::JSON;
use rhapsody_readiness::tested::Checked;
use rhapsody_readiness::{Verdict, text};
use rhapsody_reports::conditions::Condition;
use rhapsody_reports::messages;
use rhapsody_requests::readiness::ReadinessAnswer;
use serde_json::json;
use std::sync::Arc;

pub async fn problems(call: Call) -> HandlerResult {
    let view = view::get(&call.app, &call.user).await?;
    let mut problems = json!(Vec::from_iter(
        crate::status::problems(&call.app, &call.user).await?.iter().map(Condition::to_problem)
    ));
    crate::run::scrub(&mut problems, &view.hidden_secrets);
    Ok(view.mark_if_stale(call.json(200, &problems)))
}

/// Runs `cluster check`, and responds with its result and verdict.
pub async fn get(call: Call) -> HandlerResult {
    let command = rhapsody_requests::CLUSTER_CHECK.name;
    let result = execute::result_of(call.app.clone(), call.user.clone(), command).await?;
    let readiness: Checked = serde_json::from_value(result).map_err(|_| messages::internal_error())?;
    let response = ReadinessAnswer::new(&readiness, Verdict::of(&readiness).as_str());
    Ok(call.reply(200, JSON, json!(response).to_string().into()))
}

/// Publishes an event for a changed verdict.
pub async fn announce(app: &Arc<App>, readiness: &Checked) {
    let time_ms = jiff::Timestamp::now().as_millisecond() as u64;
    let event = ClusterEvent {
        id: format!("{time_ms}-readiness"),
        kind: EventKind::Readiness,
        code: "readiness".to_owned(),
        time_ms,
        text: text::conclusion(readiness),
        failed: !readiness.ready,
        fields: json!({"ready": readiness.ready, "verdict": Verdict::of(readiness).as_str()}),
        ..Default::default()
    };
    Hub::get(app).await.push(event);
}

//! Runs the part of a command that belongs to each node, this one included.

use super::{Ctx, Done};
use crate::auth::User;
use crate::cluster_files;
use crate::peers::{self, Answers, PeerError};
use rhapsody_rest::Call;
use rhapsody_rest::readiness::Document;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::time::Duration;

/// Runs `call` on the nodes as the superuser. The caller must have checked the user's permissions.
pub async fn run<T: DeserializeOwned>(
    ctx: &Ctx,
    nodes: &[String],
    call: Call<Document, Document>,
    request: serde_json::Value,
    time: Duration,
) -> Answers<T> {
    let (here, user) = (cluster_files::own_name(&ctx.app), User::superuser());
    let others: Vec<String> = nodes.iter().filter(|node| **node != here).cloned().collect();
    let sent = Document::new(request);
    let own = async {
        let command = super::declaration(call.name).filter(|_| nodes.contains(&here))?;
        let ctx = Ctx::new(ctx.app.clone(), user.clone(), Default::default(), Default::default());
        let answer = super::handlers::run(&ctx, command, json!(sent)).await;
        Some(answer.and_then(|answer| serde_json::from_value(answer).map_err(|_| super::Stop)))
    };
    let (own, mut answers) = tokio::join!(own, peers::call_all(&ctx.app, &others, call, &sent, &user, time));
    let failed = || PeerError::Refused("its answer is not valid".to_owned());
    answers.extend(own.map(|own| (here.clone(), own.map_err(|_| failed()))));
    answers.sort_by(|one, other| one.0.cmp(&other.0));
    let read = |answer: Document| serde_json::from_value(answer.json).map_err(|_| failed());
    answers.into_iter().map(|(node, answer)| (node, answer.and_then(read))).collect()
}

/// Handles a node's part on a blocking thread.
pub async fn serve<R: DeserializeOwned + Send + 'static, T: Serialize + Send + 'static>(
    ctx: &Ctx,
    request: Document,
    work: impl FnOnce(R) -> T + Send + 'static,
) -> Done<Document> {
    let invalid = |error: serde_json::Error| {
        ctx.stop(rhapsody_api::messages::command_invalid_payload(super::without_values(&error)))
    };
    let request = serde_json::from_value(request.json).map_err(invalid)?;
    let answer = tokio::task::spawn_blocking(move || work(request)).await;
    answer
        .map(|answer| Document::new(json!(answer)))
        .map_err(|_| ctx.stop(rhapsody_api::messages::internal_error()))
}

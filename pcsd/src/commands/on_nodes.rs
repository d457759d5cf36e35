//! Runs a node-local command on several nodes. On this node it is called directly, without a request.

use super::{Ctx, Done};
use crate::auth::User;
use crate::cluster_files;
use crate::peers::{self, PeerError, Responses};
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
    timeout: Duration,
) -> Responses<T> {
    let (here, user) = (cluster_files::own_name(&ctx.app), User::superuser());
    let others: Vec<String> = nodes.iter().filter(|node| **node != here).cloned().collect();
    let document = Document::new(request);
    let local = async {
        let command = super::declaration(call.name).filter(|_| nodes.contains(&here))?;
        let ctx = Ctx::new(ctx.app.clone(), user.clone(), Default::default(), Default::default());
        let response = super::handlers::run(&ctx, command, json!(document)).await;
        Some(response.and_then(|response| serde_json::from_value(response).map_err(|_| super::Stop)))
    };
    let (local, mut responses) =
        tokio::join!(local, peers::call_all(&ctx.app, &others, call, &document, &user, timeout));
    let failed = || PeerError::Refused("its answer is not valid".to_owned());
    responses.extend(local.map(|local| (here.clone(), local.map_err(|_| failed()))));
    responses.sort_by(|a, b| a.0.cmp(&b.0));
    let read = |response: Document| serde_json::from_value(response.json).map_err(|_| failed());
    responses.into_iter().map(|(node, response)| (node, response.and_then(read))).collect()
}

/// Handles a request from [`run`] on a blocking thread.
pub async fn serve<R: DeserializeOwned + Send + 'static, T: Serialize + Send + 'static>(
    ctx: &Ctx,
    request: Document,
    work: impl FnOnce(R) -> T + Send + 'static,
) -> Done<Document> {
    let invalid = |error: serde_json::Error| {
        ctx.stop(rhapsody_api::messages::command_invalid_payload(super::without_values(&error)))
    };
    let request = serde_json::from_value(request.json).map_err(invalid)?;
    let response = tokio::task::spawn_blocking(move || work(request)).await;
    response
        .map(|response| Document::new(json!(response)))
        .map_err(|_| ctx.stop(rhapsody_api::messages::internal_error()))
}

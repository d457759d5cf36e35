//! Runs a node-local command on several nodes. On this node it is called directly, without a request.

use super::redaction::without_values;
use super::{Ctx, Done, handlers};
use crate::auth::User;
use crate::cluster_files;
use crate::peers::{self, PeerError, Responses};
use rhapsody_api::messages;
use rhapsody_rest::readiness::Document;
use rhapsody_rest::{Call, Declaration};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::time::Duration;

/// Runs `call` on the nodes as the superuser, and returns their responses, sorted by node. The caller must have checked
/// the user's permissions.
pub async fn run<T: DeserializeOwned>(
    ctx: &Ctx,
    nodes: &[String],
    call: Call<Document, Document>,
    request: serde_json::Value,
    timeout: Duration,
) -> Responses<T> {
    let here = cluster_files::own_name(&ctx.app);
    let others: Vec<String> = nodes.iter().filter(|node| **node != here).cloned().collect();
    let (request, user) = (Document::new(request), User::superuser());
    let local = async {
        let command = super::declaration(call.name).filter(|_| nodes.contains(&here))?;
        Some(run_locally(ctx, command, &request).await)
    };
    let (local_response, mut responses) =
        tokio::join!(local, peers::call_all(&ctx.app, &others, call, &request, &user, timeout));
    if let Some(response) = local_response {
        responses.push((here.clone(), response));
    }
    responses.sort_by(|(a, _), (b, _)| a.cmp(b));
    let parse = |response: Document| serde_json::from_value(response.json).map_err(|_| invalid_response());
    responses.into_iter().map(|(node, response)| (node, response.and_then(parse))).collect()
}

/// Calls the handler directly. Its reports are dropped.
async fn run_locally(ctx: &Ctx, command: &Declaration, request: &Document) -> Result<Document, PeerError> {
    let ctx = Ctx::new(ctx.app.clone(), User::superuser(), Default::default(), Default::default());
    let response = handlers::run(&ctx, command, json!(request)).await.map_err(|_| invalid_response())?;
    serde_json::from_value(response).map_err(|_| invalid_response())
}

fn invalid_response() -> PeerError {
    PeerError::Refused("its response is not valid".to_owned())
}

/// Handles a request from [`run`] on a blocking thread.
pub async fn serve<R: DeserializeOwned + Send + 'static, T: Serialize + Send + 'static>(
    ctx: &Ctx,
    request: Document,
    work: impl FnOnce(R) -> T + Send + 'static,
) -> Done<Document> {
    let request: R = serde_json::from_value(request.json)
        .map_err(|error| ctx.stop(messages::command_invalid_payload(without_values(&error))))?;
    let response = tokio::task::spawn_blocking(move || work(request)).await;
    let response = response.map_err(|_| ctx.stop(messages::internal_error()))?;
    Ok(Document::new(json!(response)))
}

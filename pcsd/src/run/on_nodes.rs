//! Runs a node-local command on several nodes. On this node it is called directly, without a request.

use super::{Ctx, Done};
use crate::auth::User;
use crate::commands::calls::Json;
use crate::commands::handlers;
use crate::local::cluster_files;
use crate::peers::{self, PeerError, Responses};
use rhapsody_reports::messages;
use rhapsody_requests::{Call, Declaration};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// Runs `call` on the nodes as the superuser, and returns their responses, sorted by node. The caller must have checked
/// the user's permissions.
pub async fn run<R: Serialize, T: DeserializeOwned>(
    ctx: &Ctx,
    nodes: &[String],
    call: Call<Json<R>, Json<T>>,
    request: R,
    timeout: Duration,
) -> Responses<T> {
    let here = cluster_files::own_name(&ctx.app);
    let others: Vec<String> = nodes.iter().filter(|node| **node != here).cloned().collect();
    let (request, user) = (Json::from(request), User::superuser());
    let local = async {
        let command = super::declaration(call.name).filter(|_| nodes.contains(&here))?;
        Some(run_locally(ctx, command, call.params(&request)).await)
    };
    let (local_response, mut responses) =
        tokio::join!(local, peers::call_all(&ctx.app, &others, call, &request, &user, timeout));
    if let Some(response) = local_response {
        responses.push((here.clone(), response));
    }
    responses.sort_by(|(a, _), (b, _)| a.cmp(b));
    responses.into_iter().map(|(node, response)| (node, response.map(|response| response.json))).collect()
}

/// Calls the handler directly. Its reports are dropped.
async fn run_locally<T: DeserializeOwned>(
    ctx: &Ctx,
    command: &Declaration,
    params: serde_json::Value,
) -> Result<T, PeerError> {
    let ctx = Ctx::new(ctx.app.clone(), User::superuser(), Default::default(), Default::default());
    let response = handlers::run(&ctx, command, params).await.map_err(|_| invalid_response())?;
    serde_json::from_value(response).map_err(|_| invalid_response())
}

fn invalid_response() -> PeerError {
    PeerError::Refused("its response is not valid".to_owned())
}

/// Handles a request from [`run`] on a blocking thread.
pub async fn serve<R: Send + 'static, T: Send + 'static>(
    ctx: &Ctx,
    request: Json<R>,
    work: impl FnOnce(R) -> T + Send + 'static,
) -> Done<Json<T>> {
    let response = tokio::task::spawn_blocking(move || work(request.json).into()).await;
    response.map_err(|_| ctx.stop(messages::internal_error()))
}

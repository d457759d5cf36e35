//! Health checks. Load balancers send no token, so these reveal nothing but the verdict.

use super::dispatch::{Call, HandlerResult};
use super::query::ROLE;
use super::view::{self, View};
use crate::auth::User;
use rhapsody_ops::resource::tree;
use rhapsody_status::placement::Instances;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub struct HealthCheck {
    healthy: bool,
}

/// `/health`: whether this node is online.
pub async fn node(call: Call) -> HandlerResult {
    respond(&call, |view| {
        let local = view.status.nodes.iter().find(|node| node.name == view.members.local);
        local.is_some_and(|node| node.online)
    })
    .await
}

/// `/v1/resources/{id}/health`: whether the resource has the requested role on this node.
pub async fn resource(call: Call) -> HandlerResult {
    respond(&call, |view| {
        let Some(resource) = tree::find(&view.cib, &call.id) else { return false };
        let placement = Instances::new(&view.cib, &view.status).placement(resource);
        let local = view.members.local.as_str();
        let is_running = placement.running_on.contains(local);
        let is_promoted = placement.promoted_on.contains(local);
        match call.query.text(ROLE.name) {
            Some("started") => is_running,
            Some("unpromoted") => is_running && !is_promoted,
            None if !tree::is_promotable(&view.cib, tree::top(&view.cib, resource)) => is_running,
            // `promoted`, which is also the default in a promotable clone.
            _ => is_promoted,
        }
    })
    .await
}

/// Responds with the verdict. A node without quorum is never healthy: the others may promote or start elsewhere before
/// it has stopped anything.
async fn respond(call: &Call, is_healthy: impl FnOnce(&View) -> bool) -> HandlerResult {
    let healthy = view::get(&call.app, &User::superuser())
        .await
        .is_ok_and(|view| view.quorum.quorate && is_healthy(&view));
    Ok(call.json(if healthy { 200 } else { 503 }, &HealthCheck { healthy }))
}

//! Finds out whether the state that an action asks for is reached already, so that a repeated call reports no change.

use super::access::hosts;
use super::cib;
use super::resource::moving;
use super::rolling::drains;
use crate::commands::calls::{CLUSTER_STATE_PART, Json};
use crate::local::cluster_files;
use crate::peers;
use crate::peers::known_hosts::Host;
use crate::run::{Ctx, Done, on_nodes};
use rhapsody_engine::Leftovers;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_requests::cluster::Where;
use rhapsody_requests::hosts::Auth;
use rhapsody_requests::resource::Move;
use rhapsody_requests::rolling::{NodeDrain, NodeReturn};
use serde::{Deserialize, Serialize};

pub async fn changes_only_the_cib<R>(_: &Ctx, _: R) -> Done<bool> {
    Ok(true)
}

/// A login replaces the token of a host, but that changes nothing if the old one is still accepted.
pub async fn are_authenticated(ctx: &Ctx, params: Auth) -> Done<bool> {
    let known = hosts::load(ctx)?.known_hosts;
    let are_known = params.hosts.iter().all(|(name, login)| {
        known.get(name).is_some_and(|host| {
            let wanted = Host { dest_list: login.dest_list.clone(), ..host.clone() };
            host.cert_sha256.is_some() && host.destinations(name) == wanted.destinations(name)
        })
    });
    if !are_known {
        return Ok(false);
    }
    let names: Vec<String> = params.hosts.into_keys().collect();
    let request = peers::PeerRequest::get("remote/check_auth", &ctx.user).with_timeout(peers::STATUS_TIMEOUT);
    Ok(peers::send_all(&ctx.app, &names, &request).await.iter().all(|(_, response)| response.is_ok()))
}

pub async fn is_moved(ctx: &Ctx, params: Move) -> Done<bool> {
    Ok(moving::is_on_target(&cib::current(ctx).await?, &params))
}

pub async fn is_drained(ctx: &Ctx, params: NodeDrain) -> Done<bool> {
    let node = params.node.unwrap_or_else(|| cluster_files::own_name(&ctx.app));
    Ok(drains::active(&cib::current(ctx).await?, &node).is_some())
}

pub async fn is_in_service(ctx: &Ctx, params: NodeReturn) -> Done<bool> {
    let node = params.node.unwrap_or_else(|| cluster_files::own_name(&ctx.app));
    let view = ctx.view().await?;
    Ok(view.is_online(&node) && !view.attribute(&node, "standby").is_some_and(rhapsody_cib::boolean::is_true))
}

/// The state of the cluster's daemons on one node. While they start or stop, they are neither started nor stopped.
#[derive(Serialize, Deserialize)]
pub struct Daemons {
    is_started: bool,
    is_stopped: bool,
    is_enabled: bool,
}

pub async fn report_state(ctx: &Ctx, request: Json<()>) -> Done<Json<Daemons>> {
    let app = ctx.app.clone();
    on_nodes::serve(ctx, request, move |(): ()| {
        let engine = app.engine();
        Daemons {
            is_started: engine.uptime().is_some(),
            is_stopped: !engine.is_running() && engine.leftovers() == Leftovers::None,
            is_enabled: engine.is_enabled(),
        }
    })
    .await
}

/// Whether all selected nodes answer, and are in the state.
async fn are_all(ctx: &Ctx, params: Where, is_in_state: fn(&Daemons) -> bool) -> Done<bool> {
    let mut nodes = super::cluster::lifecycle::selected_nodes(ctx, &params)?;
    if nodes.is_empty() {
        nodes.push(cluster_files::own_name(&ctx.app));
    }
    let states = on_nodes::run(ctx, &nodes, CLUSTER_STATE_PART, (), peers::STATUS_TIMEOUT).await;
    Ok(states.iter().all(|(_, state)| state.as_ref().is_ok_and(is_in_state)))
}

pub async fn are_started(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| daemons.is_started).await
}

pub async fn are_stopped(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| daemons.is_stopped).await
}

pub async fn are_enabled(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| daemons.is_enabled).await
}

pub async fn are_disabled(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| !daemons.is_enabled).await
}

//! What happens if a command is run twice, and whether a call has had an effect.
//!
//! A command is idempotent if its second call, unless forced, succeeds without an effect or is refused. Changes of the
//! CIB and of corosync.conf are so by default, and other changes are not. `pcsd/tests/v1/repeat.rs` tests each claim.

use super::access::hosts;
use super::cib;
use super::resource::{cleanup, moving};
use super::rolling::drains;
use crate::commands::calls::{CLUSTER_STATE_PART, Json};
use crate::local::cluster_files;
use crate::peers;
use crate::peers::known_hosts::Host;
use crate::run::{Ctx, Done, Sink, on_nodes};
use rhapsody_engine::Leftovers;
use rhapsody_ops::{conf, table as ops};
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_requests::cluster::Where;
use rhapsody_requests::hosts::Auth;
use rhapsody_requests::resource::Move;
use rhapsody_requests::rolling::{NodeDrain, NodeReturn};
use rhapsody_requests::{self as requests, Declaration, Effect};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::pin::Pin;

/// The exceptions among the commands that have a [`Check`], or that change the CIB or corosync.conf.
const NOT_IDEMPOTENT: &[&str] = &[
    // These can add another element with a generated id.
    ops::ACL_ADD_PERMISSION.name,
    ops::ALERT_ADD_RECIPIENT.name,
    ops::ALERT_CREATE_ALERT.name,
    ops::CONSTRAINT_LOCATION_CREATE_WITH_RULE.name,
    ops::DEFAULTS_OPERATION_CREATE.name,
    ops::DEFAULTS_RESOURCE_CREATE.name,
    ops::RESOURCE_BUNDLE_UPDATE.name,
    // Without a node, these move the resource on each time.
    ops::RESOURCE_BAN.name,
    ops::RESOURCE_MOVE.name,
    requests::RESOURCE_MOVE_AUTOCLEAN.name,
    // These also act on other hosts.
    ops::CLUSTER_NODE_ADD_GUEST.name,
    ops::CLUSTER_NODE_ADD_REMOTE.name,
    ops::CLUSTER_NODE_REMOVE_GUEST.name,
    ops::CLUSTER_NODE_REMOVE_REMOTE.name,
    conf::QUORUM_DEVICE_ADD.name,
    conf::QUORUM_DEVICE_HEURISTICS_REMOVE.name,
    conf::QUORUM_DEVICE_REMOVE.name,
    conf::QUORUM_DEVICE_UPDATE.name,
];

/// The actions that refuse to do the same again.
const REFUSING: &[&str] = &[
    requests::CLUSTER_ADD_NODES.name,
    requests::CLUSTER_REMOVE_NODES.name,
    requests::CLUSTER_SETUP.name,
    requests::API_TOKEN_CREATE.name,
    requests::TOKEN_REVOKE.name,
];

/// Finds out before an action whether the state that it asks for is reached already.
type Check = for<'a> fn(&'a Ctx, Value) -> Pin<Box<dyn Future<Output = Done<bool>> + Send + 'a>>;

macro_rules! checks {
    ($($id:ident => $check:path;)*) => {
        static CHECKS: &[(&str, Check)] = &[$((requests::$id.name, |ctx, params| {
            Box::pin(async move { $check(ctx, ctx.parse_request(requests::$id, params)?).await })
        })),*];
    };
}

checks! {
    AUTH_AUTH_HOSTS => are_authenticated;
    CLUSTER_COPY => super::copy::is_done;
    CLUSTER_START => are_started;
    CLUSTER_STOP => are_stopped;
    CLUSTER_ENABLE => are_enabled;
    CLUSTER_DISABLE => are_disabled;
    NODE_DRAIN => is_drained;
    NODE_RETURN => is_in_service;
    RESOURCE_CLEANUP => cleanup::has_nothing_to_clean;
    RESOURCE_MOVE_AUTOCLEAN => is_moved;
    RESOURCE_DISABLE_SAFE => changes_only_the_cib;
    RESOURCE_RELOCATE_CLEAR => changes_only_the_cib;
    RESOURCE_RELOCATE_RUN => changes_only_the_cib;
}

fn check_of(command: &Declaration) -> Option<Check> {
    CHECKS.iter().find(|(name, _)| *name == command.name()).map(|(_, check)| *check)
}

pub fn is_idempotent(command: &Declaration) -> bool {
    let is_compared = matches!(command.effect, Effect::Read | Effect::Cib | Effect::Conf);
    (is_compared || check_of(command).is_some() || REFUSING.contains(&command.name()))
        && !NOT_IDEMPOTENT.contains(&command.name())
}

/// Whether an action is known to have no effect now, apart from any change of the CIB. It still has to run, because it
/// may wait or fail.
pub async fn is_fulfilled(ctx: &Ctx, command: &Declaration, params: &Value) -> bool {
    let Some(check) = check_of(command) else { return false };
    // The command reports its own errors when it runs.
    check(&ctx.reporting_to(Sink::default()), params.clone()).await.unwrap_or(false)
}

async fn changes_only_the_cib<R>(_: &Ctx, _: R) -> Done<bool> {
    Ok(true)
}

/// A login replaces the token of a host, but that changes nothing if the old one is still accepted.
async fn are_authenticated(ctx: &Ctx, params: Auth) -> Done<bool> {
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

async fn is_moved(ctx: &Ctx, params: Move) -> Done<bool> {
    Ok(moving::is_on_target(&cib::current(ctx).await?, &params))
}

async fn is_drained(ctx: &Ctx, params: NodeDrain) -> Done<bool> {
    let node = params.node.unwrap_or_else(|| cluster_files::own_name(&ctx.app));
    Ok(drains::active(&cib::current(ctx).await?, &node).is_some())
}

async fn is_in_service(ctx: &Ctx, params: NodeReturn) -> Done<bool> {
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

async fn are_started(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| daemons.is_started).await
}

async fn are_stopped(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| daemons.is_stopped).await
}

async fn are_enabled(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| daemons.is_enabled).await
}

async fn are_disabled(ctx: &Ctx, params: Where) -> Done<bool> {
    are_all(ctx, params, |daemons| !daemons.is_enabled).await
}

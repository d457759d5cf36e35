//! `resource.restart`: stops and starts a resource, everywhere or on one node, and leaves the configuration as it was.

use super::awaited::recorded_failures;
use super::stopping::StopLease;
use super::undo_log::UndoEntry;
use super::{
    Step, Trial, active_nodes, budget, describe_crash_loop, primitives_of, retry, rolling_restart, simulate,
};
use crate::commands::cib::{self, current};
use crate::commands::cluster::respell;
use crate::commands::preview::Scenario;
use crate::commands::wait;
use crate::run::Expectation;
use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, acl};
use rhapsody_ops::awaited::Wish;
use rhapsody_ops::resource::moving::Request;
use rhapsody_ops::resource::{switch, tree};
use rhapsody_ops::table;
use rhapsody_reports::messages;
use rhapsody_requests::resource::Restart;
use rhapsody_requests::wait::Wait;
use serde_json::Value;
use std::collections::BTreeSet;

pub async fn run(ctx: &Ctx, mut params: Restart) -> Done {
    params.node.iter_mut().for_each(|node| respell(ctx, node));
    let wait = parse_timeout(ctx, &params)?;
    let cib = Box::pin(super::planned_start::cib_after(ctx, &params.resource_id, wait)).await?;
    if params.rolling {
        return Box::pin(rolling_restart::run(ctx, &restart_target(ctx, &cib, &params)?, wait)).await;
    }
    let id = check(ctx, &cib, &params).await?;

    let still_active = match &params.node {
        None => stop_everywhere(ctx, &cib, &id, wait).await?,
        Some(node) => stop_on(ctx, &cib, &id, node, wait).await?,
    };
    if concerns_any(&params, &still_active) {
        return Err(ctx.stop(messages::resource_restart_error_not_stopped(&id, &still_active)));
    }

    let looping = wait::settled(ctx, primitives_of(&cib, std::slice::from_ref(&id)), wait).await?;
    let wish = params.node.map_or(Wish::Any, |node| Wish::Moved { to: Some(node), promoted: false });
    let failure = Expectation::of_restart(&id, wish, &cib).first_failure(ctx, wait).await?;
    if let Some(reason) = failure.or(describe_crash_loop(&cib, &id, &looping)) {
        let message = messages::resource_restart_error_not_started(&id);
        return Err(ctx.stop(messages::with_reason(message, &reason)));
    }
    ctx.info(messages::resource_restarted(&id));
    Ok(())
}

pub async fn preview(ctx: &Ctx, old: &Cib, mut params: Restart) -> Done<Scenario> {
    params.node.iter_mut().for_each(|node| respell(ctx, node));
    parse_timeout(ctx, &params)?;
    if params.rolling {
        return Box::pin(rolling_restart::preview(ctx, &restart_target(ctx, old, &params)?)).await;
    }
    let id = check(ctx, old, &params).await?;
    Ok(match &params.node {
        Some(node) => Scenario::new(Trial::run(ctx, &ban(&id, node)).await?.new),
        None => Scenario { restarted: Some(id), ..Scenario::new(old.clone()) },
    })
}

fn parse_timeout(ctx: &Ctx, params: &Restart) -> Done<Wait> {
    // `true` selects the default timeout.
    let timeout = params.timeout.clone().unwrap_or(Value::Bool(true));
    Wait::parse(&timeout).ok_or_else(|| ctx.stop(messages::invalid_option_value_timeout(&timeout)))
}

/// Whether the restart concerns one of the nodes. A restart that names no node concerns all.
fn concerns_any(params: &Restart, nodes: &BTreeSet<String>) -> bool {
    match &params.node {
        Some(node) => nodes.contains(node),
        None => !nodes.is_empty(),
    }
}

/// Checks that the resource runs and that the user may restart it. Returns the id of the resource to restart.
async fn check(ctx: &Ctx, cib: &Cib, params: &Restart) -> Done<String> {
    let id = restart_target(ctx, cib, params)?;
    if !concerns_any(params, &active_nodes(cib, &id)) {
        let (message, cib) = (messages::resource_not_running(&id, params.node.as_deref()), cib.clone());
        return Err(ctx.stop(match simulate(ctx, move || Ok(recorded_failures(&cib, &id))).await? {
            Some(failures) => messages::with_reason(message, &failures),
            None => message,
        }));
    }
    if let Some(unmanaged) = unmanaged_instance(cib, &id, params) {
        let message = messages::resource_is_unmanaged(&unmanaged);
        return Err(ctx.stop(messages::with_reason(
            message,
            "the cluster would not stop it, so it cannot be restarted",
        )));
    }
    if params.node.is_none() && acl::concern(&cib::whole(ctx).await?, &ctx.user.name) {
        // The core sees no change to check against the ACLs, so the user needs the right to disable it.
        let disable = switch::Request { resource_or_tag_ids: vec![id.clone()], ..Default::default() };
        Trial::run(ctx, &Step::new(table::RESOURCE_DISABLE, &disable)).await?;
    }
    Ok(id)
}

/// A running instance that the restart concerns, and that is unmanaged or in maintenance.
fn unmanaged_instance(cib: &Cib, id: &str, params: &Restart) -> Option<String> {
    let status = rhapsody_status::Status::new(cib, rhapsody_host::unix_seconds() as i64);
    let mut unmanaged = status.find(id).into_iter().filter(|it| !it.managed && !it.blocked);
    let found =
        unmanaged.find(|it| concerns_any(params, &it.nodes.iter().map(|node| node.name.clone()).collect()));
    found.map(|it| it.id.clone())
}

fn ban(id: &str, node: &str) -> Step {
    let request = Request { resource_id: id.to_owned(), node: Some(node.to_owned()), ..Request::default() };
    Step::new(table::RESOURCE_BAN, &request)
}

/// Returns the resource to restart. For a member of a clone or bundle, that is the clone or bundle.
fn restart_target(ctx: &Ctx, cib: &Cib, params: &Restart) -> Done<String> {
    let id = &params.resource_id;
    let Some(resource) = tree::find(cib, id) else {
        return Err(ctx.stop(messages::id_not_found(id, &["bundle", "clone", "group", "primitive"])));
    };
    if tree::is_stonith(cib, resource) {
        return Err(ctx.stop(messages::resource_does_not_accept_stonith(None)));
    }
    if params.rolling && params.node.is_some() {
        return Err(ctx.stop(messages::request_refused("a rolling restart takes all nodes, so name none")));
    }
    let top = tree::top(cib, resource);
    let is_multi_instance = tree::is_clone(cib, top) || cib.name(top) == "bundle";
    if params.node.is_some() && !is_multi_instance {
        return Err(ctx.stop(messages::resource_restart_node_is_for_multiinstance_only()));
    }
    if is_multi_instance && top != resource {
        let outer = tree::id(cib, top);
        ctx.warning(messages::resource_restart_using_parent_resource(id, &outer));
        return Ok(outer);
    }
    Ok(id.clone())
}

/// Stops the resource on all nodes, then lets it start again. Returns the nodes where it did not stop.
async fn stop_everywhere(ctx: &Ctx, cib: &Cib, id: &str, wait: Wait) -> Done<BTreeSet<String>> {
    let primitives: Vec<String> = tree::find(cib, id)
        .into_iter()
        .flat_map(|resource| tree::primitives_in(cib, resource))
        .map(|primitive| tree::id(cib, primitive))
        .collect();
    let running: Vec<String> =
        primitives.iter().filter(|id| !active_nodes(cib, id).is_empty()).cloned().collect();
    let lease = StopLease::for_restart(primitives.into_iter().chain([id.to_owned()]).collect(), cib);
    let not_stopped = lease.stop(ctx, &running, wait::at_most(wait)).await;
    budget::refill(ctx, Some(id)).await;
    let retried = retry::anticipate(ctx, cib, id).await;
    lease.release(ctx).await?;
    retried?;
    if not_stopped?.is_empty() {
        return Ok(BTreeSet::new());
    }
    Ok(active_nodes(&current(ctx).await?, id))
}

/// Stops one instance by a ban, which is always rolled back. Returns the nodes where the resource was active during the
/// ban.
async fn stop_on(ctx: &Ctx, cib: &Cib, id: &str, node: &str, wait: Wait) -> Done<BTreeSet<String>> {
    let undo = UndoEntry::add_constraint(ctx, &ban(id, node), &format!("cli-ban-{id}-on-{node}")).await?;
    let stopped = wait::settled(ctx, primitives_of(cib, &[id.to_owned()]), wait).await;
    let still_active = current(ctx).await.map(|cib| active_nodes(&cib, id));
    undo.roll_back(ctx).await?;
    stopped?;
    still_active
}

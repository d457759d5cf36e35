//! `resource.restart`: stop and start, everywhere or on one node, and leave the configuration as it was.

use super::stopping::Kept;
use super::undo_log::UndoEntry;
use super::{Step, attempt, nodes_of};
use crate::commands::cib::{self, current};
use crate::commands::wait;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, acl};
use rhapsody_ops::resource::moving::Request;
use rhapsody_ops::resource::{switch, tree};
use rhapsody_ops::table;
use rhapsody_rest::resource::Restart;
use rhapsody_rest::wait::Wait;
use serde_json::Value;
use std::collections::BTreeSet;

pub async fn run(ctx: &Ctx, params: Restart) -> Done {
    let timeout = params.timeout.clone().unwrap_or(Value::Bool(true));
    let wait =
        Wait::parse(&timeout).ok_or_else(|| ctx.stop(messages::invalid_option_value_timeout(&timeout)))?;
    let cib = current(ctx).await?;
    let id = whole(ctx, &cib, &params)?;
    let before = nodes_of(&cib, &id, false);
    let here = params.node.as_ref().is_none_or(|node| before.contains(node));
    if before.is_empty() || !here {
        return Err(ctx.stop(messages::resource_not_running(&id, params.node.as_deref())));
    }
    let left = match &params.node {
        None => stop_everywhere(ctx, &cib, &id, wait).await?,
        Some(node) => stop_on(ctx, &id, node, wait).await?,
    };
    if params.node.as_ref().map_or(!left.is_empty(), |node| left.contains(node)) {
        return Err(ctx.stop(messages::resource_restart_error_not_stopped(&id, &left)));
    }
    wait::quietly(ctx, wait).await?;
    let after = nodes_of(&current(ctx).await?, &id, false);
    if after.is_empty() || params.node.as_ref().is_some_and(|node| !after.contains(node)) {
        return Err(ctx.stop(messages::resource_restart_error_not_started(&id)));
    }
    ctx.info(messages::resource_restarted(&id));
    Ok(())
}

/// The resource that can be restarted as a whole: a member of a clone or bundle stands for that.
fn whole(ctx: &Ctx, cib: &Cib, params: &Restart) -> Result<String, Stop> {
    let id = &params.resource_id;
    let Some(resource) = tree::find(cib, id) else {
        return Err(ctx.stop(messages::id_not_found(id, &["bundle", "clone", "group", "primitive"])));
    };
    if tree::is_stonith(cib, resource) {
        return Err(ctx.stop(messages::resource_does_not_accept_stonith(None)));
    }
    let top = tree::top(cib, resource);
    let many = tree::is_clone(cib, top) || cib.name(top) == "bundle";
    if params.node.is_some() && !many {
        return Err(ctx.stop(messages::resource_restart_node_is_for_multiinstance_only()));
    }
    if many && top != resource {
        let outer = tree::id(cib, top);
        ctx.warning(messages::resource_restart_using_parent_resource(id, &outer));
        return Ok(outer);
    }
    Ok(id.clone())
}

/// Where it is still active after that.
async fn stop_everywhere(ctx: &Ctx, cib: &Cib, id: &str, wait: Wait) -> Result<BTreeSet<String>, Stop> {
    if acl::concern(&cib::whole(ctx).await?, &ctx.user.name) {
        // The core sees no change to judge: he may if he might disable it.
        let disable = switch::Request { resource_or_tag_ids: vec![id.to_owned()], ..Default::default() };
        attempt(ctx, &Step::new(table::RESOURCE_DISABLE, &disable)).await?;
    }
    let inner: Vec<String> = tree::find(cib, id)
        .into_iter()
        .flat_map(|resource| tree::primitives_in(cib, resource))
        .map(|primitive| tree::id(cib, primitive))
        .collect();
    let running: Vec<String> =
        inner.iter().filter(|id| !nodes_of(cib, id, false).is_empty()).cloned().collect();
    let kept = Kept::once(inner.into_iter().chain([id.to_owned()]).collect(), cib);
    let left = kept.stop(ctx, &running, wait::at_most(wait)).await;
    kept.release(ctx).await?;
    if left?.is_empty() { Ok(BTreeSet::new()) } else { Ok(nodes_of(&current(ctx).await?, id, false)) }
}

/// By a ban that is taken back, whatever comes of it.
async fn stop_on(ctx: &Ctx, id: &str, node: &str, wait: Wait) -> Result<BTreeSet<String>, Stop> {
    let ban = Request { resource_id: id.to_owned(), node: Some(node.to_owned()), ..Request::default() };
    let (step, name) = (Step::new(table::RESOURCE_BAN, &ban), format!("cli-ban-{id}-on-{node}"));
    let undo = UndoEntry::by(ctx, &step, &name).await?;
    let stopped = wait::quietly(ctx, wait).await;
    let left = current(ctx).await.map(|cib| nodes_of(&cib, id, false));
    undo.roll_back(ctx).await?;
    stopped?;
    left
}

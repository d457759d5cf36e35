//! `resource cleanup` and `resource refresh`.

use super::awaited::Expectation;
use crate::commands::cluster::{check_acls, refused};
use crate::commands::engine::guard;
use crate::commands::preview::Scenario;
use crate::commands::{Ctx, Done, cib};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, Element, duration};
use rhapsody_engine::Scope;
use rhapsody_ops::awaited::Wish;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::resource::{check, tree};
use rhapsody_rest::resource::{Cleaned, Cleanup, Refresh};

pub async fn cleanup(ctx: &Ctx, params: Cleanup) -> Done<Cleaned> {
    let interval_ms = interval_ms(ctx, &params)?;
    let Cleanup { resource, node, operation, strict, .. } = params;
    check_acls(ctx).await?;
    guard::check_status_change(ctx)?;
    let is_awaited = ctx.reports.expectation().is_some();
    if let Some(id) = resource.as_deref().filter(|_| is_awaited) {
        let expectation = Expectation::of_resource(id, Wish::Any, &cib::current(ctx).await?);
        *ctx.reports.expectation() = Some(expectation);
    }
    let message = messages::resource_cleanup_done(resource.as_deref(), &reached(ctx, node.as_deref()).await);
    let checks = match resource.as_deref().filter(|_| !strict) {
        Some(id) => checks_within(&cib::current(ctx).await?, id),
        None => Vec::new(),
    };
    for resource in [resource].into_iter().chain(checks.into_iter().map(Some)) {
        let scope = Scope { resource, node: node.clone(), strict };
        let cleaned = ctx.app.engine().cleanup(scope, operation.clone(), interval_ms).await;
        cleaned.map_err(|error| refused(ctx, &error))?;
    }
    let text = Cleaned { text: message.message.clone() };
    ctx.info(message);
    Ok(text)
}

/// Returns the health checks of a resource. Their failures count against the service, so they are cleaned up with it.
fn checks_within(cib: &Cib, id: &str) -> Vec<String> {
    let services = tree::find(cib, id)
        .into_iter()
        .flat_map(|resource| tree::primitives_in(cib, tree::top(cib, resource)));
    services
        .flat_map(|service| check::of_service(cib, &tree::id(cib, service)))
        .map(|health_check| tree::id(cib, health_check))
        .collect()
}

/// The nodes that a cleanup reaches. The list is empty if it reaches all.
async fn reached(ctx: &Ctx, node: Option<&str>) -> Vec<String> {
    if let Some(node) = node {
        return vec![node.to_owned()];
    }
    let Ok(view) = ctx.app.engine().members().await else { return Vec::new() };
    let are_all_online = view.members.iter().all(|member| member.online);
    let online = view.members.into_iter().filter(|member| member.online && !are_all_online);
    online.map(|member| member.name).collect()
}

pub async fn refresh(ctx: &Ctx, params: Refresh) -> Done<Cleaned> {
    check_acls(ctx).await?;
    guard::check_status_change(ctx)?;
    super::adoption::warn(ctx, &params).await;
    let Refresh { resource, node, strict } = params;
    let message = messages::resource_refresh_done(resource.as_deref(), &reached(ctx, node.as_deref()).await);
    ctx.app.engine().refresh(Scope { resource, node, strict }).await.map_err(|error| refused(ctx, &error))?;
    let text = Cleaned { text: message.message.clone() };
    ctx.info(message);
    Ok(text)
}

pub async fn preview(ctx: &Ctx, old: &Cib, params: Cleanup) -> Done<Scenario> {
    let interval_ms = interval_ms(ctx, &params)?;
    if let Some(id) = params.resource.as_deref().filter(|id| tree::find(old, id).is_none()) {
        return Err(ctx.stop(Kind::Resource.not_found(id)));
    }
    if let Some(node) = params.node.as_deref().filter(|node| old.node_state(node).is_none()) {
        return Err(ctx.stop(messages::node_not_found(node)));
    }
    check_acls(ctx).await?;
    let mut new = old.clone();
    forget_failures(&mut new, &params, interval_ms);
    Ok(Scenario::new(new))
}

fn interval_ms(ctx: &Ctx, params: &Cleanup) -> Done<Option<u64>> {
    let parse = |text| {
        duration::parse_exact_ms(text).ok_or_else(|| ctx.stop(messages::invalid_option_value_interval(text)))
    };
    params.interval.as_deref().map(parse).transpose()
}

/// Removes the fail counts and failure records that a cleanup covers.
fn forget_failures(cib: &mut Cib, cleanup: &Cleanup, interval_ms: Option<u64>) {
    let named = cleanup.resource.as_deref().and_then(|id| tree::find(cib, id));
    let covered = named.map(|resource| if cleanup.strict { resource } else { tree::top(cib, resource) });
    let primitives =
        covered.map_or_else(|| tree::primitives(cib), |resource| tree::primitives_in(cib, resource));
    let ids: Vec<String> = primitives.into_iter().map(|primitive| tree::id(cib, primitive)).collect();
    let is_failure = |element: &Element| {
        // A fail count is named `fail-count-INSTANCE#OPERATION_INTERVAL`.
        let count = || {
            let (rest, interval) =
                cib.attr(*element, "name")?.strip_prefix("fail-count-")?.rsplit_once('_')?;
            Some((rest.split_once('#')?, interval))
        };
        let record = || {
            let instance = cib.attr(*element, "id")?.strip_suffix("_last_failure_0")?;
            Some((
                (instance, cib.attr(*element, "operation")?),
                cib.attr(*element, "interval").unwrap_or("0"),
            ))
        };
        count().or_else(record).is_some_and(|((instance, operation), interval)| {
            ids.iter().any(|id| instance.split(':').next() == Some(id))
                && cleanup.operation.as_deref().is_none_or(|wanted| wanted == operation)
                && interval_ms.is_none_or(|wanted| interval.parse() == Ok(wanted))
        })
    };
    let within = cleanup.node.as_deref().map_or(cib.status(), |node| cib.node_state(node));
    let failures: Vec<_> =
        within.into_iter().flat_map(|state| cib.descendants(state)).filter(is_failure).collect();
    failures.into_iter().for_each(|failure| cib.remove(failure));
}

//! Dry runs: what a command would change in the configuration, and what the cluster would do about it.

use super::{Ctx, Done, Stop, cib, cluster, config, live, resource, versions};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_ops::cib_diff;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::resource::tree;
use rhapsody_rest as rest;
use rhapsody_rest::resource::Cleanup;
use rhapsody_scheduler::simulate::Request;
use rhapsody_status::preview;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Preview {
    /// The change of the configuration, as lines that begin with `+`, `-` or a space.
    pub diff: Vec<String>,
    /// What the cluster would do, such as `Move vip ( n1 -> n2 )`.
    pub actions: Vec<String>,
}

const ACTIONS: &[&str] = &[
    rest::RESOURCE_MOVE_AUTOCLEAN.name,
    rest::RESOURCE_RESTART.name,
    rest::RESOURCE_CLEANUP.name,
    rest::STONITH_FENCE.name,
];

pub fn is_supported(command: &str) -> bool {
    changes_only_cib(command) || ACTIONS.contains(&command)
}

/// Whether a command does nothing but change the CIB.
pub fn changes_only_cib(command: &str) -> bool {
    [rest::CONFIG_APPLY.name, rest::CONFIG_PUT.name].contains(&command)
        || (live::access(command).is_some() && !super::is_question(command))
}

/// The preview and the command's result. The caller has checked the user's permission.
pub async fn run(ctx: &Ctx, name: &str, params: Value) -> Done<(Preview, Value)> {
    if !is_supported(name) {
        return Err(ctx.stop(messages::request_refused(format!("'{name}' has no dry run"))));
    }
    let old = cib::current(ctx).await?;
    let mut simulation = Request { now: unix_seconds() as i64, ..Request::default() };
    let (mut new, mut result, mut restarted) = (old.clone(), Value::Null, None);
    let find = |id: &str| tree::find(&old, id).ok_or_else(|| ctx.stop(Kind::Resource.not_found(id)));
    if name == rest::CONFIG_APPLY.name || name == rest::CONFIG_PUT.name {
        let wanted = match name == rest::CONFIG_PUT.name {
            true => ctx.request(rest::CONFIG_PUT, params)?,
            false => ctx.request(rest::CONFIG_APPLY, params)?.into(),
        };
        new = config::apply::plan(ctx, &old, &wanted).await?;
        resource::check_change(ctx, &old, &new).await?;
    } else if name == rest::RESOURCE_MOVE_AUTOCLEAN.name {
        new = resource::moving::preview(ctx, &ctx.request(rest::RESOURCE_MOVE_AUTOCLEAN, params)?).await?;
    } else if name == rest::RESOURCE_RESTART.name {
        let request = ctx.request(rest::RESOURCE_RESTART, params)?;
        if request.node.is_some() {
            return Err(ctx.stop(messages::request_refused("a restart on one node has no dry run")));
        }
        restarted = Some(find(&request.resource_id)?);
    } else if name == rest::RESOURCE_CLEANUP.name {
        let request = ctx.request(rest::RESOURCE_CLEANUP, params)?;
        request.resource.as_deref().map(find).transpose()?;
        cluster::check_acls(ctx).await?;
        forget_failures(&mut new, &request);
    } else if name == rest::STONITH_FENCE.name {
        let node = ctx.request(rest::STONITH_FENCE, params)?.node;
        old.node_state(&node).ok_or_else(|| ctx.stop(messages::node_not_found(&node)))?;
        cluster::check_acls(ctx).await?;
        simulation.injections.nodes_fail.push(node);
    } else {
        let outcome;
        (new, outcome) = live::operate(ctx, name, params, new).await?;
        outcome.reports.into_iter().for_each(|report| ctx.report(report));
        result = outcome.done.then_some(outcome.result).ok_or(Stop)?;
        resource::check_change(ctx, &old, &new).await?;
    }
    ctx.reports.versions().produced = Some(versions::of(&old));
    // An action takes its temporary changes back.
    let diff = if changes_only_cib(name) { cib_diff::lines(&old, &new) } else { Vec::new() };
    let actions = resource::simulate(ctx, move || {
        let stopped = restarted.map_or_else(|| tree::gone(&old, &new), |resource| vec![resource]);
        let first = preview::with_stopped(&old, stopped, simulation.now);
        let now = simulation.now;
        let mut planned = actions(&new, simulation)?;
        let Some(first) = first else { return Ok(planned) };
        let mut lines = actions(&first, Request { now, ..Request::default() })?;
        planned.retain(|action| !lines.contains(action));
        lines.push("Then what was stopped may start again, unless it was deleted".to_owned());
        lines.extend(planned);
        Ok(lines)
    });
    Ok((Preview { diff, actions: actions.await? }, result))
}

fn actions(cib: &Cib, simulation: Request) -> Result<Vec<String>, String> {
    let plain =
        |line: &String| line.trim_start_matches([' ', '*']).split_whitespace().collect::<Vec<_>>().join(" ");
    Ok(preview::transition_summary(cib, simulation)?.iter().map(plain).collect())
}

/// Removes the fail counts and failure records that a cleanup covers.
fn forget_failures(cib: &mut Cib, cleanup: &Cleanup) {
    let named = cleanup.resource.as_deref().and_then(|id| tree::find(cib, id));
    let covered = named.map(|resource| if cleanup.strict { resource } else { tree::top(cib, resource) });
    let primitives =
        covered.map_or_else(|| tree::primitives(cib), |resource| tree::primitives_in(cib, resource));
    let ids: Vec<String> = primitives.into_iter().map(|primitive| tree::id(cib, primitive)).collect();
    let is_failure = |element: &rhapsody_xml::Element| {
        let count =
            || cib.attr(*element, "name")?.strip_prefix("fail-count-")?.rsplit_once('_')?.0.split_once('#');
        let record =
            || cib.attr(*element, "id")?.strip_suffix("_last_failure_0").zip(cib.attr(*element, "operation"));
        count().or_else(record).is_some_and(|(instance, operation)| {
            ids.iter().any(|id| instance.split(':').next() == Some(id))
                && cleanup.operation.as_deref().is_none_or(|wanted| wanted == operation)
        })
    };
    let within = cleanup.node.as_deref().map_or(cib.status(), |node| cib.node_state(node));
    let failures: Vec<_> =
        within.into_iter().flat_map(|state| cib.descendants(state)).filter(is_failure).collect();
    failures.into_iter().for_each(|failure| cib.remove(failure));
}

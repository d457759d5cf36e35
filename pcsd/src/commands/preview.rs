//! Dry runs: what a command would change in the configuration, and what the cluster would do about it.
//!
//! Each command's own part is a function beside its handler, which returns a [`Scenario`].

use super::{Ctx, Done, cib, handlers, resource, versions};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_ops::cib_diff;
use rhapsody_ops::resource::tree;
use rhapsody_rest::Effect;
pub use rhapsody_rest::preview::Preview;
use rhapsody_scheduler::simulate::Request;
use rhapsody_status::preview;
use serde_json::Value;

/// The scheduler's input after a command.
pub struct Scenario {
    pub cib: Cib,
    /// A resource that the command stops first.
    pub restarted: Option<String>,
    /// A node that the command fences.
    pub fenced: Option<String>,
    /// Replaces the scheduler's actions, where quorum decides what happens.
    pub actions: Option<Vec<String>>,
    /// The command's result, if a dry run can determine it.
    pub result: Value,
}

impl Scenario {
    pub fn new(cib: Cib) -> Scenario {
        Scenario { cib, restarted: None, fenced: None, actions: None, result: Value::Null }
    }
}

/// The dry run as a command of its own, for clients of `/api/v2`.
pub async fn command(ctx: &Ctx, request: rhapsody_rest::preview::Request) -> Done<Preview> {
    let name = &request.command;
    let access = super::access(name).ok_or_else(|| ctx.stop(messages::command_unknown(name)))?;
    if !access.allows(&ctx.user, &ctx.app.paths) {
        return Err(ctx.stop(messages::not_authorized(&ctx.user.name, name)));
    }
    Ok(run(ctx, name, request.params.into()).await?.0)
}

/// The preview and the command's result. The caller has checked the user's permission.
pub async fn run(ctx: &Ctx, name: &str, params: Value) -> Done<(Preview, Value)> {
    let Some(command) = super::declaration(name).filter(|command| command.preview) else {
        return Err(ctx.stop(messages::request_refused(format!("'{name}' has no dry run"))));
    };
    let old = cib::current(ctx).await?;
    let Scenario { cib: new, restarted, fenced, actions: predicted, result } =
        handlers::preview(ctx, command, &old, params).await?;
    // Only configuration commands have a diff. Other commands roll back their temporary changes.
    let mut diff = Vec::new();
    if command.effect == Effect::Cib {
        resource::check_change(ctx, &old, &new).await?;
        diff = cib_diff::lines(&old, &new);
        super::readiness::preview::warn_of_change(ctx, &old, &new).await;
    }
    ctx.reports.versions().produced = Some(versions::of_cib(&old));
    if let Some(actions) = predicted {
        return Ok((Preview { diff, actions }, result));
    }
    let mut simulation = Request { now: unix_seconds() as i64, ..Request::default() };
    simulation.injections.nodes_fail.extend(fenced);
    let actions = resource::simulate(ctx, move || {
        // Resources that are restarted or removed stop in a transition of their own, which is listed first.
        let restarted = restarted.and_then(|id| tree::find(&old, &id));
        let stopped = restarted.map_or_else(|| tree::gone(&old, &new), |resource| vec![resource]);
        let while_stopped = preview::with_stopped(&old, stopped, simulation.now);
        let now = simulation.now;
        let mut planned = actions(&new, simulation)?;
        let Some(while_stopped) = while_stopped else { return Ok(planned) };
        let mut lines = actions(&while_stopped, Request { now, ..Request::default() })?;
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

//! Operations of `rhapsody_ops` on the live CIB: take a snapshot, run, apply the difference, and retry if another
//! change came first.

use super::cib::{self, current};
use super::config::push::{self, Operated};
use super::preview::Scenario;
use super::resource::{Step, check_change, release, remove};
use super::{conf, guards};
use crate::local::corosync;
use crate::run::Expectation;
use crate::run::commit::{self, Attempt};
use crate::run::{Ctx, Done, Stop, stop_unless};
use rhapsody_agents_catalog::{Agents, NoAgents};
use rhapsody_agents_run::installed::Installed;
use rhapsody_cib::Cib;
use rhapsody_engine::node_state;
use rhapsody_engine::saved_copy::SavedCopy;
use rhapsody_host::unix_seconds;
use rhapsody_ops::guards::Consent;
use rhapsody_ops::work::NodeNames;
use rhapsody_ops::{Effect, Env, Outcome};
use rhapsody_reports::messages;
use rhapsody_requests::wait::Wait;
use serde_json::Value;

/// An operation, with the parameters that pcsd handles taken out of its request.
pub struct Request {
    pub step: Step,
    pub dry_run: bool,
    /// Whether new health checks are tried. crm and the tools ask for that in a dry run, and make the change themselves.
    tries_checks: bool,
    /// See [`Attempt::may_be_lost`]. The requests of some operations have no field for `--force`.
    may_be_lost: bool,
    /// Whether the change is watched, and put back if a resource fails.
    undoes_on_failure: bool,
    /// For a removal that has waited for its resources to stop: the CIB in which it has found them.
    pub before_stop: Option<Cib>,
    wait: Wait,
}

impl Request {
    pub fn parse(ctx: &Ctx, name: &str, mut params: Value) -> Done<Request> {
        let mut take_param = |key: &str| {
            params.as_object_mut().and_then(|params| params.shift_remove(key)).unwrap_or_default()
        };
        let wait = Wait::parse(&take_param("wait"))
            .ok_or_else(|| ctx.stop(messages::command_invalid_payload_wait()))?;
        let dry_run = take_param("dry_run") == Value::Bool(true);
        let tries_checks = take_param("try_checks") == Value::Bool(true) || !dry_run;
        let undoes_on_failure = take_param("undo_on_failure") == Value::Bool(true);
        let may_be_lost = take_param("may_be_lost") == Value::Bool(true);
        match take_param("if_match") {
            Value::Null => {}
            version => {
                let version = version.as_str().unwrap_or_default().to_owned();
                ctx.reports.versions().required = Some(vec![version]);
            }
        }
        Ok(Request {
            step: Step { command: name.to_owned(), params },
            dry_run,
            tries_checks,
            may_be_lost,
            undoes_on_failure,
            before_stop: None,
            wait,
        })
    }

    pub async fn run(&self, ctx: &Ctx) -> Done<Value> {
        self.run_with(ctx, async { Ok(()) }).await
    }

    /// Runs the operation. `after_change` runs before the wait, and not in a dry run.
    async fn run_with(&self, ctx: &Ctx, after_change: impl Future<Output = Done>) -> Done<Value> {
        let Step { command: name, params } = &self.step;
        let command =
            rhapsody_ops::declaration(name).ok_or_else(|| ctx.stop(messages::command_unknown(name)))?;
        let is_read = command.effect == Effect::Read;
        for attempt in commit::attempts() {
            let old = if is_read && command.runs_agents && ctx.user.is_superuser() {
                // A read of agents needs the CIB only for its ACLs. Without those, it works before the cluster starts.
                Cib::empty()
            } else if command.exports {
                cib::copy(ctx).await?
            } else {
                current(ctx).await?
            };
            if !is_read {
                ctx.reports.versions().check_required(&old).map_err(|mismatch| ctx.stop(mismatch))?;
            }
            let mut narrowed = params.clone();
            if let Some(seen) = &self.before_stop {
                remove::spare_newcomers(&mut narrowed, seen, &old);
            }
            let Operated { new, outcome, pushed } =
                Box::pin(push::operate(ctx, name, narrowed, &old)).await?;
            let expectation =
                (self.wait != Wait::No).then(|| Expectation::of_command(&self.step, &old, &new));
            let is_restore = push::restores_primaries(name, params, &new);
            if outcome.done && !is_read {
                let new = if outcome.changed { new } else { old.clone() };
                if !self.check_and_apply(ctx, &old, new, attempt).await? {
                    continue;
                }
            }
            if is_read && !command.runs_agents && node_state::lacks_quorum(&old) {
                ctx.warning(messages::read_without_quorum());
            }
            ctx.report_all(outcome.reports);
            stop_unless(outcome.done)?;
            if !self.dry_run {
                ctx.report_all(Vec::from_iter(pushed.and_then(SavedCopy::remember)));
                if is_restore {
                    push::forget_last_primaries(ctx).await;
                }
                after_change.await?;
                if let Some(expectation) = expectation {
                    expectation.wait(ctx, self.wait).await?;
                }
            }
            return Ok(outcome.result);
        }
        Err(Stop)
    }

    /// Checks the operation's change, and applies it unless this is a dry run. Returns false if another change came
    /// first.
    async fn check_and_apply(&self, ctx: &Ctx, old: &Cib, new: Cib, attempt: Attempt) -> Done<bool> {
        let params = &self.step.params;
        let force = conf::has_flag(params, "FORCE");
        guards::review(ctx, old, &new, accepts_values(params), self.tries_checks).await?;
        if self.dry_run {
            check_change(ctx, old, &new).await?;
            return Ok(true);
        }
        if self.undoes_on_failure {
            return Box::pin(release::run(ctx, old, &new, force, self.wait)).await.map(|()| true);
        }
        let lacks_force = rhapsody_ops::declaration(&self.step.command)
            .is_some_and(|command| (command.signature.blank)().get("force_flags").is_none());
        let attempt = Attempt { force, may_be_lost: self.may_be_lost, lacks_force, ..attempt };
        commit::apply(ctx, old, new, attempt).await
    }
}

/// Whether the request is forced. The commands that create and update resources have fields of their own for that.
fn accepts_values(params: &Value) -> bool {
    Consent::of(params) == Consent::All || params["allow_invalid_instance_attributes"] == true
}

/// The handler of every operation that needs nothing but its change of the CIB.
pub async fn run(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let is_service = name == rhapsody_ops::table::RESOURCE_CREATE_SERVICE.name;
    let unit = params["resource_id"].as_str().filter(|_| is_service).map(|id| format!("{id}-unit"));
    let warn_of_unit = async {
        if let Some(id) = unit {
            Box::pin(super::units::warnings::report(ctx, id)).await;
        }
        Ok(())
    };
    Request::parse(ctx, name, params)?.run_with(ctx, warn_of_unit).await
}

/// The dry run of every operation.
pub async fn preview(ctx: &Ctx, name: &str, old: &Cib, params: Value) -> Done<Scenario> {
    let (forced, tries_checks) = (accepts_values(&params), false);
    let Operated { new, outcome, .. } = Box::pin(push::operate(ctx, name, params, old)).await?;
    ctx.report_all(outcome.reports);
    stop_unless(outcome.done)?;
    guards::review(ctx, old, &new, forced, tries_checks).await?;
    Ok(Scenario { result: outcome.result, ..Scenario::new(new) })
}

/// Lets the engine upgrade the schema if it can, and otherwise runs the operation.
pub async fn upgrade_schema(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let request = Request::parse(ctx, name, params)?;
    if !request.dry_run {
        let upgraded = ctx.app.engine().upgrade_schema(ctx.user.name.clone()).await;
        if upgraded.map_err(|error| ctx.refused(&error))? {
            ctx.info(messages::cluster_cib_upgrade_successful());
            return Ok(Value::Null);
        }
    }
    request.run(ctx).await
}

/// Removes nodes from the CIB, and then from the engine's caches.
pub async fn forget_nodes(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let request = Request::parse(ctx, name, params)?;
    let purge = async {
        let nodes = request.step.params["node_list"].as_array().into_iter().flatten();
        for node in nodes.filter_map(Value::as_str) {
            let purged = ctx.app.engine().purge_node(node.to_owned()).await;
            purged.map_err(|error| ctx.refused(&error))?;
        }
        Ok(())
    };
    request.run_with(ctx, purge).await
}

/// Runs the operation on `cib`, and returns the edited CIB. It uses a blocking thread, because the operation may have
/// to run agents for their metadata.
pub async fn operate(ctx: &Ctx, name: &str, params: Value, mut cib: Cib) -> Done<(Cib, Outcome)> {
    let nodes = corosync::membership(&ctx.app).unwrap_or_default().nodes;
    let nodes =
        nodes.into_iter().map(|node| NodeNames { name: node.name, addresses: node.addresses }).collect();
    let (agents, name) = (ctx.app.agents.clone(), name.to_owned());
    let running = tokio::task::spawn_blocking(move || {
        let installed: &Installed = &agents;
        let agents: &dyn Agents = if rhapsody_ops::runs_programs(&name) { installed } else { &NoAgents };
        let env = Env { agents, now: unix_seconds() as i64, live: true, nodes };
        let outcome = rhapsody_ops::run(&name, params, &mut cib, &env);
        (cib, outcome)
    });
    running.await.map_err(|_| ctx.stop(messages::internal_error()))
}

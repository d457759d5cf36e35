//! Operations of `rhapsody_ops` on the live CIB: take a snapshot, run, apply the difference, and retry if another
//! change came first.

use super::cib::{self, current};
use super::preview::Scenario;
use super::resource::awaited::Expectation;
use super::resource::{Step, check_change};
use super::{Ctx, Done, Stop, cluster, conf};
use crate::corosync;
use rhapsody_agents_catalog::{Agents, NoAgents};
use rhapsody_agents_run::installed::Installed;
use rhapsody_api::core::{ConfigVersion, CoreError};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_engine::{Change, EngineError, migration, node_state};
use rhapsody_host::unix_seconds;
use rhapsody_ops::work::NodeNames;
use rhapsody_ops::{Effect, Env, Outcome};
use rhapsody_rest::wait::Wait;
use serde_json::Value;

/// The most attempts at a change. After their first conflict, the changes of one daemon are serialized (see [`apply`]),
/// so only those of other nodes can cause another.
pub const ATTEMPTS_MAX: usize = 12;

/// An operation, with the parameters that pcsd handles taken out of its request.
pub struct Request {
    pub step: Step,
    pub dry_run: bool,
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
        Ok(Request { step: Step { command: name.to_owned(), params }, dry_run, wait })
    }

    pub async fn run(&self, ctx: &Ctx) -> Done<Value> {
        self.run_with(ctx, async { Ok(()) }).await
    }

    /// Runs the operation. `after_change` runs before the wait, and not in a dry run.
    async fn run_with(&self, ctx: &Ctx, after_change: impl Future<Output = Done>) -> Done<Value> {
        let Step { command: name, params } = &self.step;
        let command =
            rhapsody_ops::declaration(name).ok_or_else(|| ctx.stop(messages::command_unknown(name)))?;
        let force = conf::has_flag(params, "FORCE");
        // The commands that create and update resources have fields of their own for `--force`.
        let accepts_values =
            force || params["force"] == true || params["allow_invalid_instance_attributes"] == true;
        for attempt in 1..=ATTEMPTS_MAX {
            let old = if command.exports { cib::copy(ctx).await? } else { current(ctx).await? };
            let (new, outcome) = operate(ctx, name, params.clone(), old.clone()).await?;
            let Outcome { done, changed, reports, result } = outcome;
            let expectation =
                (self.wait != Wait::No).then(|| Expectation::of_command(&self.step, &old, &new));
            if done && command.effect != Effect::Read {
                let new = if changed { new } else { old.clone() };
                super::addresses::check(ctx, &new, &old, accepts_values).await?;
                super::checks::before_change(ctx, &old, &new, accepts_values, self.dry_run).await?;
                if self.dry_run {
                    check_change(ctx, &old, &new).await?;
                } else if !apply(ctx, &old, new, force, attempt < ATTEMPTS_MAX).await? {
                    continue;
                }
            }
            if command.effect == Effect::Read && !command.runs_agents && node_state::lacks_quorum(&old) {
                ctx.warning(messages::read_without_quorum());
            }
            reports.into_iter().for_each(|report| ctx.report(report));
            if !done {
                return Err(Stop);
            }
            if !self.dry_run {
                after_change.await?;
                if let Some(expectation) = expectation {
                    expectation.wait(ctx, self.wait).await?;
                }
            }
            return Ok(result);
        }
        Err(Stop)
    }
}

pub async fn run(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    Request::parse(ctx, name, params)?.run(ctx).await
}

pub async fn preview(ctx: &Ctx, name: &str, old: &Cib, params: Value) -> Done<Scenario> {
    let (new, outcome) = operate(ctx, name, params, old.clone()).await?;
    outcome.reports.into_iter().for_each(|report| ctx.report(report));
    outcome.done.then(|| Scenario { result: outcome.result, ..Scenario::new(new) }).ok_or(Stop)
}

/// Lets the engine upgrade the schema if it can, and otherwise runs the operation.
pub async fn upgrade_schema(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let request = Request::parse(ctx, name, params)?;
    if !request.dry_run {
        let upgraded = ctx.app.engine().upgrade_schema(ctx.user.name.clone()).await;
        if upgraded.map_err(|error| cluster::refused(ctx, &error))? {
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
        for node in
            request.step.params["node_list"].as_array().into_iter().flatten().filter_map(Value::as_str)
        {
            ctx.app
                .engine()
                .purge_node(node.to_owned())
                .await
                .map_err(|error| cluster::refused(ctx, &error))?;
        }
        Ok(())
    };
    request.run_with(ctx, purge).await
}

/// Runs the operation on a blocking thread, because it may have to run agents for their metadata.
pub async fn operate(ctx: &Ctx, name: &str, params: Value, mut cib: Cib) -> Result<(Cib, Outcome), Stop> {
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

/// Returns the patch from `old` to `new`, which raises the version. It is empty if they are the same.
fn patch(old: &Cib, mut new: Cib) -> String {
    let from = old.version();
    let mut to = new.version();
    if (to.admin_epoch, to.epoch) <= (from.admin_epoch, from.epoch) {
        // Compare at equal versions, so that only a real change raises the epoch.
        new.set_version(from);
        if rhapsody_cib::patch::diff(old, &new).is_none() {
            return String::new();
        }
        to = from;
        to.epoch += 1;
        to.num_updates = 0;
        new.set_version(to);
    }
    rhapsody_cib::patch::diff(old, &new).unwrap_or_default()
}

/// A warning for each added resource that this engine will not run.
fn newly_unsupported(ctx: &Ctx, old: &Cib, new: &Cib) -> Vec<rhapsody_api::Message> {
    let unsupported = |cib| migration::unsupported_resources(ctx.app.engine().capabilities(), cib);
    let before = std::cell::LazyCell::new(|| unsupported(old));
    let added = unsupported(new).into_iter().filter(|resource| !before.contains(resource));
    added
        .map(|(subject, feature)| messages::needs_pacemaker_engine(&subject, feature.description()))
        .collect()
}

/// Checks quorum again after a change, which may have waited for a view that has quorum.
async fn still_lacks_quorum(ctx: &Ctx) -> bool {
    let snapshot = ctx.app.engine().snapshot().await.ok();
    snapshot
        .and_then(|snapshot| Cib::parse(&snapshot.cib).ok())
        .is_none_or(|cib| node_state::lacks_quorum(&cib))
}

/// Applies the change from `old` to `new`. Returns false if the CIB has changed since `old` and `may_retry` is set.
///
/// An empty change is submitted too. This node's copy may be out of date because of a change in progress, or because
/// another partition has quorum.
pub async fn apply(ctx: &Ctx, old: &Cib, new: Cib, force: bool, may_retry: bool) -> Result<bool, Stop> {
    super::engine::guard::check_change(ctx, old, &new, force)?;
    apply_unguarded(ctx, old, new, force, may_retry).await
}

/// As [`apply`], for the changes of an engine switch itself.
pub async fn apply_unguarded(ctx: &Ctx, old: &Cib, new: Cib, force: bool, may_retry: bool) -> Done<bool> {
    crate::auth::changes::authorize(&ctx.app.paths, &ctx.user, old, &new)
        .map_err(|denied| ctx.stop(denied))?;
    super::sbd::safety::check_timeout(ctx, old, &new).await?;
    ctx.reports.versions().check(old).map_err(|mismatch| ctx.stop(mismatch))?;
    let unsupported = newly_unsupported(ctx, old, &new);
    let expectation = ctx.reports.expectation().is_some().then(|| Expectation::of_difference(old, &new));
    let (from, patch) = (old.version(), patch(old, new));
    let is_empty = patch.is_empty();
    let base = ConfigVersion { admin_epoch: from.admin_epoch, epoch: from.epoch };
    let groups = if ctx.user.is_superuser() { Vec::new() } else { ctx.user.groups(&ctx.app.paths) };
    let mut change = Change { patch, base, force: false, user: ctx.user.name.clone(), groups };
    let mut response = ctx.app.engine().apply(change.clone()).await;
    // Retry once. The first node of a new cluster may make changes alone, but not one received before its first view.
    if response == Err(EngineError::Core(CoreError::NoQuorum)) && !force {
        response = ctx.app.engine().apply(change.clone()).await;
    }
    let lacks_quorum = response == Err(EngineError::Core(CoreError::NoQuorum));
    if response.is_ok() && !is_empty && node_state::lacks_quorum(old) && still_lacks_quorum(ctx).await {
        ctx.warning(messages::changed_before_quorum());
    }
    if force && lacks_quorum {
        change.force = true;
        response = ctx.app.engine().apply(change).await;
        if response.is_ok() && !is_empty {
            ctx.warning(messages::changed_without_quorum());
        }
    }
    let mut retry_lock = ctx.retry_lock.lock().await;
    match response {
        Err(EngineError::Core(CoreError::Stale { .. })) if may_retry => {
            if retry_lock.is_none() {
                *retry_lock = Some(ctx.app.retry_lock.clone().lock_owned().await);
            }
            return Ok(false);
        }
        _ => *retry_lock = None,
    }
    if is_empty && lacks_quorum && !force {
        return Err(ctx.fail(Report::error(messages::no_quorum_to_be_sure()).forceable("FORCE")));
    }
    let version = response.map_err(|error| cluster::refused(ctx, &error))?;
    unsupported.into_iter().for_each(|message| ctx.warning(message));
    ctx.reports.versions().record(version, !is_empty);
    *ctx.reports.expectation() = expectation;
    Ok(true)
}

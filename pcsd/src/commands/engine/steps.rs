//! The steps of an engine switch, as run by the node that received the command.

use super::last_status::LastStatus;
use super::state::{State, Step};
use super::task::{self, Facts, Task, everywhere, participants};
use crate::commands::{cib, wait};
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_cib::Cib;
use rhapsody_engine::{EngineKind, migration, node_state};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::wait::Wait;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const JOIN_TIMEOUT: Duration = Duration::from_secs(180);
const IDLE_WAIT: Wait = Wait::For(Duration::from_secs(600));
/// How long to wait for planned actions to disappear. Attributes with a write delay reach the CIB late.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);
const JOIN_POLL_INTERVAL: Duration = Duration::from_millis(250);
const SETTLE_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Runs the step that `state` names.
pub async fn run(ctx: &Ctx, state: &mut State, forced: bool) -> Done {
    match state.step {
        Step::Freeze => {
            set_maintenance(ctx, Some("true")).await?;
            wait::idle_quietly(ctx, IDLE_WAIT).await?;
            state.cib = cib::snapshot(ctx).await?.cib.to_string();
            Ok(())
        }
        Step::Stop => stop(ctx, state).await,
        Step::Install => {
            // The cluster may have been started manually since an interruption.
            if let Ok(running) = ctx.app.engine().snapshot().await {
                super::booth::check_tickets(ctx, state.to, &parse(ctx, &running.cib)?, forced)?;
            }
            stop(ctx, state).await?;
            super::record(ctx, state).await?;
            everywhere(ctx, state, Task::Install).await
        }
        Step::Start => start(ctx, state).await,
        // Run the start again, because a node may have rebooted or been left out since.
        Step::Restore => {
            start(ctx, state).await?;
            restore(ctx, state).await
        }
        Step::Resume => {
            start(ctx, state).await?;
            super::booth::revoke_expired(ctx, state.began).await?;
            // Planned actions are expected if a node was left out, because its resources must be recovered.
            resume(ctx, state, forced || !state.left_out.is_empty()).await?;
            super::booth::restart(ctx).await
        }
    }
}

/// Sets `maintenance-mode`, or removes it for `None`, and retries after a concurrent change.
async fn set_maintenance(ctx: &Ctx, value: Option<&str>) -> Done {
    for attempt in commit::attempts() {
        let old = cib::whole(ctx).await?;
        let mut new = old.clone();
        migration::set_maintenance(&mut new, value);
        if commit::apply_unguarded(ctx, &old, new, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

fn parse(ctx: &Ctx, xml: &str) -> Done<Cib> {
    Cib::parse(xml).map_err(|error| ctx.stop(messages::cib_load_error(error)))
}

/// Stops the old engine on all nodes, and merges their last status and newest configuration into `state.cib`.
async fn stop(ctx: &Ctx, state: &mut State) -> Done {
    if let Ok(running) = ctx.app.engine().snapshot().await {
        super::preflight::check_pending_changes(ctx, state.to, parse(ctx, &running.cib)?).await?;
    }
    // Record `Step::Stop` on all nodes first, which makes them refuse changes while their engine runs. This is
    // repeated even if it was recorded before, because a reboot or a manual start leaves a node without that guard.
    state.serial += 1;
    everywhere(ctx, state, Task::Record(Some(State { step: Step::Stop, ..state.clone() }))).await?;
    let nodes = participants(ctx, state)?;
    let mut saved = parse(ctx, &state.cib)?;
    let statuses = task::run_on::<LastStatus>(ctx, &nodes, Task::Stop).await?;
    merge_statuses(&mut saved, statuses);
    everywhere(ctx, state, Task::StopMembership).await?;
    // The configuration may have changed since it was saved, on any node and under either engine.
    for (_, stored) in task::run_on::<Vec<String>>(ctx, &nodes, Task::Stored).await? {
        for xml in stored {
            migration::adopt_if_newer(&mut saved, parse(ctx, &xml)?);
        }
    }
    state.cib = saved.to_xml();
    Ok(())
}

/// Merges each node's last attributes and tickets into the saved CIB.
fn merge_statuses(saved: &mut Cib, statuses: Vec<(String, LastStatus)>) {
    for (node, last) in &statuses {
        if last.is_complete {
            migration::forget_status(saved, node);
        }
        for (name, value) in &last.attributes {
            migration::set_attribute(saved, node, name, value);
        }
    }
    migration::update_tickets(saved, statuses.into_iter().flat_map(|(_, last)| last.tickets).collect());
}

/// Those of the nodes that are offline or have not completed their join.
pub fn not_joined(cib: &Cib, nodes: &[String]) -> Vec<String> {
    let has_joined = |state| node_state::is_online(cib, state) && cib.attr(state, "join") == Some("member");
    nodes.iter().filter(|node| !cib.node_state(node).is_some_and(has_joined)).cloned().collect()
}

/// Starts the new engine, waits for the nodes to join, and fences those that were left out.
async fn start(ctx: &Ctx, state: &mut State) -> Done {
    everywhere(ctx, state, Task::Start).await?;
    let nodes = participants(ctx, state)?;
    let deadline = Instant::now() + ctx.timeout_at_least(JOIN_TIMEOUT);
    loop {
        let missing = not_joined(&cib::whole(ctx).await?, &nodes);
        if missing.is_empty() {
            super::absent::fence(ctx, state).await?;
            return wait::idle_quietly(ctx, IDLE_WAIT).await;
        }
        if Instant::now() >= deadline {
            return Err(ctx.stop(messages::wait_for_node_startup_timed_out(&missing)));
        }
        sleep(JOIN_POLL_INTERVAL).await;
    }
}

/// Restores the saved node attributes and tickets, and the start at boot.
async fn restore(ctx: &Ctx, state: &State) -> Done {
    let engine = ctx.app.engine();
    let mut saved = parse(ctx, &state.cib)?;
    let mut nodes = participants(ctx, state)?;
    let facts = task::run_on::<Facts>(ctx, &nodes, Task::Describe).await?;
    let mut updates = migration::attributes_to_restore(&saved, &cib::whole(ctx).await?);
    // Skip rebooted nodes, since a reboot clears transient attributes. An old promotion score would promote stale data.
    updates.retain(|update| {
        facts.iter().any(|(node, facts)| update.node.as_ref() == Some(node) && !facts.has_rebooted)
    });
    for update in updates {
        engine.set_attribute(update).await.map_err(|error| ctx.refused(&error))?;
    }
    // Ticket changes on the new engine are newer than the saved ones.
    migration::update_tickets(&mut saved, migration::tickets(&cib::whole(ctx).await?));
    for (ticket, values) in migration::tickets(&saved) {
        engine.set_ticket(ticket, Some(values)).await.map_err(|error| ctx.refused(&error))?;
    }
    nodes.retain(|node| state.enabled.contains(node));
    task::run_on::<()>(ctx, &nodes, Task::Enable).await.map(drop)
}

/// Restores the administrator's `maintenance-mode`, after a simulation has shown that the new engine would leave the
/// resources as they are.
///
/// Planned actions may be transient, so the simulation is repeated for up to [`SETTLE_TIMEOUT`]. Actions that remain
/// fail the step, unless it is `forced` or they are due to a lost booth ticket. There is no wait if a node was left
/// out, because the recovery of its resources will not disappear from the plan.
async fn resume(ctx: &Ctx, state: &State, forced: bool) -> Done {
    let maintenance = state.maintenance.as_deref();
    let deadline = Instant::now() + SETTLE_TIMEOUT;
    let (actions, forced) = loop {
        wait::idle_quietly(ctx, IDLE_WAIT).await?;
        let mut cib = cib::whole(ctx).await?;
        migration::set_maintenance(&mut cib, maintenance);
        let actions = planned_actions(ctx, state.to, cib.clone()).await?;
        if actions.is_empty() || !state.left_out.is_empty() || Instant::now() >= deadline {
            break (actions, forced);
        }
        if super::booth::is_cause_of_actions(ctx, state.to, &cib).await? {
            break (actions, true);
        }
        sleep(SETTLE_POLL_INTERVAL).await;
    };
    refuse_actions(ctx, state.to, &actions, forced)?;
    set_maintenance(ctx, maintenance).await?;
    wait::idle_quietly(ctx, IDLE_WAIT).await
}

/// Returns the actions that the scheduler of `engine` would take on resources and nodes, given this CIB.
pub async fn planned_actions(ctx: &Ctx, engine: EngineKind, cib: Cib) -> Done<Vec<String>> {
    let simulation = ctx.app.engines.get(engine).simulate(cib.clone()).await;
    Ok(migration::planned_actions(&cib, &simulation.map_err(|error| ctx.refused(&error))?))
}

/// Fails if the new engine would take any action, or only warns if `forced`.
pub fn refuse_actions(ctx: &Ctx, to: EngineKind, actions: &[String], forced: bool) -> Done {
    if actions.is_empty() {
        return Ok(());
    }
    let text = format!("the new engine would take these actions: {}", actions.join("; "));
    if !forced {
        return Err(ctx.fail(Report::error(messages::engine_switch_refused(to, &text)).forceable("FORCE")));
    }
    ctx.warning(messages::engine_switch_caveat(to, text));
    Ok(())
}

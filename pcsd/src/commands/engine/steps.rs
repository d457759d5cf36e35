//! The steps of a switch, on the node that coordinates it.

use super::node::{self, Task, everywhere};
use super::state::{State, Step};
use crate::commands::cluster::refused;
use crate::commands::{Ctx, Done, Stop, cib, live, wait};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_engine::{EngineKind, migration, node_state};
use rhapsody_rest::wait::Wait;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const JOIN_TIME: Duration = Duration::from_secs(180);
const IDLE: Wait = Wait::For(Duration::from_secs(600));
/// Attributes with a write delay reach the CIB late.
const SETTLE_TIME: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(250);

pub async fn take(ctx: &Ctx, state: &mut State, forced: bool) -> Done {
    match state.step {
        Step::Freeze => {
            set_maintenance(ctx, Some("true")).await?;
            wait::quietly(ctx, IDLE).await?;
            state.cib = cib::snapshot(ctx).await?.cib.to_string();
            Ok(())
        }
        Step::Stop => stop(ctx, state).await,
        Step::Install => {
            // Somebody may have started the cluster since an interruption.
            stop(ctx, state).await?;
            super::record(ctx, state).await?;
            everywhere(ctx, Task::Install).await
        }
        Step::Start => start(ctx).await,
        Step::Restore => restore(ctx, state).await,
        Step::Resume => resume(ctx, state, forced).await,
    }
}

async fn set_maintenance(ctx: &Ctx, value: Option<&str>) -> Done {
    for attempt in 1..=live::ATTEMPTS_MAX {
        let old = cib::whole(ctx).await?;
        let mut new = old.clone();
        migration::set_maintenance(&mut new, value);
        if live::apply(ctx, &old, new, false, attempt < live::ATTEMPTS_MAX).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

fn parse(ctx: &Ctx, xml: &str) -> Done<Cib> {
    Cib::parse(xml).map_err(|error| ctx.stop(messages::cib_load_error(error)))
}

async fn stop(ctx: &Ctx, state: &mut State) -> Done {
    let mut saved = parse(ctx, &state.cib)?;
    let mut tickets = Vec::new();
    for (node, last) in node::on::<node::LastStatus>(ctx, &ctx.nodes()?, Task::Stop).await? {
        last.attributes
            .iter()
            .for_each(|(name, value)| migration::set_attribute(&mut saved, &node, name, value));
        tickets.extend(last.tickets);
    }
    migration::update_tickets(&mut saved, tickets);
    state.cib = saved.to_xml();
    everywhere(ctx, Task::StopMembership).await?;
    // Another administrator may have changed the configuration after it was saved.
    let stored = ctx.app.engine().stored_cib().map_err(|error| refused(ctx, &error.into()))?;
    let Some(stored) = stored else { return Ok(()) };
    let mut stored = parse(ctx, &stored)?;
    if stored.version().base() > saved.version().base() {
        let (root, empty) = (stored.root(), stored.status_mut());
        if let Some(status) = saved.status() {
            stored.remove(empty);
            stored.copy_from(root, usize::MAX, &saved, status);
        }
        migration::set_maintenance(&mut stored, Some("true"));
        state.cib = stored.to_xml();
    }
    Ok(())
}

/// The nodes that have not joined.
pub fn absent(cib: &Cib, nodes: &[String]) -> Vec<String> {
    let has_joined = |state| node_state::is_online(cib, state) && cib.attr(state, "join") == Some("member");
    nodes.iter().filter(|node| !cib.node_state(node).is_some_and(has_joined)).cloned().collect()
}

async fn start(ctx: &Ctx) -> Done {
    everywhere(ctx, Task::Start).await?;
    let (nodes, deadline) = (ctx.nodes()?, Instant::now() + JOIN_TIME);
    loop {
        let absent = absent(&cib::whole(ctx).await?, &nodes);
        if absent.is_empty() {
            return wait::quietly(ctx, IDLE).await;
        }
        if Instant::now() >= deadline {
            return Err(ctx.stop(messages::wait_for_node_startup_timed_out(&absent)));
        }
        sleep(POLL).await;
    }
}

async fn restore(ctx: &Ctx, state: &State) -> Done {
    let (engine, mut saved) = (ctx.app.engine(), parse(ctx, &state.cib)?);
    // A node's transient attributes end with its boot. An old promotion score would promote stale data.
    let mut updates = migration::attributes(&saved);
    for (node, facts) in node::on::<node::Facts>(ctx, &ctx.nodes()?, Task::Describe).await? {
        updates.retain(|update| !(facts.has_rebooted && update.node.as_ref() == Some(&node)));
    }
    for update in updates {
        engine.set_attribute(update).await.map_err(|error| refused(ctx, &error))?;
    }
    // What was done to a ticket on the new engine is newer.
    migration::update_tickets(&mut saved, migration::tickets(&cib::whole(ctx).await?));
    for (ticket, values) in migration::tickets(&saved) {
        engine.set_ticket(ticket, Some(values)).await.map_err(|error| refused(ctx, &error))?;
    }
    node::on::<()>(ctx, &state.enabled, Task::Enable).await.map(drop)
}

async fn resume(ctx: &Ctx, state: &State, forced: bool) -> Done {
    let (maintenance, deadline) = (state.maintenance.as_deref(), Instant::now() + SETTLE_TIME);
    let actions = loop {
        wait::quietly(ctx, IDLE).await?;
        let mut cib = cib::whole(ctx).await?;
        migration::set_maintenance(&mut cib, maintenance);
        let actions = planned(ctx, state.to, cib).await?;
        if actions.is_empty() || Instant::now() >= deadline {
            break actions;
        }
        sleep(4 * POLL).await;
    };
    refuse_plan(ctx, state.to, &actions, forced)?;
    set_maintenance(ctx, maintenance).await?;
    wait::quietly(ctx, IDLE).await
}

/// What this engine's own scheduler would do to resources and nodes.
pub async fn planned(ctx: &Ctx, engine: EngineKind, cib: Cib) -> Done<Vec<String>> {
    let simulation = ctx.app.engines.get(engine).simulate(cib.clone()).await;
    Ok(migration::planned_actions(&cib, &simulation.map_err(|error| refused(ctx, &error))?))
}

pub fn refuse_plan(ctx: &Ctx, to: EngineKind, actions: &[String], forced: bool) -> Done {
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

//! The checks that run before an engine switch changes anything.

use super::state::{State, Step};
use super::steps;
use super::task::{self, Facts, Task};
use crate::commands::{cib, wait};
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_engine::migration::pending;
use rhapsody_engine::{Capabilities, EngineKind, migration, node_state};
use rhapsody_reports::messages;
use rhapsody_requests::wait::Wait;
use std::time::Duration;

const IDLE_TIMEOUT: Duration = Duration::from_secs(120);
/// The node attribute that marks a node whose core is detached.
const DETACHED_ATTRIBUTE: &str = "#away";

/// Runs all checks, and returns the initial state of the switch.
pub async fn check(ctx: &Ctx, to: EngineKind, facts: &[(String, Facts)], forced: bool) -> Done<State> {
    let from = ctx.app.engine().capabilities().engine;
    refuse_if_any(ctx, to, find_obstacles(ctx, from, to, facts).await?)?;

    wait::idle_quietly(ctx, Wait::For(IDLE_TIMEOUT)).await?;
    let cib = cib::whole(ctx).await?;
    check_maintenance(ctx, to, cib.clone()).await?;
    check_pending_changes(ctx, to, cib.clone()).await?;
    let planned = steps::planned_actions(ctx, to, migration::without_failures(cib.clone())).await?;
    steps::refuse_actions(ctx, to, &planned, forced)?;
    super::booth::check(ctx, to, &cib, forced)?;
    Ok(State {
        serial: 0,
        from,
        to,
        step: Step::Freeze,
        maintenance: cib.property(migration::MAINTENANCE).map(str::to_owned),
        enabled: facts.iter().filter(|(_, facts)| facts.enabled).map(|(node, _)| node.clone()).collect(),
        cib: String::new(),
        leftovers: Some(facts.iter().filter_map(|(_, facts)| facts.leftover.clone()).collect()),
        left_out: Default::default(),
        to_fence: Default::default(),
        is_reversed: false,
        began: rhapsody_host::unix_seconds(),
    })
}

/// Returns the reasons why the nodes or the configuration are not fit for the switch, and reports the caveats.
async fn find_obstacles(
    ctx: &Ctx,
    from: EngineKind,
    to: EngineKind,
    facts: &[(String, Facts)],
) -> Done<Vec<String>> {
    let nodes = ctx.nodes()?;
    let cib = cib::whole(ctx).await?;
    let conf_text = rhapsody_host::text_file::read(&ctx.app.paths.corosync_conf()).unwrap_or_default();
    let conf = Conf::parse(&conf_text).unwrap_or_default();
    let migration::Findings { mut obstacles, warnings } = migration::check(Capabilities::of(to), &cib, &conf);
    warnings.into_iter().for_each(|text| ctx.warning(messages::engine_switch_caveat(to, text)));
    for node in steps::not_joined(&cib, &nodes) {
        obstacles.push(format!("node '{node}' is not online"));
    }
    // A detached node shows as online, but its stand-in holds the port that the new engine needs.
    for node in detached_nodes(&cib) {
        obstacles.push(format!("the core of '{node}' is detached; start it first"));
    }
    for (node, facts) in facts {
        if facts.engine != from {
            obstacles.push(format!("node '{node}' uses the {} engine, unlike this one", facts.engine));
        }
        if !Conf::parse(&facts.corosync_conf).is_ok_and(|theirs| theirs.canonical() == conf.canonical()) {
            obstacles
                .push(format!("node '{node}' has a different corosync.conf; see 'rhapsody cluster sync'"));
        }
    }
    for (node, reasons) in task::run_on::<Vec<String>>(ctx, &nodes, Task::Check(to, cib.to_xml())).await? {
        obstacles.extend(reasons.into_iter().map(|reason| format!("on node '{node}', {reason}")));
    }
    Ok(obstacles)
}

fn detached_nodes(cib: &Cib) -> Vec<&str> {
    node_state::all(cib)
        .filter(|(_, state)| node_state::attributes(cib, *state).any(|(name, _)| name == DETACHED_ATTRIBUTE))
        .map(|(node, _)| node)
        .collect()
}

/// Checks that stopping the engine would touch no resource. Rules and meta attributes can exempt one from maintenance
/// mode.
async fn check_maintenance(ctx: &Ctx, to: EngineKind, mut cib: Cib) -> Done {
    migration::set_maintenance(&mut cib, Some("true"));
    let current_engine = ctx.app.engine().capabilities().engine;
    let planned = steps::planned_actions(ctx, current_engine, migration::shutting_down(cib)).await?;
    let touched = planned.iter().filter(|action| !action.starts_with("Shutdown"));
    refuse_if_any(
        ctx,
        to,
        touched.map(|action| format!("maintenance mode would not prevent: {action}")).collect(),
    )
}

/// Refuses a switch while a resource runs with outdated parameters. Only the running engine knows those parameters, and
/// they are needed to stop the resource.
pub async fn check_pending_changes(ctx: &Ctx, to: EngineKind, cib: Cib) -> Done {
    let current_engine = ctx.app.engine().capabilities().engine;
    let planned = steps::planned_actions(ctx, current_engine, pending::isolate(cib.clone())).await?;
    let reason = |id| {
        format!(
            "resource '{id}' still runs as it was configured before; \
             let the cluster apply the change, or undo it"
        )
    };
    refuse_if_any(ctx, to, pending::resources(&cib, &planned).into_iter().map(reason).collect())
}

/// Reports each obstacle as an error, and fails if there is one.
fn refuse_if_any(ctx: &Ctx, to: EngineKind, obstacles: Vec<String>) -> Done {
    let mut outcome = Ok(());
    for reason in obstacles {
        outcome = Err(ctx.stop(messages::engine_switch_refused(to, &reason)));
    }
    outcome
}

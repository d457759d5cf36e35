//! One node's part of a switch.

use super::state::{self, State};
use crate::app::App;
use crate::cluster_files;
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done};
use crate::peers;
use anyhow::{Context, ensure};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_engine::{EngineError, EngineKind, TicketValues, migration, node_state};
use rhapsody_rest::ENGINE_SWITCH_PART;
use rhapsody_rest::cluster::engine::SwitchPart;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

const TASK_TIME: Duration = Duration::from_secs(300);
const STATUS_POLL: Duration = Duration::from_millis(50);

/// What a node saw last of the status that is carried over.
#[derive(Default, Serialize, Deserialize)]
pub struct LastStatus {
    /// Its own transient attributes.
    pub attributes: BTreeMap<String, String>,
    pub tickets: BTreeMap<String, TicketValues>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Returns [`Facts`].
    Describe,
    /// Returns the reasons why this engine could not run this CIB here.
    Check(EngineKind, String),
    Record(Option<State>),
    /// Returns [`LastStatus`].
    Stop,
    StopMembership,
    Install,
    Start,
    Enable,
}

#[derive(Serialize, Deserialize)]
pub struct Facts {
    pub engine: EngineKind,
    pub enabled: bool,
    pub has_rebooted: bool,
    pub corosync_conf: String,
    pub state: Option<State>,
}

/// Runs a task on all these nodes at once. It fails, naming them, if any of them does.
pub async fn on<T: DeserializeOwned>(ctx: &Ctx, nodes: &[String], task: Task) -> Done<Vec<(String, T)>> {
    let timeout =
        ctx.request_time(if matches!(task, Task::Describe) { peers::REQUEST_TIME } else { TASK_TIME });
    let request = SwitchPart { task: json!(task) };
    let (mut results, mut outcome) = (Vec::new(), Ok(()));
    for (node, answer) in
        peers::call_all(&ctx.app, nodes, ENGINE_SWITCH_PART, &request, &ctx.user, timeout).await
    {
        let unreadable = |error: serde_json::Error| peers::PeerError::Refused(error.to_string());
        match answer.and_then(|value| serde_json::from_value(value).map_err(unreadable)) {
            Ok(result) => results.push((node, result)),
            Err(error) => outcome = Err(ctx.fail(unreachable_report(&node, ENGINE_SWITCH_PART.name, &error))),
        }
    }
    outcome.map(|()| results)
}

pub async fn everywhere(ctx: &Ctx, task: Task) -> Done {
    on::<()>(ctx, &ctx.nodes()?, task).await.map(drop)
}

pub async fn part(ctx: &Ctx, request: SwitchPart) -> Done<Value> {
    // A task goes on when its coordinator dies, and must not overlap with those of the next one.
    static RUNNING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _running = RUNNING.lock().await;
    perform(&ctx.app, request.task).await.map_err(|error| ctx.stop(messages::cluster_request_failed(error)))
}

async fn perform(app: &App, task: Value) -> anyhow::Result<Value> {
    let engine = app.engine();
    match serde_json::from_value(task)? {
        Task::Describe => {
            let conf = crate::corosync::text(&app.paths)?.context("this node has no corosync.conf")?;
            return Ok(json!(Facts {
                engine: engine.capabilities().engine,
                enabled: engine.is_enabled(),
                has_rebooted: state::has_rebooted(&app.paths),
                corosync_conf: conf,
                state: state::load(&app.paths)?,
            }));
        }
        Task::Check(target, cib) => {
            let target = app.engines.get(target);
            if let Err(error) = target.check_installed() {
                return Ok(json!([error.to_string()]));
            }
            let mut obstacles = target.obstacles(Cib::parse(&cib)?, cluster_files::own_name(app)).await?;
            obstacles.extend(crate::commands::quorum_device::switch_obstacle(app, target.capabilities()));
            return Ok(json!(obstacles));
        }
        Task::Record(state) => {
            // Once the engine is stopped, it could no longer be detected.
            app.engines.record(engine.capabilities().engine)?;
            state::store(&app.paths, state.as_ref())?;
        }
        Task::Stop => return Ok(json!(stop(app).await?)),
        Task::StopMembership => engine.stop_membership().await?,
        Task::Install => install(app).await?,
        Task::Start => engine.start().await?,
        Task::Enable => engine.set_enabled(true).await?,
    }
    Ok(Value::Null)
}

async fn stop(app: &App) -> anyhow::Result<LastStatus> {
    let engine = app.engine();
    match engine.snapshot().await {
        Ok(snapshot) => ensure!(
            migration::is_in_maintenance(&Cib::parse(&snapshot.cib)?),
            "somebody has ended maintenance mode, so stopping would stop resources; set maintenance-mode=true again"
        ),
        Err(EngineError::NotRunning | EngineError::Lost(_)) => {}
        Err(error) => return Err(error.into()),
    }
    // A node that reboots from here on must not come back with this engine.
    engine.set_enabled(false).await?;
    let mut last = LastStatus::default();
    read_status(app, &mut last).await;
    // The engine accepts attributes while it stops, and erases them when the node has left.
    let follow = async {
        loop {
            tokio::time::sleep(STATUS_POLL).await;
            read_status(app, &mut last).await;
        }
    };
    tokio::select! {
        stopped = engine.stop() => stopped?,
        () = follow => {}
    }
    Ok(last)
}

async fn read_status(app: &App, last: &mut LastStatus) {
    let Some(cib) = app.engine().snapshot().await.ok().and_then(|now| Cib::parse(&now.cib).ok()) else {
        return;
    };
    last.tickets.extend(migration::tickets(&cib));
    if let Some(state) = cib.node_state(&cluster_files::own_name(app)) {
        last.attributes.extend(
            node_state::attributes(&cib, state).map(|(name, value)| (name.to_owned(), value.to_owned())),
        );
    }
}

async fn install(app: &App) -> anyhow::Result<()> {
    let state = state::load(&app.paths)?.context("no switch is in progress on this node")?;
    ensure!(!app.engine().is_running(), "the cluster was started again on this node");
    let cib = migration::without_status(Cib::parse(&state.cib)?);
    let target = app.engines.get(state.to);
    target.erase()?;
    target.store_cib(&cib.to_xml())?;
    target.adopt_units(migration::units(&cib)).await?;
    app.engines.get(state.from).release_units().await?;
    app.engines.record(state.to)
}

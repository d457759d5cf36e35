//! Performs the tasks of an engine switch on this node.

use super::guard;
use super::last_status::{self, LastStatus};
use super::state::{self, Finished};
use super::task::{Facts, Request, Response, Task};
use crate::app::App;
use crate::commands::quorum::device;
use crate::local::cluster_files;
use crate::run::{Ctx, Done};
use anyhow::{Context, ensure};
use rhapsody_cib::Cib;
use rhapsody_engine::migration::guard::Guard;
use rhapsody_engine::{EngineError, EngineKind, migration};
use rhapsody_reports::messages;

/// Runs a task that the node with the command has sent.
pub async fn handle_task(ctx: &Ctx, request: Request) -> Done<Response> {
    // A task continues if the node that requested it dies, and must not overlap with the tasks of the next request.
    static RUNNING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _running = RUNNING.lock().await;
    perform(&ctx.app, request.task).await.map_err(|error| ctx.stop(messages::cluster_request_failed(error)))
}

async fn perform(app: &App, task: Task) -> anyhow::Result<Response> {
    let engine = app.engine();
    match task {
        Task::Describe => return Ok(Response::Facts(describe(app)?.into())),
        Task::Check(target, cib) => return Ok(Response::Obstacles(obstacles(app, target, &cib).await?)),
        Task::Record(state) => {
            // Record the current engine now, because it cannot be detected once it is stopped.
            app.engines.record(engine.capabilities().engine)?;
            state::store(&app.paths, state.as_ref())?;
            guard::update(app)?;
        }
        Task::Stop => return Ok(Response::Stopped(stop(app).await?)),
        Task::StopMembership => engine.stop_membership().await?,
        Task::Stored => return Ok(Response::Stored(stored_cibs(app)?)),
        Task::Finish(finished) => state::finish(&app.paths, &finished)?,
        Task::CatchUp(to, finished) => catch_up(app, to, &finished).await?,
        Task::Install => install(app).await?,
        Task::Start => {
            // Set the guard again, because a reboot removes it.
            guard::update(app)?;
            engine.start().await?;
        }
        Task::Enable => engine.set_enabled(true).await?,
    }
    Ok(Response::Done)
}

fn describe(app: &App) -> anyhow::Result<Facts> {
    let engine = app.engine();
    let corosync_conf =
        crate::local::corosync::text(&app.paths)?.context("this node has no corosync.conf")?;
    Ok(Facts {
        engine: engine.capabilities().engine,
        enabled: engine.is_enabled(),
        has_rebooted: state::has_rebooted(&app.paths),
        corosync_conf,
        state: state::load(&app.paths)?,
        finished: state::finished(&app.paths)?,
        leftover: stored_by_other_engine(app).as_deref().map(digest),
    })
}

/// The reasons why the `target` engine could not run this CIB on this node.
async fn obstacles(app: &App, target: EngineKind, xml: &str) -> anyhow::Result<Vec<String>> {
    let target = app.engines.get(target);
    if let Err(error) = target.check_installed() {
        return Ok(vec![error.to_string()]);
    }
    let cib = Cib::parse(xml)?;
    let secrets = crate::replication::secrets::needed(&cib);
    let mut obstacles = target.obstacles(cib, cluster_files::own_name(app)).await?;
    let store = app.secrets.store();
    // Only the secrets that this node has a value for are verified.
    let present = store.names();
    let unusable =
        secrets.iter().filter(|name| present.contains(name)).filter_map(|name| store.verified(name).err());
    obstacles.extend(unusable.map(|error| format!("{error:#}; run 'cibsecret sync'")));
    obstacles.extend(device::switch_obstacle(app, target.capabilities()));
    Ok(obstacles)
}

/// Returns the stored CIBs that may hold the newest configuration: that of the selected engine, and that of the other
/// engine if it was written during this switch. The other engine's CIB is left out if its digest is among the
/// `leftovers` from before the switch, or if those are unknown.
fn stored_cibs(app: &App) -> anyhow::Result<Vec<String>> {
    let leftovers = state::load(&app.paths)?.and_then(|state| state.leftovers);
    let is_new = |xml: &String| leftovers.is_some_and(|digests| !digests.contains(&digest(xml)));
    let stored = [app.engine().stored_cib()?, stored_by_other_engine(app).filter(is_new)];
    Ok(stored.into_iter().flatten().collect())
}

/// Stops and disables the engine. It must be in maintenance mode, so that the resources keep running.
async fn stop(app: &App) -> anyhow::Result<LastStatus> {
    let engine = app.engine();
    match engine.snapshot().await {
        Ok(snapshot) => ensure!(
            migration::is_in_maintenance(&Cib::parse(&snapshot.cib)?),
            "maintenance mode has been ended, so stopping would stop resources; \
             set maintenance-mode=true again"
        ),
        Err(EngineError::NotRunning | EngineError::Lost(_)) => {}
        Err(error) => return Err(error.into()),
    }
    // A node that reboots from here on must not come back with this engine.
    engine.set_enabled(false).await?;
    let last = last_status::stop_engine(app).await?;
    Guard::Off.store(&app.paths)?;
    Ok(last)
}

/// The CIB that the engine which is not selected has stored. An unreadable one counts as absent.
fn stored_by_other_engine(app: &App) -> Option<String> {
    let other = match app.engine().capabilities().engine {
        EngineKind::Embedded => EngineKind::Pacemaker,
        EngineKind::Pacemaker => EngineKind::Embedded,
    };
    app.engines.get(other).stored_cib().ok()?
}

fn digest(xml: &str) -> String {
    rhapsody_tls::fingerprint(xml.as_bytes())
}

/// Erases an engine's files, but keeps a copy of its last configuration.
fn erase(app: &App, engine: EngineKind) -> anyhow::Result<()> {
    if let Ok(Some(xml)) = app.engines.get(engine).stored_cib() {
        let path = match engine {
            EngineKind::Embedded => app.paths.replaced_embedded_cib(),
            EngineKind::Pacemaker => app.paths.replaced_pacemaker_cib(),
        };
        rhapsody_host::files::write_whole(&path, xml.as_bytes(), 0o600)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    app.engines.get(engine).erase()
}

/// Switches a node that missed the end of a switch. It joins without a configuration, and receives the cluster's.
async fn catch_up(app: &App, to: EngineKind, finished: &Finished) -> anyhow::Result<()> {
    let old = app.engine();
    if old.capabilities().engine != to {
        old.set_enabled(false).await?;
        old.stop().await?;
        old.stop_membership().await?;
        old.release_units().await?;
        erase(app, to)?;
        crate::commands::cluster::node::mark_as_added(app).map_err(anyhow::Error::msg)?;
        app.engines.record(to)?;
    }
    app.engine().set_enabled(finished.enabled.contains(&cluster_files::own_name(app))).await?;
    app.engine().start().await?;
    state::finish(&app.paths, finished)
}

/// Gives the saved configuration and the resources' systemd units to the new engine, and selects it.
async fn install(app: &App) -> anyhow::Result<()> {
    let state = state::load(&app.paths)?.context("no switch is in progress on this node")?;
    ensure!(!app.engine().is_running(), "the cluster was started again on this node");
    let cib = migration::without_status(Cib::parse(&state.cib)?);
    let target = app.engines.get(state.to);
    // The target engine normally starts from empty files. The exception is a rollback with nodes left out: they still
    // have this engine's history of the configuration. If the others erased theirs, such a node would count as more up
    // to date when it returns, and its old configuration would win.
    if !state.is_reversed || state.left_out.is_empty() {
        erase(app, state.to)?;
    }
    target.store_cib(&cib.to_xml())?;
    target.adopt_units(migration::units(&cib)).await?;
    app.engines.get(state.from).release_units().await?;
    app.engines.record(state.to)
}

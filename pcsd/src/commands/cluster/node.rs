//! This node's part of the commands that run on many nodes: start, stop, destroy and status.

use crate::app::App;
use crate::duties::{Id, Job, Next, Work};
use crate::replication::node_files;
use rhapsody_engine::{EngineError, Leftovers, Snapshot};
use rhapsody_host::files;
use rhapsody_procedures::records;
use rhapsody_requests::state::Members;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// If the core does not stop in this time, the destruction fails and nothing is removed.
const DESTROY_STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// The response with which a node confirms [`stop_all`].
pub const ALL_STOPPED: &str = "All resources have stopped";

pub async fn start(app: &App) -> Result<(), String> {
    app.engine().start().await.map_err(|error| error.to_string())
}

/// Starts the core if it left resources running after an upgrade or a crash. Only a core can stop them.
async fn start_core_for_leftovers(app: &App) -> Result<(), String> {
    if app.engine().leftovers() == Leftovers::None {
        return Ok(());
    }
    app.engine().start().await.map_err(|error| {
        format!(
            "the cluster is not running on this node, but its resources still are, and it must be started to \
             stop them: {error}"
        )
    })
}

/// Stops the resources and the resource manager, which is the first half of a stop.
pub async fn stop(app: &App) -> Result<(), String> {
    start_core_for_leftovers(app).await?;
    app.engine().stop().await.map_err(|error| error.to_string())?;
    if app.engine().leftovers() == Leftovers::Interrupted {
        let text = "the cluster on this node was terminated before it stopped its resources, which may \
                    still be running; run 'rhapsody cluster stop' again to stop them";
        return Err(text.to_owned());
    }
    Ok(())
}

/// Stops the membership layer, which is the second half of a stop.
pub async fn stop_membership(app: &App) -> Result<(), String> {
    app.engine().stop_membership().await.map_err(|error| error.to_string())
}

/// Stops this node before its removal from a running cluster, and fails if resources are left. Only after the stop is
/// it certain which ones did not stop.
pub async fn stop_all(app: &App) -> Result<(), String> {
    stop(app).await?;
    if app.engine().leftovers() != Leftovers::None {
        let text = "resources that are unmanaged or in maintenance were not stopped on this node, and the \
                    other nodes would start them a second time; the node is stopped but not removed: start it \
                    and manage them, or use --force";
        return Err(text.to_owned());
    }
    Ok(())
}

/// Stops the cluster here and removes everything that makes this host a node of it.
pub async fn destroy(app: &App) -> Result<(), String> {
    start_core_for_leftovers(app).await?;
    stop_for_destruction(app).await?;
    stop_membership(app).await?;
    if let Err(error) = app.engine().release_units().await {
        tracing::warn!("systemd daemon-reload failed: {error}");
    }
    crate::local::daemons::leave_cluster(app).await.map_err(|error| format!("{error:#}"))?;
    node_files::remove_all(app).await.map_err(|error| {
        tracing::error!("{error:#}");
        format!("{error:#}")
    })
}

async fn stop_for_destruction(app: &App) -> Result<(), String> {
    match tokio::time::timeout(DESTROY_STOP_TIMEOUT, app.engine().stop()).await {
        Ok(stopped) => stopped.map_err(|error| format!("cannot stop the cluster on this node: {error}")),
        Err(_) => Err(format!(
            "the cluster on this node did not stop within {} s; nothing was removed",
            DESTROY_STOP_TIMEOUT.as_secs()
        )),
    }
}

/// Chooses the engine of the cluster that this host is about to join.
pub fn select_engine(app: &App, name: &str) -> Result<(), String> {
    let engine = name.parse()?;
    // Erase the engine's files, which may still have the CIB of a cluster that was switched away from it.
    app.engines
        .get(engine)
        .erase()
        .and_then(|()| app.engines.record(engine))
        .map_err(|error| format!("{error:#}"))
}

/// Marks this host as added to an existing cluster. Added hosts must not have quorum among themselves alone.
pub fn mark_as_added(app: &App) -> Result<(), String> {
    let path = app.paths.added();
    files::private_folder(&app.paths.cib())
        .and_then(|()| files::write_whole(&path, b"", 0o600))
        .map_err(|error| format!("cannot write {}: {error}", path.display()))
}

/// Has the first start give the new cluster the default stickiness of this host's distribution, if that has one.
pub fn request_default_stickiness(app: &App) -> Result<(), String> {
    if !app.paths.has_default_stickiness() {
        return Ok(());
    }
    let path = app.paths.default_stickiness();
    files::write_whole(&path, b"", 0o600).map_err(|error| format!("cannot write {}: {error}", path.display()))
}

/// Builds the response of `/remote/pacemaker_node_status`, which commands poll until the node has joined. Fields that
/// do not bear on that, such as `standby` and `resources_running`, are constant.
pub async fn status(app: &Arc<App>) -> Result<Value, String> {
    let (members, snapshot) = match members_and_snapshot(app).await {
        Ok(state) => state,
        Err(EngineError::NotRunning | EngineError::Lost(_)) => return Ok(json!({"offline": true})),
        Err(error) => return Err(error.to_string()),
    };
    let cib = rhapsody_cib::Cib::parse(&snapshot.cib).map_err(|error| error.to_string())?;
    let Some(state) = cib.node_state(&members.local) else {
        // The node has not joined yet.
        return Ok(json!({"offline": false, "online": false, "pending": true, "name": members.local}));
    };
    let attribute = |name: &str| cib.attr(state, name).unwrap_or_default();
    let online = rhapsody_engine::node_state::is_online(&cib, state);
    // The DC lists an added node a moment after its join, and the status omits it until then. Without quorum the DC
    // cannot list it, so a wait would never end.
    let awaits_entry = cib.have_quorum() && records::nodes(&cib).all(|(name, _)| name != members.local);
    let joined = attribute("join") == "member" && !awaits_entry;
    if joined {
        // Apply the start state, so that a command after `cluster start --wait` finds it in the configuration.
        crate::commands::rolling::start_state::apply(app).await;
    }
    Ok(json!({
        "offline": false,
        "id": attribute("id"),
        "name": members.local,
        "type": "member",
        "online": online && joined,
        "standby": false,
        "standby_onfail": false,
        "maintenance": false,
        "pending": online && !joined,
        "unclean": false,
        "shutdown": false,
        "expected_up": attribute("expected") == "member",
        "is_dc": members.dc.as_deref() == Some(members.local.as_str()),
        "resources_running": 0,
    }))
}

async fn members_and_snapshot(app: &App) -> Result<(Members, Snapshot), EngineError> {
    let members = app.engine().members().await?;
    Ok((members, app.engine().snapshot().await?))
}

/// Returns the quorum state in the format of corosync-quorumtool.
pub async fn quorum_text(app: &App) -> Result<String, EngineError> {
    let quorum = app.engine().quorum().await?;
    Ok(crate::status::quorum_text(&quorum))
}

/// The engine's supervisor returns at once where systemd runs the core.
#[derive(Default)]
pub struct SuperviseCore {
    job: Job,
    has_returned: Arc<std::sync::OnceLock<()>>,
}

impl Work for SuperviseCore {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        // Only a panic is a reason to start it again. A unit that was removed is none.
        if !self.job.is_running() && self.has_returned.get().is_none() {
            let (supervision, has_returned) = (app.engines.supervise(), self.has_returned.clone());
            self.job = app.duties.spawn(Id::StartCore, async move {
                supervision.await;
                has_returned.get_or_init(|| ());
            });
        }
        Next::WHEN_WOKEN
    }
}

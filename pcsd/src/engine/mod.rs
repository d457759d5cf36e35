//! What runs the cluster, behind one trait. `embedded` is our own core; another may drive a real
//! Corosync + Pacemaker. No command may know which one it talks to.

pub mod embedded;
mod link;

use crate::core_process::CoreProcess;
use anyhow::{Context, bail};
use rhapsody_api::core::{ConfigVersion, CoreError, Event, FenceEvent, Quorum, Request, Response};
use rhapsody_api::{Message, messages};
use rhapsody_host::Paths;
use rhapsody_rest::state::Members;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

pub type Pending<'a, T> = Pin<Box<dyn Future<Output = Result<T, EngineError>> + Send + 'a>>;

/// A CIB and the key under which what is made of it may be kept.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub cib: Arc<str>,
    /// `None`: the engine cannot tell cheaply whether it has changed.
    pub key: Option<VersionKey>,
}

/// (admin_epoch, epoch, num_updates), and what moves with changes that are no updates.
pub type VersionKey = (u64, u64, u64, u64);

/// A change to the configuration, made from `base`.
#[derive(Debug, Clone)]
pub struct Change {
    /// Patchset, format 2.
    pub patch: String,
    pub base: ConfigVersion,
    /// Also without quorum.
    pub force: bool,
    pub user: String,
    /// For ACLs that name them.
    pub groups: Vec<String>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum EngineError {
    NotRunning,
    Core(CoreError),
    /// It did not answer.
    Timeout(Duration),
    /// The connection, and why.
    Lost(String),
    Failed(String),
}

impl EngineError {
    pub fn message(&self) -> Message {
        match self {
            EngineError::NotRunning => messages::cluster_not_running(),
            EngineError::Core(error) => refused(error),
            EngineError::Timeout(time) => messages::cluster_timed_out(time.as_secs()),
            EngineError::Lost(reason) => messages::cluster_request_failed_connection_lost(reason),
            EngineError::Failed(reason) => messages::cluster_request_failed(reason),
        }
    }
}

fn refused(error: &CoreError) -> Message {
    match error {
        CoreError::Stale { now } => messages::cib_changed_meanwhile(now.admin_epoch, now.epoch),
        CoreError::NoQuorum => messages::no_quorum(),
        CoreError::Invalid { text } => messages::cib_push_error(text),
        CoreError::NotDurable { text } => messages::cib_not_durable(text),
        CoreError::UnknownNode { node } => messages::node_not_found_by_cluster(node),
        CoreError::UnknownResource { resource } => messages::id_not_found_by_cluster(resource),
        CoreError::FenceFailed { text } => messages::fencing_failed(text),
        CoreError::Timeout => messages::cluster_timed_out_before_done(),
        CoreError::NotReady { text } => messages::cluster_not_ready(text),
        CoreError::Uncertain { text } => messages::cluster_outcome_unknown(text),
        CoreError::Unsupported => messages::cluster_request_failed_unsupported(),
        CoreError::Refused { text } => messages::cluster_request_failed(text),
        CoreError::Denied { text } => messages::not_authorized_by_acls(text),
    }
}

impl fmt::Display for EngineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message().message)
    }
}

impl std::error::Error for EngineError {}

pub trait Engine: Send + Sync {
    /// The CIB as this node has it.
    fn snapshot(&self) -> Pending<'_, Snapshot>;
    /// The key that a snapshot would have now; `None` where that is not cheap to know.
    fn version(&self) -> Pending<'_, Option<VersionKey>>;
    fn apply(&self, change: Change) -> Pending<'_, ConfigVersion>;
    /// Cleanup, Refresh, Fence, attributes, Wait, ...
    fn request(&self, request: Request, time: Duration) -> Pending<'_, Response>;
    /// Events numbered above `since`, oldest first; bounded.
    fn events(&self, since: u64) -> Pending<'_, Vec<Event>>;
    fn members(&self) -> Pending<'_, Members>;
    /// What is under way first, then the newest.
    fn fence_history(&self) -> Pending<'_, Vec<FenceEvent>>;
    fn quorum(&self) -> Pending<'_, Quorum>;
    /// Starts this node's part of the cluster; done when it answers.
    fn start(&self) -> Pending<'_, ()>;
    /// Done when the starts are that were asked for before; they may wait for a stop.
    fn starts_ended(&self) -> Pending<'_, ()>;
    /// An orderly leave; done when it is gone.
    fn stop(&self) -> Pending<'_, ()>;
    fn is_running(&self) -> Pending<'_, bool>;
}

/// The engine that this host's cluster was set up with.
pub fn of_cluster(paths: &Paths, core: Arc<CoreProcess>) -> anyhow::Result<Arc<dyn Engine>> {
    let path = recorded(paths);
    let name = rhapsody_host::files::read_optional(&path)
        .with_context(|| format!("cannot read {}", path.display()))?;
    match name.as_deref().map(|name| String::from_utf8_lossy(name).trim().to_owned()).as_deref() {
        // A power cut may leave a file without anything in it.
        None | Some("" | "embedded") => Ok(Arc::new(embedded::Embedded::new(paths, core))),
        Some(other) => bail!(
            "{} names the engine '{other}', which this version does not support; only 'embedded' is available",
            path.display()
        ),
    }
}

/// Where a cluster records its engine at setup.
pub fn recorded(paths: &Paths) -> std::path::PathBuf {
    paths.state().join("engine")
}

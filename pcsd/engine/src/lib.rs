//! One interface to the two engines that can run a cluster: the embedded core, and Corosync with Pacemaker.
//!
//! Callers get an [`Engine`] from [`Engines`] and never ask which one it is. Where engines differ, they consult
//! [`Capabilities`]. This crate acts on the local node only, and does no authentication.
//!
//! Start reading at the traits [`Engine`], [`Service`] and [`Storage`] in this file. The modules `embedded` and
//! `pacemaker` implement them, and [`migration`] has the checks for a switch between engines.

pub mod audit;
mod capabilities;
mod coalesce;
pub mod corosync_conf;
mod embedded;
mod error;
mod fence_history;
pub mod files;
pub mod journal;
pub mod link_addresses;
pub mod migration;
pub mod node_state;
mod pacemaker;
pub mod programs;
pub mod protocol;
mod reload_retries;
mod resources;
pub mod saved_copy;
mod selection;
pub mod session;
pub mod systemd;
mod timeout;
pub mod tool;
pub mod turn;
mod types;
pub mod unit_files;

pub use capabilities::{Capabilities, Feature};
pub use coalesce::Coalesced;
pub use error::EngineError;
pub use rhapsody_reports::engine::EngineKind;
pub use selection::{Engines, detect, read_engine_record};
pub use timeout::with_request_timeout;
pub use types::*;

use rhapsody_cib::Cib;
use rhapsody_reports::conditions::Condition;
use rhapsody_reports::core::{
    AttributeValue, ConfigVersion, CoreError, Event, FenceAction, FenceEvent, Quorum, Request,
};
use rhapsody_reports::engine::{Checkpoint, Members};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

/// The result of an engine call.
pub type Result<T> = std::result::Result<T, EngineError>;
/// The future of an engine call. It is boxed so that the traits can be used as trait objects.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = Result<T>> + Send + 'a>>;

/// The running cluster, as this node sees it. Every call has a timeout.
pub trait Engine: Service + Storage + Send + Sync {
    /// The features and limits of this engine.
    fn capabilities(&self) -> &'static Capabilities;

    /// Reads the current CIB, including its status section.
    fn snapshot(&self) -> Pending<'_, Snapshot>;
    /// Like [`snapshot`](Self::snapshot), but it may lack the probes that change nothing in the status of a node or a
    /// resource. So it is no input for the scheduler.
    fn brief_snapshot(&self) -> Pending<'_, Snapshot>;
    /// The cache key that a snapshot would have now; `None` if the engine cannot determine it cheaply.
    fn version(&self) -> Pending<'_, Option<VersionKey>>;
    /// Applies a change exactly once, or refuses it as `Stale` if the configuration is no longer its base.
    fn apply(&self, change: Change) -> Pending<'_, ConfigVersion>;
    /// Sends a request of a [`turn::Turn`]. An engine that gives no turns fails with `CoreError::Unsupported`.
    fn turn(&self, _request: Request) -> Pending<'_, ()> {
        Box::pin(async { Err(EngineError::Core(CoreError::Unsupported)) })
    }
    /// Upgrades the CIB to the engine's newest schema. Returns false, and does nothing, if the engine has no schemas.
    fn upgrade_schema(&self, _user: String) -> Pending<'_, bool> {
        Box::pin(async { Ok(false) })
    }
    /// Streams the events numbered above `since`. With 0, it streams only future events.
    fn subscribe(&self, since: u64) -> Pending<'_, Subscription>;
    /// Returns when the cluster has nothing left to do, or fails with `CoreError::Timeout`.
    fn wait_idle(&self, timeout: Duration) -> Pending<'_, ()>;
    /// Problems that the CIB does not show, for display in the status.
    fn warnings(&self) -> Pending<'_, Vec<Condition>>;

    /// Runs the engine's scheduler on `cib`, and returns the result in the format of `crm_simulate`. The engine need
    /// not be running.
    fn simulate(&self, cib: Cib) -> Pending<'_, String>;
    /// The reasons, apart from its capabilities, why the engine could not run this CIB as `node` on this host. The
    /// engine need not be running.
    fn obstacles(&self, cib: Cib, node: String) -> Pending<'_, Vec<String>>;

    /// This node's name in the cluster.
    fn local_node(&self) -> Pending<'_, String>;
    /// The nodes of the cluster, with the state of each, and the DC.
    fn members(&self) -> Pending<'_, Members>;
    /// The votes and the quorum of this node's partition.
    fn quorum(&self) -> Pending<'_, Quorum>;
    /// The state of the links to the other nodes, and the packet counts.
    fn link_statistics(&self) -> Pending<'_, LinkStatistics>;
    /// All counters, under the engine's own names.
    fn statistics(&self) -> Pending<'_, serde_json::Value>;
    /// Makes all members load this node's corosync.conf.
    fn reload(&self, timeout: Duration) -> Pending<'_, ()>;
    /// Changes the expected votes of the running cluster, but not corosync.conf.
    fn set_expected_votes(&self, votes: u32) -> Pending<'_, ()>;
    /// Lets the partition become quorate although `wait_for_all` has not seen every node.
    fn cancel_wait_for_all(&self) -> Pending<'_, ()>;
    /// Records that a node which has just been added runs nothing, so that it is not fenced before its first start.
    fn expect_node(&self, _id: u32, _name: String) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }
    /// Drops what the daemons cache about a node that was removed from the configuration.
    fn purge_node(&self, node: String) -> Pending<'_, ()>;

    /// Clears failures; only those of `operation`, if it is given.
    fn cleanup(&self, scope: Scope, operation: Option<String>, interval_ms: Option<u64>) -> Pending<'_, ()>;
    /// Clears the operation history and probes again.
    fn refresh(&self, scope: Scope) -> Pending<'_, ()>;
    /// Keeps resources stopped for at least `lease`. `holder` identifies the calling command, and a lease of zero
    /// releases the resources that it holds.
    fn keep_stopped(&self, resources: Vec<String>, lease: Duration, holder: u64) -> Pending<'_, ()>;
    /// The values of a transient attribute, on one node or on all.
    fn attribute(&self, name: String, node: Option<String>) -> Pending<'_, Vec<AttributeValue>>;
    /// Sets or deletes a transient attribute.
    fn set_attribute(&self, update: AttributeUpdate) -> Pending<'_, ()>;
    /// Updates the attributes of a ticket. Without `values`, the ticket's state is removed.
    fn set_ticket(&self, ticket: String, values: Option<TicketValues>) -> Pending<'_, ()>;

    /// Fences or unfences a node, and returns when the operation has ended.
    fn fence(&self, node: String, action: FenceAction) -> Pending<'_, ()>;
    /// Records an administrator's confirmation that the node is down, like `stonith_admin --confirm`.
    fn confirm_fenced(&self, node: String) -> Pending<'_, ()>;
    /// Lists pending fencing operations first, then the completed ones, newest first.
    fn fence_history(&self) -> Pending<'_, Vec<FenceEvent>>;
    /// Clears the fencing history of one node, or of all nodes.
    fn clean_fence_history(&self, node: Option<String>) -> Pending<'_, ()>;

    /// Records a user's command among the events.
    fn audit(&self, user: String, command: String) -> Pending<'_, ()>;
}

/// The engine's daemons on this node.
pub trait Service {
    /// Fails with the reason if the daemons cannot run on this host.
    fn check_installed(&self) -> Result<()>;
    /// Starts the daemons, and returns when they respond.
    fn start(&self) -> Pending<'_, ()>;
    /// Returns when all starts that were requested earlier have ended; they may be waiting for a stop.
    fn starts_ended(&self) -> Pending<'_, ()>;
    /// Stops or moves the resources, then stops the resource manager.
    fn stop(&self) -> Pending<'_, ()>;
    /// Stops the membership layer, after [`Service::stop`]. The steps are separate so that nodes which stop together
    /// keep their votes until all have stopped their resources.
    fn stop_membership(&self) -> Pending<'_, ()>;
    /// Kills the daemons without stopping any resource.
    fn kill(&self) -> Pending<'_, ()>;
    fn is_running(&self) -> bool;
    /// The time since the daemons started; `None` if they are not running.
    fn uptime(&self) -> Option<Duration>;
    /// Whether the daemons start at boot.
    fn is_enabled(&self) -> bool;
    fn set_enabled(&self, enabled: bool) -> Pending<'_, ()>;
    /// Whether a stopped engine is known to have left resources running, and why.
    fn leftovers(&self) -> Leftovers;
    /// Forgets the resources that were left running, and gives their units back to systemd.
    fn release_units(&self) -> Pending<'_, ()>;
    /// Takes over the listed systemd units that another engine has left running.
    fn adopt_units(&self, units: Vec<String>) -> Pending<'_, ()>;
}

/// The engine's files on this node. They can be read while it is stopped. These calls block.
pub trait Storage {
    /// Earlier configurations, oldest first.
    fn checkpoints(&self) -> anyhow::Result<Vec<Checkpoint>>;
    /// Whether a checkpoint has only changed the budgets of health checks.
    fn is_bookkeeping(&self, _number: u64) -> bool {
        false
    }
    /// The CIB of a checkpoint; `None` if there is none with this number.
    fn checkpoint(&self, number: u64) -> anyhow::Result<Option<String>>;
    /// The configuration that the next start would use.
    fn stored_cib(&self) -> anyhow::Result<Option<String>>;
    /// Like [`Storage::stored_cib`], with the state that ranks the copy if the engine keeps any.
    fn stored_cib_with_state(&self) -> anyhow::Result<Option<(String, Option<Vec<u8>>)>>;
    /// Whether `cib.xml` certainly has a change that the next start would not use. The engine must be stopped.
    fn has_edited_file(&self) -> bool {
        false
    }
    /// Replaces the stored configuration. The engine must be stopped.
    fn store_cib(&self, xml: &str) -> anyhow::Result<()>;
    /// Replaces the stored configuration with an older copy. The copy keeps its version, so a newer configuration on
    /// any other node takes precedence.
    fn store_old_cib(&self, xml: &str) -> anyhow::Result<()> {
        self.store_cib(xml)
    }
    /// Removes the stored configurations and state. The engine must be stopped.
    fn erase(&self) -> anyhow::Result<()>;
    /// The directory that contains the scheduler inputs, as `pe-*.bz2`.
    fn transitions_directory(&self) -> PathBuf;
    /// The directories that contain the logs of this engine and of Rhapsody.
    fn log_directories(&self) -> Vec<PathBuf>;
    /// The logged events of a period (in seconds since 1970) that `filter` accepts, oldest first.
    fn journal(&self, period: &RangeInclusive<u64>, filter: &dyn Fn(&Event) -> bool) -> Vec<Event>;
    /// Passes each logged event of a period to `visit`, oldest first. Returns the reasons why some may be missing.
    fn visit_journal(&self, period: &RangeInclusive<u64>, visit: &mut dyn FnMut(Event)) -> Vec<String>;
}

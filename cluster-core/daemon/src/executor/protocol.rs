//! The messages between the executor and the node process, over /run/rhapsody/executor.sock.
//!
//! They are JSON, framed as on the core socket. The node process connects and sends `Hello`. The executor replies
//! with the stored values and every unacknowledged operation, so that a crash of either side neither loses nor
//! repeats an operation. Unknown fields are ignored, because one side may be newer during an upgrade.

use rhapsody_agents_run::exec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The limit for a frame in either direction.
pub const FRAME_BYTES_MAX: usize = 64 << 20;

/// A value under this key says that the node was asked to shut down, so that a restarted node process carries on with
/// that. It does not outlive the core.
pub const STOPPING_KEY: &str = "shell.stopping";

/// A message from the node process to the executor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case")]
pub enum ToExecutor {
    /// The first message of a connection. It is sent again before an exit, to learn that all others were handled.
    Hello { pid: u32 },
    /// Starts an operation, unless the executor already has one with this id.
    Run(Box<Run>),
    /// The result of this operation has arrived, so the executor can drop it.
    Acknowledge { id: u64 },
    /// Ends this operation with SIGTERM, and then SIGKILL, to its process group.
    Cancel { id: u64 },
    /// Stores a value, usually in Base64, for the next node process. `None` deletes it.
    Remember { key: String, value: Option<String> },
    /// The node process is about to exit, and must not be restarted.
    Leave {
        /// Resources keep running, and stored values and results are kept for the next core.
        detach: bool,
    },
}

/// One operation to run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// Unique among all node processes of this boot.
    pub id: u64,
    /// Lets a later node process recognise the run. The executor does not interpret it.
    pub tag: String,
    /// Names the run in the log.
    pub label: String,
    pub command: exec::Command,
    /// The latest start, on the monotonic clock. A node that has stalled for longer than `token` may be acting on an
    /// outdated view.
    pub start_before_mono_ms: Option<u64>,
}

/// A message from the executor to the node process.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "is", rename_all = "snake_case")]
pub enum ToNode {
    /// The reply to [`ToExecutor::Hello`].
    Hello {
        /// The values that were stored with [`ToExecutor::Remember`].
        remembered: BTreeMap<String, String>,
        operations: Vec<KnownOperation>,
    },
    /// An operation has ended. The executor keeps the result until it is acknowledged.
    Finished { id: u64, result: Box<OperationResult> },
    /// The executor has received SIGTERM, so the node must shut down cleanly.
    Terminate,
}

/// An operation that is running, or has finished and was not acknowledged.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KnownOperation {
    pub id: u64,
    /// The [`Run::tag`] with which it was started.
    pub tag: String,
    /// `None` while it is running.
    pub result: Option<OperationResult>,
}

/// The outcome of a [`Run`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OperationResult {
    pub finished: exec::Finished,
    /// 0 if it never ran.
    pub started_mono_ms: u64,
    pub started_wall_ms: u64,
    /// It was started, but its result is unknown.
    pub lost: bool,
    /// The executor declined to start it, which is not a failure of the resource.
    #[serde(default)]
    pub refused: bool,
}

impl OperationResult {
    /// The result of a command that could not be started.
    pub fn not_started(reason: &str) -> OperationResult {
        OperationResult {
            finished: exec::Finished {
                end: exec::End::NotStarted(reason.to_owned()),
                stdout: String::new(),
                stderr: String::new(),
                cut: false,
                elapsed_ms: 0,
            },
            started_mono_ms: 0,
            started_wall_ms: 0,
            lost: false,
            refused: false,
        }
    }

    /// The result of a command that the executor has declined to start.
    pub fn refused(reason: &str) -> OperationResult {
        OperationResult { refused: true, ..OperationResult::not_started(reason) }
    }
}

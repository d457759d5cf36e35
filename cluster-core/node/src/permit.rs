//! A permit is a place in the operation queue of a resource, for a call of its agent that no transition has ordered.
//!
//! The node that has the queue grants it (`local::permits`). For a fence device that is the member on which the device
//! is started, so its queries overlap neither each other nor its monitor. `fencer::permits` collects the grants.

use serde::{Deserialize, Serialize};

/// The purpose of a permit. It decides what happens when the cluster needs the resource while the permit is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PermitKind {
    /// A validation. Any operation revokes it, and it is never granted for an unmanaged resource.
    Probe,
    /// A query of a fence device. A fencing, start or stop revokes it. A monitor waits, because a killed agent can
    /// leave its session open on the device.
    Query,
    /// An administrator's own call. All operations wait for it.
    Manual,
}

/// The grant, refusal or revocation of a permit from [`Node::request_permit`](crate::Node::request_permit).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PermitEvent {
    /// The id of the request.
    pub id: u64,
    /// An error after a grant revokes the permit: the agent must be killed at once.
    pub result: Result<(), String>,
}

/// A message between the node that requests a permit and the one that grants it. It is sent like a
/// [`Message`](crate::wire::Message).
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum PermitMessage {
    /// Requests a permit for a query of a fence device. The other messages repeat its `id`.
    AskPermit { id: u64, device: String, timeout_ms: u64 },
    /// The requester may run the agent.
    Grant { id: u64 },
    /// The permit is refused, or the requester must kill the agent.
    Revoke { id: u64, reason: String },
    /// The requester no longer needs the permit.
    Release { id: u64 },
}

//! The messages between the owner of a fencing operation and its delegate.

use crate::Incarnation;
use crate::membership::view::ViewId;
use serde::{Deserialize, Serialize};

pub use rhapsody_fencing::FenceAction;

/// Asks the delegate to run a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Chosen by the owner. A repeated call runs once.
    pub id: u64,
    /// A delegate in another view refuses the call.
    pub view: ViewId,
    /// The id of the stonith resource.
    pub device: String,
    #[serde(rename = "word")]
    pub action: FenceAction,
    /// The name of the node to fence.
    pub target: String,
    /// The incarnation of the target that is to be fenced.
    #[serde(rename = "life")]
    pub incarnation: Incarnation,
    /// The call is skipped if the target has rejoined.
    pub unless_back: bool,
    /// The target is fenced if this call succeeds.
    pub decides: bool,
    /// The devices that the delegate switches on afterwards, if the owner is gone by then.
    #[serde(default)]
    pub then_on: Vec<String>,
}

/// The result of a [`Call`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    /// The device has performed the action.
    Done,
    /// The agent ran and failed.
    Failed(String),
    /// Nothing was done, because this member cannot use the device for this call.
    Cannot(String),
    /// Nothing was done, because the device does not cover the target.
    Foreign,
    /// Nothing was done, because the delegate is in another view, or the target has rejoined.
    NotNow,
}

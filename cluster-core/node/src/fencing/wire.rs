//! The messages between the owner of a fencing operation and its delegate.

use crate::Incarnation;
use crate::membership::view::ViewId;
use serde::{Deserialize, Serialize};

pub use rhapsody_fencing::FenceAction;

pub type Word = FenceAction;

/// Asks the delegate to run a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Chosen by the owner. A repeated call runs once.
    pub id: u64,
    /// A delegate in another view refuses the call.
    pub view: ViewId,
    pub device: String,
    #[serde(rename = "word")]
    pub action: FenceAction,
    pub target: String,
    /// The incarnation of the target that this is about.
    #[serde(rename = "life")]
    pub incarnation: Incarnation,
    /// Skip it if the target has rejoined.
    pub unless_back: bool,
    /// The target is fenced if this call succeeds.
    pub decides: bool,
    /// The devices to switch on again after that, should the owner not be there to ask for it.
    #[serde(default)]
    pub then_on: Vec<String>,
}

/// The result of a [`Call`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    Done,
    /// The agent ran and failed.
    Failed(String),
    /// Nothing was done: this member cannot use the device for this.
    Cannot(String),
    /// Nothing was done: the device knows its machines, and this is none of them.
    Foreign,
    /// Nothing was done: we are not in that view, or the target is back.
    NotNow,
}

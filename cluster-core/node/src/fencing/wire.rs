//! The messages between the owner of a fencing operation and its delegate.

use crate::Incarnation;
use crate::membership::view::ViewId;
use rhapsody_transition::Action;
use serde::{Deserialize, Serialize};

/// What is done to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FenceAction {
    Reboot,
    Off,
    On,
}

pub type Word = FenceAction;

impl FenceAction {
    #[deprecated = "use `is_off_or_reboot`"]
    pub fn ends_a_life(self) -> bool {
        self.is_off_or_reboot()
    }

    /// Parses `stonith_action`; an unknown value means reboot.
    pub fn read(text: &str) -> FenceAction {
        match text {
            "on" => FenceAction::On,
            "off" | "poweroff" => FenceAction::Off,
            _ => FenceAction::Reboot,
        }
    }

    /// What a fencing action of a transition does.
    pub(crate) fn of(action: &Action) -> FenceAction {
        FenceAction::read(action.meta("stonith_action").unwrap_or("reboot"))
    }

    pub fn as_str(self) -> &'static str {
        match self {
            FenceAction::Reboot => "reboot",
            FenceAction::Off => "off",
            FenceAction::On => "on",
        }
    }

    /// The past participle, for the log.
    pub fn done(self) -> &'static str {
        if self == FenceAction::On { "unfenced" } else { "fenced" }
    }

    pub fn is_off_or_reboot(self) -> bool {
        self != FenceAction::On
    }
}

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

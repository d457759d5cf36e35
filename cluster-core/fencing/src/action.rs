//! The actions of a fence device.

use rhapsody_transition::Action;
use serde::{Deserialize, Serialize};

/// The action that a fence device performs on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FenceAction {
    Reboot,
    Off,
    /// Unfencing.
    On,
}

impl FenceAction {
    /// Parses `stonith_action`; an unknown value means reboot.
    pub fn read(text: &str) -> FenceAction {
        match text {
            "on" => FenceAction::On,
            "off" | "poweroff" => FenceAction::Off,
            _ => FenceAction::Reboot,
        }
    }

    /// The fence action of a transition's `stonith` action.
    pub fn of(action: &Action) -> FenceAction {
        FenceAction::read(action.meta("stonith_action").unwrap_or("reboot"))
    }

    /// The name of the action as fence agents take it.
    pub fn as_str(self) -> &'static str {
        match self {
            FenceAction::Reboot => "reboot",
            FenceAction::Off => "off",
            FenceAction::On => "on",
        }
    }

    /// The past participle for the log: "fenced" or "unfenced".
    pub fn done(self) -> &'static str {
        if self == FenceAction::On { "unfenced" } else { "fenced" }
    }

    /// Whether the action takes the node down, as opposed to unfencing it.
    pub fn is_off_or_reboot(self) -> bool {
        self != FenceAction::On
    }
}

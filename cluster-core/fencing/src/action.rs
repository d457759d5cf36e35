//! The actions of a fence device.

use rhapsody_transition::Action;
use serde::{Deserialize, Serialize};

/// What is done to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FenceAction {
    Reboot,
    Off,
    On,
}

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
    pub fn of(action: &Action) -> FenceAction {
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

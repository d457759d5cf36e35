//! What the owner of a fencing and the member that uses a device say to each other.

use crate::Incarnation;
use crate::membership::view::ViewId;
use serde::{Deserialize, Serialize};

/// What is done to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Word {
    Reboot,
    Off,
    On,
}

impl Word {
    /// `stonith_action` of a graph; whatever is not known there is a reboot, as ever.
    pub fn read(text: &str) -> Word {
        match text {
            "on" => Word::On,
            "off" | "poweroff" => Word::Off,
            _ => Word::Reboot,
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Word::Reboot => "reboot",
            Word::Off => "off",
            Word::On => "on",
        }
    }

    /// What the node is afterwards, for people.
    pub fn done(self) -> &'static str {
        if self == Word::On { "let in" } else { "fenced" }
    }

    /// Nothing is left of the life that this is done to.
    pub fn ends_a_life(self) -> bool {
        self != Word::On
    }
}

/// Use this device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The owner's number for it: asked twice, it is done once.
    pub id: u64,
    /// The view in which it was asked. Who is in another one does not know what he would do.
    pub view: ViewId,
    pub device: String,
    pub word: Word,
    pub target: String,
    /// The life of the target that this is about.
    pub life: Incarnation,
    /// Not if the target is back by then.
    pub unless_back: bool,
    /// Nothing else is needed for this life to be over.
    pub decides: bool,
    /// The devices to switch on again after that, should the owner not be there to ask for it.
    #[serde(default)]
    pub then_on: Vec<String>,
}

/// What came of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    Done,
    /// The device was told, and failed.
    Failed(String),
    /// Nothing was done: this member cannot use the device for this.
    Cannot(String),
    /// Nothing was done: the device knows its machines, and this is none of them.
    Foreign,
    /// Nothing was done: we are not in that view, or the target is back.
    NotNow,
}

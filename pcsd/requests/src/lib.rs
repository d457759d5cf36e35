//! The declarations of pcsd's own commands, shared by pcsd and its clients: a constant for each command, with the types
//! of its request and response. Commands that only change the CIB or corosync.conf are in the tables of `rhapsody_ops`.
//! Start reading at `table.rs`, which lists the commands; the other modules hold their types.
//!
//! These types are the JSON of `/api/v2`, which pcs and neighbouring versions also use. A request is sent with all of
//! its fields, and is refused if it has an unknown one. So a new field of a request needs `#[serde(default)]` for older
//! callers and `skip_serializing_if` for older daemons. A new field of a response needs only the former.

pub mod capabilities;
pub mod cluster;
pub mod copy;
pub mod daemons;
pub mod diagnosis;
pub mod dr;
pub mod fencing;
pub mod files;
pub mod hosts;
pub mod join;
pub mod journal;
pub mod names;
pub mod permissions;
pub mod preview;
pub mod readiness;
pub mod resource;
pub mod rolling;
pub mod secrets;
pub mod services;
#[cfg(test)]
mod snapshot;
pub mod state;
mod table;
mod time_fields;
pub mod tokens;
pub mod volume;
pub mod wait;
pub mod words;
pub mod workstation;

pub use rhapsody_ops::{Call, Declaration, Effect, Waits};
pub use table::*;

/// The request of a command that takes none.
#[derive(Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

//! pcsd's own commands as both sides have them: a constant for each, with the types of its request and its
//! answer. What changes the CIB or corosync.conf and nothing else is in the tables of `rhapsody_ops`.
//!
//! These types are the JSON of `/api/v2`, which pcs and neighbouring versions speak too. A request is sent
//! with all of its fields and refused for one that is not known, so a new field needs `#[serde(default)]` for
//! older callers and `skip_serializing_if` for older daemons. A new field of an answer needs the first.

pub mod capabilities;
pub mod cluster;
pub mod daemons;
#[cfg(test)]
mod documentation;
pub mod dr;
pub mod fencing;
pub mod files;
pub mod hosts;
pub mod journal;
pub mod permissions;
pub mod preview;
pub mod readiness;
pub mod resource;
pub mod rolling;
pub mod secrets;
pub mod services;
pub mod state;
mod table;
pub mod tokens;
pub mod wait;

pub use rhapsody_ops::{Call, Declaration, Effect, Waits};
pub use table::*;

/// The request of a command that takes none.
#[derive(Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

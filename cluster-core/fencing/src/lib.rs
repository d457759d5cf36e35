//! The fencing rules of a CIB: which devices fence a node, in which order, from where, and with which parameters.
//!
//! The core fences by these rules, and `stonith test` checks by the same. Nothing here has state or does I/O. Start
//! reading at [`devices`], and then [`topology`].

mod action;
pub mod agents;
pub mod assignment;
pub mod bans;
pub mod coverage;
pub mod devices;
mod machine;
pub mod nodes;
pub mod power;
pub mod race;
pub mod settings;
pub mod topology;
pub mod unchanged;

pub use action::FenceAction;

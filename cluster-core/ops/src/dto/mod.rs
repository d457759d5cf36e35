//! Typed responses, in the shape of pcs's `--output-format json`.

pub mod agents;
pub mod constraints;
pub mod levels;
pub mod nvset;
pub mod resources;
pub mod rule;

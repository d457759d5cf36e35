//! Typed responses, in the shape of pcs's `--output-format json`.

pub mod agents;
mod constraint_format;
pub mod constraints;
pub mod levels;
pub mod nvset;
pub mod resources;
pub mod rule;
mod rule_format;

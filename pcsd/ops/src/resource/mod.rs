//! Operations on resources.

pub mod agent;
pub mod bundle;
mod bundle_check;
pub mod bundle_config;
pub mod check;
pub mod clone;
pub mod config;
pub mod create;
pub mod create_as_clone;
mod current_node;
pub mod failures;
pub mod group;
mod inherited;
mod instance_attributes;
mod meta_attributes;
pub mod move_constraints;
pub mod moving;
pub mod op;
pub mod operations;
pub mod references;
pub mod relations;
pub mod switch;
pub mod tree;
pub mod unclone;
pub mod update;
mod validation;

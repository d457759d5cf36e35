//! The handlers of pcsd's commands, by noun. `handlers.rs` is their table, and [`crate::run`] runs them.

pub mod access;
pub mod alerts;
pub mod booth;
pub mod calls;
pub mod cib;
pub mod cluster;
pub mod conf;
pub mod config;
pub mod copy;
pub mod core;
pub mod diagnose;
pub mod dr;
pub mod engine;
pub mod guards;
pub mod handlers;
pub mod live;
pub mod log;
pub mod preview;
pub mod quorum;
pub mod readiness;
pub mod remote_node;
pub mod repetition;
pub mod replicas;
pub mod resource;
pub mod rolling;
pub mod runner;
pub mod secrets;
pub mod services;
pub mod stonith;
#[cfg(test)]
pub mod test_clusters;
pub mod units;
pub mod volume;
pub mod wait;
pub mod workstation;

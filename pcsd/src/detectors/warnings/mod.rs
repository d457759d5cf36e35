//! The detectors of the status that need this node's files, its engine or its peers.

pub mod absent_nodes;
pub mod addresses;
pub mod apart;
pub mod fence_loops;
pub mod link_quality;
pub mod other_core;

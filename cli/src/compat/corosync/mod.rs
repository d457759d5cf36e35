//! Corosync's own tools, as far as people and programs call them.

pub mod cfgtool;
pub mod cmapctl;
pub mod keygen;
pub mod qdevice;
pub mod quorumtool;
mod stats;

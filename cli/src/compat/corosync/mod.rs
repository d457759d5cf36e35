//! Replacements for Corosync's tools, with the options that administrators and scripts use.

pub mod cfgtool;
pub mod cmapctl;
pub mod keygen;
pub mod qdevice;
pub mod quorumtool;
mod stats;

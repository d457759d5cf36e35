//! The `stonith` commands that need more than the CIB.

pub mod fence_test;
pub mod history;
pub mod sbd;
pub mod scsi;

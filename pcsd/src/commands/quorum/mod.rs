//! The commands about quorum and its device.

pub mod device;
pub mod qdevice;
pub mod view;

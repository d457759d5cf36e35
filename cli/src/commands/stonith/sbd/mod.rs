//! `stonith sbd`: the files, services and devices of sbd.

pub mod device;
pub mod enable;
pub mod nodes;
pub mod watchdog;

//! `stonith sbd`: the files, services and devices of sbd.

mod device;
mod enable;
mod nodes;
mod watchdog;

pub use device::{message, setup};
pub use enable::enable;
pub use nodes::{config, disable, local_config, status};
pub use watchdog::{list, test};

//! Operations on fence devices.

pub mod create;
pub mod level;
pub mod topology;

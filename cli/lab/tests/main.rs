//! The crate's integration tests as one program, so that they are linked once and run in parallel.

mod common;
mod kind;
mod lab;
mod systemd;
mod watchdog;

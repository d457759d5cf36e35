//! The crate's integration tests as one program, so that they are linked once and run in parallel.

mod cib_file;
mod cluster;
mod executor;
mod failover;
mod support;
mod upgrade;

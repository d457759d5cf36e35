//! The crate's integration tests as one program, so that they are linked once and run in parallel.

mod anything;
mod conf;
mod fuzz;
mod peer;
mod yesterday;

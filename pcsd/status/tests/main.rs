//! The crate's integration tests as one program, so that they are linked once and run in parallel.

mod one_wording;
mod status;

//! The `config` commands: apply, checkpoints, backup and restore.

pub mod apply;
pub mod backup;
pub mod checkpoint;
mod cib_file;
pub mod newest;
pub mod push;
pub mod tarball;

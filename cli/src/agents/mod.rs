//! The agents that the command line knows: those of this machine, of a directory, or of another host.

pub mod cache;
pub mod dir;
pub mod remote;

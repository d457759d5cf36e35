//! Describes what a running service uses, and finds what a spare lacks of that. pcsd carries the descriptions between
//! the nodes.

pub mod collect;
pub mod compare;
pub mod local_data;
pub mod results;
pub mod runs;
pub mod standing;
pub mod usage;

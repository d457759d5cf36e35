//! The routes. Each family turns a request into a command of [`crate::commands`].

pub mod console;
mod exchange;
pub mod pcs;
pub mod router;
pub mod v1;

pub use exchange::*;

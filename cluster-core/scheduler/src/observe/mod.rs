//! From the status section to the state of each node, and of each unit on each node.

mod state;

pub use state::*;

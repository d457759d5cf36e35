//! The corosync.conf on this node's disk. It belongs to whoever has written it, and may differ from the one in force.

mod store;
mod watch;

pub use store::ConfStore;
pub use watch::{ConfWatch, settings_on_disk};

//! The links between nodes: authenticated datagrams over UDP, on a thread of their own.
//!
//! - [`packet`]: the header; [`crypto`]: keys; [`session`]: whose packets count (pure)
//! - [`interfaces`]: addresses of this machine; [`thread`]: sockets and heartbeat; [`handle`]: the node's end of it
//! - [`routing`]: which links carry data (pure); [`buffers`]: sizes of the sockets; [`latency`]: round-trip times (pure)
//! - [`outlet`]: sends data, off that thread; [`health`]: silences and lost long datagrams (pure)
//! - [`search`]: how nodes that no file lists find each other; [`place`]: in which network (pure)

mod buffers;
mod crypto;
mod handle;
mod health;
pub mod interfaces;
mod latency;
mod outlet;
pub mod packet;
pub mod place;
mod routing;
pub mod search;
mod session;
mod thread;

pub use crypto::Secret;
pub use handle::{Addresses, Heard, Links, Setup};
pub use routing::Routing;
pub use session::Sessions;
pub use thread::check_free;

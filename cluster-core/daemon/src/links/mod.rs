//! The links between nodes: authenticated datagrams over UDP, on a thread of their own.
//!
//! [`PeerLinks`](rhapsody_node::links::PeerLinks) decides what the packets mean. This module moves them:
//!
//! - [`thread`] owns the [`sockets`], [`handle`] is the loop's end of it, and [`outlet`] sends data off that thread.
//! - [`packet`], [`crypto`] and [`session`] are the header, the keys and the handshake.
//! - [`search`] and [`network`] discover the nodes if corosync.conf does not list them.

mod buffers;
mod crypto;
mod handle;
pub mod interfaces;
pub mod network;
mod outlet;
pub mod packet;
pub mod search;
mod session;
mod sockets;
mod thread;

pub use crypto::Secret;
pub use handle::{Addresses, LinkEvent, Links, Setup, State, address_of};
pub use session::Sessions;
pub use sockets::check_free;

/// The number of links that a node can have. A set of links is a `u8` with one bit for each.
pub const LINKS_MAX: usize = rhapsody_conf::defaults::LINKS as usize;

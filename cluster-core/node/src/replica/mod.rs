//! The replicated document: configuration (durable) and status (in memory), and the entries that
//! change them in one order everywhere.

pub mod apply;
pub mod config;
pub mod disk;
pub mod entry;
pub mod facts;
pub mod fencings;
pub mod merge;
pub(crate) mod migration;
pub mod picture;
pub mod render;
pub mod shared;
mod spent;
pub mod status;
pub mod tickets;
pub mod witnesses;

use crate::Cib;
use config::Held;
use disk::Disk;
use status::Status;
use std::collections::BTreeMap;

pub(crate) struct Replica {
    /// The configuration that counts.
    pub held: Held,
    /// The next one, prepared but not committed.
    pub staged: Option<Held>,
    pub status: Status,
    pub spent: spent::Spent,
    /// num_updates.
    pub updates: u64,
    pub disk: Disk,
    /// The last change that this node has ordered, if it took that back. Who has missed that may come many views later.
    pub taken_back: Option<config::Stamp>,
    /// Milliseconds by resource, as earlier configurations had them.
    pub stop_timeouts: BTreeMap<String, u64>,
}

impl Replica {
    pub fn empty() -> Replica {
        Replica {
            held: Held::new(Cib::empty(), Default::default(), None),
            staged: None,
            status: Status::default(),
            spent: spent::Spent::default(),
            updates: 0,
            disk: Disk::default(),
            taken_back: None,
            stop_timeouts: BTreeMap::new(),
        }
    }
}

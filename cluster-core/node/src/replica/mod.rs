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
pub mod status;
pub mod tickets;

use crate::Cib;
use config::Held;
use disk::Disk;
use status::Status;

pub(crate) struct Replica {
    /// The configuration that counts.
    pub held: Held,
    /// The next one, prepared but not committed.
    pub staged: Option<Held>,
    pub status: Status,
    /// num_updates.
    pub updates: u64,
    pub disk: Disk,
}

impl Replica {
    /// Whether a lost node can be fenced, and so has to be.
    pub fn fences(&self) -> bool {
        self.held.cib.property("stonith-enabled").is_none_or(|value| value != "false")
    }

    pub fn empty() -> Replica {
        Replica {
            held: Held::new(Cib::empty(), Default::default(), None),
            staged: None,
            status: Status::default(),
            updates: 0,
            disk: Disk::default(),
        }
    }
}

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
    /// Whether a lost node can be fenced, and so has to be.
    pub fn fences(&self) -> bool {
        self.is_on(&["fencing-enabled", "stonith-enabled"])
    }

    /// A cluster property that is true by default, by the first of its names that is set.
    pub fn is_on(&self, names: &[&str]) -> bool {
        let value = names.iter().find_map(|name| self.held.cib.property(name));
        value.and_then(rhapsody_cib::boolean::parse).unwrap_or(true)
    }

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

#[cfg(test)]
mod tests {
    use super::*;

    /// Or the node waits for a fencing that no plan has.
    #[test]
    fn fencing_is_off_in_every_spelling_that_the_scheduler_takes() {
        for (name, value, fences) in [
            ("stonith-enabled", "false", false),
            ("stonith-enabled", "No", false),
            ("fencing-enabled", "0", false),
            ("stonith-enabled", "perhaps", true),
        ] {
            let mut replica = Replica::empty();
            let cib = &mut replica.held.cib;
            let config = cib.crm_config_mut();
            let set = cib.append(config, "cluster_property_set");
            rhapsody_cib::nvpair::set(cib, set, name, value);
            assert_eq!(replica.fences(), fences, "{name}={value}");
        }
    }
}

//! Builds a [`Status`] from a CIB.

mod activity;
mod clone_summary;
mod extras;
mod history;
mod nodes;
mod resources;
mod summary;
mod warnings;

pub use history::{histories, operations_since};
pub(crate) use nodes::nodes;
pub(crate) use resources::resources;

use crate::types::Status;
use rhapsody_cib::Cib;
use rhapsody_scheduler::Cluster;

impl Status {
    /// The status that a CIB describes at a time (seconds since 1970).
    pub fn new(cib: &Cib, now: i64) -> Status {
        let cib = cib.upgraded();
        Self::of(&cib, &rhapsody_scheduler::unpack(&cib, now), now)
    }

    /// Like [`Status::new`], but also applies the effects of tickets on resources. That matters only where tickets
    /// are shown.
    pub fn with_tickets(cib: &Cib, now: i64) -> Status {
        let cib = cib.upgraded();
        Self::of(&cib, &rhapsody_scheduler::unpack_constrained(&cib, now), now)
    }

    /// Like [`Status::new`], for a `cluster` that has already been unpacked from this same `cib`.
    pub fn of(cib: &Cib, cluster: &Cluster, now: i64) -> Status {
        let tags = cluster
            .config
            .tags
            .iter()
            .map(|(tag, ids)| (tag.to_string(), ids.iter().map(ToString::to_string).collect()));
        Status {
            summary: summary::summary(cib, cluster, now),
            nodes: nodes(cib, cluster),
            resources: resources(cib, cluster),
            bans: extras::bans(cib, cluster),
            node_attributes: extras::node_attributes(cib, cluster),
            node_history: history::node_history(cib, cluster),
            failures: history::failures(cib, cluster),
            tickets: extras::tickets(cib, cluster),
            fencing: Vec::new(),
            warnings: [
                warnings::warnings(cluster),
                crate::unsupported::warnings(cib),
                warnings::notices(cib),
            ]
            .concat(),
            is_part: false,
            tags: tags.collect(),
            all_nodes: Vec::new(),
        }
    }
}

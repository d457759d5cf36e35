//! The replicated CIB: the configuration (durable) and the status (in memory), changed by sequenced entries.
//!
//! This is the lowest component. It depends on no other, and all others read it through [`Replicated`].

pub(crate) mod absent;
pub mod apply;
pub(crate) mod attributes;
pub mod config;
pub mod crash_loops;
pub mod disk;
mod disk_lag;
pub mod entry;
pub mod facts;
mod fail_counts;
pub mod fencings;
pub(crate) mod former;
mod idle_probes;
pub(crate) mod log;
mod maintenance;
pub mod merge;
pub(crate) mod migration;
mod migration_halves;
pub(crate) mod node_removal;
pub mod promotions;
pub(crate) mod records;
pub mod render;
pub mod shared;
pub mod snapshot;
mod spent;
pub mod status;
pub mod tickets;
pub mod unconfirmed;
mod view_change;
pub mod watchdogs;

use crate::bugs::planted;
use crate::context::{ComponentContext, Env, extends};
use crate::fencing::devices::{Device, device, devices};
use crate::invariant::{Checked, ensure};
use crate::membership::view::ViewId;
use crate::resources::settings::Unmanaged;
use crate::{Cib, Incarnation, NodeId, Start};
use config::{Configuration, Stamp};
use disk::Disk;
use disk_lag::DiskLag;
use former::Deleted;
use records::Records;
use rhapsody_cib::ClusterOptions;
use spent::Spent;
use status::{NodeState, Status};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) struct Replica {
    /// The configuration in force, without the agents' later `records`.
    committed: Configuration,
    records: Records,
    /// The next configuration, prepared but not committed.
    staged: Option<Configuration>,
    status: Status,
    /// Replaced parts of the status that are still to be freed.
    spent: Spent,
    /// The CIB's `num_updates`.
    updates: u64,
    disk: Disk,
    disk_lag: DiskLag,
    /// The last change that this node prepared as DC, if it rolled it back. It is kept because a node that missed the
    /// rollback may join many views later.
    rolled_back: Option<Stamp>,
    deleted: Arc<Deleted>,
    /// The resources that were unmanaged before the last change. A view that brings no change clears it.
    formerly_unmanaged: Unmanaged,
    /// Detached nodes whose state is saved for the next process.
    detached: BTreeSet<NodeId>,
    crash_loops: crash_loops::CrashLoops,
}

pub(crate) struct Reads<'a> {
    pub env: &'a Env,
    /// The counter of the highest view that this node has promised.
    pub promised: u64,
    /// This node is in a quorate view.
    pub quorate: bool,
    /// The other node of a two-node cluster is the DC, and needs only its own disk.
    pub peer_commits_alone: bool,
    /// The incarnation of the other node of a two-node cluster; 0 if it is unknown.
    pub peer_incarnation: Incarnation,
}
extends!(Reads, env: Env);

#[derive(Debug)]
pub(crate) enum Effect {
    /// For the DC: this configuration is on disk, or cannot be written.
    Stored { stamp: Stamp, ok: bool },
    /// The disk has begun or ceased to fail.
    DiskHealthChanged,
    /// The disk is failing, so the DC should not wait for it.
    CannotPersist,
    /// A new configuration is in force.
    Committed,
    /// A change does not apply here; a new view brings the whole configuration.
    Diverged,
}

pub(crate) type Context<'a> = ComponentContext<Reads<'a>, Effect>;

impl Replica {
    pub fn empty() -> Replica {
        Replica {
            committed: Configuration::new(Cib::empty(), Default::default(), None),
            records: Records::default(),
            staged: None,
            status: Status::default(),
            spent: Spent::default(),
            updates: 0,
            disk: Disk::default(),
            disk_lag: DiskLag::default(),
            rolled_back: None,
            deleted: Arc::default(),
            formerly_unmanaged: Unmanaged::default(),
            detached: BTreeSet::new(),
            crash_loops: crash_loops::CrashLoops::default(),
        }
    }

    pub(crate) fn crash_loops(&self) -> &crash_loops::CrashLoops {
        &self.crash_loops
    }

    /// Loads the state that earlier processes have left. Returns the highest view that they may have promised.
    pub fn restore(&mut self, cx: &mut Context, start: &Start) -> ViewId {
        let promised = self.load_stored(cx, start);
        self.load_rollbacks(start);
        self.load_unstored(start);
        self.restore_records(cx, start);
        self.restore_deleted(start);
        self.status.fencings.import(&start.fence_history);
        self.restore_tickets(&start.remembered);
        self.restore_peer_down(cx, &start.remembered);
        self.restore_detached(cx, &start.remembered);
        promised
    }

    pub fn committed(&self) -> &Configuration {
        &self.committed
    }

    pub fn staged(&self) -> Option<&Configuration> {
        self.staged.as_ref()
    }

    /// The staged or the committed configuration, if it has this stamp.
    pub(crate) fn held(&self, stamp: &Stamp) -> Option<&Configuration> {
        self.staged.iter().chain([&self.committed]).find(|held| held.stamp == *stamp)
    }

    /// The staged configuration, or else the committed one.
    pub fn newest(&self) -> &Configuration {
        self.staged.as_ref().unwrap_or(&self.committed)
    }

    pub fn status(&self) -> &Status {
        &self.status
    }

    pub fn updates(&self) -> u64 {
        self.updates
    }

    pub fn rolled_back(&self) -> Option<&Stamp> {
        self.rolled_back.as_ref()
    }

    /// Stages a configuration that this node has built as DC, and is about to sequence.
    pub fn stage(&mut self, next: Configuration) {
        (self.staged, self.rolled_back) = (Some(next), None);
    }

    /// Puts a configuration in force, and keeps what is still needed of the previous one.
    fn replace_committed(&mut self, cx: &mut Context, mut next: Configuration) {
        if planted!(cx.config, KeepsVersion) {
            next.stamp.epoch = self.committed.stamp.epoch;
        }
        self.formerly_unmanaged = Unmanaged::of(self.cib(), cx.wall_s());
        let previous = std::mem::replace(&mut self.committed, next).cib;
        self.update_deleted(cx, &previous);
        self.prune_promotions();
    }

    /// Records that this node has rolled back the change that it prepared as DC.
    pub(crate) fn record_rollback(&mut self, stamp: Stamp) {
        self.rolled_back = Some(stamp);
    }

    /// Frees a few obsolete histories; see [`spent`].
    pub(crate) fn free_next_batch(&mut self) {
        self.spent.free_next_batch();
    }

    pub fn check_invariants(&self) -> Checked {
        let is_newer = |next: &Configuration| next.stamp.version() > self.committed.stamp.version();
        ensure(
            self.staged.as_ref().is_none_or(is_newer),
            "a staged configuration is newer than the committed one",
        )?;
        let mut fenced = self.status.nodes.values().filter(|state| state.fenced);
        ensure(
            fenced.all(|state| !state.member && !state.expected),
            "a fenced node is neither a member nor expected",
        )?;
        self.disk.check_invariants()?;
        self.disk_lag.check_invariants()
    }
}

/// Read access to the replica.
#[derive(Clone, Copy)]
pub(crate) struct Replicated<'a> {
    pub env: &'a Env,
    pub replica: &'a Replica,
}
extends!(Replicated, env: Env);

impl<'a> Replicated<'a> {
    /// The configuration in force.
    pub fn cib(&self) -> &'a Cib {
        self.replica.cib()
    }

    pub fn status(&self) -> &'a Status {
        self.replica.status()
    }

    pub fn state_of(&self, node: NodeId) -> Option<&'a NodeState> {
        self.status().nodes.get(&node)
    }

    /// The cluster properties that apply now.
    pub fn options(&self) -> ClusterOptions<'a> {
        ClusterOptions::at(self.cib(), self.wall_s())
    }

    pub fn ignores_quorum(&self) -> bool {
        crate::quorum::is_ignored(self.cib(), self.wall_s())
    }

    /// The id of a node. It also finds one that only the CIB lists, because that may still have to be fenced.
    pub fn id_of(&self, name: &str) -> Option<NodeId> {
        let cib = self.cib();
        let id_in_cib = || {
            let mut nodes = cib.children_named(cib.nodes()?, "node");
            nodes.find(|e| cib.attr(*e, "uname") == Some(name)).and_then(|e| cib.attr(e, "id")?.parse().ok())
        };
        self.config.id_of(name).or_else(id_in_cib)
    }

    /// The fence devices as this node would use them.
    pub fn own_devices(&self) -> Vec<Device> {
        devices(self.cib(), &self.name(self.me()), self.wall_s())
    }

    pub(crate) fn own_device(&self, id: &str) -> Option<Device> {
        device(self.cib(), id, &self.name(self.me()), self.wall_s())
    }
}

#[cfg(test)]
mod tests;

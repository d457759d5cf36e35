//! Records which nodes have lost each other, and which changes that concerns. A setting such as `two_node` excuses only
//! those nodes and changes, so that a checker can still fail for all others in such a run.

use super::Checks;
use crate::disk::Version;
use crate::machine::{machine_index, node_id};
use crate::world::World;
use crate::xml::has_marker;
use rhapsody_node::membership::view::{View, ViewId};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Splits {
    /// For a machine and a member of its last view: the number of the view since which it has always been one.
    member_since: BTreeMap<(usize, usize), u64>,
    /// For each machine: those that were absent from the last view in which it could act.
    acted_without: BTreeMap<usize, BTreeSet<usize>>,
    /// The views that have lacked a node.
    partial_views: BTreeSet<ViewId>,
    /// The versions that such a view has made.
    versions_made_apart: BTreeSet<Version>,
    /// The markers of the changes and records without which another partition could act.
    contested: BTreeSet<String>,
}

impl Splits {
    /// Whether one of the two machines has lost the other, and not regained it by the view with this number.
    pub fn are_apart(&self, one: usize, other: usize, view: u64) -> bool {
        [(one, other), (other, one)]
            .iter()
            .any(|pair| self.member_since.get(pair).is_none_or(|since| *since > view))
    }

    /// Whether another machine has gone on without this one, and has not acted together with it since.
    pub fn is_left_out(&self, m: usize) -> bool {
        self.acted_without.values().any(|absent| absent.contains(&m))
    }

    pub fn is_contested(&self, marker: &str) -> bool {
        self.contested.contains(marker)
    }

    /// Called when machine `m` acknowledges a change or a record.
    pub fn on_acknowledged(&mut self, m: usize, marker: &str) {
        if self.is_left_out(m) {
            self.contested.insert(marker.to_owned());
        }
    }

    /// Called for the configuration of a quorate node. Returns whether any view that lacked a node has made this version.
    pub fn note_version(&mut self, version: Version, mut makers: impl Iterator<Item = ViewId>) -> bool {
        if makers.any(|view| self.partial_views.contains(&view)) {
            self.versions_made_apart.insert(version);
        }
        self.versions_made_apart.contains(&version)
    }

    /// Called when the machine loses its memory of the cluster.
    pub fn forget_members(&mut self, m: usize) {
        self.member_since.retain(|(of, _), _| *of != m);
    }
}

impl Checks {
    /// Called for each view that machine `m` installs.
    pub(super) fn record_split(world: &mut World, m: usize, view: &View) {
        let absent: BTreeSet<usize> =
            (0..world.plan.nodes).filter(|other| !view.members.contains_key(&node_id(*other))).collect();
        let splits = &mut world.checks.splits;
        splits.member_since.retain(|(of, member), _| *of != m || !absent.contains(member));
        for id in view.members.keys() {
            splits.member_since.entry((m, machine_index(*id))).or_insert(view.id.counter);
        }
        if !absent.is_empty() {
            splits.partial_views.insert(view.id);
        }
        if view.quorum.quorate || world.checks.ignores_quorum {
            contest_changes_of(world, &absent);
            world.checks.splits.acted_without.insert(m, absent);
        }
    }
}

/// Marks the acknowledged changes and records that only these machines have.
fn contest_changes_of(world: &mut World, absent: &BTreeSet<usize>) {
    if absent.is_empty() {
        return;
    }
    let in_force: Vec<String> = (world.machines.iter())
        .map(|machine| machine.node().map(|node| node.configuration().to_xml()).unwrap_or_default())
        .collect();
    let is_only_there = |marker: &&String| {
        let holds = |m: &usize| world.machines[*m].disk.has(marker) || has_marker(&in_force[*m], marker);
        let mut holders = (0..world.plan.nodes).filter(holds).peekable();
        holders.peek().is_some() && holders.all(|m| absent.contains(&m))
    };
    let markers = world.checks.acknowledged.iter().chain(world.checks.records.markers());
    let contested: Vec<String> = markers.filter(is_only_there).cloned().collect();
    world.checks.splits.contested.extend(contested);
}

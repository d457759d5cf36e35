//! Checks the agents' records that are acknowledged before they are stored (S15). The others fall under S3.

use super::Checks;
use super::changes::allows_two_quorums;
use crate::machine::machine_index;
use crate::world::World;
use crate::xml::has_marker;
use rhapsody_node::membership::view::{View, ViewId};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Records {
    /// The records that must stay in force, by marker.
    held: BTreeMap<String, Held>,
    /// The marker of each deleted record, with that of the change which deletes it.
    deleted: Vec<(String, String)>,
}

struct Held {
    /// The view in which the agent got its response.
    since: ViewId,
    /// The machines that have the record in memory, each with its boot.
    holders: BTreeMap<usize, u64>,
}

impl Records {
    /// Called when the machine's node has shut down.
    pub fn forget_holder(&mut self, m: usize) {
        self.held.values_mut().for_each(|held| _ = held.holders.remove(&m));
    }
}

fn is_in_force(world: &World, m: usize, marker: &str) -> bool {
    world.machines[m].node().is_some_and(|node| has_marker(&node.configuration().to_xml(), marker))
}

impl Checks {
    /// Called when node `m` lets an agent go on without the disks. All members must have the record.
    pub(crate) fn record_is_in_force(world: &mut World, m: usize, marker: String) {
        let view_of = |world: &World, m: usize| world.machines[m].node().and_then(|node| node.view_id());
        let Some(since) = view_of(world, m) else { return };
        let mut holders = BTreeMap::new();
        for member in 0..world.plan.nodes {
            if is_in_force(world, member, &marker) {
                holders.insert(member, world.machines[member].boot);
            } else if view_of(world, member) == Some(since) {
                Self::fail(
                    world,
                    format!("S15: {marker} is acknowledged, but not in force on n{}", member + 1),
                );
            }
        }
        world.checks.records.held.insert(marker, Held { since, holders });
    }

    /// From here on the record may be gone, and it must be if the `deletion` survives.
    pub(crate) fn record_is_deleted(world: &mut World, marker: &str, deletion: String) {
        let checks = &mut world.checks;
        checks.acknowledged.retain(|acknowledged| acknowledged != marker);
        checks.records.held.remove(marker);
        checks.records.deleted.push((marker.to_owned(), deletion));
    }

    /// A quorate view must have each record that one of its members holds. One without such a member may lose it.
    pub(super) fn view_keeps_records(world: &mut World, m: usize, view: &View) {
        for (marker, mut held) in std::mem::take(&mut world.checks.records.held) {
            held.holders.retain(|m, boot| world.machines[*m].powered && world.machines[*m].boot == *boot);
            let has_holder = view.members.keys().any(|id| held.holders.contains_key(&machine_index(*id)));
            if is_in_force(world, m, &marker) {
                held.holders.insert(m, world.machines[m].boot);
            } else if held.holders.is_empty() || (view.quorum.quorate && !has_holder) {
                continue;
            } else if view.quorum.quorate && view.id > held.since {
                if !allows_two_quorums(world) {
                    Self::fail(world, format!("S15: view {} lacks {marker}, which a member held", view.id));
                }
                continue;
            }
            world.checks.records.held.insert(marker, held);
        }
    }

    /// Checks the `configuration` of the settled cluster, which has no unstored records.
    pub(super) fn records_are_stored(world: &mut World, configuration: &str) {
        let Records { held, deleted } = std::mem::take(&mut world.checks.records);
        for marker in held.keys().filter(|marker| !has_marker(configuration, marker)) {
            Self::fail(world, format!("S15: {marker} was in force and is gone"));
        }
        for (marker, deletion) in deleted {
            if has_marker(configuration, &deletion) && has_marker(configuration, &marker) {
                Self::fail(world, format!("S15: {marker} has outranked {deletion}, which deleted it"));
            }
        }
    }
}

//! Checks that acknowledged changes survive, and that refused ones take no effect (S3).

use super::{Checks, Exemption};
use crate::machine::{Machine, node_name};
use crate::tally::Fault;
use crate::world::World;
use crate::xml::has_marker;
use rhapsody_node::format::SPEAKS;

impl Checks {
    /// Records that node `m` has acknowledged the change with this marker to its client. If it is not on a majority
    /// of the disks and the witness stores nothing, it is also recorded as one that may be lost.
    pub fn acknowledge(world: &mut World, m: usize, marker: String) {
        if world.plan.witness_is_stateless
            && !Self::is_majority(world, m, &disks_with(&world.machines, &marker))
        {
            world.checks.unrecorded.insert(marker.clone());
            world.checks.unrecorded_in_split.insert(marker.clone());
        }
        world.checks.has_change_before_meeting |=
            world.checks.two_node && !world.checks.machines[m].has_seen_all;
        world.checks.splits.on_acknowledged(m, &marker);
        world.checks.acknowledged.push(marker);
    }

    /// Must be called before the disk of machine `m` loses data. With an `lms` witness or `last_man_standing`, a
    /// node may acknowledge a change that is on no other disk. The loss of such a change is a known limit
    /// (docs/reference/hazards.md), so this stops requiring it to survive, and allows its version to be used again.
    pub(crate) fn before_damage(world: &mut World, m: usize) {
        world.checks.split_records.forget_disk(m);
        if !world.plan.has_lms_witness() && !world.plan.quorum.last_man_standing {
            return;
        }
        let (checks, machines) = (&mut world.checks, &world.machines);
        let lost = checks.acknowledged.extract_if(.., |marker| disks_with(machines, marker) == [m]).count();
        if !Self::is_waived(world, [(Exemption::OnlyCopyIsDamaged, lost > 0)]) {
            return;
        }
        let (checks, machines) = (&mut world.checks, &world.machines);
        // Each lost change had raised the epoch by one, so lower the highest acknowledged version by their number.
        // The newest version on the other disks is only an upper bound, because it may belong to a change that was
        // never acknowledged.
        let (admin_epoch, epoch) = checks.highest_acknowledged;
        let without_lost = (admin_epoch, epoch.saturating_sub(lost as u64));
        let others = (0..machines.len()).filter(|other| *other != m);
        let newest_elsewhere = others.filter_map(|other| machines[other].disk.version()).max();
        checks.highest_acknowledged = without_lost.min(newest_elsewhere.unwrap_or_default());
        // No stored version is relied on here, so every version above the highest acknowledged one may be reused.
        checks.forget_versions_above((0, 0));
    }

    /// Called when a change is refused. It must not be in force on the node that received the request. A partition
    /// that was cut off with the change at that moment may still bring it back in a merge.
    pub fn refused(world: &mut World, m: usize, marker: &str) {
        world.checks.refused.insert(marker.to_owned());
        if world.machines[m].node().is_some_and(|node| has_marker(&node.configuration().to_xml(), marker)) {
            Self::fail(world, format!("S3: {marker} was refused and is in force"));
        }
    }

    /// Called when the outcome of a change is uncertain. The response's `text` must not claim that the responding
    /// node's own disk lacks the change if the disk has it.
    pub fn uncertain(world: &mut World, m: usize, marker: &str, text: &str) {
        let blamed_nodes = text.split("not on disk on").nth(1);
        let blames_own_disk = blamed_nodes.is_some_and(|nodes| nodes.contains(&node_name(m)));
        if blames_own_disk && world.machines[m].disk.has(marker) {
            Self::fail(world, format!("S3: {marker} is on the disk of n{}, but: {text}", m + 1));
        }
    }

    /// Checks, after the cluster has settled, that all acknowledged changes are present and no refused one has
    /// returned.
    pub(crate) fn changes_survive(world: &mut World) {
        Self::count(world, "L1");
        let Some(node) = world.machines[0].node() else { return };
        let configuration = node.configuration().to_xml();
        Self::records_are_stored(world, &configuration);
        for marker in world.checks.must_stay_refused.clone() {
            if has_marker(&configuration, &marker) {
                Self::fail(world, format!("S3: {marker} was refused and came back"));
            }
        }
        for marker in world.checks.acknowledged.clone() {
            Self::count(world, "S3");
            if !has_marker(&configuration, &marker) && !has_lost_allowed_merge(world, &marker) {
                Self::fail(world, format!("S3: {marker} was acknowledged and is gone"));
            }
        }
    }
}

/// The machines whose stored configuration contains a change.
fn disks_with(machines: &[Machine], marker: &str) -> Vec<usize> {
    (0..machines.len()).filter(|m| machines[*m].disk.has(marker)).collect()
}

/// Whether the loss of an acknowledged change is acceptable. A setting must have let another partition act without
/// this change, and a node must have saved the configuration with the change when it lost the merge.
fn has_lost_allowed_merge(world: &mut World, marker: &str) -> bool {
    let is_contested = world.checks.splits.is_contested(marker);
    // Of over two nodes, a side without quorum takes only its agents' records.
    let needs_no_majority = world.plan.nodes == 2 || world.checks.records.was_written(marker);
    let exemptions = [
        (Exemption::VotesWereLowered, is_contested && !world.checks.votes_lowered_on.is_empty()),
        (Exemption::BothSidesHaveChanged, is_contested && needs_no_majority && allows_two_quorums(world)),
        (Exemption::NodeHasChangedAlone, is_contested && world.checks.has_change_before_meeting),
        (Exemption::WitnessStoresNothing, world.checks.unrecorded.contains(marker)),
    ];
    world.lost_documents.iter().any(|document| has_marker(document, marker))
        && Checks::is_waived(world, exemptions)
}

/// Whether two partitions may have acted at once. Both halves of a two-node cluster may, unless one of them
/// was fenced in time.
pub(super) fn allows_two_quorums(world: &World) -> bool {
    let checks = &world.checks;
    ((checks.two_node || checks.ignores_quorum) && !is_fenced_in_time(world))
        || !checks.votes_lowered_on.is_empty()
}

/// Whether this is a two-node cluster in which fencing must have prevented both halves from acknowledging changes.
fn is_fenced_in_time(world: &World) -> bool {
    let checks = &world.checks;
    if !world.plan.fencing || world.plan.nodes != 2 || checks.had_false_fencing {
        return false;
    }
    // A node that starts without having seen its peer depends on fencing it at once.
    let waits_for_all = checks.wait_for_all && !checks.ignores_quorum;
    waits_for_all || fences_at_once(world)
}

/// Whether no device, fault or upgrade of this run can have delayed a fencing.
fn fences_at_once(world: &World) -> bool {
    let fence_faults = [Fault::FenceFailed, Fault::FenceHung, Fault::FenceSlow];
    let had_fence_fault = fence_faults.into_iter().any(|fault| world.tally.of(fault) > 0);
    let devices_work = world.plan.rack.devices.iter().all(|device| {
        device.only_from.is_none() && device.late_ms == 0 && !device.disabled && !device.broken
    });
    let was_upgraded = world.machines.iter().any(|machine| machine.speaks != SPEAKS);
    devices_work && !had_fence_fault && !was_upgraded
}

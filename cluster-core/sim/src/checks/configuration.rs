//! Checks that there is only one configuration, and that acknowledged changes survive (S3).

use super::Checks;
use crate::world::World;
use rhapsody_node::replica::snapshot::CibSnapshot;
use rhapsody_witness::Algorithm;

impl Checks {
    /// S3: quorate nodes with one version have one digest.
    pub fn same_configuration(world: &mut World, m: usize) {
        let Some(process) = &world.machines[m].process else { return };
        if !process.node().is_quorate() {
            return;
        }
        let belief = process.node().belief();
        // If several partitions may have quorum, as with `two_node`, a version has one digest only within a view.
        let is_per_view =
            world.checks.two_node || world.checks.ignores_quorum || world.checks.votes_overridden;
        let is_per_view = is_per_view || world.checks.reusable_versions.contains(&belief.config);
        let is_per_view = is_per_view || !world.checks.unrecorded.is_empty();
        // A witness knows only acknowledged versions, so a partition with other members may reuse a later version.
        let is_per_view = is_per_view
            || (world.plan.quorum.device.is_some() && belief.config > world.checks.highest_acknowledged);
        let view = belief.view.as_ref().filter(|_| is_per_view).map(|view| view.id).unwrap_or_default();
        let digest =
            world.checks.digests.entry((view, belief.config)).or_insert_with(|| belief.digest.clone());
        if *digest != belief.digest {
            let text = format!(
                "S3: n{} has a different digest for version {:?} than a quorate node had",
                m + 1,
                belief.config
            );
            world.checks.digests.insert((view, belief.config), belief.digest);
            Self::fail(world, text);
        }
    }

    /// Checks that the CIB's key changes whenever its content does, because callers cache results by that key.
    pub(super) fn key_reflects_changes(world: &mut World, m: usize) {
        let Some(process) = &mut world.machines[m].process else { return };
        let current = (process.node().cib_key(), process.node().picture());
        let previous = process.checked_cib.take();
        let is_stale = |(key, snapshot): (_, CibSnapshot)| {
            key == current.0
                && !snapshot.is_like(&current.1)
                && snapshot.write().to_xml() != process.node().cib().to_xml()
        };
        let is_stale = previous.is_some_and(is_stale);
        process.checked_cib = Some(current);
        if is_stale {
            Self::fail(world, format!("the CIB of n{} has changed and its key has not", m + 1));
        }
    }

    /// Records that node `m` has acknowledged the change with this marker to its client.
    pub fn acknowledge(world: &mut World, m: usize, marker: String) {
        if world.plan.witness_is_stateless {
            let disks: Vec<usize> =
                (0..world.plan.nodes).filter(|m| world.machines[*m].disk.has(&marker)).collect();
            if !Self::is_majority(world, m, &disks) {
                world.checks.unrecorded.insert(marker.clone());
            }
        }
        world.checks.acknowledged.push(marker);
    }

    /// Must be called before a disk loses data. A change that `lms` let this node acknowledge alone has no other
    /// copy, so it may be lost (docs/known-limits.md).
    pub fn before_damage(world: &mut World, m: usize) {
        let is_lms = world
            .plan
            .quorum
            .device
            .as_ref()
            .is_some_and(|device| device.algorithm == Algorithm::LastManStanding);
        let is_only_copy =
            |marker: &String| (0..world.plan.nodes).filter(|m| world.machines[*m].disk.has(marker)).eq([m]);
        if is_lms && world.checks.acknowledged.iter().any(is_only_copy) {
            let checks = &mut world.checks;
            let lost = checks.acknowledged.extract_if(.., |marker| is_only_copy(marker)).count();
            // Another disk may have the version of a lost change for one that was never acknowledged.
            checks.highest_acknowledged.1 = checks.highest_acknowledged.1.saturating_sub(lost as u64);
            let others = world.machines.iter().enumerate().filter(|(other, _)| *other != m);
            let versions = others
                .filter_map(|(_, machine)| machine.disk.stored.as_ref())
                .map(|stored| (stored.admin_epoch, stored.epoch));
            checks.highest_acknowledged = checks.highest_acknowledged.min(versions.max().unwrap_or_default());
            checks.forget_versions_above((0, 0));
        }
    }

    /// Called when a change is refused. It must not be in force on the node that received the request. A partition
    /// that was cut off with the change at that moment may still bring it back in a merge.
    pub fn refused(world: &mut World, m: usize, marker: &str) {
        world.checks.refused.insert(marker.to_owned());
        let is_in_force = world.machines[m]
            .process
            .as_ref()
            .is_some_and(|p| p.node().configuration().to_xml().contains(&format!("name=\"{marker}\"")));
        if is_in_force {
            Self::fail(world, format!("S3: {marker} was refused and is in force"));
        }
    }

    /// Called when the outcome of a change is uncertain. The response must not claim that the responding node's own
    /// disk lacks the change if the disk has it.
    pub fn uncertain(world: &mut World, m: usize, marker: &str, text: &str) {
        let blames =
            text.split("not on disk on").nth(1).is_some_and(|rest| rest.contains(&format!("n{}", m + 1)));
        // A disk with a pending write may have the change without having reported it.
        if blames && world.machines[m].disk.pending == 0 && world.machines[m].disk.has(marker) {
            Self::fail(world, format!("S3: {marker} is on the disk of n{}, but: {text}", m + 1));
        }
    }

    /// Whether this is a two-node cluster in which fencing must have prevented both halves from acknowledging
    /// changes.
    fn fences_in_time(world: &World) -> bool {
        use crate::tally::Fault::{FenceFailed, FenceHung, FenceSlow};
        let had_fence_fault =
            [FenceFailed, FenceHung, FenceSlow].iter().any(|fault| world.tally.of(*fault) > 0);
        let devices = &world.plan.rack.devices;
        let devices_work = devices.iter().all(|device| {
            device.only_from.is_none() && device.late_ms == 0 && !device.disabled && !device.broken
        });
        let was_upgraded =
            world.machines.iter().any(|machine| machine.speaks != rhapsody_node::format::SPEAKS);
        // A node that starts without having seen its peer depends on fencing it at once.
        let waits_for_all = world.checks.wait_for_all && !world.checks.ignores_quorum;
        let is_fenced_two_node = world.plan.fencing && world.plan.nodes == 2;
        is_fenced_two_node
            && !world.checks.had_false_fencing
            && (waits_for_all || (!was_upgraded && devices_work && !had_fence_fault))
    }

    /// Checks, after the cluster has settled, that all acknowledged changes are present and no refused one has
    /// returned.
    pub fn changes_survive(world: &mut World) {
        let Some(process) = &world.machines[0].process else { return };
        let text = process.node().configuration().to_xml();
        // Both halves of a two-node cluster may have accepted changes, unless one of them was fenced in time.
        let may_have_diverged = (world.checks.two_node || world.checks.ignores_quorum)
            && !Self::fences_in_time(world)
            || world.checks.votes_overridden;
        let missing: Vec<String> = world
            .checks
            .acknowledged
            .iter()
            .filter(|marker| {
                let name = format!("name=\"{marker}\"");
                let is_in_losing_cib = || world.lost_documents.iter().any(|xml| xml.contains(&name));
                !(text.contains(&name)
                    || (may_have_diverged || world.checks.unrecorded.contains(*marker)) && is_in_losing_cib())
            })
            .cloned()
            .collect();
        let is_back = |marker: &&String| text.contains(&format!("name=\"{marker}\""));
        for marker in world.checks.must_stay_refused.iter().filter(is_back).cloned().collect::<Vec<_>>() {
            Self::fail(world, format!("S3: {marker} was refused and came back"));
        }
        for marker in missing {
            Self::fail(world, format!("S3: {marker} was acknowledged and is gone"));
        }
    }
}

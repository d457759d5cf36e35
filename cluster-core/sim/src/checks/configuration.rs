//! There is one configuration, and what was acknowledged stays (S3).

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
        // The halves of a two-node cluster may each be quorate: there one version has one digest in one view.
        let alone = world.checks.two_node || world.checks.ignore || world.checks.by_order;
        let alone = alone || world.checks.given_up.contains(&belief.config);
        let alone = alone || !world.checks.unrecorded.is_empty();
        // A witness knows only acknowledged versions, so a side with other members may give a later one again.
        let alone = alone
            || (world.plan.quorum.device.is_some() && belief.config > world.checks.highest_acknowledged);
        let view = belief.view.as_ref().filter(|_| alone).map(|view| view.id).unwrap_or_default();
        let known =
            world.checks.digests.entry((view, belief.config)).or_insert_with(|| belief.digest.clone());
        if *known != belief.digest {
            let text = format!("S3: n{} holds another {:?} than a quorate node held", m + 1, belief.config);
            world.checks.digests.insert((view, belief.config), belief.digest);
            Self::fail(world, text);
        }
    }

    /// Whoever keeps what he made of a CIB finds out by its key that this has changed.
    pub(super) fn key_tells_changes(world: &mut World, m: usize) {
        let Some(process) = &mut world.machines[m].process else { return };
        let now = (process.node().cib_key(), process.node().picture());
        let known = process.known.take();
        let is_stale = |(key, picture): (_, CibSnapshot)| {
            key == now.0
                && !picture.is_like(&now.1)
                && picture.write().to_xml() != process.node().cib().to_xml()
        };
        let is_stale = known.is_some_and(is_stale);
        process.known = Some(now);
        if is_stale {
            Self::fail(world, format!("the CIB of n{} has changed and its key has not", m + 1));
        }
    }

    pub fn acknowledge(world: &mut World, m: usize, marker: String) {
        if world.plan.witness_forgets {
            let disks: Vec<usize> =
                (0..world.plan.nodes).filter(|m| world.machines[*m].disk.has(&marker)).collect();
            if !Self::is_majority(world, m, &disks) {
                world.checks.unrecorded.insert(marker.clone());
            }
        }
        world.checks.acknowledged.push(marker);
    }

    /// Call it before a disk loses data. What `lms` let this node acknowledge alone has no other copy
    /// (docs/known-limits.md).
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
            checks.acknowledged.retain(|marker| !is_only_copy(marker));
            let others = world.machines.iter().enumerate().filter(|(other, _)| *other != m);
            let versions =
                others.filter_map(|(_, it)| it.disk.stored.as_ref()).map(|it| (it.admin_epoch, it.epoch));
            checks.highest_acknowledged = checks.highest_acknowledged.min(versions.max().unwrap_or_default());
            checks.forget_versions_above((0, 0));
        }
    }

    /// Somebody is told that his change is on too few disks: then it is not in force where he asked.
    /// (A part that was cut off with it in that moment may still bring it back with the merge.)
    pub fn refused(world: &mut World, m: usize, marker: &str) {
        world.checks.refused.insert(marker.to_owned());
        let there = world.machines[m]
            .process
            .as_ref()
            .is_some_and(|p| p.node().configuration().to_xml().contains(&format!("name=\"{marker}\"")));
        if there {
            Self::fail(world, format!("S3: {marker} was refused and is in force"));
        }
    }

    /// What somebody is told of the disks is true, of that of the node that he asked at least.
    pub fn uncertain(world: &mut World, m: usize, marker: &str, text: &str) {
        let blames =
            text.split("not on disk on").nth(1).is_some_and(|rest| rest.contains(&format!("n{}", m + 1)));
        // A slow one may have it, and not have said so.
        if blames && world.machines[m].disk.pending == 0 && world.machines[m].disk.has(marker) {
            Self::fail(world, format!("S3: {marker} is on the disk of n{}, but: {text}", m + 1));
        }
    }

    /// Of a two-node cluster no half can have acknowledged anything beside the other.
    fn fences_in_time(world: &World) -> bool {
        use crate::tally::Fault::{FenceFailed, FenceHung, FenceSlow};
        let wrong = [FenceFailed, FenceHung, FenceSlow].iter().any(|f| world.tally.of(*f) > 0);
        let devices = &world.plan.rack.devices;
        let sound =
            devices.iter().all(|d| d.only_from.is_none() && d.late_ms == 0 && !d.disabled && !d.broken);
        let was_away = world.machines.iter().any(|machine| machine.speaks != rhapsody_node::format::SPEAKS);
        // Who begins without having seen the other depends on fencing it at once.
        let waits = world.checks.waits && !world.checks.ignore;
        let is_pair = world.plan.fencing && world.plan.nodes == 2;
        is_pair && !world.checks.has_lied && (waits || (!was_away && sound && !wrong))
    }

    /// After everything has settled: what was acknowledged is there.
    pub fn finally(world: &mut World) {
        let Some(process) = &world.machines[0].process else { return };
        let text = process.node().configuration().to_xml();
        // The halves of a two-node cluster may both have worked, unless one of them was fenced in time.
        let halves = (world.checks.two_node || world.checks.ignore) && !Self::fences_in_time(world)
            || world.checks.by_order;
        let missing: Vec<String> = world
            .checks
            .acknowledged
            .iter()
            .filter(|marker| {
                let name = format!("name=\"{marker}\"");
                let kept = || world.kept.iter().any(|k| k.contains(&name));
                !(text.contains(&name) || (halves || world.checks.unrecorded.contains(*marker)) && kept())
            })
            .cloned()
            .collect();
        let is_back = |marker: &&String| text.contains(&format!("name=\"{marker}\""));
        for marker in world.checks.gone.iter().filter(is_back).cloned().collect::<Vec<_>>() {
            Self::fail(world, format!("S3: {marker} was refused and came back"));
        }
        for marker in missing {
            Self::fail(world, format!("S3: {marker} was acknowledged and is gone"));
        }
    }
}

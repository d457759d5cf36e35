//! An administrator replaces a disk, or restores a backup on one node, while the basic faults go on.

use super::Topic;
use crate::machine::Disk;
use crate::plan::{FIRST_MS, LAST_MS, Plan, SETUP_MS};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{Event, World};
use rhapsody_node::{Document, QuorumConfig};

const ERASED_DISK: &str = "a disk is erased";
const RESTORED_BACKUP: &str = "a backup is restored on one node";
const TWO_ERASED_DISKS: &str = "two disks are erased";

pub const TOPIC: Topic =
    Topic { injections: &[ERASED_DISK, RESTORED_BACKUP, TWO_ERASED_DISKS], draw, repair: |_| {} };

/// The time from switching a machine off to replacing its disk, and from there to its boot.
const REPLACE_MS: u64 = 300;
const BOOT_MS: u64 = 700;
/// The time for which a repaired machine may be cut off. The checks treat a repair as a fault of this duration.
const ISOLATION_MS: u64 = 3500;
/// The times after the replacement at which a machine that is cut off is given changes.
const LONE_CHANGES_MS: [u64; 5] = [2500, 2600, 2700, 2800, 2900];
/// The time for which a reinstalled machine is off before each of its two boots.
const REINSTALL_OFF_MS: u64 = 500;
/// The time from the second boot of the reinstalled machines to that of the survivor.
const SURVIVOR_DELAY_MS: u64 = 3000;

/// The replacement of one machine's disk.
#[derive(Clone, Copy)]
struct Replacement {
    m: usize,
    /// The machine boots while it is cut off, and accepts changes alone.
    changes_alone: bool,
}

/// Replaces the whole plan in some runs.
fn draw(plan: &mut Plan, rng: &mut Rng) {
    if rng.percent(4) {
        *plan = Plan { bug: plan.bug, ..random(rng) };
    }
}

/// A plan with the basic faults and one of this topic's repairs.
pub fn random(rng: &mut Rng) -> Plan {
    let mut plan = Plan { ends_with_a_crash: true, ..Plan::basic(rng.below(u64::MAX)) };
    keep_nodes_from_running_alone(&mut plan);
    // One change is before the backup, and one after it.
    plan.clients.extend([FIRST_MS - 1000, FIRST_MS + 1000]);
    let m = rng.index(plan.nodes);
    let at = rng.between(FIRST_MS + 2000, LAST_MS - 10_000);
    let replacement = Replacement { m, changes_alone: rng.percent(50) };
    match rng.below(5) {
        0 | 1 => plan.inject(at, ERASED_DISK, move |world| replacement.begin(world, None)),
        2 | 3 => plan.inject(FIRST_MS, RESTORED_BACKUP, move |world| {
            // A backup has the configuration, but not the node's persistent state.
            let backup =
                world.machines[m].disk.stored.clone().map(|stored| Document { meta: Vec::new(), ..stored });
            world.later(at - FIRST_MS, move |world| replacement.begin(world, backup));
        }),
        _ => reinstall_two(&mut plan, rng),
    }
    plan
}

/// Removes the settings with which a node runs alone, because an erased node would then form a second cluster.
fn keep_nodes_from_running_alone(plan: &mut Plan) {
    plan.faults.retain(|planned| planned.fault != Fault::Reconfigured);
    if plan.quorum.wait_for_all == Some(false) {
        plan.quorum.wait_for_all = None;
    }
    if plan.ignores_quorum() {
        plan.policy = "stop";
    }
}

impl Replacement {
    /// Switches the machine off. Its new disk will have the backup, or be empty.
    fn begin(self, world: &mut World, backup: Option<Document>) {
        world.power_off(self.m, "repair");
        world.checks.mark_disturbed(Some(self.m), LAST_MS);
        world.checks.record_fault(world.now, ISOLATION_MS);
        world.later(REPLACE_MS, move |world| self.finish(world, backup));
    }

    fn finish(self, world: &mut World, backup: Option<Document>) {
        let m = self.m;
        // The end of another fault may have booted the machine meanwhile.
        world.power_off(m, "repair");
        // No invariant could hold if the last copy of an acknowledged change were erased.
        if others_have_all_changes(world, m) {
            erase(world, m);
            world.machines[m].disk.stored = backup;
        }
        world.after(BOOT_MS, Event::Boot { m });
        if self.changes_alone {
            world.isolate(m);
            for delay_ms in LONE_CHANGES_MS {
                world.later(delay_ms, move |world| world.change_alone(m));
            }
            world.heal_after(ISOLATION_MS);
        }
    }
}

/// Whether every acknowledged change is on the disk of a machine other than `m`.
fn others_have_all_changes(world: &World, m: usize) -> bool {
    world.checks.acknowledged.iter().all(|marker| {
        world.machines.iter().enumerate().any(|(other, machine)| other != m && machine.disk.has(marker))
    })
}

fn erase(world: &mut World, m: usize) {
    world.checks.split_records.forget_disk(m);
    let machine = &mut world.machines[m];
    machine.disk = Disk::default();
    machine.incarnation = 0;
}

/// Two nodes of three get new disks, and start twice before the third. No basic faults happen.
fn reinstall_two(plan: &mut Plan, rng: &mut Rng) {
    plan.nodes = 3;
    plan.quorum = QuorumConfig::default();
    plan.power_on = vec![0; 3];
    plan.faults.clear();
    // Two changes are before the repair, and one after it.
    plan.clients = vec![3000, 4000, 27_000];
    plan.inject(SETUP_MS, "an old cluster", raise_initial_epoch);
    let survivor = rng.index(3);
    let uptime_ms = rng.between(1000, 4000);
    plan.inject(rng.between(7000, 9000), TWO_ERASED_DISKS, move |world| {
        for m in 0..3 {
            world.power_off(m, "repair");
        }
        let reboot_ms = REINSTALL_OFF_MS + uptime_ms;
        let second_boot_ms = reboot_ms + REINSTALL_OFF_MS;
        for m in (0..3).filter(|m| *m != survivor) {
            erase(world, m);
            world.after(REINSTALL_OFF_MS, Event::Boot { m });
            world.later(reboot_ms, move |world| world.power_off(m, "reboot"));
            world.after(second_boot_ms, Event::Boot { m });
        }
        world.after(second_boot_ms + SURVIVOR_DELAY_MS, Event::Boot { m: survivor });
    });
}

/// The checkers assume one configuration for each version, so the old cluster starts above the versions of the new one.
fn raise_initial_epoch(world: &mut World) {
    for stored in world.machines.iter_mut().flat_map(|machine| &mut machine.disk.stored) {
        stored.xml = stored.xml.replace(r#" epoch="1""#, r#" epoch="100""#);
        stored.epoch = 100;
    }
}

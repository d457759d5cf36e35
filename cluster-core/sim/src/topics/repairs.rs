//! An administrator replaces a disk, or restores a backup on one node, while the basic faults go on.

use super::Topic;
use crate::machine::Disk;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{Event, World};
use rhapsody_node::{Document, QuorumConfig};

pub const TOPIC: Topic = Topic {
    injections: &["a disk is erased", "a backup is restored on one node", "two disks are erased"],
    draw: |plan, rng| {
        if rng.percent(4) {
            *plan = Plan { bug: plan.bug, ..random(rng) };
        }
    },
    repair: |_| {},
};

/// A plan with the basic faults and one of this topic's repairs.
pub fn random(rng: &mut Rng) -> Plan {
    let mut plan = Plan { ends_with_a_crash: true, ..Plan::basic(rng.below(u64::MAX)) };
    // Exclude the settings with which a node runs alone, because an erased node would then form a second cluster.
    plan.faults.retain(|planned| planned.fault != Fault::Reconfigured);
    plan.quorum.wait_for_all.take_if(|waits| !*waits);
    plan.policy = if plan.policy == "ignore" { "stop" } else { plan.policy };
    plan.clients.extend([5000, 7000]);
    let (m, at) = (rng.below(plan.nodes as u64) as usize, rng.between(FIRST_MS + 2000, LAST_MS - 10_000));
    let changes_alone = rng.percent(50);
    match rng.below(5) {
        0 | 1 => {
            plan.inject(at, "a disk is erased", move |world| replace_disk(world, m, None, changes_alone))
        }
        2 | 3 => plan.inject(FIRST_MS, "a backup is restored on one node", move |world| {
            let backup =
                world.machines[m].disk.stored.clone().map(|stored| Document { meta: Vec::new(), ..stored });
            world.later(at - FIRST_MS, move |world| replace_disk(world, m, backup, changes_alone));
        }),
        _ => reinstall_two(&mut plan, rng),
    }
    plan
}

/// The disk is not erased if it has the last copy of an acknowledged change, because no invariant could hold then.
fn replace_disk(world: &mut World, m: usize, stored: Option<Document>, changes_alone: bool) {
    world.power_off(m, "repair");
    world.checks.mark_disturbed(Some(m), LAST_MS);
    world.checks.record_fault(world.now, 3500);
    world.later(300, move |world| {
        world.power_off(m, "repair");
        let others = || world.machines.iter().enumerate().filter(|(other, _)| *other != m);
        if world
            .checks
            .acknowledged
            .iter()
            .all(|marker| others().any(|(_, machine)| machine.disk.has(marker)))
        {
            erase(world, m);
            world.machines[m].disk.stored = stored;
        }
        world.after(700, Event::Boot { m });
        if changes_alone {
            world.isolate(m);
            (0..5).for_each(|i| world.later(2500 + 100 * i, move |world| world.change_alone(m)));
            world.later(3500, |world| world.network.heal());
        }
    });
}

fn erase(world: &mut World, m: usize) {
    (world.machines[m].disk, world.machines[m].incarnation) = (Disk::default(), 0);
}

/// Two nodes of three get new disks, and start twice before the third.
fn reinstall_two(plan: &mut Plan, rng: &mut Rng) {
    (plan.nodes, plan.quorum, plan.power_on) = (3, QuorumConfig::default(), vec![0; 3]);
    (plan.faults, plan.clients) = (Vec::new(), vec![3000, 4000, 27_000]);
    // The checkers assume one configuration for each version, so the old cluster starts above the versions of the new
    // one.
    plan.inject(1, "an old cluster", |world| {
        for stored in world.machines.iter_mut().flat_map(|machine| &mut machine.disk.stored) {
            (stored.xml, stored.epoch) = (stored.xml.replace(" epoch=\"1\"", " epoch=\"100\""), 100);
        }
    });
    let (survivor, restart_ms) = (rng.below(3) as usize, rng.between(1000, 4000));
    plan.inject(rng.between(7000, 9000), "two disks are erased", move |world| {
        (0..3).for_each(|m| world.power_off(m, "repair"));
        for m in (0..3).filter(|m| *m != survivor) {
            erase(world, m);
            world.after(500, Event::Boot { m });
            world.later(500 + restart_ms, move |world| world.power_off(m, "reboot"));
            world.after(1000 + restart_ms, Event::Boot { m });
        }
        world.after(4000 + restart_ms, Event::Boot { m: survivor });
    });
}

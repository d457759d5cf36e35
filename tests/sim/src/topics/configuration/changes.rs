//! Scenarios in which a change reaches only some disks. It must survive if it was acknowledged, and stay away if it
//! was refused (S3).

use super::{EARLY_CLIENTS, configure_cluster, shuffle_three};
use crate::plan::{FIRST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World};

/// The downtime of a machine that boots again at once.
const REBOOT_MS: u64 = 500;

/// Only one disk has room for a change, and it has none for the rollback. Then that node loses power.
pub(super) fn full_disks(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const CRASH_MS: u64 = 1500;
    const DOWNTIME_MS: u64 = 3000;
    const DISKS_FREED_MS: u64 = 8000;
    configure_cluster(plan, 3);
    plan.clients.clear();
    plan.inject(rng.between(8000, 10_000), name, |world| {
        let Some(dc) = world.dc() else { return };
        for (m, machine) in world.machines[..3].iter_mut().enumerate() {
            machine.disk.room = Some(if m == dc { 1 } else { 0 });
        }
        let marker = world.change(dc, |_| {});
        world.later(CRASH_MS, move |world| {
            if let Some(marker) = marker.filter(|marker| world.checks.refused.contains(marker)) {
                world.checks.must_stay_refused.push(marker);
            }
            world.crash_and_boot_after(dc, DOWNTIME_MS);
        });
        world.later(DISKS_FREED_MS, |world| {
            for machine in &mut world.machines {
                machine.disk.room = None;
            }
        });
    });
}

/// A node that was paused during a change resumes when only one other node that has the change is left.
pub(super) fn paused_during_change(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const DOWNTIME_MS: u64 = 8000;
    configure_cluster(plan, 3);
    let at = rng.between(8000, 10_000);
    let [paused, writer, _] = shuffle_three(rng);
    // The others have formed a view without the paused node by the time of the change.
    let change_ms = 2 * plan.token_ms + 300;
    let crash_ms = change_ms + 600;
    let pause_ms = 4 * plan.token_ms + 4000;
    plan.inject(at, name, move |world| {
        world.pause_machine(paused, pause_ms);
        change_after(world, writer, change_ms);
        world.later(crash_ms, move |world| world.crash_and_boot_after(writer, DOWNTIME_MS));
    });
}

/// Only the DC has a change on disk. After a power cut, the others continue without it.
pub(super) fn change_on_one_disk(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const REBOOT_INTERVAL_MS: u64 = 3000;
    const DOWNTIME_MS: u64 = 300;
    const FIRST_POWER_CUT_MS: u64 = 100;
    const SECOND_CHANGE_MS: u64 = 4500;
    const SECOND_POWER_CUT_MS: u64 = 6000;
    configure_cluster(plan, 3);
    plan.clients = EARLY_CLIENTS.to_vec();
    let rebooted = rng.index(3);
    // Reboots raise the view number while the configuration stays the same.
    for reboot in 0..3 {
        let at = FIRST_MS + reboot * REBOOT_INTERVAL_MS;
        plan.inject(at, name, move |world| world.crash_and_boot_after(rebooted, DOWNTIME_MS));
    }
    plan.inject(rng.between(15_000, 15_500), name, |world| {
        let Some(dc) = world.dc() else { return };
        world.isolate(dc);
        world.change(dc, |_| {});
        world.later(FIRST_POWER_CUT_MS, move |world| {
            cut_power(world, Some(dc));
            world.network.heal();
        });
        change_after(world, (dc + 1) % 3, SECOND_CHANGE_MS);
        world.later(SECOND_POWER_CUT_MS, |world| cut_power(world, None));
    });
}

/// One of the two nodes that have a change loses it to disk damage, and then meets the third, which never had it.
pub(super) fn damaged_file(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const INTACT_DOWNTIME_MS: u64 = 9000;
    configure_cluster(plan, 3);
    plan.clients = EARLY_CLIENTS.to_vec();
    let [damaged, intact, absent] = shuffle_three(rng);
    let first_change_ms = 2 * plan.token_ms + 500;
    let damage_ms = first_change_ms + 500;
    // The second change comes while the only node with the first is still off.
    let second_change_ms = damage_ms + 4000;
    plan.inject(rng.between(7000, 8000), name, move |world| {
        world.power_off(absent, "crash");
        change_after(world, intact, first_change_ms);
        world.later(damage_ms, move |world| {
            world.power_off(damaged, "crash");
            world.power_off(intact, "crash");
            world.machines[damaged].disk.damage();
            world.after(REBOOT_MS, Event::Boot { m: damaged });
            world.after(REBOOT_MS, Event::Boot { m: absent });
            world.after(INTACT_DOWNTIME_MS, Event::Boot { m: intact });
        });
        change_after(world, absent, second_change_ms);
    });
}

/// The DC has written a change to its disk when it loses the only other node, whose disk is slow.
pub(super) fn peer_dies_during_change(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const SLOW_DISK_MS: u64 = 2000;
    const DOWNTIME_MS: u64 = 5000;
    configure_cluster(plan, 2);
    let crash_ms = rng.between(1, 25);
    plan.inject(rng.between(7000, 9000), name, move |world| {
        let Some(dc) = world.dc() else { return };
        let peer = 1 - dc;
        world.machines[peer].disk.slow_until = world.now + SLOW_DISK_MS;
        world.change(dc, |_| {});
        world.later(crash_ms, move |world| world.crash_and_boot_after(peer, DOWNTIME_MS));
    });
}

fn change_after(world: &mut World, m: usize, ms: u64) {
    world.later(ms, move |world| _ = world.change(m, |_| {}));
}

/// Cuts the power of three machines, and boots them again, except for the one that `stays_off`.
fn cut_power(world: &mut World, stays_off: Option<usize>) {
    for m in 0..3 {
        world.power_off(m, "power cut");
    }
    for m in (0..3).filter(|m| Some(*m) != stays_off) {
        world.after(REBOOT_MS, Event::Boot { m });
    }
}

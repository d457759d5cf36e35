//! Watchdogs, with or without shared disks, replace the power switches in runs that have the other faults too.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Driver, Rack, Watchdogs, World};
use rhapsody_protocol::{FenceAction, Request};
use rhapsody_watchdog::timing;

/// Injects a fault into a machine for a number of milliseconds.
type Fault = fn(&mut World, usize, u64);

const FAULTS: [(&str, Fault); 9] = [
    ("a long isolation", isolate),
    ("the core hangs", |world, m, ms| world.pause_process(m, ms)),
    ("the feeder crashes", |world, m, _| world.kill_feeder(m)),
    ("the feeder and its standby crash", |world, m, _| world.kill_feeder_and_standby(m)),
    ("the feeder hangs", |world, m, ms| world.machines[m].watchdog.hung_until = world.now + ms),
    ("a reset is requested", |world, m, ms| {
        let request = Request::Fence { node: format!("n{}", m + 1), action: FenceAction::Reboot };
        world.request(ms as usize % world.plan.nodes, request);
    }),
    ("an sbd disk is lost", |world, m, ms| {
        world.machines[m].watchdog.lost_until[ms as usize % 2] = world.now + ms
    }),
    ("all sbd disks are lost", |world, m, ms| world.machines[m].watchdog.lost_until = [world.now + ms; 3]),
    ("the sbd disks are slow", |world, m, ms| world.machines[m].watchdog.read_ms = ms / 4),
];
/// Positions in `FAULTS`.
const FEEDER_AND_STANDBY_CRASH: usize = 3;
const FEEDER_HANGS: usize = 4;
/// The number of leading entries in `FAULTS` that need no disk.
const DISKLESS_FAULTS: usize = 6;
/// The names of the injections that choose the watchdog driver.
const DEVICES: [&str; 3] =
    ["the watchdogs are late", "the watchdogs are mute", "another program wants the watchdog"];

pub const TOPIC: Topic = Topic {
    injections: &[
        FAULTS[0].0,
        FAULTS[1].0,
        FAULTS[2].0,
        FAULTS[3].0,
        FAULTS[4].0,
        FAULTS[5].0,
        FAULTS[6].0,
        FAULTS[7].0,
        FAULTS[8].0,
        DEVICES[0],
        DEVICES[1],
        DEVICES[2],
    ],
    draw,
    repair,
};

/// Makes watchdogs the only means of fencing.
pub fn arm(plan: &mut Plan, timeout_s: u32, disks: usize) -> &mut Watchdogs {
    (plan.fencing, plan.rack) = (true, Rack { devices: Vec::new(), levels: &[] });
    plan.properties.push(("have-watchdog", "true".to_owned()));
    if disks == 0 {
        plan.properties.push(("stonith-watchdog-timeout", "-1".to_owned()));
    } else {
        plan.extra_resources += "<primitive id='pill' class='stonith' type='fence_sbd'><instance_attributes id='pill-i'>\
            <nvpair id='pill-c' name='pcmk_host_check' value='none'/>\
            <nvpair id='pill-t' name='pcmk_reboot_timeout' value='60s'/></instance_attributes></primitive>";
    }
    plan.watchdogs.insert(Watchdogs { timeouts_s: vec![Some(timeout_s); plan.nodes], disks, boot_ms: 3000 })
}

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !plan.fencing || plan.faults.is_empty() || plan.policy == "ignore" || !rng.percent(30) {
        return;
    }
    // A watchdog needs a running clock, and cannot switch a machine on.
    plan.injections.retain(|injection| !matches!(injection.name, "clocks stand still" | "switch on by hand"));
    let disks = *rng.pick(if plan.quorum.is_two_node() { &[1, 1, 2, 3, 3] } else { &[0, 0, 0, 1, 3] });
    let vote_ms = plan.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms);
    let (nodes, timeout_s) = (plan.nodes as u64, timing::timeout_min_s(1000, vote_ms));
    // Clones are expected on every node, but a node without a watchdog gets no resources.
    let has_clones = plan.extra_resources.contains("<clone");
    let watchdogs = arm(plan, timeout_s, disks);
    watchdogs.boot_ms = *rng.pick(&[200, 3000, 6000]);
    let (mut m, mut at) = (rng.below(nodes) as usize, rng.between(FIRST_MS, LAST_MS - 14_000));
    // One device rounds its timeout up, or is missing.
    let is_missing = nodes > 2 && rng.percent(10) && !has_clones;
    watchdogs.timeouts_s[m] = (!is_missing).then_some(timeout_s + rng.below(3) as u32);
    for _ in 0..rng.between(1, 4) {
        let (name, fault) = *rng.pick(if disks == 0 { &FAULTS[..DISKLESS_FAULTS] } else { &FAULTS });
        let ms = rng.between(1000, LAST_MS - at);
        plan.inject(at, name, move |world| {
            world.checks.mark_disturbed(Some(m), world.now + ms);
            world.checks.record_fault(world.now, ms + 10_000);
            fault(world, m, ms);
        });
        // The next fault usually hits the same machine, while this one still lasts.
        at += rng.below(3000);
        m = if rng.percent(60) { m } else { rng.below(nodes) as usize };
    }
    draw_device(plan, rng);
}

/// Chooses the watchdog driver. It avoids two documented limits (docs/watchdog.md): a node whose feeder and standby
/// are both killed needs an exact watchdog that no other program opens, and a mute watchdog needs a running feeder.
fn draw_device(plan: &mut Plan, rng: &mut Rng) {
    let has = |fault: usize| plan.injections.iter().any(|injection| injection.name == FAULTS[fault].0);
    let stalls =
        has(FEEDER_HANGS) || plan.faults.iter().any(|planned| planned.fault == crate::tally::Fault::Pause);
    let (name, driver, has_rival) = match rng.below(4) {
        _ if has(FEEDER_AND_STANDBY_CRASH) => return,
        0 | 1 if !stalls => (DEVICES[1], Driver::Mute, false),
        0 | 2 => (DEVICES[0], Driver::Late, false),
        _ => (DEVICES[2], Driver::Exact, true),
    };
    plan.inject(1, name, move |world| {
        for machine in &mut world.machines {
            (machine.watchdog.driver, machine.watchdog.has_rival) = (driver, has_rival);
        }
    });
}

fn isolate(world: &mut World, m: usize, ms: u64) {
    world.isolate(m);
    world.later(ms, |world| world.network.heal());
}

fn repair(world: &mut World) {
    world.machines.iter_mut().for_each(|machine| machine.watchdog.read_ms = 0);
}

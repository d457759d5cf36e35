//! Watchdogs, with or without shared disks, replace the power switches in runs that have the other faults too.

use super::{Topic, clocks, devices};
use crate::machine::node_name;
use crate::plan::{FIRST_MS, LAST_MS, Plan, SETUP_MS};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{Driver, Rack, Watchdogs, World};
use rhapsody_protocol::{FenceAction, Request};
use rhapsody_watchdog::timing;

const ISOLATION: &str = "a long isolation";
const CORE_HANGS: &str = "the core hangs";
const FEEDER_CRASHES: &str = "the feeder crashes";
const FEEDER_AND_STANDBY_CRASH: &str = "the feeder and its standby crash";
const FEEDER_HANGS: &str = "the feeder hangs";
const RESET_REQUEST: &str = "a reset is requested";
const DISK_LOST: &str = "an sbd disk is lost";
const ALL_DISKS_LOST: &str = "all sbd disks are lost";
const SLOW_DISKS: &str = "the sbd disks are slow";
const LATE_DRIVER: &str = "the watchdogs are late";
const MUTE_DRIVER: &str = "the watchdogs are mute";
const RIVAL: &str = "another program wants the watchdog";

pub const TOPIC: Topic = Topic {
    injections: &[
        ISOLATION,
        CORE_HANGS,
        FEEDER_CRASHES,
        FEEDER_AND_STANDBY_CRASH,
        FEEDER_HANGS,
        RESET_REQUEST,
        DISK_LOST,
        ALL_DISKS_LOST,
        SLOW_DISKS,
        LATE_DRIVER,
        MUTE_DRIVER,
        RIVAL,
    ],
    draw,
    repair,
};

/// Injects a fault into a machine for a random number of milliseconds. Some faults also derive a choice from that.
type Inject = fn(&mut World, usize, u64);

/// The faults that need no disk come first.
const FAULTS: [(&str, Inject); 9] = [
    (ISOLATION, isolate),
    (CORE_HANGS, World::pause_process),
    (FEEDER_CRASHES, |world, m, _| world.kill_feeder(m)),
    (FEEDER_AND_STANDBY_CRASH, |world, m, _| world.kill_feeder_and_standby(m)),
    (FEEDER_HANGS, |world, m, ms| world.machines[m].watchdog.hung_until = world.now + ms),
    (RESET_REQUEST, request_reset),
    (DISK_LOST, lose_one_disk),
    (ALL_DISKS_LOST, |world, m, ms| world.machines[m].watchdog.lost_until = [world.now + ms; 3]),
    (SLOW_DISKS, |world, m, ms| world.machines[m].watchdog.read_ms = ms / 4),
];
const DISKLESS_FAULTS: usize = 6;

/// The longest token of any run, for which the watchdog's timeout has to suffice.
const TOKEN_MAX_MS: u64 = 1000;
/// A fault may cause a reset or a fencing until this long after its end.
const AFTERMATH_MS: u64 = 10_000;

/// The fence device that writes poison pills.
const SBD_DEVICE: &str = concat!(
    "<primitive id='pill' class='stonith' type='fence_sbd'><instance_attributes id='pill-i'>",
    "<nvpair id='pill-c' name='pcmk_host_check' value='none'/>",
    "<nvpair id='pill-t' name='pcmk_reboot_timeout' value='60s'/>",
    "</instance_attributes></primitive>",
);

/// Makes watchdogs the only means of fencing, with this number of sbd disks.
pub fn arm(plan: &mut Plan, timeout_s: u32, disks: usize) -> &mut Watchdogs {
    plan.fencing = true;
    plan.rack = Rack { devices: Vec::new(), levels: &[] };
    plan.properties.push(("have-watchdog", "true".to_owned()));
    if disks == 0 {
        // A negative value lets the cluster derive the timeout from that of the watchdog.
        plan.properties.push(("stonith-watchdog-timeout", "-1".to_owned()));
    } else {
        plan.extra_resources += SBD_DEVICE;
    }
    plan.watchdogs.insert(Watchdogs { timeouts_s: vec![Some(timeout_s); plan.nodes], disks, boot_ms: 3000 })
}

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !plan.fencing || plan.is_scripted() || plan.ignores_quorum() || !rng.percent(30) {
        return;
    }
    // A watchdog needs a running clock, and cannot switch a machine on.
    plan.injections.retain(|injection| !matches!(injection.name, clocks::FREEZE | devices::MANUAL_POWER_ON));
    // With `two_node`, each side of a split keeps quorum, so only a poison pill can fence it.
    let disks = *rng.pick(if plan.quorum.is_two_node() { &[1, 1, 2, 3, 3] } else { &[0, 0, 0, 1, 3] });
    let vote_wait_ms = plan.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms);
    let timeout_s = timing::timeout_min_s(TOKEN_MAX_MS, vote_wait_ms);
    let nodes = plan.nodes;
    // Clones are expected on every node, but a node without a watchdog gets no resources.
    let has_clones = plan.extra_resources.contains("<clone");

    let watchdogs = arm(plan, timeout_s, disks);
    watchdogs.boot_ms = *rng.pick(&[200, 3000, 6000]);
    let m = rng.index(nodes);
    let at = rng.between(FIRST_MS, LAST_MS - 14_000);
    // The device of one machine rounds its timeout up, or is missing.
    let is_missing = nodes > 2 && rng.percent(10) && !has_clones;
    let rounded_s = timeout_s + rng.below(3) as u32;
    watchdogs.timeouts_s[m] = (!is_missing).then_some(rounded_s);

    let faults: &[(&str, Inject)] = if disks == 0 { &FAULTS[..DISKLESS_FAULTS] } else { &FAULTS };
    draw_faults(plan, rng, faults, m, at);
    draw_driver(plan, rng);
}

/// Adds a series of faults, of which the first hits machine `m` at the time `at`.
fn draw_faults(plan: &mut Plan, rng: &mut Rng, faults: &[(&'static str, Inject)], mut m: usize, mut at: u64) {
    for _ in 0..rng.between(1, 4) {
        let (name, inject) = *rng.pick(faults);
        let duration_ms = rng.between(1000, LAST_MS - at);
        plan.inject(at, name, move |world| {
            world.checks.mark_disturbed(Some(m), world.now + duration_ms);
            world.checks.record_fault(world.now, duration_ms + AFTERMATH_MS);
            inject(world, m, duration_ms);
        });
        // The next fault usually hits the same machine, while this one still lasts.
        at += rng.below(3000);
        if !rng.percent(60) {
            m = rng.index(plan.nodes);
        }
    }
}

/// Chooses the watchdog driver. It avoids two documented limits (docs/watchdog.md): a node whose feeder and standby
/// are both killed needs an exact watchdog that no other program opens, and a mute watchdog needs a running feeder.
fn draw_driver(plan: &mut Plan, rng: &mut Rng) {
    let choice = rng.below(4);
    if plan.has_injection(FEEDER_AND_STANDBY_CRASH) {
        return;
    }
    let feeder_stalls =
        plan.has_injection(FEEDER_HANGS) || plan.faults.iter().any(|planned| planned.fault == Fault::Pause);
    let (name, driver) = match choice {
        0 | 1 if !feeder_stalls => (MUTE_DRIVER, Driver::Mute),
        0 | 2 => (LATE_DRIVER, Driver::Late),
        _ => (RIVAL, Driver::Exact),
    };
    plan.inject(SETUP_MS, name, move |world| {
        for machine in &mut world.machines {
            machine.watchdog.driver = driver;
            machine.watchdog.has_rival = name == RIVAL;
        }
    });
}

fn isolate(world: &mut World, m: usize, ms: u64) {
    world.isolate(m);
    world.heal_after(ms);
}

fn request_reset(world: &mut World, m: usize, ms: u64) {
    let requester = ms as usize % world.plan.nodes;
    world.request(requester, Request::Fence { node: node_name(m), action: FenceAction::Reboot });
}

/// Makes one of the first two disks unreachable.
fn lose_one_disk(world: &mut World, m: usize, ms: u64) {
    let disk = ms as usize % 2;
    world.machines[m].watchdog.lost_until[disk] = world.now + ms;
}

fn repair(world: &mut World) {
    for machine in &mut world.machines {
        machine.watchdog.read_ms = 0;
    }
}

//! Runs in which a minority stays away long after all other faults have ended, so that the rest has to make progress
//! without it (L5). In the runs of [`Plan::new`], its return would free a DC that is stuck.

use crate::checks::{Checks, Exemption};
use crate::plan::{FIRST_MS, LAST_MS, Plan, PlannedFault};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::topics::{arrangements, neighbours};
use crate::world::World;

/// The names of the injection that begins an outage.
pub const KINDS: [&str; 3] = [OFF, PAUSED, CUT_OFF];
const OFF: &str = "a minority stays off";
const PAUSED: &str = "a minority stays paused";
const CUT_OFF: &str = "a minority stays cut off";
/// The name under which the tally counts each service that has passed the check.
pub const HOLDS: &str = "L5 holds";

/// The time after the end of the other faults at which the services must run. No cleanup happens before.
pub(crate) const BOUND_MS: u64 = 60_000;
/// How much later they may run if the survivor of two nodes has crashed, and its fence device is slow. The new process
/// waits up to 14 time slots, each of which lasts twice as long as the device's start (docs/timing.md).
const LATE_SLOTS_MS: u64 = 60_000;
/// An arbitrary value that gives the outage a generator of its own.
const SALT: u64 = 0x15;

/// The cluster and the faults of [`Plan::basic`], with an outage that often begins during one of those faults.
pub fn plan(seed: u64) -> Plan {
    let rng = &mut Rng::new(seed ^ SALT);
    let mut plan = Plan::basic(seed);
    // The nodes that remain must have quorum, so each keeps its one vote, and one of two is enough.
    plan.faults.retain(|planned| planned.fault != Fault::Reconfigured);
    plan.quorum.two_node = plan.nodes == 2;
    // This is the default. A short interval would free a DC that has missed an event.
    plan.properties.push(("cluster-recheck-interval", "15min".to_owned()));

    let first = rng.index(plan.nodes);
    let mut minority = vec![first];
    if plan.nodes >= 5 && rng.percent(50) {
        minority.push(rng.other_index(plan.nodes, first));
    }
    // A node that may act alone could fence the others, and would then be the one that remains.
    let may_act_alone = plan.nodes == 2 || plan.ignores_quorum();
    let kind = *rng.pick(if may_act_alone { &[OFF, PAUSED] } else { &KINDS[..] });
    let at = if rng.percent(50) {
        (rng.pick(&plan.faults).at + rng.below(2500)).clamp(FIRST_MS, LAST_MS - 1)
    } else {
        rng.between(FIRST_MS, LAST_MS - 1)
    };
    plan.inject(at, kind, move |world| begin(world, kind, minority.clone()));
    if rng.percent(50) {
        arrangements::add(&mut plan);
    }
    // Any later change or fault might free a DC that is stuck.
    if rng.percent(50) {
        plan.clients.retain(|client_at| *client_at < at);
        plan.faults.retain(|planned| planned.at < at);
    }
    if rng.percent(5) {
        neighbours::add_random(&mut plan, rng);
    }
    plan
}

/// When the last fault of this plan ends.
pub(crate) fn end_ms(plan: &Plan) -> u64 {
    if !KINDS.iter().any(|kind| plan.has_injection(kind)) {
        return if plan.has_injection(neighbours::LABEL) { neighbours::END_MS } else { LAST_MS };
    }
    LAST_MS + BOUND_MS + if may_restart_in_race(plan) { LATE_SLOTS_MS } else { 0 }
}

fn may_restart_in_race(plan: &Plan) -> bool {
    let is_crash = |planned: &PlannedFault| matches!(planned.fault, Fault::NodeCrash | Fault::ExecutorCrash);
    plan.nodes == 2 && plan.fencing && plan.faults.iter().any(is_crash)
}

fn begin(world: &mut World, kind: &str, minority: Vec<usize>) {
    let duration_ms = LAST_MS + BOUND_MS - world.now;
    let healthy: Vec<usize> = (0..world.plan.nodes).filter(|m| !minority.contains(m)).collect();
    world.checks.record_fault(world.now, duration_ms);
    for &m in &minority {
        world.log_line(m, || format!("---- away for {duration_ms} ms"));
        if kind == CUT_OFF {
            healthy.iter().for_each(|other| world.network.cut_lastingly(m, *other));
            continue;
        }
        // A fence device must not bring it back.
        world.cannot_boot.insert(m);
        if kind == PAUSED {
            world.pause_machine(m, duration_ms + 1);
        } else {
            world.power_off(m, "crash");
        }
    }
    let is_paused = kind == PAUSED;
    world.later(duration_ms, move |world| {
        if !may_restart_in_race(&world.plan) || !world.had_slow_device_start {
            return end(world, &healthy);
        }
        Checks::waive(world, Exemption::RestartedNodeAwaitsItsSlot);
        world.checks.record_fault(world.now, LATE_SLOTS_MS);
        minority.iter().filter(|_| is_paused).for_each(|m| world.pause_machine(*m, LATE_SLOTS_MS + 1));
        world.later(LATE_SLOTS_MS, move |world| end(world, &healthy));
    });
}

fn end(world: &mut World, healthy: &[usize]) {
    Checks::progress_without_minority(world, healthy);
    world.network.end_lasting_cuts();
    world.cannot_boot.clear();
    crate::faults::end_all(world);
}

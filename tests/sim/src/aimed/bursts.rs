//! Draws basic faults of a few kinds, in bursts, so that one strikes while the cluster handles another.

use crate::plan::{FIRST_MS, LAST_MS, Plan, PlannedFault};
use crate::rng::Rng;
use crate::tally::Fault;

/// The latest start of a burst, which leaves its faults time to have an effect.
const LATEST_BURST_MS: u64 = LAST_MS - 7000;
/// A fault of the fence devices lasts until they are needed.
const FENCE_FAULT_MS: u64 = 6000;
/// Durations in percent of the token. Most faults end just around the time at which they are noticed.
const DURATIONS_PERCENT: [u64; 8] = [30, 90, 110, 130, 160, 230, 300, 600];

/// Any of these may join the kinds of a theme.
const OTHER_KINDS: [Fault; 25] = [
    Fault::Delay,
    Fault::Loss,
    Fault::Duplicate,
    Fault::OneWayCut,
    Fault::Partition,
    Fault::LinkCut,
    Fault::Pause,
    Fault::ProcessPause,
    Fault::NodeCrash,
    Fault::ExecutorCrash,
    Fault::MachineCrash,
    Fault::PowerCutAll,
    Fault::DiskSlow,
    Fault::DiskRefused,
    Fault::SlowSchedule,
    Fault::AgentFailed,
    Fault::AgentHung,
    Fault::StopFailed,
    Fault::FenceSlow,
    Fault::FenceFailed,
    Fault::FenceHung,
    Fault::FenceLied,
    Fault::ClockJump,
    Fault::OrderlyLeave,
    Fault::Reconfigured,
];

pub(super) fn replace_faults(plan: &mut Plan, rng: &mut Rng, favoured: &[Fault]) {
    let mut kinds: Vec<Fault> = (0..rng.between(2, 3)).map(|_| *rng.pick(favoured)).collect();
    kinds.push(*rng.pick(&OTHER_KINDS));
    plan.faults.clear();
    for _ in 0..rng.between(3, 5) {
        let mut at = rng.between(FIRST_MS, LATEST_BURST_MS);
        for _ in 0..rng.between(1, 3) {
            let (fault, machine) = (*rng.pick(&kinds), rng.index(plan.nodes));
            let (other, duration_ms) = (rng.other_index(plan.nodes, machine), duration_ms(plan, rng, fault));
            plan.faults.push(PlannedFault { at, duration_ms, fault, machine, other });
            at += rng.below(plan.token_ms * 3 / 2);
        }
    }
    if rng.percent(10) {
        pause_all(plan, rng);
    }
    // Each new corosync.conf must have time to spread, or two in a row could leave the majorities without a common node.
    let mut reloads = 0;
    plan.faults.retain(|planned| {
        reloads += usize::from(planned.fault == Fault::Reconfigured);
        planned.fault != Fault::Reconfigured || reloads <= 2
    });
    plan.faults.sort_by_key(|planned| planned.at);
}

pub(super) fn duration_ms(plan: &Plan, rng: &mut Rng, fault: Fault) -> u64 {
    match fault {
        Fault::FenceSlow | Fault::FenceFailed | Fault::FenceHung | Fault::FenceLied => FENCE_FAULT_MS,
        // The times of a witness, a watchdog and a fence race do not follow the token.
        _ if rng.percent(20) => rng.between(2000, 6000),
        _ => plan.token_ms * rng.pick(&DURATIONS_PERCENT) / 100,
    }
}

/// All machines pause, as when their host does, and resume one after the other.
fn pause_all(plan: &mut Plan, rng: &mut Rng) {
    let (at, common_ms) = (rng.between(FIRST_MS, LATEST_BURST_MS), duration_ms(plan, rng, Fault::Pause));
    for machine in 0..plan.nodes {
        let duration_ms = common_ms + rng.below(plan.token_ms * 3 / 2);
        plan.faults.push(PlannedFault { at, duration_ms, fault: Fault::Pause, machine, other: 0 });
    }
}

//! Draws the cluster and the basic faults of a plan.
//!
//! The draws and their order must not change, because `named.txt` identifies failed runs by their seeds.

use super::{FIRST_MS, LAST_MS, Plan, PlannedFault};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::Rack;
use rhapsody_node::QuorumConfig;

/// The latest start of a random fault, which leaves it time to have an effect.
const LATEST_START_MS: u64 = LAST_MS - 4000;
/// Clients change the configuration from this time on, which is before the faults begin.
const FIRST_CLIENT_MS: u64 = 3000;
/// The duration of a fault that is over at once.
const BRIEF_MS: u64 = 100;
/// Heartbeats are serialized in one of this many runs.
const ENCODES_HEARTBEATS_EVERY: u64 = 11;
/// An arbitrary value that gives the reloads of corosync.conf a generator of their own.
const RELOAD_SALT: u64 = 0xC0F;

/// The basic faults to draw from. A kind that is listed twice is twice as likely.
const FAULT_KINDS: [Fault; 26] = [
    Fault::Delay,
    Fault::Loss,
    Fault::Duplicate,
    Fault::OneWayCut,
    Fault::OneWayCut,
    Fault::Partition,
    Fault::Partition,
    Fault::LinkCut,
    Fault::Pause,
    Fault::Pause,
    Fault::ProcessPause,
    Fault::NodeCrash,
    Fault::NodeCrash,
    Fault::ExecutorCrash,
    Fault::MachineCrash,
    Fault::MachineCrash,
    Fault::PowerCutAll,
    Fault::DiskSlow,
    Fault::DiskRefused,
    Fault::SlowSchedule,
    Fault::AgentFailed,
    Fault::AgentHung,
    Fault::StopFailed,
    Fault::ClockJump,
    Fault::OrderlyLeave,
    Fault::FenceFailed,
];

pub(super) fn draw(seed: u64) -> Plan {
    let rng = &mut Rng::new(seed);
    let nodes = *rng.pick(&[2, 2, 3, 3, 5]);
    let fencing = seed.is_multiple_of(2);
    let quorum = draw_quorum(rng, nodes, fencing);
    let policy = draw_policy(rng);

    let mut faults: Vec<PlannedFault> = (0..rng.between(3, 6)).map(|_| draw_fault(rng, nodes)).collect();
    if fencing && rng.percent(50) {
        faults.extend(draw_faulty_fencing(rng, nodes));
    }
    if rng.percent(20) {
        faults = draw_isolated_crashes(rng, nodes);
    }
    let clients: Vec<u64> = (0..rng.between(3, 8)).map(|_| rng.between(FIRST_CLIENT_MS, LAST_MS)).collect();
    move_power_cuts_into_writes(rng, &mut faults, &clients);
    add_reloads(&mut Rng::new(seed ^ RELOAD_SALT), nodes, &mut faults);
    faults.sort_by_key(|planned| planned.at);

    let power_on = draw_power_on(rng, nodes);
    Plan {
        nodes,
        fencing,
        policy,
        quorum,
        witness_is_stateless: false,
        token_ms: *rng.pick(&[300, 1000, 1000]),
        consensus_ms: 0,
        resources: ["r1", "r2", "r3"].map(str::to_owned).to_vec(),
        faults,
        power_on,
        clients,
        bug: None,
        injections: Vec::new(),
        rack: Rack::default(),
        watchdogs: None,
        properties: Vec::new(),
        extra_resources: String::new(),
        neighbours: String::new(),
        constraints: String::new(),
        reloads: false,
        encodes_heartbeats: seed.is_multiple_of(ENCODES_HEARTBEATS_EVERY),
        ends_with_a_crash: false,
        listener: None,
    }
}

fn draw_quorum(rng: &mut Rng, nodes: usize, fencing: bool) -> QuorumConfig {
    let two_node = nodes == 2 && rng.percent(70);
    // With `two_node`, either fencing or `wait_for_all` is needed to keep the nodes from forming two clusters.
    let wait_for_all = if two_node && fencing && rng.percent(20) {
        Some(false)
    } else if nodes > 2 && rng.percent(25) {
        Some(true)
    } else {
        None
    };
    QuorumConfig { two_node, wait_for_all, ..QuorumConfig::default() }
}

/// Draws `no-quorum-policy`.
fn draw_policy(rng: &mut Rng) -> &'static str {
    let policy = *rng.pick(&["stop", "stop", "stop", "freeze", "demote"]);
    if rng.percent(7) { "ignore" } else { policy }
}

fn draw_fault(rng: &mut Rng, nodes: usize) -> PlannedFault {
    let machine = rng.index(nodes);
    let other = rng.other_index(nodes, machine);
    PlannedFault {
        at: rng.between(FIRST_MS, LATEST_START_MS),
        duration_ms: *rng.pick(&[100, 400, 800, 1300, 2500, 6000]),
        fault: *rng.pick(&FAULT_KINDS),
        machine,
        other,
    }
}

/// A fault of the fence devices. It matters only if a node has to be fenced, so a machine crashes meanwhile.
fn draw_faulty_fencing(rng: &mut Rng, nodes: usize) -> [PlannedFault; 2] {
    let at = rng.between(FIRST_MS, LAST_MS / 2);
    let fault = *rng.pick(&[Fault::FenceSlow, Fault::FenceFailed, Fault::FenceHung, Fault::FenceLied]);
    let machine = rng.index(nodes);
    [
        PlannedFault { at, duration_ms: 8000, fault, machine, other: 0 },
        PlannedFault { at: at + 200, duration_ms: 800, fault: Fault::MachineCrash, machine, other: 0 },
    ]
}

/// Crashes of single processes, far enough apart to check that they stop and start no resource (S8).
fn draw_isolated_crashes(rng: &mut Rng, nodes: usize) -> Vec<PlannedFault> {
    let mut crashes = Vec::new();
    for earliest in [8_000, 16_000, 24_000] {
        let fault = *rng.pick(&[Fault::NodeCrash, Fault::NodeCrash, Fault::ExecutorCrash]);
        let machine = rng.index(nodes);
        let at = earliest + rng.below(1000);
        crashes.push(PlannedFault { at, duration_ms: BRIEF_MS, fault, machine, other: 0 });
    }
    crashes
}

/// Moves about half of the power cuts to a moment at which a client's change is being written to the disks.
fn move_power_cuts_into_writes(rng: &mut Rng, faults: &mut [PlannedFault], clients: &[u64]) {
    for planned in faults {
        if matches!(planned.fault, Fault::PowerCutAll | Fault::MachineCrash) && rng.percent(50) {
            planned.at = *rng.pick(clients) + rng.between(1, 14);
        }
    }
}

/// Adds up to two changes of corosync.conf, which often coincide with another fault.
fn add_reloads(rng: &mut Rng, nodes: usize, faults: &mut Vec<PlannedFault>) {
    for _ in 0..*rng.pick(&[0, 0, 1, 1, 2]) {
        let machine = rng.index(nodes);
        let random_at = rng.between(FIRST_MS, LATEST_START_MS);
        let fault_at = faults[rng.index(faults.len())].at;
        let at = if rng.percent(50) { fault_at + rng.below(400) } else { random_at };
        let other = rng.index(nodes);
        faults.push(PlannedFault { at, duration_ms: BRIEF_MS, fault: Fault::Reconfigured, machine, other });
    }
}

/// The machines are switched on either almost together, or over several seconds.
fn draw_power_on(rng: &mut Rng, nodes: usize) -> Vec<u64> {
    let spread_ms = if rng.percent(60) { 50 } else { 4000 };
    (0..nodes).map(|_| rng.below(spread_ms)).collect()
}

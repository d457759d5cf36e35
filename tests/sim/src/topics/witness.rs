//! Adds a witness and its faults. It is either ours, or one without storage like corosync-qnetd.

use super::{Topic, manual_edits};
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World, witness};
use rhapsody_witness::{Algorithm, Heuristics, Settings, TieBreaker};

const RESTART: &str = "the witness restarts";
const UNREACHABLE: &str = "a node cannot reach the witness";
const SLOW_NETWORK: &str = "the witness is slow";
const SLOW_DISK: &str = "the disk of the witness is slow";
const GARBAGE: &str = "the witness sends garbage";
const HEURISTICS_FAIL: &str = "heuristics fail";
const SPLIT: &str = "the sides of a split fail in turn";
const DISK_FULL: &str = "the disk of the witness is full";

pub const TOPIC: Topic = Topic {
    injections: &[RESTART, UNREACHABLE, SLOW_NETWORK, SLOW_DISK, GARBAGE, HEURISTICS_FAIL, SPLIT, DISK_FULL],
    draw,
    repair,
};

/// Injects a fault. It gets a random machine, and a random number up to [`MAGNITUDE_MAX`] that sets the details.
type Inject = fn(&mut World, usize, u64);
const MAGNITUDE_MAX: u64 = 900;

const FAULTS: [(&str, Inject); 6] = [
    (RESTART, stop_process_or_host),
    (UNREACHABLE, |world, m, _| _ = world.witness.cut.insert(m)),
    (SLOW_NETWORK, |world, _, magnitude| world.witness.delay_ms = magnitude),
    (SLOW_DISK, |world, _, magnitude| world.witness.disk_ms = 4 * magnitude),
    (GARBAGE, send_garbage),
    (HEURISTICS_FAIL, |world, m, _| _ = world.witness.unhealthy.insert(m)),
];

const GARBAGE_BYTES_MAX: u64 = 30;
/// After a split, the quorate side fails three times: first after this time, and then at this interval.
const FIRST_ROUND_MS: u64 = 3000;
const ROUND_MS: u64 = 5500;
/// The time for which that side is off, or cut off from the witness.
const OUTAGE_MS: u64 = 3500;

/// One failure of the side of a split that has quorum.
#[derive(Clone, Copy)]
struct Round {
    /// The side gets a change first.
    has_change: bool,
    /// Its machines crash. Otherwise they lose the witness.
    crashes: bool,
    /// The time from the change to the failure.
    delay_ms: u64,
}

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let has_other_options =
        plan.quorum.last_man_standing || plan.quorum.auto_tie_breaker || plan.ignores_quorum();
    let has_manual_edit = plan.has_injection(manual_edits::EDIT);
    if (plan.is_scripted() && !has_manual_edit) || has_other_options || !rng.percent(20) {
        return;
    }
    // `ffsplit` needs an even number of nodes.
    if plan.nodes == 3 && !has_manual_edit && rng.percent(50) {
        plan.nodes = 4;
        plan.power_on.push(0);
    }
    plan.quorum.two_node = false;
    plan.quorum.device = Some(draw_settings(rng, plan.nodes));
    plan.witness_is_stateless = rng.percent(30);
    // The topic of manual edits checks that the edit alone does no harm, so add no faults.
    if has_manual_edit {
        return;
    }
    for _ in 0..rng.between(1, 4) {
        draw_fault(plan, rng);
    }
    if rng.percent(50) {
        draw_split(plan, rng);
    }
    if rng.percent(30) {
        let at = rng.between(FIRST_MS, LAST_MS / 2);
        let until = rng.between(at, LAST_MS);
        plan.inject(at, DISK_FULL, move |world| world.witness.disk_full_until = until);
    }
}

fn draw_settings(rng: &mut Rng, nodes: usize) -> Settings {
    let is_lms = nodes % 2 == 1 || rng.percent(25);
    let algorithm = if is_lms { Algorithm::LastManStanding } else { Algorithm::FiftyFiftySplit };
    let mut settings = witness::device(algorithm, nodes);
    settings.tie_breaker = *rng.pick(&[TieBreaker::Lowest, TieBreaker::Highest, TieBreaker::Node(2)]);
    settings.keep_active = rng.percent(80);
    // Simulated heuristics take up to 200 ms, so some runs exceed `sync_timeout_ms`.
    let heuristics =
        Heuristics { commands: Vec::new(), sync_timeout_ms: 180, timeout_ms: 500, interval_ms: Some(2000) };
    settings.heuristics = rng.percent(30).then_some(heuristics);
    settings
}

/// Adds one of [`FAULTS`], often just after a basic fault.
fn draw_fault(plan: &mut Plan, rng: &mut Rng) {
    let after_fault = rng.pick(&plan.faults).at + rng.below(2500);
    let at = if rng.percent(60) { after_fault } else { rng.between(FIRST_MS, LAST_MS - 4000) };
    let m = rng.index(plan.nodes);
    let duration_ms = *rng.pick(&[50, 400, 1300, 2500, 6000]);
    let (name, inject) = *rng.pick(&FAULTS);
    let magnitude = rng.between(1, MAGNITUDE_MAX);
    plan.inject(at, name, move |world| {
        inject(world, m, magnitude);
        world.later(duration_ms, repair);
    });
}

fn stop_process_or_host(world: &mut World, _: usize, magnitude: u64) {
    let only_process = magnitude.is_multiple_of(2);
    world.stop_witness(only_process);
}

fn send_garbage(world: &mut World, m: usize, magnitude: u64) {
    let length = 1 + magnitude % GARBAGE_BYTES_MAX;
    // Zeros and small numbers make the garbage look like the beginning of a message.
    let rng = &mut world.rng;
    let bytes: Vec<u8> = (0..length).map(|_| if rng.percent(70) { 0 } else { rng.below(20) as u8 }).collect();
    world.garble_witness(m, &bytes);
}

/// Splits the cluster into halves. Then, three times, the side that has quorum fails, often just while it commits a
/// change. Each failure gives the other side a chance to win the vote without having that change.
fn draw_split(plan: &mut Plan, rng: &mut Rng) {
    let at = rng.between(FIRST_MS, 12_000);
    let first = rng.index(plan.nodes);
    let half: Vec<usize> = (0..plan.nodes / 2).map(|offset| (first + offset) % plan.nodes).collect();
    plan.inject(at, SPLIT, move |world| world.split(&half));
    for number in 0..3 {
        let round = Round { has_change: rng.percent(70), crashes: rng.percent(50), delay_ms: rng.below(50) };
        plan.inject(at + FIRST_ROUND_MS + number * ROUND_MS, SPLIT, move |world| {
            fail_quorate_side(world, round)
        });
    }
}

fn fail_quorate_side(world: &mut World, round: Round) {
    let side: Vec<usize> = (0..world.plan.nodes).filter(|m| world.machines[*m].is_quorate()).collect();
    if let Some(m) = side.first().filter(|_| round.has_change) {
        world.change(*m, |_| {});
    }
    for m in side {
        world.later(round.delay_ms, move |world| {
            if round.crashes {
                world.power_off(m, "crash");
            } else {
                world.witness.cut.insert(m);
            }
        });
        world.after(OUTAGE_MS, Event::Boot { m });
        world.later(OUTAGE_MS, repair);
    }
}

/// Ends all faults of the witness but a full disk, which has its own end.
fn repair(world: &mut World) {
    world.witness.delay_ms = 0;
    world.witness.disk_ms = 0;
    world.witness.cut.clear();
    world.witness.unhealthy.clear();
    world.start_witness();
}

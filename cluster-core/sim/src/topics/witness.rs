//! Adds a witness and its faults. It is either ours, or one without storage like corosync-qnetd.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::witness::device;
use crate::world::{Event, World};
use rhapsody_witness::{Algorithm, Heuristics, TieBreaker};

const SPLIT: &str = "the sides of a split fail in turn";
const DISK_FULL: &str = "the disk of the witness is full";
/// `draw_fault` identifies the first six by their position.
const FAULTS: [&str; 8] = [
    "the witness restarts",
    "a node cannot reach the witness",
    "the witness is slow",
    "the disk of the witness is slow",
    "the witness sends garbage",
    "heuristics fail",
    SPLIT,
    DISK_FULL,
];

pub const TOPIC: Topic = Topic { injections: &FAULTS, draw, repair };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let has_other_options =
        plan.quorum.last_man_standing || plan.quorum.auto_tie_breaker || plan.policy == "ignore";
    let is_edited = plan
        .injections
        .iter()
        .any(|injection| super::manual_edits::TOPIC.injections.contains(&injection.name));
    if (plan.faults.is_empty() && !is_edited) || has_other_options || !rng.percent(20) {
        return;
    }
    if plan.nodes == 3 && !is_edited && rng.percent(50) {
        plan.nodes = 4;
        plan.power_on.push(0);
    }
    let is_lms = plan.nodes % 2 == 1 || rng.percent(25);
    let mut device =
        device(if is_lms { Algorithm::LastManStanding } else { Algorithm::FiftyFiftySplit }, plan.nodes);
    device.tie_breaker = *rng.pick(&[TieBreaker::Lowest, TieBreaker::Highest, TieBreaker::Node(2)]);
    device.keep_active = rng.percent(80);
    let heuristics =
        Heuristics { commands: Vec::new(), sync_timeout_ms: 180, timeout_ms: 500, interval_ms: Some(2000) };
    device.heuristics = rng.percent(30).then_some(heuristics);
    (plan.quorum.two_node, plan.quorum.device) = (false, Some(device));
    plan.witness_is_stateless = rng.percent(30);
    // The topic of manual edits checks that the edit alone does no harm, so add no faults.
    if is_edited {
        return;
    }
    for _ in 0..rng.between(1, 4) {
        let near = rng.pick(&plan.faults).at + rng.below(2500);
        let at = if rng.percent(60) { near } else { rng.between(FIRST_MS, LAST_MS - 4000) };
        draw_fault(plan, rng, at);
    }
    if rng.percent(50) {
        draw_split(plan, rng);
    }
    if rng.percent(30) {
        let at = rng.between(FIRST_MS, 15_000);
        let until = rng.between(at, LAST_MS);
        plan.inject(at, DISK_FULL, move |world| world.witness.disk_full_until = until);
    }
}

fn draw_fault(plan: &mut Plan, rng: &mut Rng, at: u64) {
    let (m, duration_ms) = (rng.below(plan.nodes as u64) as usize, *rng.pick(&[50, 400, 1300, 2500, 6000]));
    let (kind, size) = (rng.below(6) as usize, rng.between(1, 900));
    plan.inject(at, FAULTS[kind], move |world| {
        match kind {
            0 => world.stop_witness(size % 2 == 0),
            1 => _ = world.witness.cut.insert(m),
            2 => world.witness.delay_ms = size,
            3 => world.witness.disk_ms = 4 * size,
            4 => {
                // Zeros make the garbage look like the beginning of a message.
                let byte = |_| if world.rng.percent(70) { 0 } else { world.rng.below(20) as u8 };
                let bytes: Vec<u8> = (0..1 + size % 30).map(byte).collect();
                world.garble_witness(m, &bytes);
            }
            _ => _ = world.witness.unhealthy.insert(m),
        }
        world.later(duration_ms, repair);
    });
}

/// The side with the vote gets a change, and fails around the time of its commit. Then the other side gets a change.
fn draw_split(plan: &mut Plan, rng: &mut Rng) {
    let (at, first) = (rng.between(FIRST_MS, 12_000), rng.below(plan.nodes as u64) as usize);
    let partition: Vec<usize> = (0..plan.nodes / 2).map(|i| (first + i) % plan.nodes).collect();
    plan.inject(at, SPLIT, move |world| world.split(&partition));
    for round in 1..=3 {
        let (changes, crashes, after_ms) = (rng.percent(70), rng.percent(50), rng.below(50));
        plan.inject(at + round * 5500 - 2500, SPLIT, move |world| {
            let is_quorate = |m: &usize| {
                world.machines[*m].process.as_ref().is_some_and(|process| process.node().is_quorate())
            };
            let side: Vec<usize> = (0..world.plan.nodes).filter(is_quorate).collect();
            if let Some(m) = side.first().filter(|_| changes) {
                world.change(*m, |_| {});
            }
            for m in side {
                world.later(after_ms, move |world| match crashes {
                    true => world.power_off(m, "crash"),
                    false => _ = world.witness.cut.insert(m),
                });
                world.after(3500, Event::Boot { m });
                world.later(3500, repair);
            }
        });
    }
}

fn repair(world: &mut World) {
    (world.witness.delay_ms, world.witness.disk_ms) = (0, 0);
    world.witness.cut.clear();
    world.witness.unhealthy.clear();
    world.start_witness();
}

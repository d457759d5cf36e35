//! `auto_tie_breaker` without other quorum options: an even number of nodes splits into halves, among the other
//! faults.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use rhapsody_node::config::TieBreaker;

const HOLDER_CUT_OFF: &str = "the holder of the tie is cut off";
const SPLIT: &str = "other halves";

pub const TOPIC: Topic = Topic { injections: &[HOLDER_CUT_OFF, SPLIT], draw, repair: |_| {} };

const NODES: usize = 4;
/// The time for which the rebooting machine is off.
const REBOOT_MS: u64 = 300;
const SPLIT_MS: u64 = 5000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let has_other_options = plan.quorum.two_node || plan.quorum.last_man_standing || plan.ignores_quorum();
    if plan.is_scripted() || plan.nodes >= NODES || has_other_options || !rng.percent(15) {
        return;
    }
    plan.quorum.auto_tie_breaker = true;
    let (rule, holder) = rng.pick(&[(TieBreaker::Lowest, 0), (TieBreaker::Highest, NODES - 1)]).clone();
    plan.quorum.auto_tie_breaker_node = rule;
    // Two nodes need no script, because any split of them is a tie.
    if plan.nodes != 2 {
        plan.nodes = NODES;
        plan.power_on.push(0);
        draw_split(plan, rng, holder);
    }
}

/// The holder of the tie breaker is cut off, and the tie breaker moves. Then another machine joins the former
/// holder, so that there are two halves.
fn draw_split(plan: &mut Plan, rng: &mut Rng, holder: usize) {
    // The partner is neither the lowest nor the highest node.
    let partner = 1 + rng.index(NODES - 2);
    let reboots = rng.percent(70);
    let at = rng.between(7000, 12_000);
    let split_after_ms = plan.token_ms + rng.below(3000);
    let slow_disk_ms = *rng.pick(&[0, 0, 1500]);
    plan.inject(at, HOLDER_CUT_OFF, move |world| {
        // After a reboot, the partner knows only from its disk that the tie breaker has moved.
        let disk = &mut world.machines[partner].disk;
        disk.slow_until = disk.slow_until.max(world.now + slow_disk_ms);
        world.isolate(holder);
    });
    plan.inject(at + split_after_ms, SPLIT, move |world| {
        if reboots {
            world.crash_and_boot_after(partner, REBOOT_MS);
        }
        world.split(&[holder, partner]);
        world.heal_after(SPLIT_MS);
    });
}

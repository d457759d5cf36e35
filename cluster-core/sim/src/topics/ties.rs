//! `auto_tie_breaker` without other quorum options: an even number of nodes splits into halves, among the other
//! faults.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::Event;
use rhapsody_node::config::TieBreaker;

pub const TOPIC: Topic =
    Topic { injections: &["the holder of the tie is cut off", "other halves"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let has_other_options = plan.quorum.two_node || plan.quorum.last_man_standing || plan.policy == "ignore";
    if plan.faults.is_empty() || plan.nodes > 3 || has_other_options || !rng.percent(15) {
        return;
    }
    plan.quorum.auto_tie_breaker = true;
    let (rule, holder) = rng.pick(&[(TieBreaker::Lowest, 0), (TieBreaker::Highest, 3)]).clone();
    plan.quorum.auto_tie_breaker_node = rule;
    if plan.nodes == 2 {
        return;
    }
    plan.nodes = 4;
    plan.power_on.push(0);
    let (second, reboots) = (1 + rng.below(2) as usize, rng.percent(70));
    let at = rng.between(7000, 12_000);
    let split_after_ms = plan.token_ms + rng.below(3000);
    let slow_ms = *rng.pick(&[0, 0, 1500]);
    plan.inject(at, "the holder of the tie is cut off", move |world| {
        // After a reboot, the node knows only from its disk that the tie breaker has moved.
        let disk = &mut world.machines[second].disk;
        disk.slow_until = disk.slow_until.max(world.now + slow_ms);
        world.isolate(holder);
    });
    plan.inject(at + split_after_ms, "other halves", move |world| {
        if reboots {
            world.power_off(second, "crash");
            world.after(300, Event::Boot { m: second });
        }
        world.split(&[holder, second]);
        world.later(5000, |world| world.network.heal());
    });
}

//! Adds `last_man_standing` with tie breakers, or a damaged configuration file, to the other faults.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::Event;
use rhapsody_node::config::TieBreaker;

pub const TOPIC: Topic =
    Topic { injections: &["votes that shrink", "a crash tears a file"], draw, repair: |_| {} };

/// Turns `wait_for_all` off, because `last_man_standing` must be safe without it too.
pub const NO_WAIT_FOR_ALL: Topic =
    Topic { injections: &["no wait for all"], draw: draw_no_wait_for_all, repair: |_| {} };

fn draw_no_wait_for_all(plan: &mut Plan, rng: &mut Rng) {
    if plan.quorum.last_man_standing && rng.percent(50) {
        plan.quorum.wait_for_all = None;
        plan.inject(1, "no wait for all", |_| {});
    }
}

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || plan.nodes < 3 || plan.policy == "ignore" {
        return;
    }
    if rng.percent(10) {
        let quorum = &mut plan.quorum;
        (quorum.last_man_standing, quorum.last_man_standing_window_ms) = (true, 1000);
        quorum.wait_for_all = Some(true);
        quorum.auto_tie_breaker = rng.percent(60);
        quorum.auto_tie_breaker_node =
            rng.pick(&[TieBreaker::Lowest, TieBreaker::Highest, TieBreaker::List(vec![2, 3, 1])]).clone();
        plan.inject(1, "votes that shrink", |_| {});
    } else if rng.percent(10) {
        let m = rng.below(plan.nodes as u64) as usize;
        let (at, downtime_ms) = (rng.pick(&plan.clients) + rng.below(300), rng.between(300, 4000));
        plan.inject(at, "a crash tears a file", move |world| {
            world.power_off(m, "crash");
            crate::checks::Checks::before_damage(world, m);
            world.machines[m].disk.damage();
            world.after(downtime_ms, Event::Boot { m });
        });
    }
}

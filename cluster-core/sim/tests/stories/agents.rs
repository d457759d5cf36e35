//! What agents are asked to do, and when.

use crate::*;
use rhapsody_sim::topics::{arrangements, attribute};

/// With a group, and a database that is promoted on n1.
fn arranged(seed: u64, bug: Option<Bug>) -> Plan {
    let mut plan = quiet(seed, 3, Rack::default(), bug);
    arrangements::add(&mut plan);
    plan.constraints += "<rsc_location id='p' rsc='database-c' role='Promoted' node='n1' score='50'/>";
    plan
}

fn standby(world: &mut World, m: usize, on: bool) {
    world.change(m, |cib| attribute(cib, m, "standby", on));
}

/// When these words are in the log from that second on, while things still go wrong.
fn after(report: &Report, second: f64, words: &str) -> Vec<f64> {
    seen(report, words).into_iter().map(|(at, _)| at).filter(|at| (second..30.0).contains(at)).collect()
}

#[test]
fn what_follows_a_slow_promotion_awaits_it_also_under_a_new_coordinator() {
    for seed in 1..=10 {
        let mut plan = arranged(seed, None);
        plan.constraints +=
            "<rsc_order id='k' first='database-c' first-action='promote' then='g' then-action='start'/>";
        plan.act(12_000, "another one is promoted", |world| {
            world.slow_agents.push(("promote", 6000));
            standby(world, 0, true);
        });
        plan.act(14_000, "restart", |world| restart(world, 0));
        let report = run(seed, plan, true);
        let times = |words| after(&report, 12.0, words);
        let (starts, told) = (times("EXEC start g1"), times("post-promote"));
        let is_right =
            starts.len() == 1 && starts[0] > 18.0 && told.len() == 2 && times("EXEC promote").len() == 1;
        must(&report, is_right, "one promotion, its notification, then the group").unwrap();
    }
}

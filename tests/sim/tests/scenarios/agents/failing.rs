//! Scenarios with actions that fail each time they run.

use super::*;
use rhapsody_sim::topics::arrangements;
use rhapsody_sim::world::defects::{Broken, Defect, crash};

fn failing(seed: u64, action: &'static str, from: u64, until: u64) -> Plan {
    let mut plan = quiet(seed, 3, Rack::default());
    let broken = Broken { action, machine: None, defect: Defect::Fails, until };
    plan.inject(from, "an action is broken", move |world| world.broken_agents.push(broken));
    plan
}

#[test]
fn failed_notifications_do_not_delay_a_promotion() {
    let mut plan = failing(1, "notify", 1, u64::MAX);
    arrangements::add(&mut plan);
    let report = run(1, plan.clone(), true);
    must(&report, !after(&report, 0.0, "EXEC promote").is_empty(), "an instance is promoted").unwrap();

    let report = run(1, Plan { bug: Some("RetriesNotifications"), ..plan }, false);
    assert!(!cfg!(debug_assertions) || no_violation(&report).is_err_and(|why| why.contains("L3: notify")));
}

#[test]
fn endless_retries_back_off() {
    for action in ["start", "promote", "monitor"] {
        let mut plan = failing(1, action, 1, 25_000);
        arrangements::add(&mut plan);
        plan.properties.push(("start-failure-is-fatal", "false".to_owned()));
        let report = run(1, plan, true);
        let attempts = seen(&report, &format!("Fails: {action} database")).len();
        must(&report, (4..=36).contains(&attempts), &format!("a few attempts to {action}: {attempts}"))
            .unwrap();
    }
}

#[test]
fn an_outage_between_two_monitors_neither_bans_nor_fences() {
    for (seed, action) in (1..=6).zip(["start", "stop"].into_iter().cycle()) {
        let mut plan = failing(seed, action, 6000, 9000);
        plan.inject(6100, "a service crashes", |world| crash(world, "r1"));
        let report = run(seed, plan, true);
        let has_failed = !seen(&report, &format!("Fails: {action} r1")).is_empty();
        let is_back = !after(&report, 9.0, "EXEC start r1").is_empty();
        let is_spared = fenced(&report).is_empty() && seen(&report, "INFINITY").is_empty();
        must(&report, has_failed && is_back && is_spared, "r1 is retried where it was").unwrap();
    }
}

//! n1 is stopped, n2 becomes the primary and is stopped too. Then both start, and n2's database is the slower one.

use super::*;

const LAST_STOP_MS: u64 = 8000;
const START_MS: u64 = 16_000;
const START_S: f64 = 16.0;
const SLOW_START_MS: u64 = 3000;

/// Raises n2's promotion score to that of n1, once its agent has set it.
const EQUAL_SCORES: &str = "<rsc_location id='equal' rsc='database-c'><rule id='equal-r' role='Promoted' score='1'>\
    <expression id='equal-e' attribute='master-database' operation='eq' value='9'/></rule></rsc_location>";

/// Gives n1 a promotion score until its agent has set one, so that the first transition would promote it.
const EARLY_SCORE: &str = "<rsc_location id='early' rsc='database-c'><rule id='early-r' role='Promoted' score='5'>\
    <expression id='early-a' attribute='master-database' operation='not_defined'/>\
    <expression id='early-n' attribute='#uname' operation='eq' value='n1'/></rule></rsc_location>";

fn stopped_in_turn(seed: u64, constraints: &str) -> Plan {
    let mut plan = with_database(seed, Rack::default());
    plan.constraints += constraints;
    plan.inject(6000, "n1 is stopped", |world| _ = world.request(0, Request::Stop));
    plan.inject(LAST_STOP_MS, "n2 is stopped", |world| _ = world.request(1, Request::Stop));
    plan.inject(START_MS, "both boot", |world| {
        world.recoveries.insert((1, "database".to_owned()), SLOW_START_MS);
        (0..2).for_each(|m| reboot(world, m));
    });
    plan
}

fn reboot(world: &mut World, m: usize) {
    world.power_off(m, "reboot");
    world.machines[m].enabled = true;
    world.boot(m);
}

/// Checks the first promotion after the start: its node, and the seconds until then.
fn promotes(seed: u64, plan: Plan, node: &str, delay_s: std::ops::Range<f64>) -> Result<(), String> {
    let report = run(seed, plan, true);
    let first = seen(&report, "EXEC promote").into_iter().find(|(at, _)| *at > START_S);
    let holds = first.is_some_and(|(at, on)| on == node && delay_s.contains(&(at - START_S)));
    must(&report, holds, &format!("{node} is promoted after {delay_s:?} s, and not {first:?}"))
}

/// Without a memory, n1 wins equal scores. Its promotion still follows n2's start, like that of any clone.
fn n2_is_forgotten(seed: u64, plan: Plan) -> Result<(), String> {
    promotes(seed, plan, "n1", 3.0..4.0)
}

#[test]
fn the_last_primary_is_awaited_and_wins_equal_scores() {
    check_variants(2, "PromotionAwaitsLastPromoted", |seed| {
        promotes(seed, stopped_in_turn(seed, &format!("{EQUAL_SCORES}{EARLY_SCORE}")), "n2", 3.0..6.0)
    });
}

#[test]
fn a_higher_score_still_wins() {
    check_variants(1, "PromotionAwaitsLastPromoted", |seed| {
        promotes(seed, stopped_in_turn(seed, EARLY_SCORE), "n1", 3.0..6.0)
    });
}

#[test]
fn the_memory_outlasts_a_start_without_a_promotion_and_a_crash_of_the_process() {
    check_variants(1, "LastPromotedRestored", |seed| {
        let mut plan = stopped_in_turn(seed, EQUAL_SCORES);
        plan.inject(10_000, "n2 boots, and waits for n1", |world| reboot(world, 1));
        plan.inject(12_000, "restart", |world| restart(world, 1));
        plan.inject(14_000, "n2 is stopped", |world| _ = world.request(1, Request::Stop));
        promotes(seed, plan, "n2", 3.0..6.0)
    });
}

#[test]
fn a_node_that_has_crashed_is_not_remembered() {
    let mut as_primary = stopped_in_turn(1, EQUAL_SCORES);
    as_primary.inject(LAST_STOP_MS - 1, "power cut", |world| {
        world.power_off(1, "crash");
        world.machines[1].enabled = false;
    });
    n2_is_forgotten(1, as_primary).unwrap();
    let mut later = stopped_in_turn(1, EQUAL_SCORES);
    later.inject(10_000, "n2 boots, and runs until the power is cut", |world| reboot(world, 1));
    n2_is_forgotten(1, later).unwrap();
}

#[test]
fn a_promotion_in_its_absence_ends_the_memory() {
    check_variants(2, "LastPromotedRefuted", |seed| {
        let mut plan = stopped_in_turn(seed, EQUAL_SCORES);
        plan.inject(10_000, "n1 boots", |world| reboot(world, 0));
        plan.inject(12_000, "n1 goes on alone, until the power is cut", |world| {
            world.checks.unblocked();
            world.request(0, Request::CancelWaitForAll);
        });
        n2_is_forgotten(seed, plan)
    });
}

/// The node with the claim is absent, or is starting its instance.
#[test]
fn a_restore_on_a_running_cluster_ends_the_memory() {
    check_variants(2, "RestoreEndsClaims", |seed| {
        let mut plan = stopped_in_turn(seed, EQUAL_SCORES);
        let is_absent = seed.is_multiple_of(2);
        if is_absent {
            plan.inject(10_000, "n1 boots, and waits for n2", |world| reboot(world, 0));
        }
        plan.inject(if is_absent { 14_000 } else { START_MS + 2000 }, "restore", |world| {
            let (name, value) = (rhapsody_protocol::RESTORED.to_owned(), Some("1".to_owned()));
            world.request(0, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        });
        n2_is_forgotten(seed, plan)
    });
}

#[test]
fn the_wait_ends_with_the_timeout_of_the_start() {
    check_variants(1, "LastPromotedOverdue", |seed| {
        let mut plan = stopped_in_turn(seed, &format!("{EQUAL_SCORES}{EARLY_SCORE}"));
        let monitor = "<op id=\"database-Promoted\"";
        assert!(plan.extra_resources.contains(monitor));
        let with_start = format!("<op id='brief' name='start' interval='0' timeout='4s'/>{monitor}");
        plan.extra_resources = plan.extra_resources.replace(monitor, &with_start);
        plan.inject(START_MS + 1, "n2's start hangs", |world| {
            _ = world.recoveries.insert((1, "database".to_owned()), 10_000)
        });
        plan.inject(25_000, "n2 is repaired", |world| world.recoveries.clear());
        promotes(seed, plan, "n1", 4.0..6.0)
    });
}

//! Scenarios for fencing by watchdogs and shared disks. The resource `far` runs on the last node.

use super::*;
use rhapsody_sim::topics::watchdogs::arm;
use rhapsody_sim::world::Driver;
use rhapsody_sim::world::witness::device;
use rhapsody_witness::Algorithm;

fn armed(seed: u64, nodes: usize, disks: usize) -> Plan {
    let mut plan = quiet(seed, nodes, Rack::default());
    arm(&mut plan, 3, disks);
    plan.add_resource("far", ("priority", "0"), &format!("n{nodes}"));
    plan
}

fn reset(report: &Report) -> Vec<&str> {
    seen(report, "POWER OFF (watchdog)").into_iter().map(|(_, node)| node).collect()
}

/// Whether `far` is started again between second 8 and `second`.
fn moves_by(report: &Report, second: f64) -> bool {
    after(report, 8.0, "EXEC start far").first().is_some_and(|at| *at < second)
}

/// Cuts n3 off and reboots the others, so that they lose their state about it.
fn others_boot(world: &mut World) {
    world.isolate(2);
    for m in 0..2 {
        world.power_off(m, "crash");
        world.after(300, Event::Boot { m });
    }
}

#[test]
fn a_lost_node_is_down_before_its_resources_move() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 3, seed as usize % 2 * 3);
        plan.inject(8000, "n3 is lost", move |world| match seed / 2 % 4 {
            0 => world.isolate(2),
            1 => world.pause_process(2, 15_000),
            2 => world.kill_process_and_executor(2),
            _ => {
                world.isolate(2);
                world.later(3500, |world| world.kill_feeder_and_standby(2));
            }
        });
        let report = run(seed, plan, true);
        must(&report, reset(&report) == ["n3"] && moves_by(&report, 22.0), "only n3 is reset, and far moves")
    }
    check(scenario, "WatchdogWaitFences");
}

#[test]
#[cfg(debug_assertions)]
fn feeding_without_quorum_is_noticed() {
    let mut plan = Plan { bug: Some("FeedsWithoutQuorum"), ..armed(1, 3, 0) };
    cut_off(&mut plan, 8000, 15_000);
    assert!(no_violation(&run(1, plan, false)).unwrap_err().contains("S1"));
}

#[test]
fn a_short_cut_a_crash_or_an_upgrade_resets_nothing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 3, 0);
        cut_off(&mut plan, 8000, 1500 + 20 * seed);
        plan.inject(13_000, "crashes", |world| {
            restart(world, 2);
            world.kill_feeder(2);
        });
        plan.inject(16_000, "detach", |world| _ = world.request(2, Request::Detach));
        let report = run(seed, plan, true);
        let has_detached = !seen(&report, "leaves its resources running").is_empty();
        must(&report, has_detached && reset(&report).is_empty() && !moves_by(&report, 30.0), "far stays")
    }
    check(scenario, "RejoinEndsWatchdogWait");
}

#[test]
fn a_stalled_dc_does_not_fence_a_node_that_has_regained_quorum() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 3, 0);
        plan.watchdogs.as_mut().unwrap().timeouts_s[0] = Some(20);
        cut_off(&mut plan, 8000, 1500);
        plan.inject(9400, "the DC stalls", move |world| world.pause_machine(0, 4000 + 100 * seed));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "n3 is fenced").is_empty(), "n3 is not fenced")
    }
    check(scenario, "RejoinEndsWatchdogWait");
}

#[test]
fn an_unseen_node_is_fenced_only_if_it_has_ever_announced_a_watchdog() {
    fn scenario(seed: u64) -> Result<(), String> {
        let (mut plan, has_announced) = (armed(seed, 3, seed as usize / 2 % 2), seed.is_multiple_of(2));
        plan.properties.push(("dc-deadtime", "2s".to_owned()));
        plan.power_on[2] = if has_announced { 0 } else { 29_900 };
        plan.inject(8000, "the others boot", others_boot);
        let report = run(seed, plan, true);
        must(&report, moves_by(&report, 29.0) == has_announced, "the announcement decides")
    }
    check(scenario, "StoredAnnouncementCounts");
}

#[test]
fn a_detached_node_is_awaited_after_power_cuts() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 3, 0);
        plan.properties.push(("dc-deadtime", "2s".to_owned()));
        plan.inject(8000, "a long upgrade", |world| {
            world.request(2, Request::Detach);
            world.machines[2].enabled = false;
        });
        plan.inject(8000 + 15 * seed, "the others boot", others_boot);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "DetachedWatchdogAwaited");
}

/// Fences a member, which may be the DC, on request while it has lost its disks.
fn fence_a_member(seed: u64, disks: usize) -> Result<(), String> {
    let (mut plan, target) = (armed(seed, 3, disks), seed as usize % 3);
    let name = ["n1", "n2", "n3"][target];
    plan.inject(4000, "it loses its disks", move |world| {
        world.machines[target].watchdog.lost_until = [25_000; 3]
    });
    plan.inject(11_000, "stonith fence", move |world| {
        world
            .request((target + 1) % 3, Request::Fence { node: name.to_owned(), action: FenceAction::Reboot });
    });
    let report = run(seed, plan, true);
    let (down, answered) = (after(&report, 11.0, "POWER OFF"), after(&report, 11.0, "response: Done"));
    let is_true = down.first().zip(answered.first()).is_some_and(|(down, answered)| down < answered);
    must(&report, reset(&report) == [name] && is_true, "it is reset once, before the answer")
}

#[test]
fn a_member_resets_itself_on_request() {
    check(|seed| fence_a_member(seed, 0), "MemberResetsItself");
}

#[test]
fn a_pill_does_not_count_against_a_quorate_member_without_disks() {
    check(|seed| fence_a_member(seed, 1), "UnreadPillDoesNotCount");
}

#[test]
fn the_disk_decides_between_two_nodes() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 2, 1);
        plan.watchdogs.as_mut().unwrap().timeouts_s.fill(Some(5));
        cut_off(&mut plan, 8000 + 25 * seed, 20_000);
        let report = run(seed, plan, true);
        must(&report, reset(&report).len() == 1, "one node survives")
    }
    check(scenario, "RaceDelaysFencing");
}

#[test]
fn an_unarmed_node_runs_nothing_and_is_not_fenced_by_waiting() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 3, 0);
        plan.watchdogs.as_mut().unwrap().timeouts_s[2] = None;
        cut_off(&mut plan, 8000, 15_000);
        let report = run(seed, plan, true);
        let runs_nothing = seen(&report, "EXEC start").iter().all(|(_, node)| *node != "n3");
        must(&report, runs_nothing && seen(&report, "n3 is fenced").is_empty(), "nothing relies on n3")
    }
    check(scenario, "UnarmedNodeGetsNothing");
}

#[test]
fn shutdowns_that_end_the_quorum_wait_for_a_slow_stop() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { policy: ["stop", "freeze"][seed as usize % 2], ..armed(seed, 3, 0) };
        plan.add_resource("slow", ("priority", "0"), "n3");
        for m in 0..2 + seed / 2 % 2 {
            plan.inject(8000 + 10 * seed * m, "stop", move |world| {
                _ = world.request(m as usize, Request::Stop)
            });
        }
        let report = run(seed, plan, true);
        must(&report, reset(&report).is_empty() && after(&report, 8.0, "left cleanly").len() >= 2, "no reset")
    }
    check(scenario, "LastNodeIsNotReset");
}

/// Asks n1 to change the value of an nvpair.
fn set_value(world: &mut World, id: &str, value: &str) {
    world.change(0, |cib| {
        let pair = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some(id)).unwrap();
        cib.set_attr(pair, "value", value);
    });
}

#[test]
fn a_node_that_stops_with_an_unmanaged_resource_is_reset() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = armed(seed, 3, 0);
        plan.add_resource("left", ("is-managed", "true"), "n3");
        plan.inject(6000, "unmanage", |world| set_value(world, "left-a1", "false"));
        plan.inject(8000, "stop", |world| _ = world.request(2, Request::Stop));
        if seed.is_multiple_of(2) {
            plan.inject(9500, "it starts again, cut off", |world| {
                // A slow agent can delay the shutdown.
                if world.machines[2].process.is_some() {
                    return;
                }
                world.isolate(2);
                world.machines[2].enabled = true;
                world.after(1, Event::StartProcess { m: 2, boot: world.machines[2].boot });
            });
        }
        plan.inject(16_000, "manage", |world| set_value(world, "left-a1", "true"));
        let report = run(seed, plan, true);
        let (down, moved) = (after(&report, 8.0, "POWER OFF"), after(&report, 8.0, "EXEC start left"));
        must(&report, reset(&report) == ["n3"] && down.first() < moved.first(), "n3 is down before it moves")
    }
    check(scenario, "UnmanagedResourceKeepsWatchdogArmed");
}

#[test]
fn a_timeout_within_msgwait_is_refused() {
    for (timeout, is_refused) in [("6s", true), ("8s", false)] {
        let mut plan = armed(1, 3, 1);
        plan.inject(8000, "a shorter timeout", move |world| set_value(world, "pill-t", timeout));
        assert_eq!(!seen(&run(1, plan, true), "should be 8s or more").is_empty(), is_refused, "{timeout}");
    }
}

#[test]
fn a_late_mute_or_contested_watchdog_lets_nothing_run_twice() {
    for seed in 0..18 {
        let (nodes, disks) = [(3, 0), (3, 1), (2, 1)][seed as usize / 3 % 3];
        let (mut plan, last) = (armed(seed, nodes, disks), nodes - 1);
        let driver = [Driver::Late, Driver::Mute, Driver::Exact][seed as usize % 3];
        plan.inject(8000, "its core hangs, and then its feeder", move |world| {
            world.pause_process(last, 20_000);
            let watchdog = &mut world.machines[last].watchdog;
            (watchdog.driver, watchdog.has_rival) = (driver, true);
            if driver != Driver::Mute {
                world.later(950, move |world| world.machines[last].watchdog.hung_until = 28_000);
            }
        });
        plan.inject(7999, "and it is cut off", move |world| world.isolate(last));
        let report = run(seed, plan, true);
        must(&report, moves_by(&report, 29.0), "far moves")
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn two_nodes_need_no_disk_while_they_see_each_other() {
    for seed in 1..=4 {
        let mut plan = armed(seed, 2, 1 + seed as usize % 2);
        plan.inject(8000, "the storage fails", |world| {
            world.machines.iter_mut().for_each(|machine| machine.watchdog.lost_until = [28_000; 3])
        });
        let report = run(seed, plan, true);
        must(&report, reset(&report).is_empty(), "no reset").unwrap();
    }
}

#[test]
fn an_old_pill_on_a_late_disk_resets_nothing() {
    let mut plan = armed(1, 3, 3);
    plan.inject(7000, "a disk is late", |world| world.machines[2].watchdog.lost_until[2] = 24_000);
    cut_off(&mut plan, 8000, 4000);
    let report = run(1, plan, true);
    must(&report, reset(&report) == ["n3"], "one reset").unwrap();
}

fn two_nodes_with_witness(seed: u64) -> Plan {
    let quorum =
        QuorumConfig { device: Some(device(Algorithm::FiftyFiftySplit, 2)), ..QuorumConfig::default() };
    let mut plan = Plan { quorum, policy: "stop", ..armed(seed, 2, 0) };
    plan.properties.push(("dc-deadtime", "1s".to_owned()));
    plan.watchdogs.as_mut().unwrap().timeouts_s.fill(Some(5));
    plan
}

#[test]
fn a_witness_with_a_full_disk_lets_the_survivor_live() {
    for seed in 1..=4 {
        let mut plan = two_nodes_with_witness(seed);
        plan.inject(7000, "the disk is full", |world| world.witness.disk_full_until = 29_000);
        plan.inject(8000, "n2 goes", move |world| match seed % 2 {
            0 => world.power_off(1, "crash"),
            _ => _ = world.request(1, Request::Stop),
        });
        let report = run(seed, plan, true);
        must(&report, reset(&report).is_empty() && moves_by(&report, 28.0), "n1 takes over").unwrap();
    }
}

#[test]
fn an_idle_node_does_not_trust_an_old_stop() {
    let mut plan = two_nodes_with_witness(1);
    plan.inject(3000, "n1 loses the witness", |world| _ = world.witness.cut.insert(0));
    plan.inject(4500, "n1 reports that", |world| {
        let (name, value) = ("#witness-problem".to_owned(), Some("cut".to_owned()));
        world.request(0, Request::SetAttribute { node: None, name, value, dampen_ms: None });
    });
    plan.inject(5000, "n2 stops", |world| _ = world.request(1, Request::Stop));
    plan.inject(7000, "n2 starts alone", |world| {
        world.isolate(1);
        world.machines[1].enabled = true;
        world.after(1, Event::StartProcess { m: 1, boot: world.machines[1].boot });
    });
    plan.inject(23_000, "n1 reaches the witness", |world| world.witness.cut.clear());
    plan.inject(25_000, "n2 hangs", |world| world.pause_process(1, 9000));
    let is_hit = is_hit_by("PossibleHoldersDistrusted", || {
        let report = run(1, plan, true);
        must(&report, moves_by(&report, 25.0) && reset(&report) == ["n2"], "far runs on n2 while n1 idles")
            .unwrap();
    });
    assert!(is_hit || !cfg!(debug_assertions));
}

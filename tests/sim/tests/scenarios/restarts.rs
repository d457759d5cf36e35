//! Scenarios in which node processes or machines restart, for an upgrade or after a failure.

use super::*;
use rhapsody_sim::checks::Checks;

/// A plan with fencing and without random faults.
fn quiet(seed: u64, nodes: usize) -> Plan {
    Plan { policy: "stop", ..super::quiet(seed, nodes, Rack::default()) }
}

/// Asserts that the invariants hold and no node is fenced, and returns the log.
fn run_without_fencing(seed: u64, plan: Plan) -> String {
    let report = run(seed, plan, true);
    let log = report.log.join("\n");
    assert!(report.failure.is_none() && !log.contains("FENCE"), "{log}\nseed {seed}: {:?}", report.failure);
    log
}

#[test]
fn refresh_during_detach_starts_no_second_copy() {
    for seed in 0..30 {
        let mut plan = quiet(seed, 3);
        plan.inject(7985 + seed, "refresh", |world| {
            world.request(0, Request::Refresh { resource: None, node: None, strict: false });
        });
        plan.inject(8000, "detach", |world| {
            world.network.link(1, 2).delay_ms = 20;
            world.request(2, Request::Detach);
        });
        assert!(run_without_fencing(seed, plan).contains("detached"), "seed {seed}");
    }
}

#[test]
fn deleted_resource_on_a_detached_node_is_not_released() {
    let mut plan = quiet(1, 3);
    plan.add_resource("old", ("priority", "0"), "n3");
    plan.inject(7000, "delete in maintenance", |world| {
        world.change(0, |cib| {
            let set = cib.by_id("cib-bootstrap-options").unwrap();
            rhapsody_cib::nvpair::set(cib, set, "maintenance-mode", "true");
            ["old", "old-l"].map(|id| cib.by_id(id).unwrap()).into_iter().for_each(|e| cib.remove(e));
        });
    });
    plan.inject(8000, "detach", |world| _ = world.request(2, Request::Detach));
    plan.inject(8050, "refresh", |world| {
        world.request(0, Request::Refresh { resource: Some("old".to_owned()), node: None, strict: false });
    });
    let report = run(1, plan, true);
    assert_eq!(seen(&report, "it runs on n3, which is not online").len(), 1, "{}", log_tail(&report));
}

#[test]
fn a_node_that_has_booted_joins_at_once() {
    let mut plan = quiet(1, 3);
    plan.faults =
        vec![PlannedFault { at: 7000, duration_ms: 9000, fault: Fault::MachineCrash, machine: 2, other: 0 }];
    let report = run(1, plan, true);
    let last = |words| seen(&report, words).last().map_or(f64::NAN, |(at, _)| *at);
    assert!(last(": n1, n2, n3") - last("n3 begins") < 0.020, "{}", log_tail(&report));
}

#[test]
fn stopped_peer_is_not_fenced_after_a_restart() {
    let mut plan = quiet(1, 2);
    plan.inject(8000, "stop", |world| _ = world.request(1, Request::Stop));
    plan.inject(10_000, "restart", |world| restart(world, 0));
    run_without_fencing(1, plan);
}

#[test]
fn a_new_process_has_the_changes_that_its_disk_has_refused() {
    let mut plan = quiet(1, 2);
    plan.inject(7000, "a change that one disk refuses", |world| {
        world.machines[1].disk.refuses_until = 11_000;
        world.change(0, |_| {});
    });
    plan.inject(8000, "stop", |world| _ = world.request(0, Request::Stop));
    plan.inject(10_000, "restart", |world| restart(world, 1));
    plan.inject(18_000, "another change", |world| drop(world.change(1, |_| {})));
    assert_eq!(run_without_fencing(1, plan).matches("ACKNOWLEDGED").count(), 2);
}

/// The DC's disk refuses a change and the other's is slow, so the DC rolls it back. The other node misses that, and
/// restarts with the change on its disk.
#[test]
fn a_refused_change_stays_refused_where_the_withdrawal_is_missed() {
    let mut refused = 0;
    for seed in 1..=20 {
        let mut plan = quiet(seed, 2);
        plan.inject(8000, "a change that the coordinator's disk refuses", |world| {
            world.machines[0].disk.refuses_until = 12_000;
            world.machines[1].disk.stalled_until = 10_100;
            let Some(marker) = world.change(0, |_| {}) else { return };
            world.later(1990, |world| world.network.link(0, 1).cut = true);
            world.later(2140, |world| restart(world, 1));
            world.later(2160, |world| world.network.heal());
            world.later(5000, move |world| Checks::refused(world, 0, &marker));
        });
        refused += run_without_fencing(seed, plan).matches("was refused").count();
    }
    assert_eq!(refused, 20);
}

#[test]
fn votes_that_are_edited_in_a_split_make_no_second_quorum() {
    for boots in [false, true] {
        let mut plan = Plan { fencing: false, ..quiet(1, 3) };
        cut_off(&mut plan, 8000, 12_000);
        plan.inject(11_000, "more votes in the same version", move |world| {
            world.machines[2].corosync.nodes[2].votes = 5;
            if boots {
                world.power_off(2, "reboot");
                world.boot(2);
            }
            restart(world, 2);
        });
        run_without_fencing(1, plan);
    }
}

#[test]
fn a_refused_change_stays_refused_where_a_process_dies_before_its_disk_knows() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3);
        plan.inject(8000, "a change that only the coordinator's disk takes", |world| {
            (1..3).for_each(|m| world.machines[m].disk.refuses_until = 9000);
            let Some(marker) = world.change(0, |_| {}) else { return };
            world.later(1, |world| world.machines[0].disk.slow_until = 8200);
            world.later(100, |world| restart(world, 0));
            world.later(1500, move |world| Checks::refused(world, 0, &marker));
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "RollbackRestored");
}

#[test]
fn rebooted_node_has_no_quorum_with_dropped_nodes() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3) };
        plan.quorum = QuorumConfig {
            last_man_standing: true,
            last_man_standing_window_ms: 1000,
            wait_for_all: Some(seed.is_multiple_of(2)),
            auto_tie_breaker: true,
            ..QuorumConfig::default()
        };
        plan.inject(8000, "n3 is given up", |world| world.isolate(2));
        plan.inject(12_000, "n2 boots, and hears n3 alone", |world| {
            world.power_off(1, "crash");
            world.network.heal();
            world.isolate(0);
            world.after(2000, Event::Boot { m: 1 });
        });
        let report = run(seed, plan, true);
        let is_in_period = |(at, node): &(f64, &str)| *node == "n2" && (12.0..20.0).contains(at);
        let quorate = seen(&report, "quorum: quorum").iter().any(is_in_period);
        must(&report, !quorate, "n1 alone has quorum")
    }
    check(scenario, "UnknownStandingWaitsForAll");
}

#[test]
fn majority_boots_without_waiting_once_all_votes_count() {
    for seed in 0..4 {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3) };
        (plan.quorum.last_man_standing, plan.quorum.last_man_standing_window_ms) = (true, 1000);
        plan.inject(6000, "n3 is given up", |world| world.isolate(2));
        plan.inject(10_000, "it is back", |world| world.network.heal());
        plan.inject(14_000, "all lose power", |world| {
            (0..3).for_each(|m| world.power_off(m, "crash"));
            [(0, 1000), (1, 1000), (2, 8000)]
                .into_iter()
                .for_each(|(m, off)| world.after(off, Event::Boot { m }));
        });
        let report = run(seed, plan, true);
        let quorate = seen(&report, "quorum: quorum").iter().any(|(at, _)| (15.0..21.0).contains(at));
        must(&report, quorate, "n1 and n2 have quorum").unwrap();
    }
}

#[test]
fn rebooted_node_distrusts_an_outdated_standing_set() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 5) };
        plan.quorum.wait_for_all = Some(true);
        (plan.quorum.last_man_standing, plan.quorum.last_man_standing_window_ms) = (true, 6000);
        plan.inject(6000, "n4 and n5 are given up", |world| world.split(&[3, 4]));
        plan.inject(15_000, "n3 is cut off, and they come back", |world| world.split(&[2]));
        plan.inject(19_000, "n2 boots, and hears n3 alone", |world| {
            world.power_off(1, "crash");
            world.split(&[1, 2]);
            world.after(2000, Event::Boot { m: 1 });
        });
        plan.inject(26_000, "healed", |world| world.network.heal());
        let report = run(seed, plan, true);
        let is_in_period = |(at, node): &(f64, &str)| *node == "n2" && (19.0..26.0).contains(at);
        let quorate = seen(&report, "quorum: quorum").iter().any(is_in_period);
        must(&report, !quorate, "n1, n4 and n5 alone have quorum")
    }
    check(scenario, "RestoredVotesPersisted");
}

#[test]
fn power_loss_while_dropping_votes_gives_no_second_quorum() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 5) };
        plan.quorum.wait_for_all = Some(true);
        (plan.quorum.last_man_standing, plan.quorum.last_man_standing_window_ms) = (true, 1000);
        plan.inject(6000, "two are lost, and the disk of n3 is slow", |world| {
            world.machines[2].disk.slow_until = 9000;
            world.split(&[3, 4]);
        });
        plan.inject(8200 + 10 * seed, "n3 boots, and hears those two alone", |world| {
            world.power_off(2, "crash");
            world.split(&[0, 1]);
            world.after(2000, Event::Boot { m: 2 });
        });
        plan.inject(18_000, "healed", |world| world.network.heal());
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "StandingAwaitsDisks");
}

#[test]
fn rebooted_node_does_not_help_a_former_tie_breaker() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 4) };
        plan.quorum = QuorumConfig { auto_tie_breaker: true, ..QuorumConfig::default() };
        plan.inject(8000, "the tie goes from n1 to n2", |world| world.isolate(0));
        plan.inject(12_000, "n4 boots, and hears n1 alone", |world| {
            world.power_off(3, "crash");
            world.split(&[0, 3]);
            world.after(2000, Event::Boot { m: 3 });
        });
        let report = run(seed, plan, true);
        let is_in_period = |(at, node): &(f64, &str)| *node == "n4" && (12.0..20.0).contains(at);
        let quorate = seen(&report, "quorum: quorum").iter().any(is_in_period);
        must(&report, !quorate, "n2 and n3 alone have quorum")
    }
    check(scenario, "UnknownTieBreakerIgnored");
}

#[test]
fn node_with_an_outdated_incarnation_joins() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: seed.is_multiple_of(2), ..quiet(seed, 3) };
        plan.inject(6000, "a start with a clock that is ahead", |world| {
            world.machines[2].incarnation = 3_600_000;
            restart(world, 2);
        });
        plan.inject(10_000, "it is reinstalled", |world| {
            world.power_off(2, "crash");
            world.machines[2].incarnation = 0;
            world.after(6000, Event::Boot { m: 2 });
        });
        // After these restarts, the old incarnation is known only from the status.
        for m in 0..seed as usize % 3 {
            plan.inject(13_000 + 1500 * m as u64, "restart", move |world| restart(world, m));
        }
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "IncarnationRaised");
}

#[test]
fn refused_change_stays_rolled_back_after_a_missed_view() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3) };
        plan.inject(8000, "a change that two disks refuse", |world| {
            let Some(dc) = world.dc() else { return };
            world.machines[dc].disk.refuses_until = 16_000;
            // This disk fails last and recovers first, so its node becomes the DC.
            let disk = &mut world.machines[(dc + 2) % 3].disk;
            (disk.refuses_until, disk.stalled_until) = (10_000, 8200);
            let marker = world.change(dc, |_| {});
            world.checks.must_stay_refused.extend(marker);
            world.later(100, move |world| world.isolate((dc + 1) % 3));
        });
        plan.inject(15_000, "heal", |world| world.network.heal());
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "FormerDcReportsRollback");
}

#[test]
fn dropped_change_does_not_return_from_a_slow_disk() {
    fn restart_when_stored(world: &mut World, marker: String) {
        if world.machines[1].disk.has(&marker) {
            restart(world, 1);
        } else if world.now < 14_000 {
            world.later(20, move |world| restart_when_stored(world, marker));
        }
    }
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3);
        plan.inject(8000, "a new view amid a change", |world| {
            world.machines[0].disk.slow_until = 8001;
            world.machines[1].disk.slow_until = 9000;
            world.machines[2].disk.refuses_until = 8100;
            let Some(marker) = world.change(0, |_| {}) else { return };
            world.checks.must_stay_refused.push(marker.clone());
            // Abandon the request, because the change would be retried for a client that is still waiting.
            let id = marker.trim_start_matches("change-").parse().unwrap();
            world.drive(0, rhapsody_node::Input::Abandoned { id });
            world.later(100, |world| restart(world, 2));
            restart_when_stored(world, marker);
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "DroppedChangeRemembered");
}

#[test]
fn split_while_dropping_votes_gives_no_second_quorum() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 5) };
        plan.quorum.wait_for_all = Some(true);
        (plan.quorum.last_man_standing, plan.quorum.last_man_standing_window_ms) = (true, 3000);
        plan.inject(6000, "two are lost", |world| world.split(&[3, 4]));
        plan.inject(9000 + 30 * seed, "the third goes over to them", |world| world.split(&[0, 1]));
        plan.inject(16_000, "changes on both sides", |world| {
            [0, 3].into_iter().for_each(|m| drop(world.change(m, |_| {})))
        });
        plan.inject(20_000, "healed", |world| world.network.heal());
        let report = run(seed, plan, true);
        must(&report, report.acknowledged <= 1, "one side at most takes changes")
    }
    check(scenario, "StandingChangesInTwoSteps");
}

#[test]
fn node_that_recovered_without_quorum_votes_again() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3) };
        plan.inject(8000, "n1 boots with a torn file while n2 is down", |world| {
            (0..2).for_each(|m| world.power_off(m, "crash"));
            world.machines[0].disk.lost = true;
            world.after(2000, Event::Boot { m: 0 });
            world.after(6000, Event::Boot { m: 1 });
        });
        plan.inject(18_000, "n2 is down again", |world| {
            world.power_off(1, "crash");
            world.after(3000, Event::Boot { m: 1 });
        });
        let report = run(seed, plan, true);
        let is_lost = seen(&report, "quorum: no quorum").iter().any(|(at, _)| (18.0..21.0).contains(at));
        must(&report, !is_lost, "n1 and n3 have quorum")
    }
    check(scenario, "RecoveredNodeVotesAgain");
}

#[test]
fn added_nodes_do_not_form_their_own_cluster() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3) };
        plan.inject(7000, "a change", |world| drop(world.change(0, |_| {})));
        plan.inject(8000, "n2 and n3 are new, and start before n1", |world| {
            (0..3).for_each(|m| world.power_off(m, "crash"));
            for m in [1, 2] {
                world.machines[m].disk = Default::default();
                world.machines[m].disk.added = true;
                world.after(1000, Event::Boot { m });
            }
            world.after(6000, Event::Boot { m: 0 });
        });
        let report = run(seed, plan, true);
        let is_early = seen(&report, "quorum: quorum").iter().any(|(at, _)| (8.0..14.0).contains(at));
        must(&report, !is_early, "they wait for n1")
    }
    check(scenario, "AddedNodesDoNotVote");
}

/// Each new process of n1 uses a higher view number, and the slow disk of n2 stores none of them.
fn with_numbers_that_one_disk_lacks(seed: u64) -> Result<(), String> {
    let mut plan = Plan { fencing: false, ..quiet(seed, 3) };
    plan.inject(7000, "one is cut off", |world| world.isolate(2));
    plan.inject(9000, "a slow disk", |world| world.machines[1].disk.slow_until = 11_500);
    for at in [9000, 10_000] {
        plan.inject(at, "restart", |world| restart(world, 0));
    }
    plan.inject(11_000, "a change that gets no answer", |world| drop(world.change(0, |_| {})));
    plan.inject(11_500, "the two lose power", |world| {
        (0..2).for_each(|m| world.power_off(m, "power cut"));
        world.network.heal();
        world.after(500, Event::Boot { m: 1 });
    });
    plan.inject(15_000, "another change", |world| drop(world.change(1, |_| {})));
    plan.inject(17_000, "all lose power", |world| {
        (0..3).for_each(|m| world.power_off(m, "power cut"));
        (0..3).for_each(|m| world.after(500, Event::Boot { m }));
    });
    let report = run(seed, plan, true);
    must(&report, seen(&report, "ACKNOWLEDGED").len() == 1, "the second change is acknowledged")
}

#[test]
fn prepared_change_does_not_win_by_an_unpersisted_view_number() {
    check(with_numbers_that_one_disk_lacks, "ViewAwaitsDisks");
}

#[test]
fn unblock_gives_an_erased_node_its_vote() {
    let mut plan = super::quiet(1, 3, Rack::default());
    plan.inject(8000, "two come back, one with a new disk", |world| {
        (0..3).for_each(|m| world.power_off(m, "power cut"));
        (world.machines[1].disk, world.machines[1].incarnation) = (Default::default(), 0);
        (0..2).for_each(|m| world.boot(m));
    });
    plan.inject(14_000, "unblock", |world| {
        world.checks.unblocked();
        world.request(0, rhapsody_protocol::Request::CancelWaitForAll);
    });
    let report = run(1, plan, true);
    let starts =
        |during: std::ops::Range<f64>| seen(&report, "EXEC start").iter().any(|(at, _)| during.contains(at));
    let says_why = !seen(&report, "no vote for n2").is_empty();
    must(&report, says_why && !starts(8.0..14.0) && starts(14.0..18.0), "it waits until unblocked").unwrap();
}

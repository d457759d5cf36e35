//! Scenarios for which operations agents are asked to run, and when.

mod crashing;
mod failing;

use super::*;
use rhapsody_cib::{Cib, Element};
use rhapsody_sim::topics::{arrangements, attribute, migration, parameters};

/// A cluster with a group, and a database that is promoted on n1.
fn arranged(seed: u64) -> Plan {
    let mut plan = quiet(seed, 3, Rack::default());
    arrangements::add(&mut plan);
    plan.constraints += "<rsc_location id='p' rsc='database-c' role='Promoted' node='n1' score='50'/>";
    plan
}

fn standby(world: &mut World, m: usize, on: bool) {
    world.change(m, |cib| attribute(cib, m, "standby", on));
}

#[test]
fn dependents_wait_for_a_slow_promotion_across_dc_change() {
    for seed in 1..=10 {
        let mut plan = arranged(seed);
        plan.constraints += arrangements::AFTER_PROMOTION;
        plan.inject(12_000, "another one is promoted", |world| {
            world.slow_agents.push(("promote", 6000));
            standby(world, 0, true);
        });
        plan.inject(14_000, "restart", |world| restart(world, 0));
        let report = run(seed, plan, true);
        let times = |words| after(&report, 12.0, words);
        let (starts, notified) = (times("EXEC start g1"), times("post-promote"));
        let is_right =
            starts.len() == 1 && starts[0] > 18.0 && notified.len() == 2 && times("EXEC promote").len() == 1;
        must(
            &report,
            is_right,
            &format!("one promotion, notified at {notified:?}, then the group at {starts:?}"),
        )
        .unwrap();
    }
}

fn element(cib: &Cib, id: &str) -> Element {
    cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some(id)).unwrap()
}

/// An earlier probe has found the instance promoted on that node.
#[test]
fn an_instance_that_is_being_started_does_not_look_promoted() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = arranged(seed);
        plan.inject(10_000, "refresh", |world| {
            world.request(0, Request::Refresh { resource: None, node: None, strict: false });
        });
        plan.inject(12_000, "standby", |world| standby(world, 0, true));
        plan.inject(19_000, "no more the favourite", |world| {
            world.change(0, |cib| {
                let location = element(cib, "p");
                cib.set_attr(location, "score", "-5");
            });
        });
        plan.inject(20_000, "unstandby", |world| {
            world.slow_agents = vec![("start", 4000); 4];
            standby(world, 0, false);
        });
        plan.inject(21_000, "another plan", |world| restart(world, 2));
        let report = run(seed, plan, true);
        must(&report, after(&report, 20.0, "demote").is_empty(), "no instance is demoted")
    }
    check(scenario, "PendingOperationIsNewest");
}

#[test]
fn notification_about_a_lost_node_does_not_delay_promotion() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = arranged(seed);
        plan.inject(12_000, "agents hang on the news", |world| {
            world.slow_agents = vec![("notify", 15_000); 3];
            standby(world, 2, true);
        });
        plan.inject(12_500, "the promoted one dies", |world| world.power_off(0, "crash"));
        let report = run(seed, plan, true);
        must(&report, after(&report, 12.0, "EXEC promote").first().is_some_and(|at| *at < 20.0), "soon")
    }
    check(scenario, "ObsoleteNotificationCancelled");
}

#[test]
fn shutdown_of_promoted_node_notifies_once() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = arranged(seed);
        plan.inject(12_000, "stop", |world| {
            world.slow_agents.push(("promote", 500));
            world.request(0, Request::Stop);
        });
        let report = run(seed, plan, true);
        let notifications =
            ["pre-demote", "post-demote", "pre-stop", "post-stop", "pre-promote", "post-promote"];
        let times = notifications.map(|kind| after(&report, 12.0, &format!("notify database {kind}")).len());
        must(&report, times == [3, 3, 3, 2, 2, 2], &format!("once for each instance: {times:?}"))
    }
    check(scenario, "ShutdownAwaitsOthers");
}

/// The resources are stopped as `resource delete` does it. The order within the group is checked in every run.
#[test]
fn resources_stop_in_order_before_deletion() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = arranged(seed);
        let ids = ["g", "database-c"];
        plan.inject(12_000, "stop", move |world| {
            world.request(
                1,
                Request::KeepStopped { resources: ids.map(str::to_owned).into(), for_ms: 5000, holder: 1 },
            );
        });
        plan.inject(14_000, "delete", move |world| {
            // The final check must not expect the deleted resources to run.
            world.plan.extra_resources.clear();
            world.change(1, |cib| {
                for id in ["p", ids[0], ids[1]] {
                    let found = element(cib, id);
                    cib.remove(found);
                }
            });
        });
        let report = run(seed, plan, true);
        let times =
            ["EXEC demote", "post-demote", "EXEC stop g"].map(|words| after(&report, 12.0, words).len());
        must(&report, times == [1, 3, 3], "demoted with notifications")
    }
    check(scenario, "StoppedBeforeRemoval");
}

#[test]
fn failed_resource_is_retried_after_failure_timeout() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { resources: Vec::new(), ..quiet(seed, 3, Rack::default()) };
        plan.add_resource("shy", ("failure-timeout", "5s"), "n2");
        plan.inject(6000, "standby", |world| standby(world, 1, true));
        plan.inject(10_000 + 25 * seed, "its start fails", |world| {
            world.agent_faults.push((1, Fault::AgentFailed));
            standby(world, 1, false);
        });
        let report = run(seed, plan, true);
        let there = |words| seen(&report, words).into_iter().filter(|(_, node)| *node == "n2");
        let failed = there("shy_start_0 on n2: rc 1").next().map_or(f64::MAX, |(at, _)| at);
        let is_back = there("EXEC start shy").any(|(at, _)| (4.0..7.5).contains(&(at - failed)));
        must(&report, is_back, "it is back in time")
    }
    check(scenario, "RecheckScheduled");
}

#[test]
fn resource_starts_after_failed_probe_is_cleared() {
    fn correct(cib: &mut Cib) {
        let shy = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some("shy")).unwrap();
        let attributes = cib.append(shy, "instance_attributes");
        cib.set_attr(attributes, "id", "shy-i");
        rhapsody_cib::nvpair::set(cib, attributes, "fake", "right");
    }
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { resources: Vec::new(), ..quiet(seed, 3, Rack::default()) };
        let is_corrected = seed.is_multiple_of(2);
        plan.add_resource("shy", ("failure-timeout", if is_corrected { "0" } else { "5s" }), "n2");
        plan.inject(1, "a probe fails", move |world| world.refuses_probe = Some(seed as usize % 3));
        if is_corrected {
            plan.inject(5000, "corrected", |world| drop(world.change(0, correct)));
        }
        let report = run(seed, plan, true);
        let failed = seen(&report, ": rc 6").first().map_or(f64::MAX, |(at, _)| *at);
        let starts = seen(&report, "EXEC start shy");
        must(&report, starts.iter().any(|(at, _)| (4.0..7.5).contains(&(at - failed))), "it starts in time")
    }
    check(scenario, "FailedProbeRetried");
}

#[test]
fn a_reloadable_parameter_restarts_nothing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.reloads = true;
        for (at, name) in [(8000, "state"), (14_000, "colour")] {
            plan.inject(at, "update", move |world| parameters::set(world, 0, "r1", name));
        }
        let report = run(seed, plan, true);
        let times = ["EXEC stop r1", "EXEC reload-agent r1"].map(|words| after(&report, 8.0, words).len());
        must(&report, times == [1, 1], "one restart, one reload")
    }
    check(scenario, "RestartDigestRecorded");
}

/// The monitor fails before the loss of the DC is detected, during the view change, or afterwards.
#[test]
fn failure_counts_once_despite_dc_loss() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(9400 + 120 * seed, "the coordinator dies, and a monitor fails", |world| {
            let dc = world.dc().unwrap();
            let runs = |m: &usize| *m != dc && world.machines[*m].active.iter().any(|id| id.starts_with('r'));
            let m = (0..3).find(runs).unwrap();
            world.power_off(dc, "crash");
            world.agent_faults.push((m, rhapsody_sim::tally::Fault::AgentFailed));
            world.later(7000, move |world| {
                let cib = world.machines[m].process.as_ref().unwrap().node().cib();
                let is_count =
                    |e: &Element| cib.attr(*e, "name").is_some_and(|name| name.starts_with("fail-count"));
                for count in cib.descendants(cib.root()).filter(is_count) {
                    world.log_line(m, || format!("COUNTED {}", cib.attr(count, "value").unwrap()));
                }
            });
        });
        let report = run(seed, plan, true);
        must(
            &report,
            seen(&report, "COUNTED").len() == 1 && seen(&report, "COUNTED 2").is_empty(),
            "counted once",
        )
    }
    check(scenario, "FailCountFlushed");
}

#[test]
fn migration_target_leaving_in_maintenance_keeps_the_resource() {
    for seed in seeds() {
        let mut plan = quiet(seed, 3, Rack::default());
        migration::add_guest(&mut plan);
        plan.inject(8000, "migrate", |world| drop(world.change(1, |cib| migration::prefer(cib, 1))));
        plan.inject(8030 + 5 * seed, "maintenance", |world| {
            world.change(0, |cib| attribute(cib, 1, "maintenance", true));
        });
        plan.inject(10_500, "stop", |world| _ = world.request(1, Request::Stop));
        plan.inject(18_000, "start", |world| rhapsody_sim::faults::start_again(world, 1));
        no_violation(&run(seed, plan, true)).unwrap();
    }
}

#[test]
fn each_no_quorum_policy_is_applied() {
    for (policy, want) in
        [("stop", [1, 1, 0]), ("demote", [1, 0, 0]), ("freeze", [0, 0, 0]), ("ignore", [0, 0, 1])]
    {
        let mut plan = Plan { policy, fencing: false, ..arranged(1) };
        plan.add_resource("far", ("priority", "0"), "n3");
        plan.inject(12_000, "two die", |world| (1..3).for_each(|m| world.power_off(m, "crash")));
        let report = run(1, plan, true);
        let times = ["EXEC demote", "EXEC stop database", "EXEC start far"]
            .map(|words| after(&report, 12.0, words).len());
        must(&report, times == want, &format!("{policy}: {times:?}")).unwrap();
    }
}

#[test]
fn dependents_wait_for_post_promote_across_a_change() {
    for seed in 1..=10 {
        let mut plan = Plan { clients: vec![14_000], ..arranged(seed) };
        plan.constraints += arrangements::AFTER_PROMOTION;
        plan.inject(12_000, "another one is promoted", |world| {
            world.slow_agents.push(("promote", 4000));
            standby(world, 0, true);
        });
        plan.inject(15_000, "a slow notification", |world| world.slow_agents.push(("notify", 4000)));
        let report = run(seed, plan, true);
        must(&report, after(&report, 12.0, "EXEC start g1")[0] > 20.0, "the group waits").unwrap();
    }
}

#[test]
fn promotion_waits_for_probes() {
    for seed in 1..=10 {
        let mut plan = Plan { clients: vec![14_500], ..arranged(seed) };
        plan.inject(12_000, "maintenance", |world| {
            drop(world.change(0, |cib| attribute(cib, 0, "maintenance", true)))
        });
        plan.inject(14_000, "refresh", |world| {
            world.slow_agents.push(("monitor", 4000));
            world.request(
                0,
                Request::Refresh {
                    resource: Some("database".into()),
                    node: Some("n1".into()),
                    strict: false,
                },
            );
        });
        no_violation(&run(seed, plan, true)).unwrap();
    }
}

#[test]
fn require_any_order_holds_across_a_change() {
    let mut plan = Plan { clients: vec![1000], ..quiet(1, 3, Rack::default()) };
    plan.constraints = "<rsc_order id='o'><resource_set id='any' sequential='false' require-all='false'>\
        <resource_ref id='r1'/><resource_ref id='r2'/></resource_set><resource_set id='then'><resource_ref id='r3'/>\
        </resource_set></rsc_order>".to_owned();
    plan.inject(1, "slow starts", |world| world.slow_agents = vec![("start", 4000); 3]);
    let report = run(1, plan, true);
    must(&report, after(&report, 0.0, "EXEC start r3")[0] > 4.0, "r3 waits").unwrap();
}

/// The transition with the restart ends after the demote.
#[test]
fn a_new_parameter_reaches_the_instance_that_was_demoted_last() {
    for seed in 1..=10 {
        let mut plan = Plan { clients: vec![12_500], ..arranged(seed) };
        plan.inject(12_000, "update", |world| {
            world.slow_agents.push(("demote", 2000));
            parameters::set(world, 0, "database", "port");
        });
        let report = run(seed, plan, true);
        must(&report, after(&report, 12.0, "EXEC start database").len() == 3, "each restarts, once").unwrap();
    }
}

#[test]
fn an_instance_whose_reload_fails_is_demoted_before_another_is_promoted() {
    for seed in 1..=10 {
        let mut plan = Plan { reloads: true, ..arranged(seed) };
        plan.inject(7000, "a reload that hangs", |world| {
            parameters::set(world, 0, "database", "colour");
            world.agent_faults.push((0, Fault::AgentHung));
        });
        let report = run(seed, plan, true);
        if !seen(&report, "AgentHung: reload").is_empty() {
            return must(&report, after(&report, 7.0, "EXEC demote").len() == 1, "it is demoted").unwrap();
        }
    }
    panic!("monitors have always come first");
}

#[test]
fn a_stop_that_hangs_for_longer_than_its_failure_timeout_has_failed() {
    let mut plan = Plan { resources: Vec::new(), ..quiet(1, 3, Rack::default()) };
    plan.add_resource("shy", ("failure-timeout", "5s"), "n2");
    plan.inject(6000, "its stop hangs", |world| {
        world.agent_faults.push((1, Fault::AgentHung));
        standby(world, 1, true);
    });
    let report = run(1, plan, true);
    must(&report, fenced(&report) == ["n2"], "n2 is fenced").unwrap();
}

#[test]
fn late_monitor_is_refused_after_quorum_loss() {
    fn delay_when_it_starts(world: &mut World, late: u64) {
        if world.machines[4].running.values().any(|run| run.operation.task == "start") {
            for (from, to, delay_ms) in [(0, 3, late), (0, 4, late), (3, 4, 200), (4, 3, 200)] {
                world.network.link(from, to).delay_ms = delay_ms;
            }
            world.checks.mark_disturbed(None, world.now + 3000);
            world.later(3000, |world| world.network.heal());
        } else if world.now < 14_000 {
            world.later(1, move |world| delay_when_it_starts(world, late));
        }
    }
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { policy: "stop", fencing: false, ..quiet(seed, 5, Rack::default()) };
        migration::add_guest(&mut plan);
        plan.extra_resources = plan.extra_resources.replace("allow-migrate", "unread");
        plan.inject(6000, "two of five are down", |world| {
            for m in [1, 2] {
                world.power_off(m, "crash");
                world.after(12_000, Event::Boot { m });
            }
        });
        plan.inject(12_000, "a move, and the coordinator is heard late", move |world| {
            world.change(0, |cib| migration::prefer(cib, 4));
            delay_when_it_starts(world, 900 + 10 * seed);
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "MonitorRefusedWithoutQuorum");
}

#[test]
fn delayed_start_is_rescheduled_by_the_next_dc() {
    for seed in 1..=10 {
        let mut plan = Plan { policy: "stop", ..quiet(seed, 3, Rack::default()) };
        migration::add_guest(&mut plan);
        let start = "<op id='s' name='start' interval='0' start-delay='3s'/></operations>";
        plan.extra_resources =
            plan.extra_resources.replace("allow-migrate", "unread").replace("</operations>", start);
        let to = 1 + seed as usize % 2;
        plan.inject(12_000, "a move", move |world| drop(world.change(0, |cib| migration::prefer(cib, to))));
        plan.inject(13_000, "the coordinator's process dies", |world| restart(world, 0));
        let report = run(seed, plan, true);
        let starts = after(&report, 12.0, "EXEC start guest");
        must(&report, starts.first().is_some_and(|at| (15.0..18.0).contains(at)), "after its delay").unwrap();
    }
}

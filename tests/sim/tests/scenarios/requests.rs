//! Scenarios for requests: every request must get a response, and the response must be true.

use super::*;
use rhapsody_protocol::ConfigVersion;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::topics::attribute;

#[test]
fn request_during_a_join_is_answered() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.power_on = vec![0, 0, 8000];
        plan.inject(7000, "a long way", |world| world.network.link(1, 0).delay_ms = 5);
        for at in 8000..8400 {
            plan.inject(at, "ask", |world| _ = world.request(1, Request::CleanFenceHistory { node: None }));
        }
        let report = run(seed, plan, true);
        must(&report, seen(&report, "response: Done").len() == 400, "all are answered")
    }
    check(scenario, "CrossedRequestResent");
}

#[test]
fn members_and_quorum_are_reported_during_a_view_change() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.resources.clear();
        plan.inject(8000, "n3 is stopped", |world| {
            world.network.link(1, 0).delay_ms = 20;
            world.request(2, Request::Stop);
        });
        for at in (8000..8600).step_by(5) {
            plan.inject(at, "ask", move |world| {
                world.request(seed as usize % 2, Request::Quorum);
                world.request(seed as usize % 2, Request::Members);
            });
        }
        let report = run(seed, plan, true);
        let lines = |words| report.log.iter().filter(|line| line.contains(words)).collect::<Vec<_>>();
        let (quorums, members) = (lines("response: Quorum"), lines("response: Members"));
        must(
            &report,
            quorums.iter().any(|line| line.contains("view: 0,")),
            "a request meets the view change",
        )?;
        let has_both = |line: &str| ["quorate: true", "\"n1\"", "\"n2\""].iter().all(|it| line.contains(it));
        must(&report, quorums.iter().all(|line| has_both(line)), "n1 and n2 keep their quorum")?;
        must(
            &report,
            members.iter().all(|line| line.matches("online: true").count() >= 2),
            "both stay online",
        )
    }
    (0..4).for_each(|seed| scenario(seed).unwrap());
}

#[test]
fn change_succeeds_during_a_node_shutdown() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.resources.clear();
        // The node that stops is either the DC or another one.
        let (leaves, asks) = [(0, 1), (2, 0), (2, 1)][seed as usize % 3];
        plan.inject(8000, "stop", move |world| _ = world.request(leaves, Request::Stop));
        plan.inject(7990 + seed, "change", move |world| _ = world.change(asks, |_| {}));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "ACKNOWLEDGED").len() == 1, "it is acknowledged")
    }
    check(scenario, "LostChangeRetried");
}

#[test]
fn change_adopted_by_a_new_dc_is_acknowledged() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "change", |world| _ = world.change(1, |_| {}));
        plan.inject(8000 + seed, "cut off", |world| world.isolate(0));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "ACKNOWLEDGED").len() == 1, "it is acknowledged")
    }
    check(scenario, "AdoptedChangeRetried");
}

#[test]
fn change_during_a_short_two_node_split_is_acknowledged() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.broken = true));
        cut_off(&mut plan, 8000, 1500);
        plan.inject(7980 + 30 * seed, "change", move |world| _ = world.change(seed as usize % 2, |_| {}));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "ACKNOWLEDGED").len() == 1, "it is acknowledged")
    }
    check(scenario, "AdoptedChangeRetried");
}

fn grant(world: &mut World, granted: bool) {
    let values = Some([("granted".to_owned(), Some(granted.to_string()))].into());
    world.request(0, Request::SetTicket { ticket: "T".to_owned(), values });
}

/// The resource `site` runs on n2 while the ticket is granted, which it is from the fifth second on.
fn with_ticket(seed: u64) -> Plan {
    let mut plan = quiet(seed, 3, Rack::default());
    plan.add_resource("site", ("priority", "0"), "n2");
    plan.constraints += "<rsc_ticket id='t' rsc='site' ticket='T' loss-policy='stop'/>";
    plan.inject(5000, "grant", |world| grant(world, true));
    plan
}

#[test]
fn acknowledged_ticket_revocation_is_not_lost() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_ticket(seed);
        plan.inject(10_000, "revoke", |world| grant(world, false));
        plan.inject(9990 + seed, "cut off", |world| world.isolate(0));
        let report = run(seed, plan, true);
        let is_confirmed = seen(&report, "response: Done").iter().any(|(at, _)| (10.0..30.0).contains(at));
        must(
            &report,
            if is_confirmed { seen(&report, "EXEC stop site").len() == 1 } else { seed < 30 },
            "it stops",
        )
    }
    check(scenario, "TicketAwaitsReceipts");
}

#[test]
fn a_ticket_outlives_the_processes_of_all_nodes() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_ticket(seed);
        plan.inject(10_000, "all restart", |world| (0..3).for_each(|m| restart(world, m)));
        let report = run(seed, plan, true);
        let times = |task: &str| seen(&report, &format!("EXEC {task} site")).len();
        must(&report, (times("start"), times("stop")) == (1, 0), "it runs on")
    }
    check(scenario, "TicketsRestored");
}

#[test]
fn transition_delay_batches_events() {
    let mut plan = quiet(1, 3, Rack::default());
    plan.inject(6000, "a delay", |world| {
        world.change(0, |cib| {
            let config = cib.crm_config_mut();
            let set = cib.children(config).next().unwrap();
            rhapsody_cib::nvpair::set(cib, set, "transition-delay", "2s");
        });
    });
    for (at, node) in [(10_000, "n1"), (11_000, "n2")] {
        plan.inject(at, "refresh", move |world| {
            world.request(0, Request::Refresh { resource: None, node: Some(node.to_owned()), strict: false });
        });
    }
    let report = run(1, plan, true);
    let probes: Vec<f64> = seen(&report, "EXEC monitor").into_iter().map(|(at, _)| at).collect();
    let any = |from, to| probes.iter().any(|at| (from..to).contains(at));
    must(
        &report,
        !any(10.0, 12.0) && any(12.0, 12.2) && !any(12.5, 14.0),
        "all is probed 2 s after the first",
    )
    .unwrap();
}

#[test]
fn temporary_ban_is_removed_when_its_originating_node_is_lost() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.add_resource("far", ("priority", "0"), "n3");
        // The request goes either to the DC or to another node.
        let asks = seed as usize % 2;
        plan.inject(8000, "move", move |world| {
            world.change(asks, |cib| {
                let id = rhapsody_cib::ids::for_now("cli-ban-far-on-n3", 1, &format!("n{}", asks + 1));
                let section = cib.constraints_mut();
                let ban = cib.append(section, "rsc_location");
                for (name, value) in [("id", &*id), ("rsc", "far"), ("node", "n3"), ("score", "-INFINITY")] {
                    cib.set_attr(ban, name, value);
                }
            });
        });
        plan.inject(10_000, "its node dies", move |world| world.power_off(asks, "crash"));
        let report = run(seed, plan, true);
        let is_back = seen(&report, "far_start_0 on n3").iter().any(|(at, _)| (10.0..20.0).contains(at));
        must(&report, is_back, "it runs on n3 again")
    }
    check(scenario, "OrphanedBanRemoved");
}

#[test]
fn empty_change_beats_a_lost_nodes_prepared_change() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2 + seed as usize % 2, Rack::default());
        plan.inject(8000, "n1 is cut off, prepares a change, and dies", |world| {
            world.isolate(0);
            world.change(0, |cib| attribute(cib, 1, "unheard", true));
            world.later(300, |world| world.power_off(0, "crash"));
            world.after(1000, Event::Boot { m: 0 });
        });
        plan.inject(20_000, "n2 is told to leave all as it is", |world| {
            let Some(process) = &world.machines[1].process else { return };
            let (admin_epoch, epoch) = process.node().belief().config;
            let (patch, base) = (String::new(), ConfigVersion { admin_epoch, epoch });
            world.request(1, Request::Apply { patch, base, force: false, user: None, groups: Vec::new() });
        });
        plan.inject(22_000, "n1 is heard again", |world| world.network.heal());
        plan.inject(26_000, "a look", |world| {
            let process = world.machines[1].process.as_ref();
            if process.is_none_or(|process| process.node().configuration().to_xml().contains("unheard")) {
                Checks::fail(world, "the change has come into force".to_owned());
            }
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "EmptyChangeWritten");
}

#[test]
fn a_request_is_repeated_if_its_dc_has_lost_the_node_and_the_response() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3, Rack::default()) };
        plan.inject(8000, "n2 sets an attribute, and pauses", |world| {
            world.network.link(0, 1).cut = true;
            world.later(5000, |world| world.network.heal());
            let (name, value) = ("score".to_owned(), Some("100".to_owned()));
            world.request(1, Request::SetAttribute { node: None, name, value, dampen_ms: None });
            world.later(30, |world| world.pause_machine(1, 6000));
            world.later(8000, |world| {
                let node = world.machines[1].process.as_ref().unwrap().node();
                if node.own_attribute("score") != Some("100") {
                    Checks::fail(world, "the attribute is lost".to_owned());
                }
            });
        });
        let report = run(seed, plan, true);
        must(&report, after(&report, 14.0, "response: Done").len() == 1, "it is answered")
    }
    check(scenario, "UnansweredRequestResent");
}

/// Like a health check, the resource is not probed on n2, and so has no history there.
#[test]
fn a_cleanup_clears_the_selected_fail_counts_that_have_no_history() {
    const NAMES: [&str; 3] =
        ["fail-count-check#start_0", "last-failure-check#start_0", "fail-count-check#monitor_5000"];
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        plan.add_resource("check", ("target-role", "Stopped"), "n1");
        plan.add_resource("other", ("target-role", "Stopped"), "n1");
        plan.constraints +=
            "<rsc_location id='unprobed' rsc='check' node='n2' score='0' resource-discovery='never'/>";
        for name in NAMES {
            plan.inject(8000, "a failure", move |world| {
                let (name, value) = (name.to_owned(), Some("1".to_owned()));
                world.request(1, Request::SetAttribute { node: None, name, value, dampen_ms: None });
            });
        }
        for (at, resource, node, operation, remaining) in [
            (10_000, Some("other"), None, None, &NAMES[..]),
            (12_000, Some("check"), Some("n1"), None, &NAMES[..]),
            (14_000, Some("check"), None, Some("start"), &NAMES[2..]),
            (16_000, None, None, None, &NAMES[3..]),
        ] {
            plan.inject(at, "cleanup", move |world| {
                let [resource, node, operation] =
                    [resource, node, operation].map(|it: Option<&str>| it.map(str::to_owned));
                let interval_ms = operation.as_ref().map(|_| 0);
                world.request(0, Request::Cleanup { resource, node, operation, interval_ms, strict: false });
                world.later(1000, move |world| {
                    let node = world.machines[1].process.as_ref().unwrap().node();
                    let found =
                        Vec::from_iter(NAMES.into_iter().filter(|name| node.own_attribute(name).is_some()));
                    if found != remaining {
                        Checks::fail(world, format!("the cleanup at {at} has left {found:?}"));
                    }
                });
            });
        }
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "CountWithoutHistoryCleared");
}

/// The DC's disk stalls, so the next view has another DC, which confirms the adopted change. A join ends that view at once.
#[test]
fn an_adopted_change_is_acknowledged_although_its_first_confirmation_is_lost() {
    let scenario = || no_violation(&run(135924648, Plan::with_topics(135924648, 38), true)).unwrap();
    assert!(is_hit_by("AdoptedStampKept", scenario) || !cfg!(debug_assertions));
}

/// n3 misses a change, and boots into a split. Its own change would lose the merge against that of the quorum.
#[test]
fn one_of_three_nodes_takes_no_change_although_it_ignores_quorum() {
    for wait_for_all in [true, false] {
        let mut plan = Plan { policy: "ignore", fencing: false, ..quiet(1, 3, Rack::default()) };
        plan.quorum.wait_for_all = Some(wait_for_all);
        plan.inject(7000, "n3 restarts", |world| restart(world, 2));
        cut_off(&mut plan, 7000, 2000);
        plan.inject(7010, "change", |world| drop(world.change(0, |_| {})));
        plan.inject(8500, "change", |world| drop(world.change(2, |_| {})));
        let report = run(1, plan, true);
        let is_refused = seen(&report, "was refused: Error(NoQuorum)").iter().any(|(_, node)| *node == "n3");
        must(&report, is_refused && seen(&report, "lost against").is_empty(), "n3 refuses its change")
            .unwrap();
    }
}

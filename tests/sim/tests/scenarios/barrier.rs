//! The start of a view, in which the DC has only the status that its members have flushed.

use super::*;
use rhapsody_sim::topics::arrangements::AFTER_ANOTHER;
use rhapsody_sim::topics::attribute;
use rhapsody_sim::world::defects::{Broken, Defect};

/// When n3 loses its power.
const LOSS_MS: u64 = 12_000;

/// n1, n2 and n3 are a quorum of five nodes, and r3 runs on n2. n3 dies, and n4 comes back. n2 notices the loss only after
/// it has flushed its status into the view with n4, and then begins to stop r3.
fn quorum_is_lost_in_a_view_change(seed: u64) -> Plan {
    let mut plan = Plan {
        fencing: false,
        policy: "stop",
        resources: vec!["r3".to_owned()],
        power_on: vec![0, 0, 0, 0, 30_000],
        ..quiet(seed, 5, Rack::default())
    };
    for node in ["n1", "n3", "n4", "n5"] {
        plan.constraints +=
            &format!("<rsc_location id='r3-{node}' rsc='r3' node='{node}' score='-INFINITY'/>");
    }
    plan.inject(1, "no start is slow by chance", |world| world.prompt_starts = true);
    plan.inject(6000, "n4 is cut off", |world| world.isolate(3));
    plan.inject(LOSS_MS - 1000, "late packets", move |world| {
        world.network.link(2, 1).delay_ms = 40 + 3 * seed;
        world.network.link(1, 0).delay_ms = 300;
        world.network.link(1, 3).delay_ms = 300;
    });
    plan.inject(LOSS_MS, "n3 dies", |world| world.power_off(2, "crash"));
    plan.inject(LOSS_MS + 100, "n4 is back", |world| {
        for other in [0, 1] {
            world.network.link(3, other).cut = false;
            world.network.link(other, 3).cut = false;
        }
    });
    plan
}

/// The scenario passes, and without the barrier some seed violates this invariant.
fn needs_barrier(plan: fn(u64) -> Plan, invariant: &str) {
    let is_violated = |seed| {
        let report = rhapsody_node::with_bug("StartsBeforeReceipts", || run(seed, plan(seed), false));
        report.failure.is_some_and(|failure| failure.violations[0].contains(invariant))
    };
    assert!((1..=SEEDS).any(is_violated) || !cfg!(debug_assertions), "{invariant} holds without the barrier");
}

#[test]
fn nothing_starts_after_a_resource_that_another_node_is_stopping() {
    fn plan(seed: u64) -> Plan {
        let mut plan = quorum_is_lost_in_a_view_change(seed);
        plan.extra_resources +=
            "<group id='g'><primitive id='g1' class='ocf' provider='heartbeat' type='Dummy'/></group>";
        plan.constraints += AFTER_ANOTHER;
        plan.constraints += "<rsc_location id='g-n3' rsc='g' node='n3' score='100'/>\
            <rsc_location id='g-n2' rsc='g' node='n2' score='-INFINITY'/>";
        plan.inject(LOSS_MS, "a slow stop", |world| world.slow_agents.push(("stop", 3000)));
        plan
    }
    check(|seed| no_violation(&run(seed, plan(seed), true)), "LateOperationAdopted");
    needs_barrier(plan, "S10");
}

#[test]
fn no_monitor_begins_for_a_resource_that_its_node_has_just_stopped() {
    fn plan(seed: u64) -> Plan {
        let mut plan = quorum_is_lost_in_a_view_change(seed);
        let standby =
            |is_on| move |world: &mut World| _ = world.change(0, |cib| attribute(cib, 1, "standby", is_on));
        plan.inject(8000, "standby", standby(true));
        // The start ends during the view change, so its monitor is the first action of the new view.
        plan.inject(LOSS_MS - 1100, "a slow start", |world| world.slow_agents.push(("start", 1850)));
        plan.inject(LOSS_MS - 1100, "unstandby", standby(false));
        plan
    }
    check(|seed| no_violation(&run(seed, plan(seed), true)), "ActionAwaitsReceipts");
    needs_barrier(plan, "S13");
}

/// The local stop waits behind a start, whose result then takes the slot of the pending stop.
#[test]
fn a_stop_that_has_waited_for_a_start_is_pending_in_the_next_view() {
    let scenario = |seed| {
        let mut plan = quorum_is_lost_in_a_view_change(seed);
        let standby =
            |is_on| move |world: &mut World| _ = world.change(0, |cib| attribute(cib, 1, "standby", is_on));
        plan.inject(8000, "standby", standby(true));
        plan.inject(LOSS_MS - 1100, "a slow start and stop", move |world| {
            world.slow_agents.extend([("start", 2000 + 15 * seed), ("stop", 3000)]);
        });
        plan.inject(LOSS_MS - 1100, "unstandby", standby(false));
        no_violation(&run(seed, plan, true))
    };
    check(scenario, "PendingRecordRestored");
}

/// A start fails during the view change, and the local stop after it ends before the install too.
#[test]
fn a_failure_that_a_stop_has_followed_reaches_the_next_view() {
    let scenario = |seed| {
        let mut plan = quorum_is_lost_in_a_view_change(seed);
        let standby =
            |is_on| move |world: &mut World| _ = world.change(0, |cib| attribute(cib, 1, "standby", is_on));
        plan.inject(8000, "standby", standby(true));
        plan.inject(LOSS_MS - 1100, "a slow start that fails", move |world| {
            world.slow_agents.extend([("start", 1500 + 25 * seed), ("stop", 5)]);
            let broken =
                Broken { action: "start", machine: None, defect: Defect::Fails, until: LOSS_MS + 3000 };
            world.broken_agents.push(broken);
        });
        plan.inject(LOSS_MS - 1100, "unstandby", standby(false));
        no_violation(&run(seed, plan, true))
    };
    check(scenario, "HiddenFailureResent");
}

/// A process dies after a probe, and the next one repeats it. The DC orders the start before that result arrives.
#[test]
fn a_result_that_crosses_an_intent_does_not_hide_it() {
    let scenario = |seed| no_violation(&run(seed, Plan::with_topics(seed, 38), true));
    let is_hit =
        |seed| is_hit_by("CrossedIntentResent", || scenario(seed).unwrap_or_else(|why| panic!("{why}")));
    assert!([135300307, 135300371].into_iter().chain(1..=200).any(is_hit) || !cfg!(debug_assertions));
}

/// A stop is pending, and a refresh has erased the probe before it. The local stop repeats that stop.
#[test]
fn a_result_that_a_refresh_has_erased_is_not_submitted_again() {
    let scenario = |seed| {
        let mut plan = quorum_is_lost_in_a_view_change(seed);
        for at in [9000, LOSS_MS - 1200] {
            let request = Request::Refresh { resource: None, node: None, strict: false };
            plan.inject(at, "refresh", move |world| _ = world.request(0, request.clone()));
        }
        plan.inject(LOSS_MS - 1500, "a slow stop for a standby", |world| {
            world.slow_agents.push(("stop", 4500));
            world.change(0, |cib| attribute(cib, 1, "standby", true));
        });
        no_violation(&run(seed, plan, true))
    };
    check(scenario, "SecondStopResentAlone");
}

#[test]
fn a_member_without_a_receipt_delays_starts_only_until_it_is_left_out() {
    /// Once n1 has a view without n4, nothing but heartbeats gets from n3 to n1.
    fn silence_after_the_flush(world: &mut World) {
        let view = world.machines[0].process.as_ref().and_then(|process| process.node().belief().view);
        if view.is_some_and(|view| view.members.len() == 4) {
            world.network.drops_data = Some([2, 0]);
            world.later(1800, |world| world.network.drops_data = None);
        } else {
            world.later(1, silence_after_the_flush);
        }
    }
    let scenario = |seed| {
        let mut plan = Plan { resources: Vec::new(), ..quiet(seed, 5, Rack::default()) };
        plan.add_resource("service", ("priority", "0"), "n4");
        plan.inject(8000, "n4 dies", |world| {
            world.checks.mark_disturbed(None, 15_000);
            world.network.link(0, 2).delay_ms = 20;
            world.power_off(3, "crash");
            silence_after_the_flush(world);
        });
        let report = run(seed, plan, true);
        let first = |words| after(&report, 8.0, words).first().copied().unwrap_or(f64::INFINITY);
        let (view, left_out) = (first("view_installed"), first("n3 is left out"));
        must(&report, first("FENCE n4") < view + 0.5, "the fencing does not wait")?;
        must(&report, (view + 1.5..view + 2.0).contains(&left_out), "n3 has as long as for a flush")?;
        must(
            &report,
            (left_out..left_out + 4.0).contains(&first("EXEC start service")),
            "the service starts then",
        )
    };
    check(scenario, "MemberWithoutReceiptLeftOut");
}

/// Five nodes on links of 512 kbit/s. The proposer is not the DC, and its install takes four seconds to one member.
#[test]
fn a_member_whose_install_is_slow_is_not_left_out() {
    let is_hit = is_hit_by("ReceiptAwaitsInstall", || {
        let mut plan = Plan::with_topics(73012967, 37);
        plan.injections
            .retain(|injection| !["a slow processor", "a tolerated pause"].contains(&injection.name));
        no_violation(&run(73012967, plan, true)).unwrap_or_else(|why| panic!("{why}"));
    });
    assert!(is_hit || !cfg!(debug_assertions));
}

//! A setting that excuses some violations must not excuse all. Each plan here has such a setting, and a planted bug that
//! the setting does not explain.

use super::*;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_sim::busy::{Incident, Scene, Writer};
use rhapsody_sim::checks::Exemption;
use rhapsody_sim::topics::{arrangements, attribute, neighbours};
use rhapsody_sim::world::witness;
use rhapsody_witness::Algorithm;

/// The plan must pass, and with the bug its first violation must contain `what`.
fn notices(plan: Plan, bug: &'static str, what: &str) {
    no_violation(&run(1, plan.clone(), true)).unwrap_or_else(|why| panic!("{why}"));
    let report = rhapsody_node::with_bug(bug, || run(1, Plan { bug: Some(bug), ..plan }, true));
    let violation = report.failure.as_ref().map(|failure| &failure.violations[0]);
    assert!(violation.is_some_and(|text| text.contains(what)), "{bug}: {violation:?}\n{}", log_tail(&report));
}

fn without_fencing(nodes: usize) -> Plan {
    Plan { fencing: false, policy: "stop", ..quiet(1, nodes, Rack::default()) }
}

fn lower_votes(plan: &mut Plan, m: usize) {
    plan.inject(6000, "the votes count as lowered", move |world| world.checks.override_votes(m));
}

/// Cuts the power of these machines at 8 s, for 10 s.
fn power_cut(plan: &mut Plan, machines: std::ops::Range<usize>) {
    plan.inject(8000, "power cut", move |world| {
        for m in machines.clone() {
            world.checks.mark_disturbed(Some(m), 18_000);
            world.power_off(m, "power cut");
            world.after(10_000, Event::Boot { m });
        }
    });
}

fn change(plan: &mut Plan, at: u64) {
    plan.inject(at, "change", |world| drop(world.change(0, |_| {})));
}

#[test]
fn no_setting_excuses_a_double_start_within_one_view() {
    for mut plan in [without_fencing(3), Plan { policy: "ignore", ..quiet(1, 3, Rack::default()) }] {
        for (at, is_on) in [(8000, true), (12_000, false)] {
            plan.inject(at, "standby", move |world| {
                _ = world.change(0, |cib| attribute(cib, 0, "standby", is_on))
            });
        }
        notices(plan, "SkipsStops", "S1:");
    }
}

#[test]
fn a_frozen_partition_starts_only_its_own_resources() {
    let mut plan = Plan { policy: "freeze", ..without_fencing(3) };
    power_cut(&mut plan, 1..3);
    notices(plan, "StartsWhileFrozen", "without quorum");
}

#[test]
fn a_tie_breaker_a_witness_or_lowered_votes_elsewhere_give_no_quorum_to_one_node_of_four() {
    let [mut tie, mut witnessed, mut lowered] = [4; 3].map(without_fencing);
    tie.quorum.auto_tie_breaker = true;
    witnessed.quorum.device = Some(witness::device(Algorithm::FiftyFiftySplit, 4));
    lower_votes(&mut lowered, 3);
    for mut plan in [tie, witnessed, lowered] {
        power_cut(&mut plan, 1..4);
        notices(plan, "CountsMinorities", "S2: n1 claims quorum");
    }
}

#[test]
fn ignoring_quorum_does_not_give_it_to_two_partitions() {
    let mut plan = Plan { policy: "ignore", ..without_fencing(3) };
    plan.quorum.last_man_standing = true;
    cut_off(&mut plan, 8000, 5000);
    notices(plan, "CountsMinorities", "S2: two partitions");
}

#[test]
fn last_man_standing_leaves_a_majority_its_quorum() {
    let mut plan = without_fencing(3);
    plan.quorum.last_man_standing = true;
    plan.inject(15_000, "power cut", |world| world.power_off(2, "power cut"));
    notices(plan, "NeedsAllVotes", "needlessly");
}

#[test]
fn a_change_is_lost_only_to_a_partition_that_could_act() {
    let (mut pair, mut lowered) = (without_fencing(2), without_fencing(3));
    lower_votes(&mut lowered, 0);
    for plan in [&mut pair, &mut lowered] {
        let last = plan.nodes - 1;
        power_cut(plan, last..last + 1);
        change(plan, 14_000);
    }
    // n1 starts alone. It acknowledges the change once it has fenced its peer, which it has never met.
    let mut alone = Plan { power_on: vec![0, 25_000], ..quiet(1, 2, Rack::default()) };
    alone.quorum.wait_for_all = Some(false);
    change(&mut alone, 1500);
    for plan in [pair, lowered, alone] {
        notices(plan, "PrefersOldestCopy", "was acknowledged and is gone");
    }
}

#[test]
fn a_view_of_all_nodes_uses_no_version_twice() {
    let (mut lowered, mut stateless) = (without_fencing(3), without_fencing(3));
    lower_votes(&mut lowered, 0);
    stateless.inject(6000, "a change counts as unrecorded", |world| {
        _ = world.checks.unrecorded.insert("x".into())
    });
    for mut plan in [without_fencing(2), Plan { policy: "ignore", ..without_fencing(3) }, lowered, stateless]
    {
        change(&mut plan, 8000);
        notices(plan, "KeepsVersion", "different digest");
    }
}

/// The record is acknowledged at about 9 s, and no disk has it before 25 s.
fn with_unstored_record(nodes: usize) -> Plan {
    let mut plan = without_fencing(nodes);
    plan.inject(7000, "disks fail", |world| {
        world.machines.iter_mut().for_each(|machine| machine.disk.refuses_until = 25_000)
    });
    plan.inject(8000, "record", |world| drop(world.record(0)));
    plan
}

#[test]
fn a_record_of_two_nodes_is_lost_only_in_a_split() {
    let mut plan = with_unstored_record(2);
    plan.inject(12_000, "n2 restarts", |world| restart(world, 1));
    notices(plan, "DropsRecordsInMerge", "S15: view");
}

#[test]
fn a_record_that_is_lost_is_logged() {
    let mut plan = with_unstored_record(3);
    cut_off(&mut plan, 10_000, 12_000);
    plan.inject(13_000, "the quorum loses its memory", |world| {
        for m in 0..2 {
            world.power_off(m, "power cut");
            world.after(1000, Event::Boot { m });
        }
    });
    notices(plan, "LosesRecordsInSilence", "its log does not say so");
}

#[test]
fn a_stop_that_the_dc_has_ordered_is_no_fault_of_the_view() {
    fn set_role(world: &mut World, role: &'static str) {
        world.change(0, |cib: &mut Cib| {
            let r3 = cib.primitive("r3").unwrap();
            let meta = nvpair::block_mut(cib, r3, "meta_attributes");
            nvpair::set(cib, meta, "target-role", role);
        });
    }
    let mut plan = without_fencing(3);
    arrangements::add(&mut plan);
    plan.constraints += arrangements::AFTER_ANOTHER;
    plan.inject(12_000, "disable", |world| {
        neighbours::slow_down(world, "r3", "stop", 4000);
        set_role(world, "Stopped");
    });
    plan.inject(13_000, "enable", |world| set_role(world, "Started"));
    notices(plan, "OverlooksEarlierOperations", "after the stop of r3");
}

#[test]
fn an_unknown_role_in_maintenance_excuses_only_the_promotion() {
    let mut plan = without_fencing(3);
    arrangements::add(&mut plan);
    plan.properties.push(("cluster-recheck-interval", "15min".to_owned()));
    for (at, is_on) in [(10_000, true), (25_000, false)] {
        plan.inject(at, "maintenance", move |world| {
            _ = world.change(0, |cib| attribute(cib, 0, "maintenance", is_on))
        });
        plan.inject(at + 4000, "standby", move |world| {
            let (name, value) = ("standby".to_owned(), is_on.then(|| "on".to_owned()));
            world.request(1, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        });
    }
    plan.inject(11_000, "the probe of the primary fails", |world| {
        world.agent_faults.push((0, Fault::AgentFailed));
        let (resource, node) = (Some("database".to_owned()), Some("n1".to_owned()));
        world.request(0, Request::Refresh { resource, node, strict: false });
    });
    assert!(run(1, plan.clone(), false).tally.audit.waived(Exemption::RoleInMaintenanceIsUnknown) > 0);
    notices(plan, "OverlooksAttributes", "L2: ");
}

#[test]
fn a_change_that_an_earlier_split_has_lost_excuses_no_record() {
    let mut plan = Plan { witness_is_stateless: true, ..without_fencing(2) };
    plan.quorum = QuorumConfig {
        device: Some(witness::device(Algorithm::FiftyFiftySplit, 2)),
        ..QuorumConfig::default()
    };
    plan.inject(1, "a change counts as unrecorded", |world| {
        world.checks.unrecorded.insert("x".into());
        world.checks.unrecorded_in_split.insert("x".into());
    });
    power_cut(&mut plan, 1..2);
    plan.inject(12_000, "the disk fails", |world| world.machines[0].disk.refuses_until = 25_000);
    plan.inject(15_000, "record", |world| drop(world.record(0)));
    notices(plan, "DropsRecordsInMerge", "S15: view");
}

#[test]
fn a_promotion_without_its_notifications_is_noticed() {
    let crowd = neighbours::Crowd { machine: 1, ..Default::default() };
    let scene = Scene { incident: Incident::PowerCut, crowd, writers: vec![Writer::Score], ..Scene::draw(1) };
    let scene = Scene { notice_ms: 600, scheduler_ms: 0, ..scene };
    notices(scene.plan(1), "DropsOwedNotifications", "has had no post-promote");

    // The candidate changes while the agents are notified.
    let mut plan = without_fencing(3);
    arrangements::add(&mut plan);
    plan.inject(10_000, "the primary leaves", |world| {
        neighbours::slow_down(world, "database", "notify", 1500);
        world.checks.mark_disturbed(Some(0), 30_000);
        world.power_off(0, "power cut");
    });
    plan.inject(12_000, "a higher score", |world| {
        let (name, value) = ("master-database".to_owned(), Some("100".to_owned()));
        world.request(2, Request::SetAttribute { node: None, name, value, dampen_ms: None });
    });
    notices(plan, "RemembersAnyAnnouncement", "after a pre-promote of");
}

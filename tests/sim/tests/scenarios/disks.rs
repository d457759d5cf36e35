//! Changes beside disks that fail or are slow.

use super::*;
use rhapsody_node::Input;
use rhapsody_node::config::CorosyncConf;
use rhapsody_sim::topics::attribute;

/// The time at which the faults of these scenarios are over.
const REPAIRED_MS: u64 = 25_000;

/// The disks of the DC and of the `others` that follow it are full, and then a change is made.
fn change_on_full_disks(seed: u64, nodes: usize, others: usize, until: u64) -> Report {
    let mut plan = quiet(seed, nodes, Rack::default());
    plan.inject(8000, "change", move |world| {
        let dc = world.dc().unwrap();
        for m in dc..=dc + others {
            world.machines[m % nodes].disk.refuses_until = until;
        }
        world.change(seed as usize % nodes, |_| {});
    });
    run(seed, plan, true)
}

#[test]
fn a_change_needs_no_disk_on_the_dc() {
    let scenario = |seed| {
        [2, 3].into_iter().try_for_each(|nodes| {
            let report = change_on_full_disks(seed, nodes, 0, REPAIRED_MS);
            must(
                &report,
                after(&report, 8.0, "ACKNOWLEDGED").first().is_some_and(|at| *at < 9.0),
                "it is made",
            )
        })
    };
    check(scenario, "ChangeCommittedWithoutDcDisk");
}

#[test]
fn a_change_needs_a_quorum_of_disks_and_their_warning_ends_by_itself() {
    let scenario = |seed| {
        [2, 3].into_iter().try_for_each(|nodes| {
            let report = change_on_full_disks(seed, nodes, 1, 15_000);
            must(
                &report,
                seen(&report, "was refused: the change is not on disk").len() == 1,
                "it is refused",
            )?;
            let repaired = after(&report, 8.0, "the disk takes changes again");
            let is_timely = repaired.len() == 2 && repaired.iter().all(|at| (15.0..21.0).contains(at));
            must(&report, is_timely, "both nodes notice the repair")
        })
    };
    check(scenario, "FailedDiskProbed");
}

#[test]
fn slow_disks_beside_a_writing_agent_change_no_view() {
    for (seed, nodes) in seeds().flat_map(|seed| [(seed, 2), (seed, 3)]) {
        let mut plan = quiet(seed, nodes, Rack::default());
        plan.inject(7000, "slow disks", |world| {
            world.machines.iter_mut().for_each(|machine| machine.disk.slow_until = REPAIRED_MS);
        });
        plan.inject(8000, "change", |world| _ = world.change(1, |_| {}));
        for at in [8500, 13_500, 18_500] {
            plan.inject(at, "record", |world| _ = world.record(0));
        }
        let report = run(seed, plan, true);
        let is_calm = after(&report, 7.0, "view_installed").is_empty();
        must(&report, is_calm && report.acknowledged >= 1, "the DC stays, and makes the change").unwrap();
    }
}

/// A new corosync.conf makes the DC write the change again, while its first write is still under way.
#[test]
fn a_slow_write_counts_although_a_later_one_fails() {
    let scenario = |seed| {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "change", |world| {
            world.machines[0].disk.stalled_until = 11_000;
            world.machines[2].disk.refuses_until = REPAIRED_MS;
            world.change(0, |_| {});
        });
        plan.inject(9000, "reload", |world| {
            let disk = &mut world.machines[0].disk;
            (disk.stalled_until, disk.refuses_until) = (12_000, REPAIRED_MS);
            let corosync =
                CorosyncConf { version: 2, text: "corosync.conf 2".to_owned(), ..world.plan.corosync() };
            world.machines.iter_mut().for_each(|machine| machine.corosync = corosync.clone());
            world.drive(0, Input::Reload { id: 0, corosync: Box::new(corosync) });
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "ACKNOWLEDGED").len() == 1, "two of three disks have it")
    };
    check(scenario, "ReplacedWriteCounted");
}

/// Only n3 stores a change, and loses power before the rollback. The next change is acknowledged in the same view.
#[test]
fn a_withdrawn_change_does_not_replace_the_next_one() {
    let scenario = |seed| {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3, Rack::default()) };
        plan.inject(8000, "a change that two disks refuse", move |world| {
            for machine in &mut world.machines[..2] {
                (machine.disk.stalled_until, machine.disk.refuses_until) = (8200, 8001);
            }
            world.change(0, |_| {});
            world.later(100, |world| world.power_off(2, "power cut"));
            // Of two equal versions the smaller digest would win, so each seed gives another.
            world.later(150, move |world| {
                _ = world.change(0, |cib| attribute(cib, 0, &format!("a{seed}"), true))
            });
            world.after(300, Event::Boot { m: 2 });
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "ACKNOWLEDGED").len() == 1, "the second change is acknowledged")
    };
    check(scenario, "WithdrawnEpochSkipped");
}

/// One of two nodes catches up and is cut off. Its core crashes before its slow disk counts as failing.
#[test]
fn a_core_that_crashes_just_after_its_join_keeps_the_adopted_configuration() {
    fn crash_after_join(world: &mut World) {
        let belief = world.machines[1].process.as_ref().map(|process| process.node().belief());
        if belief.and_then(|belief| belief.view).is_some_and(|view| view.members.len() == 2) {
            world.isolate(1);
            world.checks.mark_disturbed(None, 25_000);
            restart(world, 1);
            world.later(5000, |world| world.network.heal());
        } else if !world.faults_have_ended {
            world.later(1, crash_after_join);
        }
    }
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        plan.inject(6000, "n2 is stopped", |world| _ = world.request(1, Request::Stop));
        plan.clients.clear();
        plan.inject(12_000, "change", |world| drop(world.change(0, |_| {})));
        plan.inject(15_000, "n2 joins with a slow disk", |world| {
            world.machines[1].disk.slow_until = 20_000;
            rhapsody_sim::faults::start_again(world, 1);
            crash_after_join(world);
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "UnstoredConfigurationRestored");
}

//! Scenarios for the driver's decisions about the executor, the watchdog feeder and the disk.

use super::*;
use rhapsody_node::config::CorosyncConf;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::topics::{attribute, slowness, watchdogs};
use rhapsody_sim::world::Step;

fn has(report: &Report, words: &str) -> bool {
    !seen(report, words).is_empty()
}

fn reload(world: &mut World, version: u64, unchanged: u8) {
    let corosync = CorosyncConf { version, token_ms: 900, ..world.plan.corosync() };
    world.submit_step(0, Step::Reload { id: 0, corosync: Box::new(corosync), unchanged });
}

fn all_disks_have(plan: &mut Plan, at: u64, version: u64) {
    plan.inject(at, "a look", move |world| {
        if world.machines.iter().any(|machine| machine.corosync.version != version) {
            Checks::fail(world, format!("not all disks have corosync.conf {version}"));
        }
    });
}

#[test]
fn a_fence_device_is_found_only_where_it_was_started() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "all processes restart", |world| (0..3).for_each(|m| restart(world, m)));
        plan.inject(12_000, "refresh", |world| {
            world.request(0, Request::Refresh { resource: None, node: None, strict: false });
        });
        let report = run(seed, plan, true);
        let (starts, probes) = (seen(&report, "EXEC start fence"), seen(&report, "EXEC monitor fence"));
        let holds = starts.len() == 1 && probes.len() == 1 && probes[0].1 == starts[0].1;
        must(&report, holds, "it is started once, and asked only there")
    }
    check(scenario, "DeviceProbeAnswered");
}

#[test]
fn a_device_that_fails_once_is_asked_again() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::one(|device| device.one_login = true));
        for i in 0..6 {
            plan.inject(8000 + 3500 * i, "another program logs in", |world| {
                _ = world.log_in("fence", (9, 0), 900)
            });
        }
        let report = run(seed, plan, true);
        must(&report, !has(&report, "fail-count"), "no monitor fails")
    }
    check(scenario, "DeviceRetried");
}

#[test]
fn an_agent_that_cannot_be_started_for_seconds_gets_no_node_fenced() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "n3 has no descriptors, and has to stop its resources", |world| {
            world.machines[2].spawns_from = world.now + 3000;
            world.change(0, |cib| attribute(cib, 2, "standby", true));
        });
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty() && !has(&report, "fail-count"), "nothing fails")
    }
    check(scenario, "SpawnRetried");
}

#[test]
fn a_result_waits_for_the_metadata_of_its_agent() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { reloads: true, ..quiet(seed, 3, Rack::default()) };
        plan.inject(6000, "n1 is about to miss some starts", |world| {
            world.change(0, |cib| (1..3).for_each(|m| attribute(cib, m, "standby", true)));
            world.slow_agents.extend([("start", 200); 3]);
            world.later(280, |world| world.kill_process(0));
            world.after(700, Event::StartProcess { m: 0, boot: world.machines[0].boot });
        });
        plan.inject(9000, "a reloadable parameter is added", |world| {
            world.change(0, |cib| {
                let all = cib.descendants(cib.root()).filter(|e| cib.attr(*e, "class") == Some("ocf"));
                for resource in all.collect::<Vec<_>>() {
                    let set = rhapsody_cib::nvpair::block_mut(cib, resource, "instance_attributes");
                    rhapsody_cib::nvpair::set(cib, set, "fake", "1");
                }
            });
        });
        let report = run(seed, plan, true);
        let holds =
            after(&report, 9.0, "EXEC reload").len() == 3 && after(&report, 9.0, "EXEC stop").is_empty();
        must(&report, holds, "all three are reloaded")
    }
    check(scenario, "ResultAwaitsMetadata");
}

#[test]
fn a_stalled_executor_is_replaced() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "the executor of n3 stalls", |world| world.machines[2].executor_stalls = true);
        let report = run(seed, plan, true);
        must(&report, has(&report, "EXECUTOR REPLACED") && fenced(&report).is_empty(), "only it is replaced")
    }
    check(scenario, "StalledExecutorReplaced");
}

#[test]
fn a_node_that_has_read_a_pill_does_not_fence_its_peer() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        watchdogs::arm(&mut plan, 5, 1);
        plan.inject(8000 + 13 * seed, "split", |world| {
            world.machines.iter_mut().for_each(|machine| machine.watchdog.lacks_kernel_reset = true);
            world.isolate(1);
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "POWER OFF (watchdog)").len() == 1, "one node survives")
    }
    check(scenario, "FencedNodeDoesNotFence");
}

#[test]
fn a_reload_on_stalled_disks_costs_no_lease() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = slowness::healthy(3);
        watchdogs::arm(&mut plan, 5, 0);
        slowness::stall_disks(&mut plan, 7000, 0b111, 15_000);
        plan.inject(8000, "a file without a version", |world| reload(world, 0, u8::MAX));
        all_disks_have(&mut plan, 21_000, 1);
        all_disks_have(&mut plan, 23_000, 2);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "ReloadRaisesVersion");
}

#[test]
fn a_full_disk_gets_corosync_conf_later() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "a reload while the disk of n3 is full", |world| {
            world.machines[2].disk.refuses_until = 15_000;
            reload(world, 2, u8::MAX);
        });
        all_disks_have(&mut plan, 21_000, 2);
        let report = run(seed, plan, true);
        must(&report, seen(&report, "cannot be stored yet").len() == 1, "it is reported once")
    }
    check(scenario, "CorosyncConfStoredLater");
}

#[test]
fn a_reload_must_keep_a_working_link() {
    fn scenario(seed: u64) -> Result<(), String> {
        let (mut plan, keeps_second) = (quiet(seed, 3, Rack::default()), seed.is_multiple_of(2));
        plan.inject(6000, "only the second link of n3 works", |world| {
            (world.network.second_ms, world.network.unplugged) = (Some(5), Some(2));
        });
        plan.inject(8000, "the other link changes", move |world| {
            reload(world, 2, if keeps_second { 0b10 } else { 0b01 })
        });
        all_disks_have(&mut plan, 12_000, 1 + u64::from(keeps_second));
        let report = run(seed, plan, true);
        must(&report, has(&report, "no working link to n3") != keeps_second, "the refusal names n3")
    }
    check(scenario, "ReloadWouldLosePeer");
}

#[test]
fn a_configuration_that_no_disk_has_any_more_is_reported() {
    fn scenario(seed: u64) -> Result<(), String> {
        let (mut plan, damaged) =
            (quiet(seed, 3, Rack::default()), if seed.is_multiple_of(2) { 3 } else { 1 });
        plan.inject(8000, "a power cut damages the newest file", move |world| {
            for m in 0..3 {
                world.power_off(m, "power cut");
                world.after(500, Event::Boot { m });
            }
            for disk in world.machines.iter_mut().take(damaged).map(|machine| &mut machine.disk) {
                let stored = disk.stored.as_ref().unwrap();
                (disk.lost, disk.missed) = (true, Some((0, stored.epoch + u64::from(damaged == 3))));
            }
        });
        let report = run(seed, plan, true);
        must(
            &report,
            has(&report, "no member has the configuration") == (damaged == 3),
            "only a loss is reported",
        )
    }
    check(scenario, "LostConfigurationReported");
}

//! Scenarios in which a node is recorded as down, but has restarted in a partition that the recording nodes cannot
//! see.

use super::*;
use rhapsody_sim::faults::start_again;

#[test]
fn fencing_without_quorum_is_not_trusted_later() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.add_resource("far", ("priority", "0"), "n3");
        plan.inject(6000, "n1 is cut off", |world| world.isolate(0));
        plan.inject(14_000, "it has n3 fenced", |world| {
            world.request(0, Request::Fence { node: "n3".to_owned(), action: FenceAction::Reboot });
        });
        plan.inject(23_000, "n2 goes over to it, and has forgotten all", move |world| {
            world.split(&[0, 1]);
            if seed.is_multiple_of(2) {
                return restart(world, 1);
            }
            world.power_off(1, "crash");
            world.after(500, Event::Boot { m: 1 });
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "UnwitnessedDownDistrusted");
}

#[test]
fn shutdown_without_quorum_is_not_trusted_later() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 5, Rack::default());
        plan.add_resource("far", ("priority", "0"), "n5");
        plan.inject(5000, "n1 and n5 are cut off, and boot", |world| world.split(&[0, 4]));
        plan.inject(14_000, "n5 is stopped", |world| _ = world.request(4, Request::Stop));
        plan.inject(17_000, "it starts with the others", |world| {
            world.split(&[0]);
            start_again(world, 4);
        });
        plan.inject(20_000, "n2 and n3 boot, and hear n1 alone", |world| {
            world.split(&[0, 1, 2]);
            for m in [1, 2] {
                world.power_off(m, "crash");
                world.after(500, Event::Boot { m });
            }
        });
        plan.inject(20_001, "n4 is down for certain", |world| {
            world.power_off(3, "crash");
            world.later(2500, |world| _ = world.request(0, Request::ConfirmFenced { node: "n4".to_owned() }));
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "UnwitnessedDownDistrusted");
}

#[test]
fn relayed_shutdown_is_not_trusted_after_a_later_quorum() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 5, Rack::one(|device| device.broken = true));
        plan.add_resource("far", ("priority", "0"), "n3");
        plan.inject(5000, "n3 is stopped", |world| _ = world.request(2, Request::Stop));
        plan.inject(8000, "it starts where n1 and n5 do not hear it", |world| {
            world.split(&[0, 4]);
            start_again(world, 2);
        });
        for (at, m, name) in [(12_000, 4, "n5"), (17_000, 0, "n1")] {
            plan.inject(at, "one after the other is fenced", move |world| {
                world.power_off(m, "crash");
                world.request(1, Request::ConfirmFenced { node: name.to_owned() });
                world.after(500, Event::Boot { m });
            });
        }
        plan.inject(23_000, "n2 boots, and hears those two alone", |world| {
            world.plan.rack.devices[0].broken = false;
            world.split(&[0, 1, 4]);
            world.power_off(1, "crash");
            world.after(500, Event::Boot { m: 1 });
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "OutdatedDownDistrusted");
}

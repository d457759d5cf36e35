//! Measures how a large idle cluster handles the loss of a node: the time until a new view, the bytes sent for it,
//! and the longest step of a node.
//!
//! `cargo run --release -p rhapsody-sim --example size -- [NODES] [RESOURCES] [STICKINESS]`

use rhapsody_cib::nvpair;
use rhapsody_sim::Plan;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::world::{Event, World};
use std::time::Duration;

/// Limits in simulated milliseconds: for the initial probes and starts, and for a new view.
const SETTLE_MS: u64 = 600_000;
const VIEW_MS: u64 = 20_000;
/// The interval between checks of whether the cluster has settled. At this size, a check costs more than the
/// simulation.
const POLL_MS: u64 = 500;

fn main() {
    let mut sizes = std::env::args().skip(1).filter_map(|word| word.parse().ok());
    let (nodes, resources) = (sizes.next().unwrap_or(16), sizes.next().unwrap_or(300));
    // Without stickiness, the loss of one node also moves most resources of the others.
    measure(nodes, resources, sizes.next().unwrap_or(1));
}

/// Returns the simulated milliseconds and the bytes sent, first for the new view and then for the recovery.
fn measure(nodes: usize, resources: usize, stickiness: usize) -> [(u64, u64); 2] {
    let mut plan = Plan { nodes, fencing: true, policy: "stop", token_ms: 1000, ..Plan::basic(1) };
    plan.resources = (1..=resources).map(|number| format!("r{number}")).collect();
    plan.properties.push(("stonith-action", "off".to_owned()));
    plan.encodes_heartbeats = true;
    let mut world = World::new(1, plan, false);
    world.longest_step = Some(Duration::ZERO);
    (0..nodes).for_each(|m| world.at(m as u64, Event::Boot { m }));
    run(&mut world, SETTLE_MS, POLL_MS, |world| Checks::settled(world).is_ok());
    println!("{nodes} nodes with {resources} resources");
    let mut since = (0, 0);
    print_phase(&mut world, &mut since, "from power-on until all runs");
    let is_idle = |world: &World| {
        let idle = |m: usize| world.machines[m].process.as_ref().is_some_and(|p| p.node().belief().idle);
        world.dc().is_some_and(idle)
    };
    world.change(1, |cib| {
        let Some(configuration) = cib.configuration() else { return };
        let defaults = cib.append(configuration, "rsc_defaults");
        let block = nvpair::new_block(cib, defaults, "meta_attributes", "defaults");
        nvpair::set(cib, block, "resource-stickiness", &stickiness.to_string());
    });
    let asked = world.now;
    run(&mut world, VIEW_MS, 10, |world| world.now > asked + 20 && is_idle(world));
    print_phase(&mut world, &mut since, "a change of the configuration");

    let old = view(&world);
    // Keep the process allocated. In the simulation all nodes share an allocator, so freeing it would slow down the
    // timed steps of the others.
    let _lost = world.machines[0].process.take();
    world.power_off(0, "size");
    run(&mut world, VIEW_MS, 1, |world| {
        world.machines[1..].iter().all(|machine| {
            let now = machine.process.as_ref().and_then(|process| process.node().view_id());
            now.is_some_and(|now| now.counter > old && now.counter == view(world))
        })
    });
    let new_view = print_phase(&mut world, &mut since, "from the loss of the coordinator to a new view");
    run(&mut world, VIEW_MS, 10, is_idle);
    [new_view, print_phase(&mut world, &mut since, "from there until all runs again")]
}

/// Prints and returns the time and the bytes sent since `since`, and resets `since`.
fn print_phase(world: &mut World, since: &mut (u64, u64), what: &str) -> (u64, u64) {
    let (time, bytes) = std::mem::replace(since, (world.now, world.sent_bytes));
    println!(
        "{what}: {} ms, {:.2} MB sent, the longest step of a node {:.1} ms",
        world.now - time,
        (world.sent_bytes - bytes) as f64 / 1e6,
        world.longest_step.replace(Duration::ZERO).unwrap_or_default().as_secs_f64() * 1e3
    );
    (world.now - time, world.sent_bytes - bytes)
}

fn view(world: &World) -> u64 {
    world.machines[1].process.as_ref().and_then(|p| p.node().view_id()).map_or(0, |id| id.counter)
}

/// Runs until `is_done` returns true, for at most `for_ms`.
fn run(world: &mut World, for_ms: u64, poll_ms: u64, is_done: impl Fn(&World) -> bool) {
    let (end, mut poll_at) = (world.now + for_ms, world.now);
    while world.now < end && world.step() {
        if world.now >= poll_at {
            poll_at = world.now + poll_ms;
            if is_done(world) {
                return;
            }
        }
    }
    println!("not within {} s: {:?}", for_ms / 1000, Checks::settled(world).err());
}

/// Sending each member's whole status would take 33 MB. The test is smaller than 32 nodes with 1000 resources,
/// because starting those takes minutes.
#[test]
fn a_large_cluster_recovers_in_time_with_little_traffic() {
    let [(view_ms, view_bytes), (recovery_ms, recovery_bytes)] = measure(16, 300, 1);
    assert!(view_ms <= 1100 && recovery_ms < VIEW_MS);
    assert!(view_bytes + recovery_bytes < 2_000_000);
}

//! `cargo run --release -p rhapsody-sim --example size -- [NODES] [RESOURCES] [STICKINESS]`: a large cluster at rest
//! loses a node. Prints how long a new view takes, how much is sent for it, and the longest step of a node.

use rhapsody_cib::nvpair;
use rhapsody_sim::Plan;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::world::{Event, World};
use std::time::Duration;

/// Simulated milliseconds for so many probes and starts, and for a view.
const SETTLE_MS: u64 = 600_000;
const VIEW_MS: u64 = 20_000;
/// To look whether so large a cluster has settled takes longer than the cluster itself.
const LOOK_MS: u64 = 500;

fn main() {
    let mut sizes = std::env::args().skip(1).filter_map(|word| word.parse().ok());
    let (nodes, resources) = (sizes.next().unwrap_or(16), sizes.next().unwrap_or(300));
    // With none, the loss of one node moves most resources of the others, too.
    measure(nodes, resources, sizes.next().unwrap_or(1));
}

/// Of the new view and of the recovery: simulated milliseconds, and bytes sent.
fn measure(nodes: usize, resources: usize, stickiness: usize) -> [(u64, u64); 2] {
    let mut plan = Plan { nodes, fencing: true, policy: "stop", token_ms: 1000, ..Plan::first(1) };
    plan.resources = (1..=resources).map(|number| format!("r{number}")).collect();
    plan.properties.push(("stonith-action", "off".to_owned()));
    plan.writes_beats = true;
    let mut world = World::new(1, plan, false);
    world.longest_step = Some(Duration::ZERO);
    (0..nodes).for_each(|m| world.at(m as u64, Event::Boot { m }));
    run(&mut world, SETTLE_MS, LOOK_MS, |world| Checks::settled(world).is_ok());
    println!("{nodes} nodes with {resources} resources");
    let mut since = (0, 0);
    tell(&mut world, &mut since, "from power-on until all runs");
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
    tell(&mut world, &mut since, "a change of the configuration");

    let old = view(&world);
    // Freed now, its memory would be tidied up in the steps of the others, who share an allocator with it only here.
    let _lost = world.machines[0].process.take();
    world.power_off(0, "size");
    run(&mut world, VIEW_MS, 1, |world| {
        world.machines[1..].iter().all(|machine| {
            let now = machine.process.as_ref().and_then(|process| process.node().view_id());
            now.is_some_and(|now| now.counter > old && now.counter == view(world))
        })
    });
    let new_view = tell(&mut world, &mut since, "from the loss of the coordinator to a new view");
    run(&mut world, VIEW_MS, 10, is_idle);
    [new_view, tell(&mut world, &mut since, "from there until all runs again")]
}

/// What has happened since this time and this count of bytes.
fn tell(world: &mut World, since: &mut (u64, u64), what: &str) -> (u64, u64) {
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

/// Until `over`, for so long at most.
fn run(world: &mut World, for_ms: u64, look_ms: u64, over: impl Fn(&World) -> bool) {
    let (end, mut look_at) = (world.now + for_ms, world.now);
    while world.now < end && world.step() {
        if world.now >= look_at {
            look_at = world.now + look_ms;
            if over(world) {
                return;
            }
        }
    }
    println!("not within {} s: {:?}", for_ms / 1000, Checks::settled(world).err());
}

/// The whole status from each member would be 33 MB. To switch on 32 nodes with 1000 resources takes minutes.
#[test]
fn a_large_cluster_has_a_new_view_in_time_and_says_little() {
    let [(view_ms, view_bytes), (recovery_ms, recovery_bytes)] = measure(16, 300, 1);
    assert!(view_ms <= 1100 && recovery_ms < VIEW_MS);
    assert!(view_bytes + recovery_bytes < 2_000_000);
}

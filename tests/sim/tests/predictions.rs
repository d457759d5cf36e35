//! Compares the prediction of `cluster check` for the loss of a node with the simulation, on generated clusters.
//!
//! `RHAPSODY_PREDICTIONS=n` sets the number of clusters, and `RHAPSODY_SEED=n` selects a single one.

use rhapsody_node::QuorumConfig;
use rhapsody_protocol::Request;
use rhapsody_readiness::{Site, check_combination, text};
use rhapsody_sim::Plan;
use rhapsody_sim::rng::Rng;
use rhapsody_sim::topics::{arrangements, watchdogs};
use rhapsody_sim::world::{Event, Rack, World, witness};
use rhapsody_witness::Algorithm;
use std::collections::BTreeSet;

const CLUSTERS: u64 = 48;
/// Longer than any start, fencing or wait for a watchdog.
const SETTLE_MS: u64 = 25_000;

fn quorum(rng: &mut Rng, nodes: usize) -> QuorumConfig {
    let usual = QuorumConfig::default();
    match rng.below(8) {
        0 | 1 => QuorumConfig { device: Some(witness::device(Algorithm::FiftyFiftySplit, nodes)), ..usual },
        2 => QuorumConfig { device: Some(witness::device(Algorithm::LastManStanding, nodes)), ..usual },
        3 => QuorumConfig { auto_tie_breaker: true, ..usual },
        4 => usual,
        _ => QuorumConfig { two_node: nodes == 2, ..usual },
    }
}

fn fencing(rng: &mut Rng, plan: &mut Plan) {
    match rng.below(12) {
        0 => plan.fencing = false,
        1 => plan.rack = Rack::one(|device| device.disabled = true),
        2 | 3 => plan.rack = Rack::one(|device| device.options.push(("pcmk_host_list", "n2 n3"))),
        4 => plan.rack = Rack::two_switches(),
        5 => {
            plan.rack = Rack::two_switches();
            plan.rack.devices[1].disabled = true;
        }
        6 => plan.constraints += "<rsc_location id='f' rsc='fence' node='n2' score='-INFINITY'/>",
        7 | 8 if !plan.quorum.is_two_node() => drop(watchdogs::arm(plan, 5, 0)),
        7..=9 => drop(watchdogs::arm(plan, 5, *rng.pick(&[1, 3]))),
        _ => {}
    }
}

fn generate(seed: u64, rng: &mut Rng) -> Plan {
    let nodes = *rng.pick(&[2, 2, 3, 3, 4, 5]);
    let policy = *rng.pick(&["stop", "stop", "stop", "freeze", "demote"]);
    let mut plan = Plan {
        nodes,
        fencing: true,
        policy,
        token_ms: 1000,
        quorum: quorum(rng, nodes),
        faults: Vec::new(),
        clients: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::basic(seed)
    };
    fencing(rng, &mut plan);
    let mut resources = vec!["r1", "r2", "r3"];
    if rng.percent(40) {
        arrangements::add(&mut plan);
        resources.extend(["g", "database-c", "everywhere-c"]);
        if rng.percent(50) {
            plan.constraints += "<rsc_colocation id='with' rsc='g' with-rsc='database-c' with-rsc-role='Promoted' score='INFINITY'/>\
                <rsc_order id='after' first='database-c' first-action='promote' then='g'/>";
        }
    }
    if rng.percent(20) {
        let meta =
            *rng.pick(&[("requires", "quorum"), ("priority", "5"), ("resource-stickiness", "INFINITY")]);
        plan.add_resource("extra", meta, "n1");
    }
    for number in 0..rng.below(7) {
        let (resource, node) = (*rng.pick(&resources), 1 + rng.below(nodes as u64));
        // Resources depend only on those with a lower number, so there is no cycle.
        let (first, then) = *rng.pick(&[("r1", "r2"), ("r1", "r3"), ("r2", "r3")]);
        let score = *rng.pick(&["INFINITY", "-INFINITY", "50"]);
        plan.constraints += &match rng.below(6) {
            0 => format!("<rsc_order id='x{number}' first='{first}' then='{then}'/>"),
            1 => format!("<rsc_colocation id='x{number}' rsc='{then}' with-rsc='{first}' score='{score}'/>"),
            2 => format!("<rsc_location id='x{number}' rsc='{resource}' node='n{node}' score='100'/>"),
            _ => format!("<rsc_location id='x{number}' rsc='{resource}' node='n{node}' score='-INFINITY'/>"),
        };
    }
    plan
}

/// Runs the simulation. A machine that loses power stays off, as the prediction assumes.
fn settle(world: &mut World, duration_ms: u64) {
    let end = world.now + duration_ms;
    world.later(duration_ms, |_| {});
    let mut is_off = vec![false; world.plan.nodes];
    while world.now < end {
        for (m, is_off) in is_off.iter_mut().enumerate() {
            *is_off |= !world.machines[m].powered;
            if *is_off {
                world.power_off(m, "kept off");
            }
        }
        world.step();
    }
}

/// The services that are running. A promoted instance has a second entry, with its role.
fn active(world: &World) -> BTreeSet<String> {
    let all = world.machines.iter().flat_map(|machine| machine.active.iter().cloned());
    all.filter(|id| id != "pill" && world.plan.rack.devices.iter().all(|device| device.id != id)).collect()
}

/// Returns whether a service was lost, or a description of how the prediction and the simulation differ.
fn compare(seed: u64) -> Result<bool, String> {
    let rng = &mut Rng::new(seed ^ 0x5EED);
    let mut world = World::new(seed, generate(seed, rng), false);
    let nodes = world.plan.nodes;
    (0..nodes).for_each(|m| world.boot(m));
    world.start_witness();
    world.at(0, Event::Check);
    settle(&mut world, SETTLE_MS);
    let other = rng.below(nodes as u64) as usize;
    match rng.below(8) {
        0 | 1 if nodes > 2 => drop(world.request(other, Request::Stop)),
        2 | 3 if world.plan.quorum.device.is_some() => world.stop_witness(false),
        4 => {
            let (name, value) = ("standby".to_owned(), Some("on".to_owned()));
            world.request(other, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        }
        _ => {}
    }
    settle(&mut world, SETTLE_MS);
    // Report witness problems in a node attribute, as the daemon does.
    for m in 0..nodes {
        let status = world.machines[m].process.as_ref().and_then(|process| process.node().witness_status());
        if let Some(problem) = status.and_then(|status| status.problem) {
            let (name, value) = ("#witness-problem".to_owned(), Some(problem));
            world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        }
    }
    settle(&mut world, 1000);
    let members: Vec<usize> = (0..nodes).filter(|m| world.machines[*m].process.is_some()).collect();
    let (asked, victim) = (*rng.pick(&members), *rng.pick(&members));
    let cib = world.machines[asked].process.as_ref().unwrap().node().cib();
    let mut site = Site::new(world.clock(asked).wall_ms as i64 / 1000, None);
    site.corosync = Some(world.plan.corosync());
    let predicted = check_combination(&cib, &site, &[format!("node:n{}", victim + 1)])?.failures.remove(0);

    let before = active(&world);
    world.power_off(victim, "the test");
    settle(&mut world, 2 * SETTLE_MS);
    let gone = &before - &active(&world);
    let lost: BTreeSet<&str> = gone.iter().map(|id| id.trim_end_matches(", promoted")).collect();
    if lost.iter().copied().eq(predicted.lost.iter().map(String::as_str)) {
        return Ok(!lost.is_empty());
    }
    let Plan { quorum, policy, rack, watchdogs, constraints, .. } = &world.plan;
    Err(format!(
        "seed {seed}: lost {lost:?}, predicted {:?}\n{}: {:#?}\n{nodes} nodes, members {members:?}, {policy}, {quorum:?}\n\
         {rack:?}\n{watchdogs:?}\n{constraints}",
        predicted.lost,
        predicted.title,
        text::outcome(&predicted)
    ))
}

#[test]
fn the_predicted_loss_of_a_node_is_what_then_happens() {
    let from_env = |name| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let seeds = from_env("RHAPSODY_SEED")
        .map_or(1..=from_env("RHAPSODY_PREDICTIONS").unwrap_or(CLUSTERS), |one| one..=one);
    let results: Vec<Result<bool, String>> = seeds.map(compare).collect();
    let wrong: Vec<&str> =
        results.iter().filter_map(|result| result.as_ref().err()).map(String::as_str).collect();
    assert!(
        wrong.is_empty(),
        "{} of {} differ:\n{}",
        wrong.len(),
        results.len(),
        wrong[..wrong.len().min(8)].join("\n\n")
    );
    let with_loss = results.iter().filter(|result| **result == Ok(true)).count();
    println!("{} predictions hold, {with_loss} of them of a loss", results.len());
    assert!(
        results.len() < 10 || (results.len() / 8..results.len() * 7 / 8).contains(&with_loss),
        "{with_loss}"
    );
}

//! Nodes of several versions in one cluster. In a debug build those of the next one also say what
//! today's does not know: a field more in everything, and messages of another kind.

use rhapsody_node::QuorumConfig;
use rhapsody_node::format::{SPEAKS, Versions};
use rhapsody_protocol::Request;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::plan::Plan;
use rhapsody_sim::world::{Event, World};
use rhapsody_sim::{Report, run};

/// With fencing, and nothing goes wrong of itself.
fn quiet(seed: u64, nodes: usize) -> Plan {
    Plan {
        nodes,
        policy: "stop",
        token_ms: 1000,
        quorum: QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() },
        faults: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::first(2 * seed)
    }
}

fn holds(seed: u64, report: &Report) {
    let told = report.log[report.log.len().saturating_sub(150)..].join("\n");
    assert!(report.failure.is_none(), "seed {seed}: {:#?}\n{told}", report.failure);
    let fenced: Vec<&String> = report.log.iter().filter(|line| line.contains("POWER OFF (fenced)")).collect();
    assert!(fenced.is_empty(), "seed {seed}: {fenced:?}\n{told}");
}

/// All members of a view agree on the version that is spoken in it.
fn speaks(plan: &mut Plan, at: u64, version: u16) {
    plan.act(at, "look", move |world| {
        for m in 0..world.plan.nodes {
            let belief = world.machines[m].process.as_ref().map(|process| process.node().belief());
            let spoken = belief.and_then(|belief| belief.view).map(|view| (view.members.len(), view.version));
            if spoken != Some((3, version)) {
                Checks::fail(world, format!("n{}: {spoken:?} in place of version {version}", m + 1));
            }
        }
    });
}

#[test]
fn a_cluster_is_upgraded_one_node_after_the_other() {
    for seed in 1..=15 {
        let mut plan = quiet(seed, 3);
        for m in 0..3 {
            let at = 3_000 + 8_800 * m as u64;
            speaks(&mut plan, at, SPEAKS.1);
            plan.act(at + 10, "upgrade", move |world| {
                world.machines[m].upgrade();
                world.request(m, Request::Detach);
            });
        }
        // Everybody has it: from here on it is spoken.
        speaks(&mut plan, 29_900, SPEAKS.1 + 1);
        let report = run(seed, plan, true);
        holds(seed, &report);
        let detached = report.log.iter().filter(|line| line.ends_with("detached")).count();
        assert_eq!(detached, 3, "seed {seed}");
    }
}

/// How the node goes whose next program is of a version that the others do not understand.
#[derive(Debug, Clone, Copy)]
enum Goes {
    InOrder,
    Detached,
    /// Its process is killed, and all that it ran runs on.
    Killed,
    /// Together with all others, and nobody knows what ran there.
    WithoutPower,
}

fn replace_program(world: &mut World, m: usize, goes: Goes) {
    match goes {
        Goes::InOrder => {
            world.request(m, Request::Stop);
        }
        Goes::Detached => {
            world.request(m, Request::Detach);
        }
        Goes::Killed => {
            world.kill_process(m, false);
            let boot = world.machines[m].boot;
            world.after(50, Event::StartProcess { m, boot });
        }
        Goes::WithoutPower => {
            for other in 0..world.plan.nodes {
                world.power_off(other, "no power");
                world.after(100, Event::Boot { m: other });
            }
        }
    }
}

/// A node goes, and comes back with a program that the others do not understand. They go on without it until
/// it has the right one.
fn refuse(seed: u64, nodes: usize, goes: Goes, other: Versions) {
    let mut plan = quiet(seed, nodes);
    let m = seed as usize % nodes;
    plan.act(8_000, "replace", move |world| {
        world.machines[m].speaks = other;
        replace_program(world, m, goes);
    });
    // Who left in order is started again.
    plan.act(12_000, "start", move |world| {
        let machine = &mut world.machines[m];
        machine.enabled = true;
        let boot = machine.boot;
        world.after(0, Event::StartProcess { m, boot });
    });
    plan.act(28_000, "look", move |world| {
        let view = |m: usize| world.machines[m].process.as_ref().and_then(|p| p.node().belief().view);
        let members: Vec<usize> = (0..nodes).map(|m| view(m).map_or(0, |view| view.members.len())).collect();
        let mut expected = vec![nodes - 1; nodes];
        expected[m] = 0;
        // After a power cut a two-node cluster has no quorum until both understand each other.
        let waits = nodes == 2 && matches!(goes, Goes::WithoutPower);
        if members != expected && !waits {
            Checks::fail(world, format!("views of {members:?} members"));
        }
        world.machines[m].speaks = SPEAKS;
        replace_program(world, m, Goes::Killed);
    });
    let report = run(seed, plan, true);
    println!("{nodes} nodes, {goes:?}, {other}");
    holds(seed, &report);
    assert!(report.log.iter().any(|line| line.contains("refused: ")), "{goes:?}, seed {seed}");
}

#[test]
fn incompatible_node_is_refused_and_not_fenced() {
    for goes in [Goes::InOrder, Goes::Detached, Goes::Killed, Goes::WithoutPower] {
        for (seed, nodes) in (1..=6).flat_map(|seed| [(seed, 2), (seed, 3)]) {
            refuse(seed, nodes, goes, Versions(SPEAKS.1 + 1, SPEAKS.1 + 2));
            if matches!(goes, Goes::InOrder | Goes::Detached) {
                refuse(seed, nodes, goes, Versions(0, 0));
            }
        }
    }
}

/// Version 0 neither reports what it runs nor holds back beside a newer cluster, so it cannot be spared.
#[test]
fn a_lost_node_that_returns_with_version_0_is_fenced() {
    let mut plan = quiet(1, 2);
    plan.act(8_000, "replace", |world| {
        world.machines[1].speaks = Versions(0, 0);
        replace_program(world, 1, Goes::Killed);
    });
    plan.act(28_000, "restore", |world| {
        world.machines[1].speaks = SPEAKS;
        replace_program(world, 1, Goes::Killed);
    });
    let report = run(1, plan, true);
    assert!(report.failure.is_none(), "{:#?}", report.failure);
    assert!(report.log.iter().any(|line| line.contains("POWER OFF (fenced)")));
}

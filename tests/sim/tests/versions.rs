//! Tests clusters with nodes of several protocol versions. In a debug build, nodes of the next version also send data
//! that the current one does not know: an extra field in everything, and messages of a new kind.

use rhapsody_node::format::{SPEAKS, Versions};
use rhapsody_node::{QuorumConfig, is_hit_by, with_bug};
use rhapsody_protocol::Request;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::plan::Plan;
use rhapsody_sim::topics::neighbours;
use rhapsody_sim::world::{Event, World};
use rhapsody_sim::{Report, run};

/// The protocol versions of two releases.
const RELEASE_0_8: Versions = Versions(1, 5);
const RELEASE_0_9: Versions = Versions(5, 6);

/// A plan with fencing and without random faults.
fn quiet(seed: u64, nodes: usize) -> Plan {
    Plan {
        nodes,
        policy: "stop",
        token_ms: 1000,
        quorum: QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() },
        faults: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::basic(2 * seed)
    }
}

fn assert_passed_without_fencing(seed: u64, report: &Report) {
    let tail = report.log[report.log.len().saturating_sub(150)..].join("\n");
    assert!(report.failure.is_none(), "seed {seed}: {:#?}\n{tail}", report.failure);
    let fenced: Vec<&String> = report.log.iter().filter(|line| line.contains("POWER OFF (fenced)")).collect();
    assert!(fenced.is_empty(), "seed {seed}: {fenced:?}\n{tail}");
}

/// Checks at time `at` that all nodes are in a view that uses protocol `version`.
fn expect_version(plan: &mut Plan, at: u64, version: u16) {
    plan.inject(at, "look", move |world| {
        for m in 0..world.plan.nodes {
            let belief = world.machines[m].process.as_ref().map(|process| process.node().belief());
            let in_use = belief.and_then(|belief| belief.view).map(|view| (view.members.len(), view.version));
            if in_use != Some((world.plan.nodes, version)) {
                Checks::fail(world, format!("n{}: {in_use:?} in place of version {version}", m + 1));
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
            expect_version(&mut plan, at, SPEAKS.1);
            plan.inject(at + 10, "upgrade", move |world| {
                world.machines[m].upgrade();
                world.request(m, Request::Detach);
            });
        }
        // All nodes are upgraded, so the view uses the new version.
        expect_version(&mut plan, 29_900, SPEAKS.1 + 1);
        let report = run(seed, plan, true);
        assert_passed_without_fencing(seed, &report);
        let detached = report.log.iter().filter(|line| line.ends_with("detached")).count();
        assert_eq!(detached, 3, "seed {seed}");
    }
}

/// How a node goes down before it returns with an incompatible version.
#[derive(Debug, Clone, Copy)]
enum Departure {
    CleanShutdown,
    Detached,
    /// Its process is killed, and its resources keep running.
    Killed,
    /// All nodes lose power, so no node knows what ran there.
    WithoutPower,
}

const DEPARTURES: [Departure; 4] =
    [Departure::CleanShutdown, Departure::Detached, Departure::Killed, Departure::WithoutPower];

/// A quiet plan whose nodes begin with these versions.
fn mixed(seed: u64, versions: Vec<Versions>) -> Plan {
    let mut plan = Plan { power_on: vec![10; versions.len()], ..quiet(seed, versions.len()) };
    plan.inject(1, "install", move |world| {
        world.machines.iter_mut().zip(&versions).for_each(|(machine, speaks)| machine.speaks = *speaks);
    });
    plan
}

/// Starts the node again, in case it shut down cleanly.
fn start_again(plan: &mut Plan, at: u64, m: usize) {
    plan.inject(at, "start", move |world| {
        let machine = &mut world.machines[m];
        machine.enabled = true;
        let boot = machine.boot;
        world.after(0, Event::StartProcess { m, boot });
    });
}

fn replace_program(world: &mut World, m: usize, departure: Departure) {
    match departure {
        Departure::CleanShutdown => {
            world.request(m, Request::Stop);
        }
        Departure::Detached => {
            world.request(m, Request::Detach);
        }
        Departure::Killed => {
            world.kill_process(m);
            let boot = world.machines[m].boot;
            world.after(50, Event::StartProcess { m, boot });
        }
        Departure::WithoutPower => {
            for other in 0..world.plan.nodes {
                world.power_off(other, "no power");
                world.after(100, Event::Boot { m: other });
            }
        }
    }
}

/// A node goes down and returns with an incompatible version. The others continue without it until it has a
/// compatible one.
fn refuse(seed: u64, nodes: usize, departure: Departure, other: Versions) {
    let mut plan = quiet(seed, nodes);
    let m = seed as usize % nodes;
    plan.inject(8_000, "replace", move |world| {
        world.machines[m].speaks = other;
        replace_program(world, m, departure);
    });
    start_again(&mut plan, 12_000, m);
    plan.inject(28_000, "look", move |world| {
        let view = |m: usize| world.machines[m].process.as_ref().and_then(|p| p.node().belief().view);
        let members: Vec<usize> = (0..nodes).map(|m| view(m).map_or(0, |view| view.members.len())).collect();
        let mut expected = vec![nodes - 1; nodes];
        expected[m] = 0;
        // After a power cut a two-node cluster has no quorum until both versions are compatible.
        let waits = nodes == 2 && matches!(departure, Departure::WithoutPower);
        if members != expected && !waits {
            Checks::fail(world, format!("views of {members:?} members"));
        }
        world.machines[m].speaks = SPEAKS;
        replace_program(world, m, Departure::Killed);
    });
    let report = run(seed, plan, true);
    println!("{nodes} nodes, {departure:?}, {other}");
    assert_passed_without_fencing(seed, &report);
    assert!(report.log.iter().any(|line| line.contains("refused: ")), "{departure:?}, seed {seed}");
}

#[test]
fn incompatible_node_is_refused_and_not_fenced() {
    for departure in DEPARTURES {
        for (seed, nodes) in (1..=6).flat_map(|seed| [(seed, 2), (seed, 3)]) {
            refuse(seed, nodes, departure, Versions(SPEAKS.1 + 1, SPEAKS.1 + 2));
            if matches!(departure, Departure::CleanShutdown | Departure::Detached) {
                refuse(seed, nodes, departure, Versions(0, 0));
            }
        }
    }
}

/// A node with unreadable heartbeats neither reports what it runs nor holds back, so it cannot be spared.
#[test]
fn a_lost_node_that_returns_with_unreadable_heartbeats_is_fenced() {
    let mut plan = quiet(1, 2);
    plan.inject(8_000, "replace", |world| {
        world.machines[1].speaks = Versions(0, 0);
        replace_program(world, 1, Departure::Killed);
    });
    plan.inject(28_000, "restore", |world| {
        world.machines[1].speaks = SPEAKS;
        replace_program(world, 1, Departure::Killed);
    });
    let report = run(1, plan, true);
    assert!(report.failure.is_none(), "{:#?}", report.failure);
    assert!(report.log.iter().any(|line| line.contains("POWER OFF (fenced)")));
}

/// Machine `m` comes back with the version `comes`, which the first of `versions` does not support. A member of 0.9.0
/// supports both, so it takes the node that is left out for lost, and may fence it once.
fn meet(seed: u64, versions: Vec<Versions>, m: usize, comes: Versions, departure: Departure) {
    let what = format!("seed {seed}: {versions:?}, n{} returns with {comes} after {departure:?}", m + 1);
    let bridges = (0..versions.len()).any(|other| other != m && versions[other] == RELEASE_0_9);
    let mut plan = mixed(seed, versions);
    plan.inject(8_000, "replace", move |world| {
        world.machines[m].speaks = comes;
        replace_program(world, m, departure);
    });
    start_again(&mut plan, 12_000, m);
    plan.inject(28_000, "upgrade to 0.9.0", |world| {
        for m in 0..world.plan.nodes {
            if world.machines[m].speaks == RELEASE_0_8 {
                world.machines[m].speaks = RELEASE_0_9;
                replace_program(world, m, Departure::Killed);
            }
        }
    });
    let report = run(seed, plan, true);
    let log = report.log.join("\n");
    assert!(report.failure.is_none(), "{what}: {:#?}\n{log}", report.failure);
    assert!(log.matches("POWER OFF (fenced)").count() <= usize::from(bridges), "{what}\n{log}");
    let is_refusal = |line: &&String| line.contains("refused: ") && line.contains("to 0.9.0 first");
    let refusal = report.log.iter().find(is_refusal).unwrap_or_else(|| panic!("{what}: no refusal\n{log}"));
    assert!(
        comes != RELEASE_0_8 || refusal.contains(&format!("n{} and this node", m + 1)),
        "{what}: {refusal}"
    );
}

#[test]
fn a_node_of_0_8_0_and_a_current_one_refuse_each_other() {
    for (stays, comes) in [(SPEAKS, RELEASE_0_8), (RELEASE_0_8, SPEAKS)] {
        for others in [vec![stays], vec![stays, stays], vec![stays, RELEASE_0_9], vec![RELEASE_0_9, stays]] {
            for (m, departure) in (0..=others.len()).flat_map(|m| DEPARTURES.map(|departure| (m, departure)))
            {
                let mut versions = others.clone();
                versions.insert(m, RELEASE_0_9);
                meet(m as u64 + 1, versions, m, comes, departure);
            }
        }
    }
}

/// The last node of 0.8.0 loses its quorum to two upgraded ones, which have never seen what it runs.
#[test]
fn nothing_starts_while_a_refused_node_runs_unknown_resources() {
    for (seed, fencing) in (1..=3).flat_map(|seed| [(seed, true), (seed, false)]) {
        let mut plan = Plan { fencing, ..mixed(seed, vec![RELEASE_0_8; 3]) };
        plan.add_resource("slow", ("priority", "0"), "n1");
        for (m, at) in [(1, 6_000), (2, 12_000)] {
            plan.inject(at, "upgrade", move |world| {
                world.checks.mark_disturbed(Some(m), 30_000);
                world.machines[m].speaks = SPEAKS;
                replace_program(world, m, Departure::CleanShutdown);
            });
            start_again(&mut plan, at + 2_000, m);
        }
        plan.inject(1, "no slow starts", |world| world.prompt_starts = true);
        plan.inject(11_000, "a slow stop", |world| neighbours::slow_down(world, "slow", "stop", 9_000));
        plan.inject(24_000, "stop", |world| replace_program(world, 0, Departure::CleanShutdown));
        plan.inject(28_000, "upgrade", |world| world.machines[0].speaks = SPEAKS);
        start_again(&mut plan, 28_500, 0);
        let report = run(seed, plan, true);
        assert_passed_without_fencing(seed, &report);
        // Without fencing, S1 allows for a second copy.
        let starts = report.log.iter().filter(|line| line.contains("EXEC start slow"));
        let mut times = starts.filter_map(|line| line.split_whitespace().next()?.parse::<f64>().ok());
        assert!(!times.any(|at| (6.0..24.0).contains(&at)), "seed {seed}");
        assert!(report.log.iter().any(|line| line.contains("starts_wait: ")), "seed {seed}");
    }
}

/// The planted bug makes the proposer of 0.9.0 assume version 5 every time, as it does for a member without a heartbeat.
#[test]
#[cfg(debug_assertions)]
fn a_view_of_too_old_a_version_is_proposed_again_and_no_node_is_fenced() {
    for (seed, nodes) in (1..=6).flat_map(|seed| [(seed, 2), (seed, 3)]) {
        let mut versions = vec![SPEAKS; nodes];
        versions[0] = RELEASE_0_9;
        let mut plan = mixed(seed, versions);
        plan.inject(8_000, "restart", move |world| replace_program(world, nodes - 1, Departure::Killed));
        expect_version(&mut plan, 7_000, 6);
        expect_version(&mut plan, 12_000, 6);
        let scenario = || assert_passed_without_fencing(seed, &run(seed, plan, true));
        let is_hit = with_bug("OverlooksHeartbeats", || is_hit_by("TooOldViewRefused", scenario));
        assert!(is_hit, "seed {seed}");
    }
}

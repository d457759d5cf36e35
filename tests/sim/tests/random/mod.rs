//! Runs thousands of random plans, and checks that they would detect planted bugs, which exist only in debug builds.
//!
//! `RHAPSODY_SEEDS=n` sets the number of runs, and `RHAPSODY_FIRST_SEED` the first seed. `RHAPSODY_SEED=n` replays
//! one run with its log.

mod aimed;
mod brief;
#[cfg(debug_assertions)]
mod bugs;
mod busy;
mod copies;
mod joins;
mod load;
mod outages;
mod procedures;
#[cfg(debug_assertions)]
mod search;

use rhapsody_node::QuorumConfig;
use rhapsody_sim::plan::{Plan, PlannedFault};
use rhapsody_sim::run;
use rhapsody_sim::tally::{Fault, Tally};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

fn from_env(name: &str) -> Option<u64> {
    std::env::var(name).ok().and_then(|text| text.parse().ok())
}

/// The number of runs of a test whose full number is `full`. `RHAPSODY_SEED_PERCENT=n` takes only the first of them.
fn seed_count(full: u64) -> u64 {
    let share = full * from_env("RHAPSODY_SEED_PERCENT").unwrap_or(100) / 100;
    from_env("RHAPSODY_SEEDS").unwrap_or(if crate::wants_all_seeds() { share } else { 50 })
}

/// Runs the seeds on all cores until `seen` returns false.
fn each(
    seeds: std::ops::RangeInclusive<u64>,
    plan: impl Fn(u64) -> Plan + Sync,
    seen: impl Fn(u64, rhapsody_sim::Report) -> bool + Sync,
) {
    let (next, last) = (AtomicU64::new(*seeds.start()), *seeds.end());
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed > last {
                        return;
                    }
                    if !seen(seed, run(seed, plan(seed), false)) {
                        next.store(last + 1, Ordering::Relaxed);
                    }
                }
            });
        }
    });
}

/// Prints the log of the run that `RHAPSODY_SEED` names, which must pass. Returns false if the variable is not set.
fn replays(plan: impl Fn(u64) -> Plan) -> bool {
    let Some(seed) = from_env("RHAPSODY_SEED") else { return false };
    let report = run(seed, plan(seed), true);
    println!("{}", report.log.join("\n"));
    assert!(report.failure.is_none(), "seed {seed}: {:#?}", report.failure);
    true
}

#[test]
fn random_runs_keep_the_invariants() {
    if replays(Plan::new) {
        return;
    }
    let count = seed_count(1000);
    let all = Mutex::new((Tally::default(), Vec::new(), 0, 0));
    let first = from_env("RHAPSODY_FIRST_SEED").unwrap_or(1);
    each(first..=first + count - 1, Plan::new, |seed, report| {
        let mut all = all.lock().unwrap();
        all.0.add(&report.tally);
        all.2 += report.acknowledged;
        all.3 += report.undisturbed;
        assert!(report.faults > 0, "nothing happens in seed {seed}");
        if let Some(failure) = report.failure {
            all.1.push((seed, failure.violations));
        }
        all.1.len() < 5
    });
    let (tally, failures, acknowledged, undisturbed) = all.into_inner().unwrap();
    println!("{count} worlds, {acknowledged} acknowledged changes; faults:\n{tally}");
    for (seed, violations) in &failures {
        let report = run(*seed, Plan::new(*seed), true);
        println!("---- seed {seed}, again with RHAPSODY_SEED={seed}");
        for line in report.log.iter().rev().take(80).rev() {
            println!("{line}");
        }
        println!("{violations:#?}");
    }
    assert!(failures.is_empty(), "seeds that failed: {:?}", failures.iter().map(|f| f.0).collect::<Vec<_>>());
    if count >= 1000 {
        assert!(tally.missing().is_empty(), "never happened: {:?}", tally.missing());
        assert!(acknowledged as u64 > count / 3 && undisturbed > count / 6, "{acknowledged} {undisturbed}");
    }
}

/// Each seed runs with the number of topics that it had when it failed. A quick run takes every eighth seed.
#[test]
fn seeds_that_once_failed_keep_the_invariants() {
    let lines = include_str!("named.txt").lines().filter(|line| !line.starts_with('#'));
    for line in lines.step_by(if crate::wants_all_seeds() { 1 } else { 8 }) {
        let mut words = line.split_whitespace();
        let seed = words.next().unwrap().parse().unwrap();
        let plan = match words.next().unwrap() {
            "-" => Plan::basic(seed),
            topics => Plan::with_topics(seed, topics.parse().unwrap()),
        };
        let report = run(seed, plan, false);
        assert!(report.failure.is_none(), "{line}: {:#?}", report.failure);
    }
}

#[test]
fn the_loss_of_one_link_of_two_changes_no_view() {
    for seed in 1..=20 {
        let mut plan = Plan { faults: Vec::new(), ..Plan::basic(seed) };
        plan.inject(8000, "the first link fails", move |world| {
            world.network.second_ms = Some(seed);
            rhapsody_sim::topics::links::unplug(world, 0, 5000);
            world.change(1, |_| {});
        });
        let report = run(seed, plan, true);
        assert!(report.failure.is_none(), "seed {seed}: {:#?}", report.failure);
        let after = report.log.iter().skip_while(|line| !line.contains("the first link fails"));
        let after = after.map(String::as_str).collect::<Vec<_>>().join("\n");
        assert!(after.contains("ACKNOWLEDGED") && !after.contains("view_installed"), "seed {seed}:\n{after}");
    }
}

/// A node returns while it is connected to only one of the two members. The members must stay together.
#[test]
fn a_returning_node_displaces_no_member() {
    let mut crashed = 0;
    for seed in 1..=20 {
        let at = 8000;
        let mut plan = Plan::basic(2 * seed);
        let planned = |fault, at, duration_ms| PlannedFault { at, duration_ms, fault, machine: 1, other: 2 };
        plan.faults = vec![
            planned(Fault::MachineCrash, at, 1000),
            planned(Fault::LinkCut, at + 100, 1000 + seed * 400),
        ];
        plan = Plan { nodes: 3, policy: "stop", power_on: vec![0; 3], ..plan };
        plan.quorum = QuorumConfig::default();
        let report = run(seed, plan, true);
        assert!(report.failure.is_none(), "seed {seed}: {:#?}", report.failure);
        let off: Vec<&String> = report.log.iter().filter(|l| l.contains("POWER OFF")).collect();
        crashed += off.iter().filter(|l| l.contains("n2")).count();
        assert!(off.iter().all(|l| l.contains("n2")), "seed {seed}: {off:#?}");
    }
    assert!(crashed >= 20);
}

/// One node receives nothing from one other node. One of the two must leave, and no other node may lose quorum.
#[test]
fn one_way_link_costs_at_most_one_node_its_quorum() {
    for seed in 1..=30 {
        let mut plan = Plan::basic(2 * seed);
        // Include a large cluster, whose heartbeats carry less information.
        let nodes = if seed > 24 { 10 } else { 3 + seed as usize % 3 };
        let (deaf, to) = (seed as usize % nodes, (seed as usize / 3 + 1 + seed as usize) % nodes);
        if deaf == to {
            continue;
        }
        plan.faults.clear();
        plan.inject(8000, "a deaf link", move |world| world.network.link(to, deaf).cut = true);
        plan = Plan { nodes, policy: "stop", power_on: vec![0; nodes], ..plan };
        plan.quorum = QuorumConfig::default();
        let report = run(seed, plan, true);
        let nodes_that_logged = |what: &str| {
            let lines = report.log.iter().filter(|line| line.contains(what));
            lines.filter_map(|line| line.split_whitespace().nth(1)).collect::<BTreeSet<_>>()
        };
        let lost = &nodes_that_logged("quorum: quorum lost") | &nodes_that_logged("quorum: no quorum");
        let text = format!("seed {seed}: n{} does not hear n{}: {lost:?} lost quorum", deaf + 1, to + 1);
        assert!(lost.len() <= 1, "{text}\n{}", report.log.join("\n"));
    }
}

/// Only a sixth of all runs have records, and few of those a second fault while they are not stored.
#[test]
fn runs_with_agents_records_keep_the_invariants() {
    let has_records = |seed: &u64| {
        Plan::new(*seed).injections.iter().any(|injection| injection.name == "disks fail under the agents")
    };
    let seeds = (from_env("RHAPSODY_FIRST_SEED").unwrap_or(1001)..).filter(has_records);
    let failure = |seed| Some((seed, run(seed, Plan::new(seed), false).failure?.violations));
    let failures: Vec<_> = seeds.take(seed_count(500) as usize / 5).filter_map(failure).collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

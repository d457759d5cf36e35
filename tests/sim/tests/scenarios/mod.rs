//! Scripted runs, for sequences of faults that random runs rarely produce.

mod agents;
mod barrier;
mod corosync_conf;
mod departures;
mod disks;
mod driver;
#[cfg(debug_assertions)]
mod exemptions;
mod fencing;
mod links;
mod migrations;
mod names;
mod neighbours;
mod newest_data;
mod pauses;
mod power_checks;
mod primaries;
mod records;
mod requests;
mod restarts;
mod slowness;
mod two_node;
mod unconfirmed;
mod unfencing;
mod view_changes;
mod watchdogs;
mod witness;

use rhapsody_node::{QuorumConfig, is_hit_by};
use rhapsody_protocol::{FenceAction, Request};
use rhapsody_sim::plan::{Plan, PlannedFault};
use rhapsody_sim::tally::Fault;
use rhapsody_sim::world::{Event, Rack, World};
use rhapsody_sim::{Report, run};

const SEEDS: u64 = 40;

/// The seeds of each scenario. `RHAPSODY_SCENARIO_SEEDS=n` leaves out all but the first n.
fn seeds() -> std::ops::RangeInclusive<u64> {
    let count = std::env::var("RHAPSODY_SCENARIO_SEEDS").ok().and_then(|text| text.parse().ok());
    1..=count.unwrap_or(if crate::wants_all_seeds() { SEEDS } else { 2 }).min(SEEDS)
}

/// The seeds after those of [`seeds`], up to `last`. There are none if those are cut short.
fn further_seeds(last: u64) -> std::ops::RangeInclusive<u64> {
    SEEDS + 1..=if *seeds().end() == SEEDS { last } else { SEEDS }
}

/// The scenario must pass with every seed and, in a debug build, hit its coverage mark with at least one.
fn check(scenario: fn(u64) -> Result<(), String>, mark: &'static str) {
    let hits = |seed| is_hit_by(mark, || scenario(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}")));
    let is_hit = seeds().filter(|seed| hits(*seed)).count() > 0 || (seeds().end() + 1..=SEEDS).any(hits);
    assert!(is_hit || !cfg!(debug_assertions), "the scenario no longer reaches {mark:?}");
}

/// A plan without random faults. Its policy is `freeze`, so a node that is cut off keeps its resources.
fn quiet(seed: u64, nodes: usize, rack: Rack) -> Plan {
    Plan {
        nodes,
        rack,
        policy: "freeze",
        token_ms: 1000,
        quorum: QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() },
        faults: Vec::new(),
        clients: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::basic(2 * seed)
    }
}

/// Cuts the last node off from all others for `duration_ms` milliseconds.
fn cut_off(plan: &mut Plan, at: u64, duration_ms: u64) {
    let last = plan.nodes - 1;
    plan.inject(at, "cut off", move |world| {
        for other in 0..last {
            world.network.link(last, other).cut = true;
            world.network.link(other, last).cut = true;
        }
        world.later(duration_ms, |world: &mut World| world.network.heal());
    });
}

fn no_violation(report: &Report) -> Result<(), String> {
    match &report.failure {
        None => Ok(()),
        Some(failure) => Err(format!("{:#?}\n{}", failure.violations, log_tail(report))),
    }
}

fn log_tail(report: &Report) -> String {
    let from = report.log.len().saturating_sub(120);
    report.log[from..].join("\n")
}

/// The nodes whose power a fence device has cut.
fn fenced(report: &Report) -> Vec<&str> {
    let off = report.log.iter().filter(|line| line.contains("POWER OFF (fenced)"));
    off.filter_map(|line| line.split_whitespace().nth(1)).collect()
}

fn restart(world: &mut World, m: usize) {
    world.kill_process(m);
    let boot = world.machines[m].boot;
    world.after(100, Event::StartProcess { m, boot });
}

/// The time in seconds and the node of each log line that contains `words`.
fn seen<'a>(report: &'a Report, words: &str) -> Vec<(f64, &'a str)> {
    let lines = report.log.iter().filter(|line| line.contains(words)).map(|line| line.split_whitespace());
    lines.filter_map(|mut line| Some((line.next()?.parse().ok()?, line.next()?))).collect()
}

/// The times of the log lines that contain `words`, from `second` until the faults end.
fn after(report: &Report, second: f64, words: &str) -> Vec<f64> {
    seen(report, words).into_iter().map(|(at, _)| at).filter(|at| (second..30.0).contains(at)).collect()
}

/// Fails if the run has violated an invariant, or if `holds` is false.
fn must(report: &Report, holds: bool, what: &str) -> Result<(), String> {
    no_violation(report)?;
    if holds { Ok(()) } else { Err(format!("not so: {what}\n{}", log_tail(report))) }
}

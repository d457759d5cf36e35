//! Worlds with a script: what chance alone would seldom bring about.
//!
//! Each world keeps its promise; in a debug build a mistake that was made once is made again, and the same
//! worlds notice it.

mod agents;
mod confs;
mod fencing;
mod going;
mod migrations;
mod pairs;
mod requests;
mod restarts;
mod storage;
mod witnesses;

use rhapsody_node::Bug;
use rhapsody_node::QuorumConfig;
use rhapsody_protocol::{FenceAction, Request};
use rhapsody_sim::plan::{Plan, Planned};
use rhapsody_sim::tally::Fault;
use rhapsody_sim::world::{Event, Rack, World};
use rhapsody_sim::{Report, run};

const SEEDS: u64 = 40;

/// Runs the worlds of many seeds, as they are and with a mistake.
fn hold(world: fn(u64, Option<Bug>) -> Result<(), String>, mistake: Bug) {
    for seed in 1..=SEEDS {
        if let Err(why) = world(seed, None) {
            panic!("seed {seed}: {why}");
        }
    }
    notice(world, mistake);
}

#[cfg(debug_assertions)]
fn notice(world: fn(u64, Option<Bug>) -> Result<(), String>, mistake: Bug) {
    let bug = Some(mistake);
    let noticed = (1..=SEEDS).find_map(|seed| Some((seed, world(seed, bug).err()?)));
    let (seed, why) = noticed.expect("the mistake goes unnoticed");
    println!("{mistake:?}: seed {seed}: {}", why.lines().next().unwrap_or_default());
}

#[cfg(not(debug_assertions))]
fn notice(_: fn(u64, Option<Bug>) -> Result<(), String>, _: Bug) {}

/// Nothing goes wrong of itself; a node that is cut off keeps what it runs.
fn quiet(seed: u64, nodes: usize, rack: Rack, bug: Option<Bug>) -> Plan {
    Plan {
        nodes,
        rack,
        bug,
        policy: "freeze",
        token_ms: 1000,
        quorum: QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() },
        faults: Vec::new(),
        clients: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::first(2 * seed)
    }
}

/// The last node hears nobody for a while.
fn cut_off(plan: &mut Plan, at: u64, lasts: u64) {
    let last = plan.nodes - 1;
    plan.act(at, "cut off", move |world| {
        for other in 0..last {
            world.network.link(last, other).cut = true;
            world.network.link(other, last).cut = true;
        }
        world.later(lasts, |world: &mut World| world.network.heal());
    });
}

fn kept(report: &Report) -> Result<(), String> {
    match &report.failure {
        None => Ok(()),
        Some(failure) => Err(format!("{:#?}\n{}", failure.violations, told(report))),
    }
}

fn told(report: &Report) -> String {
    let from = report.log.len().saturating_sub(120);
    report.log[from..].join("\n")
}

/// Who was without power by the work of a device.
fn fenced(report: &Report) -> Vec<&str> {
    let off = report.log.iter().filter(|line| line.contains("POWER OFF (fenced)"));
    off.filter_map(|line| line.split_whitespace().nth(1)).collect()
}

fn restart(world: &mut World, m: usize) {
    world.kill_process(m, false);
    let boot = world.machines[m].boot;
    world.after(100, Event::StartProcess { m, boot });
}

/// The lines of the log with these words: when (in seconds), and where.
fn seen<'a>(report: &'a Report, words: &str) -> Vec<(f64, &'a str)> {
    let lines = report.log.iter().filter(|line| line.contains(words)).map(|line| line.split_whitespace());
    lines.filter_map(|mut line| Some((line.next()?.parse().ok()?, line.next()?))).collect()
}

/// When these words are in the log from that second on, while things still go wrong.
fn after(report: &Report, second: f64, words: &str) -> Vec<f64> {
    seen(report, words).into_iter().map(|(at, _)| at).filter(|at| (second..30.0).contains(at)).collect()
}

/// The promises of every world are kept, and this one.
fn must(report: &Report, holds: bool, what: &str) -> Result<(), String> {
    kept(report)?;
    if holds { Ok(()) } else { Err(format!("not so: {what}\n{}", told(report))) }
}

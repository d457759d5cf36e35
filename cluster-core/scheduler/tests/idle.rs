//! What a transition leaves behind: nothing to do, and no primitive that runs twice.
//! A fixed number of generated clusters in `cargo test`; RHAPSODY_FUZZ_SECONDS=N goes on for N seconds.

use rhapsody_cib::{Cib, Document};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::simulate::{Request, read_cib, simulate};
use rhapsody_scheduler::{Options, schedule, unpack};
use rhapsody_transition::ActionKind;
use std::time::{Duration, Instant};

/// The clusters that `make differential` compares with crm_simulate.
#[allow(dead_code)]
#[path = "../../../tests/src/bin/differential/generate.rs"]
mod generate;

const NOW: i64 = 1_790_000_000;
const SEEDS: u64 = 150;

fn after(source: &str) -> (Document, bool) {
    let request = Request { now: NOW, simulate: true, ..Request::default() };
    let answer = simulate(&read_cib(source.to_owned()).unwrap(), &request, &mut ()).unwrap();
    (answer.document.unwrap(), answer.is_stuck)
}

/// Actions that a plan for the document has, milestones aside.
fn actions(cib: &Cib) -> Vec<String> {
    let plan = schedule(cib, &Options { now: NOW, ..Options::default() });
    let real = plan.transition.actions.iter().filter(|a| a.kind != ActionKind::Pseudo);
    real.map(|a| format!("{} on {:?}", a.key, a.node)).collect()
}

/// Primitives that are active on more than one node.
fn active_twice(c: &Cluster) -> Vec<String> {
    let twice = c.config.units().filter(|r| c.observed[*r].active.len() > 1);
    twice.map(|r| c.config[r].id.to_string()).collect()
}

/// A start changes where resources without stickiness are best placed, for us as for crm_simulate: one
/// or two clusters in a hundred need another run, hardly one in a thousand more than three.
const RUNS: usize = 4;

#[test]
fn a_cluster_comes_to_rest() {
    let seconds = std::env::var("RHAPSODY_FUZZ_SECONDS").ok().and_then(|s| s.parse().ok()).unwrap_or(0);
    let began = Instant::now();
    let (mut wrong, mut unrest) = (Vec::new(), Vec::new());
    let (mut seeds, mut restless) = (0, 0);
    while seeds < SEEDS || began.elapsed() < Duration::from_secs(seconds) {
        seeds += 1;
        let mut source = generate::case(seeds).cib;
        let before = active_twice(&unpack(&Cib::parse(&source).unwrap(), NOW));
        let mut left = Vec::new();
        for run in 1..=RUNS {
            let (doc, is_stuck) = after(&source);
            let cib = Cib::try_from(doc).unwrap();
            let twice = active_twice(&unpack(&cib, NOW));
            if twice.iter().any(|r| !before.contains(r)) {
                wrong.push(format!("seed {seeds}: now active twice: {twice:?}"));
            }
            left = actions(&cib);
            if is_stuck || left.is_empty() {
                left.clear();
                break;
            }
            restless += u64::from(run == 1);
            source = cib.to_xml();
        }
        if !left.is_empty() {
            unrest.push(format!("seed {seeds}: still to do: {left:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(unrest.len() as u64 * 300 <= seeds, "{}", unrest.join("\n"));
    assert!(restless * 50 <= seeds, "{restless} of {seeds} clusters were not at rest after the first run");
}

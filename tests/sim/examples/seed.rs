//! Runs a range of seeds: `cargo run -p rhapsody-sim --example seed -- FROM [COUNT] [FILTER...]`. For a single seed
//! it prints the log.
//!
//! - `first` generates the plans without topics, like the oldest entries of `named.txt`.
//! - `witness`, `watchdogs`, `consensus` and `slowness` skip the seeds whose plan lacks that feature.
//! - `act=WORDS` runs only the seeds that have an injection with these words in its name.

use rhapsody_sim::{Plan, run, tally::Tally};

fn main() {
    let args: Vec<u64> = std::env::args().skip(1).filter_map(|a| a.parse().ok()).collect();
    let first = args.first().copied().unwrap_or(1);
    let count = args.get(1).copied().unwrap_or(1);
    let old = std::env::args().any(|a| a == "first");
    let plan = if old { Plan::basic } else { Plan::new };
    let mut tally = Tally::default();
    let mut failed = 0;
    let begun = std::time::Instant::now();
    let only_witness = std::env::args().any(|a| a == "witness");
    let only_watchdogs = std::env::args().any(|a| a == "watchdogs");
    let only_consensus = std::env::args().any(|a| a == "consensus");
    let only_slowness = std::env::args().any(|a| a == "slowness");
    let injection = std::env::args().find_map(|a| Some(a.strip_prefix("act=")?.to_owned()));
    let is_wanted = |plan: Plan| {
        injection
            .as_ref()
            .is_none_or(|words| plan.injections.iter().any(|injection| injection.name.contains(words)))
            && (!only_consensus || plan.consensus_ms > 0)
            && (!only_slowness || plan.injections.iter().any(|injection| injection.name == "L4"))
            && (!only_witness || plan.quorum.device.is_some())
            && (!only_watchdogs || plan.watchdogs.is_some())
    };
    for seed in (first..).filter(|seed| is_wanted(plan(*seed))).take(count as usize) {
        let report = run(seed, plan(seed), count == 1);
        tally.add(&report.tally);
        if let Some(failure) = &report.failure {
            failed += 1;
            println!("seed {seed}: {}", failure.violations[0]);
        }
        if count == 1 {
            for line in report.log {
                println!("{line}");
            }
            println!("lasted {} ms, {} events", report.lasted_ms, report.events);
        }
    }
    println!("{count} worlds, {failed} failed, {:.1} s", begun.elapsed().as_secs_f64());
    if count > 1 {
        print!("{tally}");
    }
}

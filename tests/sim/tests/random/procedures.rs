//! Runs the shipped procedures with a fault at each step, and checks that the runs would detect planted bugs.
//!
//! The variables of the other random runs apply here too. `RHAPSODY_BUG=NAME` plants a bug in a replayed seed.

use super::from_env;
use rhapsody_sim::procedures::{Fault, PROCEDURES, Report, run, run_duties, run_with_database};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Runs the seeds on all cores.
fn run_all<T: Send>(seeds: Range<u64>, run: fn(u64, Option<&'static str>, bool) -> T) -> Vec<(u64, T)> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        let share = |core| {
            let seeds = seeds.clone().skip(core).step_by(cores);
            scope.spawn(move || seeds.map(|seed| (seed, run(seed, None, false))).collect::<Vec<_>>())
        };
        let threads: Vec<_> = (0..cores).map(share).collect();
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    })
}

fn assert_no_violation<'a>(reports: impl Iterator<Item = (u64, &'a Report)>) {
    let failed: Vec<String> = reports
        .filter(|(_, report)| !report.violations.is_empty())
        .map(|(seed, report)| {
            format!("{seed} {:?} {:?}: {}", report.procedure, report.hit, report.violations[0])
        })
        .collect();
    assert!(
        failed.is_empty(),
        "{} seeds failed; replay one with RHAPSODY_SEED:\n{}",
        failed.len(),
        failed.join("\n")
    );
}

#[test]
fn planned_work_loses_no_write_of_a_database_that_crashes() {
    if let Some(seed) = from_env("RHAPSODY_SEED") {
        let (report, _) = run_with_database(seed, None, true);
        println!("{}", report.log.join("\n"));
        return assert_eq!(report.violations, [""; 0]);
    }
    // These runs are longer than the others.
    let (first, count) = (from_env("RHAPSODY_FIRST_SEED").unwrap_or(1), super::seed_count(300).div_ceil(10));
    let reports = run_all(first..first + count, run_with_database);
    assert_no_violation(reports.iter().map(|(seed, (report, _))| (*seed, report)));
    let crashes = reports.iter().filter(|(_, (_, step))| step.is_some()).count();
    println!("{count} runs with a database; {crashes} had a crash");
    assert!(crashes as u64 > count / 3);
}

#[test]
fn procedures_survive_a_fault_at_any_step() {
    if let Some(seed) = from_env("RHAPSODY_SEED") {
        let report = run(seed, std::env::var("RHAPSODY_BUG").ok().map(|name| &*name.leak()), true);
        println!("{}", report.log.join("\n"));
        return assert_eq!(report.violations, [""; 0]);
    }
    let (first, count) = (from_env("RHAPSODY_FIRST_SEED").unwrap_or(1), super::seed_count(300));
    let reports = run_all(first..first + count, run);
    assert_no_violation(reports.iter().map(|(seed, report)| (*seed, report)));

    let hits = reports.iter().filter_map(|(_, report)| Some((report.procedure, report.hit.clone()?)));
    let hits: BTreeSet<_> = hits.map(|(procedure, (fault, step))| (procedure, step, fault)).collect();
    let hit_count = reports.iter().filter(|(_, report)| report.hit.is_some()).count();
    println!(
        "{count} runs with procedures; {hit_count} had their fault, in {} combinations with a step",
        hits.len()
    );
    assert!(hit_count as u64 > count / 2);
    if count >= 20_000 {
        for (procedure, _) in PROCEDURES {
            let steps: BTreeSet<&String> =
                hits.iter().filter(|hit| hit.0 == procedure).map(|hit| &hit.1).collect();
            assert!(steps.len() > 1, "{procedure:?}");
            for (step, fault) in steps.into_iter().flat_map(|step| Fault::ALL.map(|fault| (step, fault))) {
                assert!(
                    hits.contains(&(procedure, step.clone(), fault)),
                    "no {fault:?} at {step} of {procedure:?}"
                );
            }
        }
    }
}

#[test]
fn duties_survive_a_lost_dc_a_restarted_pcsd_and_a_wrong_clock() {
    if let Some(seed) = from_env("RHAPSODY_SEED") {
        let (violations, _, log) = run_duties(seed, None, true);
        println!("{}", log.join("\n"));
        return assert_eq!(violations, [""; 0]);
    }
    let (first, count) = (from_env("RHAPSODY_FIRST_SEED").unwrap_or(1), super::seed_count(100));
    let (mut failed, mut tally) = (Vec::new(), BTreeMap::<&str, u64>::new());
    for (seed, (violations, marks, _)) in run_all(first..first + count, run_duties) {
        failed.extend(violations.first().map(|violation| format!("{seed} {marks:?}: {violation}")));
        BTreeSet::from_iter(marks).into_iter().for_each(|mark| *tally.entry(mark).or_default() += 1);
    }
    println!("{count} runs with duties: {tally:?}");
    assert!(
        failed.is_empty(),
        "{} seeds failed; replay one with RHAPSODY_SEED:\n{}",
        failed.len(),
        failed.join("\n")
    );
    for mark in ["lost DC", "restarted pcsd", "wrong clock", "timer ended", "retry by the DC", "reboot"] {
        assert!(count < 50 || tally.contains_key(mark), "no run had: {mark}");
    }
}

#[cfg(debug_assertions)]
#[test]
fn a_planted_bug_in_each_duty_is_noticed() {
    for (bug, check) in [("TrustsOwnClock", "D1"), ("TakesNothingOver", "D2"), ("RetriesOnlyOnDc", "D4")] {
        let notices =
            |seed: &u64| run_duties(*seed, Some(bug), false).0.iter().any(|text| text.contains(check));
        let seed = (1..=500).find(notices).unwrap_or_else(|| panic!("{bug} went unnoticed"));
        assert_eq!(run_duties(seed, None, false).0, [""; 0], "seed {seed} fails without {bug} too");
        println!("{bug}: seed {seed}");
    }
}

/// A drain begins beside an interrupted addition, which may then be finished only after the node's return.
#[test]
fn an_addition_that_a_drain_holds_up_can_be_finished() {
    let report = run(8_800_142, None, false);
    assert!(report.violations.is_empty(), "{:?}", report.violations);
}

/// The DC's clock jumps past the end of a rehearsal's constraint.
#[test]
fn a_step_of_the_clock_is_no_forgotten_work() {
    for seed in [2425, 5357, 13_115] {
        assert_eq!(run_duties(seed, None, false).0, [""; 0]);
    }
}

#[test]
fn a_seed_gives_one_run() {
    for seed in 1..=4 {
        assert_eq!(run(seed, None, true).log, run(seed, None, true).log);
    }
}

/// A primary crashes before any pcsd has seen it, or just before a replica returns.
#[test]
fn a_crash_that_is_found_late_leaves_a_known_gap() {
    for seed in [26, 1096, 1549, 1904] {
        assert_eq!(run_with_database(seed, None, false).0.violations, [""; 0]);
    }
}

/// The only replica loses its power just after the comparison, and is promoted when it has booted.
#[test]
fn a_replica_that_dies_in_a_switchover_lacks_no_earlier_write() {
    assert_eq!(run_with_database(9_800_311, None, false).0.violations, [""; 0]);
}

#[cfg(debug_assertions)]
#[test]
fn an_undo_after_a_promotion_is_noticed() {
    let violations = |seed: u64, bug| run_with_database(seed, bug, false).0.violations;
    let notices =
        |seed: &u64| violations(*seed, Some("UndoesAfterPromotion")).iter().any(|text| text.contains("P10"));
    // The known seed avoids a search as long as its run does not change.
    let seed = [62].into_iter().chain(1..=500).find(notices).expect("the bug went unnoticed");
    assert_eq!(violations(seed, None), [""; 0], "seed {seed} fails without the bug too");
    println!("seed {seed}");
}

/// The known seed avoids a search as long as its run does not change.
#[cfg(debug_assertions)]
#[test]
fn a_planted_bug_in_each_rule_is_noticed() {
    for (bug, check, known) in [
        ("KeepsNoRecord", "P1", 43),
        ("UndoesNothing", "P1", 34),
        ("CancelsAnywhere", "P1", 115),
        ("PredictsNoLoss", "P2", 202),
        ("IgnoresOtherProcedures", "P2", 202),
        ("ErasesFirst", "P3", 6),
        ("ContinuesByItself", "P4", 6),
        ("IgnoresLostLock", "P5", 31),
        ("TakesNothingOver", "P6", 12),
    ] {
        let notices =
            |seed: &u64| run(*seed, Some(bug), false).violations.iter().any(|text| text.contains(check));
        let seed = [known]
            .into_iter()
            .chain(1..=3000)
            .find(notices)
            .unwrap_or_else(|| panic!("{bug} went unnoticed"));
        assert_eq!(run(seed, None, false).violations, [""; 0], "seed {seed} fails without {bug} too");
        println!("{bug}: seed {seed}");
    }
}

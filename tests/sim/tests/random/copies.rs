//! Runs a copy of files and its undo with a fault at each request. The variables of the other random runs apply.

use super::from_env;
use rhapsody_sim::procedures::{Fault, run_copy};
use std::collections::BTreeSet;

const STEPS: [&str; 6] = ["List", "Check", "Fetch", "Notes", "Stage", "Install"];

#[test]
fn a_copy_survives_a_fault_at_any_step() {
    if let Some(seed) = from_env("RHAPSODY_SEED") {
        let report = run_copy(seed, None, true);
        println!("{}", report.log.join("\n"));
        return assert_eq!(report.violations, [""; 0]);
    }
    let (first, count) = (from_env("RHAPSODY_FIRST_SEED").unwrap_or(1), super::seed_count(100));
    let (mut hits, mut failed) = (BTreeSet::new(), Vec::new());
    for seed in first..first + count {
        let report = run_copy(seed, None, false);
        failed.extend(report.violations.first().map(|text| format!("{seed} {:?}: {text}", report.hit)));
        hits.extend(report.hit);
    }
    assert!(failed.is_empty(), "replay a seed with RHAPSODY_SEED:\n{}", failed.join("\n"));
    println!("{count} runs with copies had {} combinations of a fault and a step", hits.len());
    for step in STEPS {
        let faults = hits.iter().filter(|(_, hit)| hit == step).count();
        assert!(faults >= if count >= 2000 { Fault::ALL.len() } else { 1 }, "{faults} faults at {step}");
    }
}

#[cfg(debug_assertions)]
#[test]
fn a_planted_bug_in_a_copy_is_noticed() {
    for (bug, check) in [("NotesNothing", "P1"), ("InstallsUnstaged", "P8")] {
        let notices =
            |seed| run_copy(seed, Some(bug), false).violations.iter().any(|text| text.contains(check));
        assert!((1..=1000).any(notices), "{bug} went unnoticed");
    }
}

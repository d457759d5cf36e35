//! The search reports and shrinks the failures that a planted bug causes.

use rhapsody_sim::run;
use rhapsody_sim::search::{Budget, GENERATORS, Generator, Setup, invariant, shrink, soak};
use std::time::Duration;

const BUG: &str = "StartsBeforeFenced";

fn faults() -> &'static Generator {
    Generator::named("faults").unwrap()
}

fn failing_seeds() -> impl Iterator<Item = u64> {
    (1..=200).filter(|seed| faults().run(*seed, Setup::with_bug(BUG), false).violation.is_some())
}

#[test]
fn a_search_goes_on_after_a_failure_and_names_each_replay() {
    let failing: Vec<u64> = failing_seeds().take(2).collect();
    let budget = Budget {
        first_seed: failing[0],
        seeds: failing[1] - failing[0] + 1,
        time: Duration::MAX,
        measures_yardstick: false,
    };
    let mut at_once = 0;
    let findings = soak(std::slice::from_ref(faults()), budget, Setup::with_bug(BUG), |_| at_once += 1);
    assert_eq!((findings.failed(), at_once), (2, 2));
    let report = findings.to_string();
    assert!(report.contains("\nS1 ("), "{report}");
    for seed in failing {
        assert!(
            report.contains(&format!("BUG={BUG} tests/tools/search-simulation replay faults {seed}\n")),
            "{report}"
        );
    }
}

#[test]
fn a_search_ends_with_its_time() {
    let budget =
        Budget { first_seed: 1, seeds: u64::MAX, time: Duration::from_millis(1), measures_yardstick: false };
    assert_eq!(soak(&GENERATORS, budget, Setup::default(), |_| {}).failed(), 0);
}

#[test]
fn a_shrunk_plan_needs_each_fault_and_the_bug() {
    let seed = failing_seeds().next().unwrap();
    let shrunk = shrink(faults(), seed, Setup::with_bug(BUG)).unwrap();
    let fails_alike = |plan| {
        let failure = rhapsody_node::with_bug(BUG, || run(seed, plan, false)).failure;
        failure.is_some_and(|failure| invariant(&failure.violations[0]) == "S1")
    };
    assert!(shrunk.faults() <= 3 && fails_alike(shrunk.plan.clone()), "{shrunk}");
    for (index, planned) in shrunk.plan.faults.iter().enumerate() {
        assert!(shrunk.to_string().contains(&format!("at: {}, ", planned.at)), "{shrunk}");
        let mut plan = shrunk.plan.clone();
        plan.faults.remove(index);
        assert!(!fails_alike(plan), "{planned:?} is needless in {shrunk}");
    }
    assert!(run(seed, shrunk.plan, false).failure.is_none());
    assert!(shrink(faults(), seed, Setup::default()).unwrap_err().ends_with("passes"));
}

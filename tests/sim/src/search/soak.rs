//! Runs one seed after another on all cores, and collects the failures.

use super::yardstick::{Trial, Yardstick};
use super::{Generator, Outcome, Setup, invariant, shrink};
use crate::checks::Audit;
use crate::rng::Rng;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// An arbitrary value that makes the choice of generators differ from the draws of a plan.
const SHARE_SALT: u64 = 0x50A4;

/// A search ends at whichever limit it reaches first.
#[derive(Debug, Clone, Copy)]
pub struct Budget {
    pub first_seed: u64,
    pub seeds: u64,
    pub time: Duration,
    /// Each run is repeated with those of the past faults in `yardstick` that could change it.
    pub measures_yardstick: bool,
}

#[derive(Debug)]
struct Finding {
    generator: &'static Generator,
    seed: u64,
    violation: String,
}

/// The result of a search. It is displayed as the closing report.
#[derive(Debug)]
pub struct Findings {
    first_seed: u64,
    setup: Setup,
    /// The number of runs, by generator.
    runs: BTreeMap<&'static str, u64>,
    seeds: u64,
    audit: Audit,
    yardstick: Yardstick,
    /// By invariant.
    failures: BTreeMap<String, Vec<Finding>>,
}

/// Runs each seed with its share of the generators, or with all of them if there is only one. `on_failure` gets each
/// failure at once, so that an interrupted search loses none.
pub fn soak(
    generators: &'static [Generator],
    budget: Budget,
    setup: Setup,
    mut on_failure: impl FnMut(&str),
) -> Findings {
    let mut findings = Findings {
        first_seed: budget.first_seed,
        setup,
        audit: Audit::default(),
        yardstick: Yardstick::default(),
        runs: BTreeMap::new(),
        seeds: 0,
        failures: BTreeMap::new(),
    };
    let (began, taken) = (Instant::now(), AtomicU64::new(0));
    let next_seed = || {
        let offset = (began.elapsed() < budget.time).then(|| taken.fetch_add(1, Ordering::Relaxed))?;
        budget.first_seed.checked_add(offset).filter(|_| offset < budget.seeds)
    };
    let yardstick = budget.measures_yardstick.then_some(&findings.yardstick);
    let (sender, results) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            let sender = sender.clone();
            scope.spawn(move || {
                std::iter::from_fn(next_seed)
                    .try_for_each(|seed| sender.send((seed, run_seed(generators, seed, setup, yardstick))))
            });
        }
        drop(sender);
        for (seed, runs) in results {
            findings.seeds += 1;
            for (generator, Outcome { violation, audit, .. }) in runs {
                findings.audit.add(&audit);
                *findings.runs.entry(generator.name).or_default() += 1;
                let Some(violation) = violation else { continue };
                on_failure(&format!("{} {seed}: {violation}", generator.name));
                let failures = findings.failures.entry(invariant(&violation)).or_default();
                let place = failures.partition_point(|earlier| earlier.seed <= seed);
                failures.insert(place, Finding { generator, seed, violation });
            }
        }
    });
    findings
}

fn run_seed(
    generators: &'static [Generator],
    seed: u64,
    setup: Setup,
    yardstick: Option<&Yardstick>,
) -> Vec<(&'static Generator, Outcome)> {
    let mut rng = Rng::new(seed ^ SHARE_SALT);
    let chosen =
        generators.iter().filter(|generator| generators.len() == 1 || rng.percent(generator.percent));
    let run = |generator: &'static Generator| match yardstick {
        Some(yardstick) => yardstick.run(Trial { generator, seed, setup }),
        None => generator.run(seed, setup, false),
    };
    chosen.map(|generator| (generator, run(generator))).collect()
}

impl Findings {
    /// The number of runs that have failed.
    pub fn failed(&self) -> usize {
        self.failures.values().map(Vec::len).sum()
    }

    /// Shrinks the first failure of each invariant that has a plan.
    pub fn shrunk(&self) -> impl Iterator<Item = shrink::Shrunk> {
        self.failures.values().filter_map(|failures| {
            failures.iter().find_map(|failure| shrink(failure.generator, failure.seed, self.setup).ok())
        })
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}{}", self.audit, self.yardstick)?;
        let runs: Vec<String> = self.runs.iter().map(|(name, count)| format!("{name} {count}")).collect();
        writeln!(f, "Seeds: {}, from {} on. Runs: {}.", self.seeds, self.first_seed, runs.join(", "))?;
        writeln!(f, "Failures: {}", self.failed())?;
        let variables = self.setup.variables();
        for (invariant, failures) in &self.failures {
            writeln!(f, "\n{invariant} ({})", failures.len())?;
            for Finding { generator, seed, violation } in failures {
                writeln!(
                    f,
                    "  {violation}\n    {variables}tests/tools/search-simulation replay {} {seed}",
                    generator.name
                )?;
            }
        }
        Ok(())
    }
}

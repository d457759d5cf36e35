//! Searches fresh seeds for failures, and shrinks what it finds. `tests/tools/search-simulation` is the command.

mod shrink;
mod soak;
mod yardstick;

pub use shrink::{Shrunk, shrink};
pub use soak::{Budget, Findings, soak};

use crate::checks::Audit;
use crate::plan::Plan;
use crate::{aimed, busy, load, outage, procedures, topics};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// What a search adds to each run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Setup {
    /// The name of a bug to plant.
    pub bug: Option<&'static str>,
    /// The name of a topic that each run of the generator `aimed` must have.
    pub topic: Option<&'static str>,
}

impl Setup {
    pub fn with_bug(bug: &'static str) -> Setup {
        Setup { bug: Some(bug), topic: None }
    }

    /// The variables with which `tests/tools/search-simulation` repeats it, each with a space after it.
    fn variables(self) -> String {
        let (bug, topic) =
            (self.bug.map(|bug| format!("BUG={bug} ")), self.topic.map(|name| format!("TOPIC='{name}' ")));
        bug.into_iter().chain(topic).collect()
    }
}

/// A generator of random runs.
#[derive(Debug)]
pub struct Generator {
    pub name: &'static str,
    /// The share of a search's seeds that it runs.
    percent: u64,
    source: Source,
}

#[derive(Debug)]
enum Source {
    /// All faults are in a plan, so they can be dropped. `code` gives the Rust expression for that plan.
    Plan { draw: fn(u64, Setup) -> Plan, code: fn(u64, Setup) -> String },
    /// The run draws its one fault itself.
    Procedure(fn(u64, Option<&'static str>, bool) -> Outcome),
}

pub static GENERATORS: [Generator; 10] = [
    Generator {
        name: "faults",
        percent: 100,
        source: Source::Plan {
            draw: |seed, _| Plan::new(seed),
            code: |seed, _| format!("Plan::with_topics({seed}, {})", topics::COUNT),
        },
    },
    Generator {
        name: "aimed",
        percent: 100,
        source: Source::Plan {
            draw: |seed, setup| aimed::plan(seed, setup.topic),
            code: |seed, setup| format!("rhapsody_sim::aimed::plan({seed}, {:?})", setup.topic),
        },
    },
    Generator {
        name: "outages",
        percent: 30,
        source: Source::Plan {
            draw: |seed, _| outage::plan(seed),
            code: |seed, _| format!("rhapsody_sim::outage::plan({seed})"),
        },
    },
    Generator {
        name: "procedures",
        percent: 50,
        source: Source::Procedure(|seed, bug, log| procedures::run(seed, bug, log).into()),
    },
    Generator {
        name: "databases",
        percent: 5,
        source: Source::Procedure(|seed, bug, log| procedures::run_with_database(seed, bug, log).0.into()),
    },
    Generator {
        name: "duties",
        percent: 20,
        source: Source::Procedure(|seed, bug, log| {
            let (violations, _, log) = procedures::run_duties(seed, bug, log);
            Outcome { violation: violations.into_iter().next(), log, ..Outcome::default() }
        }),
    },
    Generator {
        name: "joins",
        percent: 10,
        source: Source::Procedure(|seed, bug, log| procedures::run_join(seed, bug, log).into()),
    },
    Generator {
        name: "copies",
        percent: 20,
        source: Source::Procedure(|seed, bug, log| procedures::run_copy(seed, bug, log).into()),
    },
    Generator {
        name: "load",
        percent: 10,
        source: Source::Plan {
            draw: |seed, _| load::plan(seed),
            code: |seed, _| format!("rhapsody_sim::load::plan({seed})"),
        },
    },
    Generator {
        name: "busy",
        percent: 10,
        source: Source::Plan {
            draw: |seed, _| busy::plan(seed),
            code: |seed, _| format!("rhapsody_sim::busy::plan({seed})"),
        },
    },
];

/// How a run has ended.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The first violation. Later ones mostly follow from it.
    pub violation: Option<String>,
    pub log: Vec<String>,
    pub audit: Audit,
}

impl From<procedures::Report> for Outcome {
    fn from(report: procedures::Report) -> Outcome {
        Outcome { violation: report.violations.into_iter().next(), log: report.log, ..Outcome::default() }
    }
}

impl Generator {
    pub fn named(name: &str) -> Option<&'static Generator> {
        GENERATORS.iter().find(|generator| generator.name == name)
    }

    /// Runs one seed.
    pub fn run(&self, seed: u64, setup: Setup, log: bool) -> Outcome {
        guarded(setup.bug, || match self.source {
            Source::Plan { draw, .. } => run_plan(seed, draw(seed, setup), log),
            Source::Procedure(run) => run(seed, setup.bug, log),
        })
    }
}

fn run_plan(seed: u64, plan: Plan, log: bool) -> Outcome {
    let report = crate::run(seed, plan, log);
    let violation = report.failure.and_then(|failure| failure.violations.into_iter().next());
    Outcome { violation, log: report.log, audit: report.tally.audit }
}

/// Plants the bug during `run`, and turns a panic into a violation, so that a failed assertion ends no search.
fn guarded(bug: Option<&'static str>, run: impl FnOnce() -> Outcome) -> Outcome {
    let caught = || catch_unwind(AssertUnwindSafe(run));
    let result = match bug {
        Some(bug) => rhapsody_node::with_bug(bug, caught),
        None => caught(),
    };
    result.unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref().copied());
        Outcome {
            violation: Some(format!("panic: {}", message.unwrap_or("no message"))),
            ..Outcome::default()
        }
    })
}

/// The invariant that a violation cites, such as `S3`. One without a number is known by its first line, without the
/// figures that differ between runs.
pub fn invariant(violation: &str) -> String {
    let is_time = |word: &str| word.strip_suffix('s').is_some_and(|seconds| seconds.parse::<f64>().is_ok());
    let text =
        violation.split_once(' ').filter(|(word, _)| is_time(word)).map_or(violation, |(_, text)| text);
    let is_number = |word: &str| {
        word.strip_prefix(|c: char| c.is_ascii_uppercase()).is_some_and(|digits| digits.parse::<u8>().is_ok())
    };
    match text.split_once(':') {
        Some((number, _)) if is_number(number) => number.to_owned(),
        _ => text.chars().take_while(|c| *c != '\n').filter(|c| !c.is_ascii_digit()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn violations_are_grouped_by_their_invariant() {
        assert_eq!(invariant("12.050s S15: view 3.1 lacks m4"), "S15");
        assert_eq!(invariant("L1: not settled: n2 is down"), "L1");
        assert_eq!(
            invariant("1.000s n1 kills a healthy executor"),
            invariant("2.5s n3 kills a healthy executor")
        );
        assert_ne!(invariant("panic: overflow"), invariant("panic: no such index"));
    }

    #[test]
    fn a_panic_is_a_violation() {
        assert_eq!(guarded(None, || panic!("fixed")).violation.unwrap(), "panic: fixed");
        let index = std::hint::black_box(3);
        assert_eq!(guarded(None, || panic!("index {index}")).violation.unwrap(), "panic: index 3");
    }
}

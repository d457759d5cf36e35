//! Runs random commands on valid and on broken CIBs. No command may panic, a refused command must change nothing, and a
//! successful one must add no validation error.
//!
//! `cargo test` runs a fixed number of seeds, so that its result does not depend on the machine's speed.
//! RHAPSODY_FUZZ_SECONDS=N goes on for N seconds. RHAPSODY_FUZZ_SEED=N begins with that seed, to repeat a failure.

mod command_lines;
mod mutate;
mod vocabulary;

use super::{RICH, Runner, cluster_file, round_trip};
use crate::commands::find;
use crate::dialect;
use crate::options::Options;
use mutate::mutate;
use rhapsody_cib::{Cib, Document};
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::time::{Duration, Instant};

/// The number of seeds that each test runs at least.
const SEEDS_MIN: u64 = 30;

struct Random(fastrand::Rng);

impl Random {
    /// Returns a number below `limit`, or 0 if `limit` is 0.
    fn below(&mut self, limit: usize) -> usize {
        self.0.usize(..limit.max(1))
    }

    fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

/// Runs `test` with one seed after another, and returns how many seeds it has used.
fn for_each_seed(mut test: impl FnMut(&mut Random, u64)) -> u64 {
    let env_number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let deadline = Instant::now() + Duration::from_secs(env_number("RHAPSODY_FUZZ_SECONDS").unwrap_or(0));
    let first_seed = env_number("RHAPSODY_FUZZ_SEED").unwrap_or(1);
    let mut count = 0;
    while count < SEEDS_MIN || Instant::now() < deadline {
        let seed = first_seed + count;
        test(&mut Random(fastrand::Rng::with_seed(seed)), seed);
        count += 1;
    }
    count
}

/// Runs one command and checks the invariants. Returns whether it changed the CIB.
fn run_and_check(runner: &mut Runner, words: &[String], seed: u64) -> bool {
    let before = runner.cib().clone();
    let Ok(result) = catch_unwind(AssertUnwindSafe(|| runner.run(words))) else {
        panic!("seed {seed}: {words:?} panics on:\n{}", before.to_xml())
    };
    let xml = runner.xml();
    if xml == before.to_xml() {
        return false;
    }
    assert!(result.is_ok(), "seed {seed}: {words:?} was refused, but changed the CIB");
    assert!(has_dry_run(words), "{words:?} changes the CIB, but is not a command with --dry-run");

    let after =
        Cib::parse(&xml).unwrap_or_else(|error| panic!("seed {seed}: {words:?} breaks the XML: {error}"));
    assert!(after.to_xml() == xml, "seed {seed}: the result of {words:?} changes when it is read again");
    let new_errors = &validation_errors(&after) - &validation_errors(&before);
    assert!(new_errors.is_empty(), "seed {seed}: {words:?} makes the CIB invalid: {new_errors:#?}");
    true
}

fn has_dry_run(words: &[String]) -> bool {
    let (_, command) = Options::parse(dialect::modernize(words.to_vec())).expect("the command has run");
    find(&command).is_some_and(|verb| verb.options.contains(&"--dry-run"))
}

fn validation_errors(cib: &Cib) -> BTreeSet<String> {
    cib.errors().iter().map(ToString::to_string).collect()
}

/// Validates the CIB's schema with Pacemaker's `crm_verify`. Returns `None` if that is not installed.
fn crm_verify(cib: &Cib) -> Option<Result<(), String>> {
    // Its other messages concern the meaning of the configuration, not its schema.
    const SCHEMA_MESSAGES: &[&str] = &["schema validation", "validity error", "parser error"];

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("cib.xml");
    std::fs::write(&file, cib.to_xml()).unwrap();
    let output = Command::new("crm_verify").arg("-V").arg("-x").arg(&file).output().ok()?;
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    let is_invalid = SCHEMA_MESSAGES.iter().any(|message| stderr.contains(message));
    Some(if is_invalid { Err(stderr) } else { Ok(()) })
}

/// Returns the rich CIB after a few random commands that mostly succeed.
fn random_configuration(random: &mut Random) -> Runner {
    const COMMANDS_MAX: usize = 8;

    let mut runner = Runner::rich();
    for _ in 0..1 + random.below(COMMANDS_MAX) {
        let _ = runner.run(&command_lines::from_template(random));
    }
    runner
}

#[test]
fn random_commands_on_a_good_cib_keep_it_good() {
    const COMMANDS_PER_SEED: usize = 20;
    /// Only a sample of the results is checked by `crm_verify`.
    const VERIFY_ONE_IN: usize = 8;

    let commands = command_lines::cib_commands();
    assert!(commands.len() > 100, "too many commands are excluded");
    let (mut changes, mut verified) = (0, 0);
    let seeds = for_each_seed(|random, seed| {
        let mut runner = Runner::rich();
        let mut applied = Vec::new();
        for _ in 0..COMMANDS_PER_SEED {
            let words = command_lines::generate(random, &commands);
            if run_and_check(&mut runner, &words, seed) {
                changes += 1;
                applied.push(words);
            }
        }
        if random.one_in(VERIFY_ONE_IN)
            && !applied.is_empty()
            && let Some(result) = crm_verify(runner.cib())
        {
            assert_eq!(result, Ok(()), "seed {seed}: crm_verify refuses {applied:#?}\n{}", runner.xml());
            verified += 1;
        }
    });
    println!("{seeds} seeds, {changes} changes, {verified} results accepted by crm_verify");
    assert!(changes > seeds, "random commands change too little to prove anything");
    if crm_verify(Runner::rich().cib()).is_none() {
        println!("crm_verify is not installed, so the results were not checked against Pacemaker's schema");
    }
}

#[test]
fn random_commands_on_broken_cibs_neither_panic_nor_make_it_worse() {
    const COMMANDS_PER_SEED: usize = 10;

    let commands = command_lines::cib_commands();
    let valid_cib = Cib::parse(RICH).unwrap();
    for_each_seed(|random, seed| {
        let mut cib = valid_cib.clone();
        mutate(&mut cib, random);
        let mut runner = Runner::new(cib);
        for _ in 0..COMMANDS_PER_SEED {
            run_and_check(&mut runner, &command_lines::generate(random, &commands), seed);
        }
    });
}

#[test]
fn broken_files_are_refused() {
    for text in [
        "",
        "<",
        "<a/>",
        "<cib>",
        "<!DOCTYPE cib [<!ENTITY a 'b'>]><cib/>",
        "<cib><configuration/></cib",
        "\u{0}",
        "<cib a='1' a='2'/>",
    ] {
        assert!(Cib::parse(text).is_err(), "{text}");
    }
    assert!(Document::parse(RICH).is_ok());
}

#[test]
fn exported_commands_rebuild_a_random_configuration() {
    for_each_seed(|random, seed| {
        let mut runner = random_configuration(random);
        if let Err(problem) = round_trip::check_whole_configuration(&mut runner) {
            panic!("seed {seed}: {problem}\n{}", runner.xml());
        }
    });
}

#[test]
fn a_plan_converts_any_configuration_into_any_other() {
    let seeds = for_each_seed(|random, seed| {
        let (mut from, mut to) = (random_configuration(random), random_configuration(random));
        let target_json = to.run_line("config --output-format json").expect("the configuration can be shown");
        let before = from.xml();
        if let Err(failure) = from.apply(&target_json) {
            panic!("seed {seed}: {failure:?}\nfrom:\n{before}\nto:\n{}", to.xml());
        }
        let drift = from.apply(&target_json).expect("a second run succeeds");
        assert!(drift.is_empty(), "seed {seed}: a second run changes more: {drift:#?}");
    });
    println!("{seeds} plans");
}

#[test]
fn an_export_rebuilds_the_same_configuration() {
    let mut exported = 0;
    let seeds = for_each_seed(|random, seed| {
        let mut original = random_configuration(random);
        // An export may refuse a configuration, because that loses nothing.
        let Ok(file) = original.run_line("config export --show-secrets") else { return };
        exported += 1;
        let result = cluster_file::check_rebuild(&mut original, &file, random_configuration(random));
        result.unwrap_or_else(|problem| panic!("seed {seed}: {problem}\n{file}"));
    });
    // More than two thirds must be exported.
    assert!(exported * 3 > seeds * 2, "only {exported} of {seeds} configurations were exported");
}

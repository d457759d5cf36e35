//! Runs random commands on valid and on broken CIBs. No command may panic, a refused command must change nothing, and a
//! successful one must add no validation error.
//!
//! `cargo test` runs a fixed number of seeds, so that its result does not depend on the machine's speed.
//! RHAPSODY_FUZZ_SECONDS=N goes on for N seconds. RHAPSODY_FUZZ_SEED=N begins with that seed, to repeat a failure.

mod mutate;
mod words;

use super::{RICH, Runner, crm_verify, round_trip};
use crate::commands::find;
use crate::dialect;
use crate::options::Options;
use mutate::mutate;
use rhapsody_cib::{Cib, Document};
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};
use words::{commands, likely, words};

struct Random(fastrand::Rng);

impl Random {
    fn below(&mut self, n: usize) -> usize {
        self.0.usize(..n.max(1))
    }

    fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    fn pick<'a, T: ?Sized>(&mut self, list: &[&'a T]) -> &'a T {
        list[self.below(list.len())]
    }
}

const SEEDS: u64 = 30;

fn for_each_seed(mut test: impl FnMut(&mut Random)) -> u64 {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse().ok());
    let end = Instant::now() + Duration::from_secs(number("RHAPSODY_FUZZ_SECONDS").unwrap_or(0));
    let first = number("RHAPSODY_FUZZ_SEED").unwrap_or(1);
    let mut rounds = 0;
    while rounds < SEEDS || Instant::now() < end {
        test(&mut Random(fastrand::Rng::with_seed(first + rounds)));
        rounds += 1;
    }
    rounds
}

/// Runs one command and checks the invariants. Returns whether it changed the CIB.
fn step(runner: &mut Runner, words: &[String], seed: u64) -> bool {
    let before = runner.cib().clone();
    let done = catch_unwind(AssertUnwindSafe(|| runner.run(words)));
    let Ok(done) = done else { panic!("a panic, seed {seed}: {words:?}\non:\n{}", before.to_xml()) };
    let after = runner.text();
    if done.is_err() {
        assert!(after == before.to_xml(), "refused and yet changed, seed {seed}: {words:?}");
        return false;
    }
    if after == before.to_xml() {
        return false;
    }
    let (_, plain) = Options::parse(dialect::modernize(words.to_vec())).expect("it was done");
    let verb = find(&plain).unwrap_or_else(|| panic!("an unknown command changed the CIB: {words:?}"));
    assert!(verb.options.contains(&"--dry-run"), "changes the CIB but has no --dry-run: {words:?}");
    let read = Cib::parse(&after)
        .unwrap_or_else(|error| panic!("not a CIB any more, seed {seed}: {words:?}: {error}"));
    assert!(read.to_xml() == after, "reads back as another, seed {seed}: {words:?}");
    let problems = |cib: &Cib| -> BTreeSet<String> { cib.errors().iter().map(ToString::to_string).collect() };
    let new: Vec<String> = problems(&read).difference(&problems(&before)).cloned().collect();
    assert!(new.is_empty(), "seed {seed}: {words:?} makes the CIB wrong: {new:#?}");
    true
}

#[test]
fn random_commands_on_a_good_cib_keep_it_good() {
    let commands = commands();
    assert!(commands.len() > 100);
    let (mut changed, mut verified) = (0, 0);
    let seeds = for_each_seed(|random| {
        let seed = random.0.get_seed();
        let mut runner = Runner::rich();
        let mut applied = Vec::new();
        for _ in 0..20 {
            let (noun, verb) = commands[random.below(commands.len())];
            let words = words(random, noun, verb);
            if step(&mut runner, &words, seed) {
                changed += 1;
                applied.push(words);
            }
        }
        if !random.one_in(8) || applied.is_empty() {
            return;
        }
        match crm_verify(runner.cib()) {
            Some(Ok(())) => verified += 1,
            Some(Err(problem)) => panic!(
                "crm_verify refuses the result of {applied:#?}, seed {seed}: {problem}\n{}",
                runner.text()
            ),
            None => {}
        }
    });
    println!("{seeds} rounds, {changed} changes, {verified} results accepted by crm_verify");
    assert!(changed > seeds, "random commands change too little to prove anything");
    if crm_verify(Runner::rich().cib()).is_none() {
        println!("no crm_verify here: what it would say is not known");
    }
}

#[test]
fn random_commands_on_broken_cibs_neither_panic_nor_make_it_worse() {
    let commands = commands();
    let good = Cib::parse(RICH).unwrap();
    for_each_seed(|random| {
        let seed = random.0.get_seed();
        let mut cib = good.clone();
        mutate(&mut cib, random);
        let mut runner = Runner::new(cib);
        for _ in 0..10 {
            let (noun, verb) = commands[random.below(commands.len())];
            let words = words(random, noun, verb);
            step(&mut runner, &words, seed);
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

/// Returns the rich CIB after a few random commands that mostly succeed.
fn changed(random: &mut Random) -> Runner {
    let mut runner = Runner::rich();
    for _ in 0..1 + random.below(8) {
        let _ = runner.run(&likely(random));
    }
    runner
}

#[test]
fn exported_commands_rebuild_a_random_configuration() {
    for_each_seed(|random| {
        let seed = random.0.get_seed();
        let mut runner = changed(random);
        if let Err(problem) = round_trip::whole(&mut runner) {
            panic!("seed {seed}: {problem}\n{}", runner.text());
        }
    });
}

#[test]
fn a_plan_converts_any_configuration_into_any_other() {
    let rounds = for_each_seed(|random| {
        let seed = random.0.get_seed();
        let (mut from, mut to) = (changed(random), changed(random));
        let wanted = to.line("config --output-format json").expect("the configuration can be shown");
        let before = from.text();
        if let Err(failure) = from.apply(&wanted) {
            panic!("seed {seed}: {failure:?}\nfrom:\n{before}\nto:\n{}", to.text());
        }
        let again = from.apply(&wanted).expect("it is there already");
        assert!(again.is_empty(), "seed {seed}: not there yet: {again:#?}");
    });
    println!("{rounds} plans");
}

#[test]
fn an_export_rebuilds_the_same_configuration() {
    let mut exported = 0;
    let rounds = for_each_seed(|random| {
        let seed = random.0.get_seed();
        let mut original = changed(random);
        // An export may refuse a configuration, because that loses nothing.
        let Ok(file) = original.line("config export --show-secrets") else { return };
        exported += 1;
        let result = super::cluster_file::rebuilds(&mut original, &file, changed(random));
        result.unwrap_or_else(|problem| panic!("seed {seed}: {problem}\n{file}"));
    });
    assert!(exported * 3 > rounds * 2, "only {exported} of {rounds} configurations were exported");
}

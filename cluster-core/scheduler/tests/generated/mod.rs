//! Properties that hold for every cluster, tried on generated ones: a fixed number in `cargo test`;
//! RHAPSODY_FUZZ_SECONDS=N goes on for N seconds, RHAPSODY_SEEDS=N tries N clusters.

mod large;
mod rest;
mod safety;

/// The clusters that `differential --arbitrary` compares with crm_simulate.
#[path = "../../../../tests/differential/src/arbitrary/mod.rs"]
mod generate;

use rhapsody_cib::Document;
use rhapsody_scheduler::simulate::{Request, read_cib, simulate};
use std::time::{Duration, Instant};

const NOW: i64 = 1_790_000_000;

fn seeds() -> impl Iterator<Item = u64> {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse().ok());
    let count = number("RHAPSODY_SEEDS").unwrap_or(150);
    let until = Instant::now() + Duration::from_secs(number("RHAPSODY_FUZZ_SECONDS").unwrap_or(0));
    (1..).take_while(move |&seed| seed <= count || Instant::now() < until)
}

/// The CIB once the transition has run, and whether that got stuck.
fn after(source: &str) -> (Document, bool) {
    let request = Request { now: NOW, simulate: true, ..Request::default() };
    let answer = simulate(&read_cib(source.to_owned()).unwrap(), &request, &mut ()).unwrap();
    (answer.document.unwrap(), answer.is_stuck)
}

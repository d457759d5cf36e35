//! `make bench`: measures Rhapsody and the original stack (the "peer") in one run, and prints their ratios. Absolute
//! times depend on the machine, so only ratios within a run are meaningful. Start reading at `measure_offline` and
//! `measure_live`, which call one module for each part.
//!
//! Usage: `bench [--runs N] [--only PART] [--shared DIR]`, with the release programs in `RHAPSODY_BIN_DIR`.
//! `docs/internals/benchmarks.md` lists the parts. If a row's peer is not installed, the row shows only Rhapsody. The
//! recorded scheduler cases are measured if DIR contains them.
//!
//! `--older PROGRAM,...` compares the part `files`, `api`, `start` or `scheduler` with older builds of `rhapsody` instead
//! of the peer. `--sizes NODESxRESOURCES,...` sets the clusters of `start`.

mod api;
mod check;
mod churn;
mod clusters;
mod commands;
mod console;
mod crm;
mod detection;
mod dummy_service;
mod empty_cib;
mod engines;
mod http_check;
mod large_input;
mod live;
mod machines;
mod older;
mod process;
mod recovery;
mod rolling;
mod scheduler;
mod stack;
mod start;
mod table;
mod temp;
mod witness;

use clusters::Size;
use std::path::PathBuf;
use table::Table;

const DEFAULT_RUNS: usize = 5;
/// Commands on a file take only milliseconds, so they get this many times more runs.
const FILE_RUNS_FACTOR: usize = 10;
/// The parts that `measure_offline` handles.
const OFFLINE_PARTS: [&str; 5] = ["files", "input", "scheduler", "check", "http"];

struct Options {
    runs: usize,
    only: Option<String>,
    shared: Option<PathBuf>,
    older: Vec<PathBuf>,
    sizes: Vec<Size>,
}

impl Options {
    /// Reads the command line. Exits if `--sizes` is invalid.
    fn parse() -> Options {
        let value = |option: &str| std::env::args().skip_while(|argument| argument != option).nth(1);
        let Some(sizes) = start::parse_sizes(value("--sizes").as_deref().unwrap_or(start::DEFAULT_SIZES))
        else {
            eprintln!("Error: --sizes takes nodes and resources, such as {}", start::DEFAULT_SIZES);
            std::process::exit(2);
        };
        Options {
            runs: value("--runs").and_then(|runs| runs.parse().ok()).unwrap_or(DEFAULT_RUNS),
            only: value("--only"),
            shared: value("--shared").map(PathBuf::from),
            older: value("--older").iter().flat_map(|list| list.split(',')).map(PathBuf::from).collect(),
            sizes,
        }
    }

    fn selects(&self, part: &str) -> bool {
        self.only.as_deref().is_none_or(|only| only == part)
    }

    fn selects_live_parts(&self) -> bool {
        self.only.as_deref().is_none_or(|only| !OFFLINE_PARTS.contains(&only))
    }
}

fn main() {
    let options = Options::parse();
    let mut table = Table::default();
    if !options.older.is_empty() {
        measure_beside_older(&mut table, &options);
    } else {
        measure_offline(&mut table, &options);
        if options.selects_live_parts() && rhapsody_tests::can_run_live() {
            measure_live(&mut table, &options);
        }
    }
    println!("{table}");
}

fn measure_beside_older(table: &mut Table, options: &Options) {
    let Options { runs, older, sizes, .. } = options;
    match options.only.as_deref() {
        Some("files") => older::measure_files(table, runs * FILE_RUNS_FACTOR, older),
        Some("api") => api::measure_beside_older(table, *runs, older),
        Some("start") => older.iter().for_each(|older| start::measure(table, *runs, sizes, Some(older))),
        _ => older.iter().for_each(|older| scheduler::measure_beside_older(table, *runs, older)),
    }
}

/// Measures the parts that work without a lab. `check` has one more row if a lab can run.
fn measure_offline(table: &mut Table, options: &Options) {
    let runs = options.runs;
    if options.selects("files") {
        empty_cib::measure(table, runs * FILE_RUNS_FACTOR);
        crm::measure(table, runs * FILE_RUNS_FACTOR);
        commands::measure(table, runs * FILE_RUNS_FACTOR);
    }
    if options.selects("input") {
        large_input::measure(table, runs);
    }
    if options.selects("scheduler") {
        scheduler::measure(table, runs, options.shared.as_deref());
    }
    if options.selects("check") {
        check::measure(table, runs);
        if rhapsody_tests::can_run_live() {
            check::measure_round(table);
        }
    }
    if options.selects("http") {
        http_check::measure(table, runs);
    }
}

/// Measures the parts that need a lab.
fn measure_live(table: &mut Table, options: &Options) {
    let runs = options.runs;
    let stacks = live::Stacks { ours: options.selects("ours"), peer: options.selects("peer") };
    live::measure(table, runs, stacks);
    if options.selects("engines") {
        engines::measure(table, runs);
    }
    if options.selects("split") {
        witness::measure_split(table, runs);
    }
    if options.selects("watchdog") {
        witness::measure_watchdog(table, runs);
    }
    if options.selects("recovery") {
        recovery::measure(table, runs);
    }
    if options.selects("detection") {
        detection::measure_failovers(table, runs);
    }
    if options.selects("pauses") {
        detection::measure_pauses(table, runs);
    }
    if options.selects("start") {
        start::measure(table, runs, &options.sizes, None);
    }
    if options.selects("churn") {
        churn::measure(table);
    }
    if options.selects("rolling") {
        rolling::measure(table, runs);
    }
    if options.selects("api") {
        api::measure(table, runs);
    }
    if options.selects("console") {
        console::measure(table, runs);
    }
    // `machines` includes the reboots.
    if options.selects("machines") {
        machines::measure(table, runs);
    } else if options.selects("reboots") {
        machines::measure_reboots(table, runs);
    }
}

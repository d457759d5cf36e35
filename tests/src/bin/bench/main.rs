//! `make bench`: measures Rhapsody and the original stack (the "peer") in one run, and prints their ratios. Absolute
//! times depend on the machine, so only ratios within a run are meaningful. Start reading at `measure_offline` and
//! `measure_live`, which call one module for each part.
//!
//! Usage: `bench [--runs N] [--only PART] [--shared DIR]`, with the release programs in `RHAPSODY_BIN_DIR`.
//! `docs/internals/benchmarks.md` lists the parts. If a row's peer is not installed, the row shows only Rhapsody. The
//! recorded scheduler cases are measured if DIR contains them.
//!
//! `--older PROGRAM,...` compares the part `files`, `api`, `idle`, `start`, `large` or `scheduler` with older builds of
//! `rhapsody` instead of the peer; without `--only`, the part is `scheduler`.
//! `--sizes NODESxRESOURCES,...` sets the clusters of `start`.
//! `PEER=no` in the environment measures Rhapsody alone.

mod api;
mod check;
mod churn;
mod clusters;
mod commands;
mod console;
mod crm;
mod delay;
mod detection;
mod distance;
mod dummy_service;
mod empty_cib;
mod engines;
mod http_check;
mod idle;
mod large;
mod large_input;
mod live;
mod loss;
mod machines;
mod most_nodes;
mod neighbours;
mod older;
mod options;
mod probed;
mod process;
mod recovery;
mod releases;
mod rolling;
mod scheduler;
mod stack;
mod start;
mod table;
mod temp;
mod touched;
mod witness;

use options::{Options, Part};
use std::process::ExitCode;
use table::Table;

/// Commands on a file take only milliseconds, so they get this many times more runs.
const FILE_RUNS_FACTOR: usize = 10;
/// The exit code for an invalid command line.
const USAGE_ERROR: u8 = 2;

fn main() -> ExitCode {
    match Options::parse(std::env::args().skip(1)).and_then(|options| measure(&options)) {
        Ok(table) => {
            println!(
                "Processor: {}\nPrograms: {}\n\n{table}",
                processor(),
                rhapsody_tests::bin_dir().display()
            );
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("Error: {error}");
            ExitCode::from(USAGE_ERROR)
        }
    }
}

/// The processor's name, and the number of cores that this process may use.
fn processor() -> String {
    let info = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let field = |name: &str| {
        let mut fields = info.lines().filter_map(|line| line.split_once(": "));
        fields.find(|(key, _)| key.trim_end() == name).map_or("unknown", |(_, value)| value)
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    // A virtual machine may give only the brand as the name.
    format!(
        "{} (family {}, model {}), {cores} cores",
        field("model name"),
        field("cpu family"),
        field("model")
    )
}

/// Measures the selected parts. If no lab can run here, those that need one are skipped with a message.
fn measure(options: &Options) -> Result<Table, String> {
    let mut table = Table::default();
    if options.older.is_empty() {
        measure_offline(&mut table, options);
        if options.only.is_none_or(Part::needs_lab) && rhapsody_tests::can_run_live() {
            measure_live(&mut table, options);
        }
    } else {
        measure_beside_older(&mut table, options)?;
    }
    Ok(table)
}

/// Fails if the selected part cannot be compared with older builds.
fn measure_beside_older(table: &mut Table, options: &Options) -> Result<(), String> {
    let Options { runs, older, sizes, .. } = options;
    match options.only.unwrap_or(Part::Scheduler) {
        Part::Files => older::measure_files(table, runs * FILE_RUNS_FACTOR, older),
        Part::Api => api::measure_beside_older(table, *runs, older),
        Part::Idle => older.iter().for_each(|older| idle::measure(table, *runs, Some(older))),
        Part::Start => older.iter().for_each(|older| start::measure(table, *runs, sizes, Some(older))),
        Part::Large => older.iter().for_each(|older| large::measure(table, *runs, Some(older))),
        Part::Scheduler => {
            older.iter().for_each(|older| scheduler::measure_beside_older(table, *runs, older))
        }
        _ => {
            return Err(
                "--older works only with the parts files, api, idle, start, large and scheduler".to_owned()
            );
        }
    }
    Ok(())
}

/// Measures the parts that work without a lab.
fn measure_offline(table: &mut Table, options: &Options) {
    let runs = options.runs;
    if options.selects(Part::Files) {
        empty_cib::measure(table, runs * FILE_RUNS_FACTOR);
        crm::measure(table, runs * FILE_RUNS_FACTOR);
        commands::measure(table, runs * FILE_RUNS_FACTOR);
    }
    if options.selects(Part::Probed) {
        probed::measure(table, runs);
    }
    if options.selects(Part::Input) {
        large_input::measure(table, runs);
    }
    if options.selects(Part::Scheduler) {
        scheduler::measure(table, runs, options.shared.as_deref());
    }
    if options.selects(Part::Check) {
        check::measure(table, runs);
    }
    if options.selects(Part::Http) {
        http_check::measure(table, runs);
    }
}

/// Measures the parts that need a lab.
fn measure_live(table: &mut Table, options: &Options) {
    let runs = options.runs;
    let stacks = live::Stacks {
        ours: options.selects(Part::Ours),
        peer: options.selects(Part::Peer) && options::wants_peer(),
    };
    live::measure(table, runs, stacks);
    if options.selects(Part::Round) {
        check::measure_round(table);
    }
    if options.selects(Part::Engines) {
        engines::measure(table, runs);
    }
    if options.selects(Part::Split) {
        witness::measure_split(table, runs);
    }
    if options.selects(Part::Watchdog) {
        witness::measure_watchdog(table, runs);
    }
    if options.selects(Part::Recovery) {
        recovery::measure(table, runs);
    }
    if options.selects(Part::Detection) {
        detection::measure_failovers(table, runs);
    }
    if options.selects(Part::Neighbours) {
        neighbours::measure(table, runs);
    }
    if options.selects(Part::Pauses) {
        detection::measure_pauses(table, runs);
    }
    if options.selects(Part::Loss) {
        loss::measure(table, runs);
    }
    if options.selects(Part::Start) {
        start::measure(table, runs, &options.sizes, None);
    }
    if options.selects(Part::Large) {
        large::measure(table, runs, None);
    }
    if options.selects(Part::Nodes) {
        most_nodes::measure(table, runs);
    }
    if options.selects(Part::Churn) {
        churn::measure(table);
    }
    if options.selects(Part::Idle) {
        idle::measure(table, runs, None);
    }
    if options.selects(Part::Rolling) {
        rolling::measure(table, runs);
    }
    if options.selects(Part::Releases) {
        releases::measure(table, runs);
    }
    if options.selects(Part::Api) {
        api::measure(table, runs);
    }
    if options.selects(Part::Distance) {
        distance::measure(table, runs);
    }
    if options.selects(Part::Console) {
        console::measure(table, runs);
    }
    // `machines` includes the reboots.
    if options.selects(Part::Machines) {
        machines::measure(table, runs);
    } else if options.selects(Part::Reboots) {
        machines::measure_reboots(table, runs);
    }
}

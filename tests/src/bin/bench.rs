//! `make bench`: measures Rhapsody and the original stack (the "peer") in one run, and prints their ratios. Absolute
//! times depend on the machine, so only ratios within a run are meaningful. Start reading at `main`, which calls one
//! module for each part.
//!
//! Usage: `bench [--runs N] [--only PART] [--shared DIR]`, with the release programs in `RHAPSODY_BIN_DIR`. PART is one
//! of files, input, scheduler, check, http, ours, peer, churn, api, console, machines, reboots, rolling, engines,
//! split, watchdog, recovery, detection, pauses and start. If a row's peer is not installed, the row shows only
//! Rhapsody. The recorded scheduler cases are measured if DIR contains them.
//!
//! `--older PROGRAM` compares only the scheduler with an older `rhapsody`. With `--only start`, it instead compares the
//! start of live clusters of `--sizes NODESxRESOURCES,...`.

#[path = "bench/api.rs"]
mod api;
#[path = "bench/check.rs"]
mod check;
#[path = "bench/churn.rs"]
mod churn;
#[path = "bench/clusters.rs"]
mod clusters;
#[path = "bench/commands.rs"]
mod commands;
#[path = "bench/console.rs"]
mod console;
#[path = "bench/crm.rs"]
mod crm;
#[path = "bench/detection.rs"]
mod detection;
#[path = "bench/empty_cib.rs"]
mod empty_cib;
#[path = "bench/engines.rs"]
mod engines;
#[path = "bench/http_check.rs"]
mod http_check;
#[path = "bench/large_input.rs"]
mod large_input;
#[path = "bench/live.rs"]
mod live;
#[path = "bench/machines.rs"]
mod machines;
#[path = "bench/peer.rs"]
mod peer;
#[path = "bench/recovery.rs"]
mod recovery;
#[path = "bench/rolling.rs"]
mod rolling;
#[path = "bench/scheduler.rs"]
mod scheduler;
#[path = "bench/start.rs"]
mod start;
#[path = "bench/table.rs"]
mod table;
#[path = "bench/witness.rs"]
mod witness;

use table::Table;

fn main() {
    let option = |name: &str| std::env::args().skip_while(|a| a != name).nth(1);
    let runs = option("--runs").and_then(|n| n.parse().ok()).unwrap_or(5);
    let only = option("--only");
    let is_selected = |part: &str| only.as_deref().is_none_or(|o| o == part);
    let mut table = Table::default();
    let Some(sizes) = start::parse_sizes(option("--sizes").as_deref().unwrap_or(start::SIZES)) else {
        eprintln!("Error: --sizes takes nodes and resources, such as {}", start::SIZES);
        std::process::exit(2);
    };
    let older = option("--older");
    if let Some(older) = older.as_ref().filter(|_| only.as_deref() != Some("start")) {
        scheduler::measure_beside_older(&mut table, runs, older.as_ref());
        println!("{table}");
        return;
    }
    if is_selected("files") {
        empty_cib::measure(&mut table, runs * 10);
        crm::measure(&mut table, runs * 10);
        commands::measure(&mut table, runs * 10);
    }
    if is_selected("input") {
        large_input::measure(&mut table, runs);
    }
    if is_selected("scheduler") {
        scheduler::measure(&mut table, runs, option("--shared").as_deref());
    }
    if is_selected("check") {
        check::measure(&mut table, runs);
        if rhapsody_tests::can_run_live() {
            check::measure_round(&mut table);
        }
    }
    if is_selected("http") {
        http_check::measure(&mut table, runs);
    }
    if matches!(only.as_deref(), Some("files" | "input" | "scheduler" | "check" | "http"))
        || !rhapsody_tests::can_run_live()
    {
        println!("{table}");
        return;
    }
    live::measure(&mut table, runs, is_selected("ours"), is_selected("peer"));
    if is_selected("engines") {
        engines::measure(&mut table, runs);
    }
    if is_selected("split") {
        witness::measure_split(&mut table, runs);
    }
    if is_selected("watchdog") {
        witness::measure_watchdog(&mut table, runs);
    }
    if is_selected("recovery") {
        recovery::measure(&mut table, runs);
    }
    if is_selected("detection") {
        detection::measure_failovers(&mut table, runs);
    }
    if is_selected("pauses") {
        detection::measure_pauses(&mut table, runs);
    }
    if is_selected("start") {
        start::measure(&mut table, runs, &sizes, older.as_deref().map(std::path::Path::new));
    }
    if is_selected("churn") {
        churn::measure(&mut table);
    }
    if is_selected("rolling") {
        rolling::measure(&mut table, runs);
    }
    if is_selected("api") {
        api::measure(&mut table, runs);
    }
    if is_selected("console") {
        console::measure(&mut table, runs);
    }
    if is_selected("machines") {
        machines::measure(&mut table, runs);
    } else if is_selected("reboots") {
        machines::measure_reboots(&mut table, runs);
    }
    println!("{table}");
}

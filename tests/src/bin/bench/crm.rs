//! Compares `crm` with crmsh on the same file (`CIB_file`). Each time covers the whole process, from exec to exit.

use crate::clusters::{self, History, Size};
use crate::options::wants_peer;
use crate::table::Table;
use crate::temp;
use rhapsody_tests::bin_dir;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

pub const COMMANDS: [&str; 2] = ["status", "configure show"];

pub fn measure(table: &mut Table, runs: usize) {
    let file = temp::xml_path("bench-crm");
    let crmsh = std::env::var_os("CRMSH").map_or_else(|| PathBuf::from("/usr/sbin/crm"), PathBuf::from);
    if !crmsh.exists() {
        println!("crmsh is not installed (CRMSH=PROGRAM names another one): crm is measured alone");
    }
    let rhapsody = bin_dir().join("rhapsody");
    // crmsh is much slower, so it gets fewer runs.
    let peer_runs = (runs / 10).max(3);
    for primitives in [10, 300] {
        temp::write(&file, &clusters::cib(Size { nodes: 3, primitives }, History::Probed));
        for line in COMMANDS {
            let ours = times_ms(Command::new(&rhapsody).arg("crm").args(line.split(' ')), &file, runs);
            let peer = if wants_peer() {
                times_ms(Command::new(&crmsh).args(line.split(' ')), &file, peer_runs)
            } else {
                Vec::new()
            };
            assert!(!ours.is_empty(), "crm {line}");
            table.add(&format!("crm {line}, {primitives} resources"), "ms", "0.025", ours, peer);
        }
    }
    let _ = std::fs::remove_file(file);
}

/// Returns the time of each run, or an empty list if the program does not show the cluster.
fn times_ms(command: &mut Command, file: &Path, runs: usize) -> Vec<f64> {
    command.env("CIB_file", file);
    // The first run fills caches and is not counted.
    time_once_ms(command);
    (0..runs).map(|_| time_once_ms(command)).collect::<Option<_>>().unwrap_or_default()
}

/// Returns `None` if the command fails, or if its output lacks the cluster's first node.
fn time_once_ms(command: &mut Command) -> Option<f64> {
    let began = Instant::now();
    let output = command.output().ok()?;
    let ms = began.elapsed().as_secs_f64() * 1000.0;
    (output.status.success() && String::from_utf8_lossy(&output.stdout).contains("node01")).then_some(ms)
}

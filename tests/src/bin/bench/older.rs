//! Compares commands on a file with older builds of Rhapsody. The builds take turns, so that a change of the machine's
//! speed affects all alike.

use crate::clusters::{self, History, Size};
use crate::process::wall_ms;
use crate::table::{Table, median};
use crate::{commands, crm, empty_cib, temp};
use rhapsody_tests::bin_dir;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Adds a row for each command, beside the fastest of the `older` programs.
pub fn measure_files(table: &mut Table, runs: usize, older: &[PathBuf]) {
    let mut add_row = |cib_name: &str, cib: &str, line: &str| {
        let (ours, fastest_older) = compare(older, cib, line, runs);
        table.add(&format!("{line}, {cib_name}"), "ms", "ratio 1", ours, fastest_older);
    };
    for line in empty_cib::COMMANDS {
        add_row("empty", empty_cib::EMPTY_CIB, line);
    }
    let configured = commands::cib();
    for line in commands::COMMANDS {
        add_row("300 resources", &configured, line);
    }
    let probed = clusters::cib(Size { nodes: 3, primitives: 300 }, History::Probed);
    for line in crm::COMMANDS {
        add_row("300 probed resources", &probed, &format!("crm {line}"));
    }
}

/// Returns our times for the command `line`, and those of the older program with the lowest median. An older program
/// that never succeeds, as when it lacks the command, is left out.
fn compare(older: &[PathBuf], cib: &str, line: &str, runs: usize) -> (Vec<f64>, Vec<f64>) {
    let our_program = bin_dir().join("rhapsody");
    let programs: Vec<&Path> = [&our_program].into_iter().chain(older).map(PathBuf::as_path).collect();
    let mut times_by_program = times_ms(&programs, cib, line, runs);
    let ours = times_by_program.remove(0);
    let with_medians = times_by_program.into_iter().filter_map(|times| Some((median(&times)?, times)));
    let fastest = with_medians.min_by(|(a, _), (b, _)| a.total_cmp(b));
    (ours, fastest.map(|(_, times)| times).unwrap_or_default())
}

/// Returns, for each program, the times of its successful runs on a fresh copy of `cib`.
fn times_ms(programs: &[&Path], cib: &str, line: &str, runs: usize) -> Vec<Vec<f64>> {
    let file = temp::xml_path("bench-older");
    let mut times = vec![Vec::new(); programs.len()];
    for _ in 0..runs {
        for (program, times) in programs.iter().zip(&mut times) {
            temp::write(&file, cib);
            let mut command = Command::new(program);
            times.extend(wall_ms(command.arg("-f").arg(&file).args(line.split(' ')).stdin(Stdio::null())));
        }
    }
    let _ = std::fs::remove_file(file);
    times
}
